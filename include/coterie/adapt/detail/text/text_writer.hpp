// SPDX-License-Identifier: BSL-1.0
#pragma once

// Collects the text of a value. The type of a writer also decides which types have a text.
//
// A user's enum, a std::map or a duration has a text only in or beside a struct with COTERIE_FIELDS. Elsewhere it stays
// the user's to print, so that a CRDT of them keeps the text that <fmt/ranges.h> or a test framework gives it.

#include <concepts>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Says which types have a user's formatter. adapt/fmt.hpp and adapt/format.hpp each have another, with `format(x)`.
struct no_formatters {
    template <class T>
    static constexpr bool has_own = false;
};

/// As an argument, a writer lets the overloads that write find each other, whatever their order.
///
/// `Open` are the structs whose fields are being checked for a text. A recursive struct ends its check there.
template <class Formatters, bool IsForFields = false, class... Open>
struct basic_text_writer {
    using formatters = Formatters;
    using for_fields = basic_text_writer<Formatters, true, Open...>;
    template <class Struct>
    using opening = basic_text_writer<Formatters, true, Open..., Struct>;

    static constexpr bool is_for_fields = IsForFields;
    template <class Struct>
    static constexpr bool is_open = (std::same_as<Struct, Open> || ...);

    std::string text;

    /// Appends each part. A string is not quoted, but it is made fit for a terminal.
    template <class... Parts>
    void operator()(const Parts&... parts) {
        (append(parts), ...);
    }

private:
    template <class T>
    void append(const T& x) {
        if constexpr (!text_form<T> && std::convertible_to<const T&, std::string_view>) {
            append_printable(text, x);
        } else {
            put_element_text(*this, x);
        }
    }
};

using text_writer = basic_text_writer<no_formatters>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
