// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stand-in of key_value_model. A string matters only through the gets that it is a prefix of. These are side by
// side once the outputs of all gets are sorted, so a state is a range of outputs and a length.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/check/detail/stand_in.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

template <>
struct stand_in<key_value_model> : key_value_model {
    /// All strings that no get can give are one state, with an empty range.
    struct state {
        std::ptrdiff_t first = 0, end = 0;
        std::size_t size = 0;

        friend bool operator==(const state&, const state&) = default;
    };

    stand_in(const key_value_model& /*unused*/, const object_calls<key_value_model>& calls) {
        for (const auto& c : calls)
            if (c.input->kind == key_value_call::get && c.output != nullptr)
                sorted_.emplace_back(*c.output);
        std::sort(sorted_.begin(), sorted_.end());
        for (const auto& c : calls)
            if (c.input->kind == key_value_call::get && c.output != nullptr)
                reads_.push_back(
                    {c.output, std::lower_bound(sorted_.begin(), sorted_.end(), *c.output) -
                                   sorted_.begin()});
    }

    [[nodiscard]] state initial() const { return {0, sorted_.end() - sorted_.begin(), 0}; }
    [[nodiscard]] std::size_t hash(const state& s) const {
        using coterie::detail::mix64;
        return static_cast<std::size_t>(mix64(mix64(static_cast<std::uint64_t>(s.first)) + s.size));
    }

    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        if (in.kind == key_value_call::get)
            return out == nullptr || (s.size == out->size() && can_grow_to(s, in, *out));
        if (in.kind == key_value_call::put) s = initial();
        const auto next = [&](std::string_view text) {
            return text.substr(s.size, in.value.size());
        };
        const auto first =
            std::partition_point(sorted_.begin() + s.first, sorted_.begin() + s.end,
                                 [&](std::string_view text) { return next(text) < in.value; });
        const auto end =
            std::partition_point(first, sorted_.begin() + s.end,
                                 [&](std::string_view text) { return next(text) == in.value; });
        s = first == end
                ? state()
                : state{first - sorted_.begin(), end - sorted_.begin(), s.size + in.value.size()};
        return true;
    }

    [[nodiscard]] bool can_grow_to(const state& s, const input& /*unused*/,
                                   const output& out) const {
        const std::ptrdiff_t rank = read_with(reads_, out).rank;
        return s.first <= rank && rank < s.end;
    }

    /// To look for each value in a long output would cost quadratic time. A step rejects it as well.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        constexpr std::size_t long_output = 4096;
        return (out != nullptr && out->size() > long_output) ||
               key_value_model::can_enable(in, other, out);
    }

private:
    struct read {
        const std::string* output;
        std::ptrdiff_t rank;  // in sorted_
    };

    std::vector<std::string_view> sorted_;
    std::vector<read> reads_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
