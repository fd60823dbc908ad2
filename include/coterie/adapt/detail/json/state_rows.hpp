// SPDX-License-Identifier: BSL-1.0
#pragma once

// Converts between the rows of a JSON state and the bytes of a CRDT.
//
// A reader sorts the rows, writes the bytes that `encode` would, and decodes them. So the decoder decides what is valid.
// The checks before it only name the row and the cause, which an offset into the bytes cannot.

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The key of a row, and its index in the JSON array.
template <class Key>
struct state_row {
    Key key;
    std::size_t index;
};

/// Returns the result of `read_key(row)` for each row of an array, sorted. Refuses a key that is there twice.
template <class Json, class ReadKey>
auto sort_state_rows(const state_input<Json>& rows, const char* noun, const ReadKey& read_key) {
    using row = state_row<decltype(read_key(rows))>;
    std::vector<row> sorted;
    sorted.reserve(rows.size());
    for (std::size_t i = 0; i < rows.size(); ++i) sorted.push_back({read_key(rows.element(i)), i});
    const auto is_before = [](const row& a, const row& b) {
        return coterie::detail::is_less_value(a.key, b.key);
    };
    if (!std::is_sorted(sorted.begin(), sorted.end(), is_before))
        std::sort(sorted.begin(), sorted.end(), is_before);
    for (std::size_t i = 1; i < sorted.size(); ++i) {
        if (is_before(sorted[i - 1], sorted[i])) continue;
        const auto [first, second] = std::minmax(sorted[i - 1].index, sorted[i].index);
        rows.place.element(second).refuse(std::string("repeats the ") + noun + " of row " +
                                          std::to_string(first));
    }
    return sorted;
}

/// The form of a type whose JSON is a view of its bytes. `View` has `write_view(out, reader)` and `read_view(in, writer)`.
template <class T, class View>
// NOLINTNEXTLINE(bugprone-crtp-constructor-accessibility): all members are static
struct byte_view_form {
    static constexpr bool is_crdt = true;

    static void write(const auto& out, const T& x) {
        const std::vector<std::byte> bytes = coterie::encode(x);
        reader r(bytes, coterie::detail::stored_limits());
        View::write_view(out, r);
        if (!r.ok())
            out.place.refuse(std::string("the decoder finds: ") + describe(r.error().code));
    }

    static void read(const auto& in, T& x) {
        std::vector<std::byte> bytes;
        writer w(bytes);
        View::read_view(in, w);
        // The JSON is in memory already, and its size bounds that of the state.
        auto decoded = coterie::decode<T>(bytes, coterie::detail::stored_limits());
        if (!decoded.has_value())
            in.place.refuse(std::string("the decoder finds: ") + describe(decoded.error().code));
        x = *std::move(decoded);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
