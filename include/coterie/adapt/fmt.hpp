// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes the values of the library formattable by {fmt}: ids, clocks, CRDTs, quorum values, errors, enums, and
// your own types that satisfy `text_form` (core/text.hpp). Format specifications are those of a string.
//
//   fmt::print("{:>40}", coterie::id::ulid::parse(text).value());
//
// It works beside <fmt/ranges.h>, in any order. A type that is a range and has a text form is printed by its text form.
// Only g_set, or_set and findings then take the format specifications of a range. Needs fmt 9 or later.

#include <string_view>

#include <fmt/format.h>

#include <coterie/adapt/detail/text/value_text.hpp>

FMT_BEGIN_NAMESPACE
template <typename T, typename Char>
struct is_range;
FMT_END_NAMESPACE

/// Excludes types with a text from <fmt/ranges.h>, which would define a second formatter.
template <coterie::detail::printable_value T, typename Char>
    requires(!coterie::detail::formatted_as_range<T>)
struct fmt::is_range<T, Char> {
    static constexpr bool value = false;
};

/// Formats a value by its text. Without <fmt/ranges.h>, `is_range` is incomplete.
template <coterie::detail::printable_value T>
    requires(!requires { requires fmt::is_range<T, char>::value; })
struct fmt::formatter<T> {
    constexpr auto parse(fmt::format_parse_context& context) { return text_.parse(context); }

    auto format(const T& x, fmt::format_context& context) const {
        return coterie::detail::with_value_text(
            x, [&](std::string_view text) { return text_.format(text, context); });
    }

private:
    // A member and not a base: what a range of strings does to their formatter (quotes) is not for ids.
    fmt::formatter<std::string_view> text_;
};
