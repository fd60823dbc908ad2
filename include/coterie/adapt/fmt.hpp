// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes the values of the library formattable by {fmt}: ids, clocks, CRDTs, quorum values, errors, enums, and
// your own types that satisfy `text_form` (core/text.hpp). Format specifications are those of a string.
//
//   fmt::print("{:>40}", coterie::id::ulid::parse(text).value());
//
// It works beside <fmt/ranges.h>, in any order. A type that is a range and has a text form is printed by its text form.
// Only g_set, or_set and findings then take the format specifications of a range. Needs fmt 9 or later.
//
// A struct with COTERIE_FIELDS is printed as adapt/print.hpp prints it, unless it has a formatter of its own. A CRDT of
// structs that have one, and a standard container of any structs, are left to <fmt/ranges.h> if that is included.

#include <concepts>
#include <string>
#include <string_view>
#include <type_traits>

#include <fmt/format.h>

#include <coterie/adapt/detail/text/value_text.hpp>

FMT_BEGIN_NAMESPACE
template <typename T, typename Char>
struct is_range;
FMT_END_NAMESPACE

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

struct fmt_text_formatter;

/// Lets a writer use the formatters that a user has written.
struct fmt_formatters {
    template <class T>
    static constexpr bool has_own = std::is_default_constructible_v<fmt::formatter<T>> &&
                                    !std::is_base_of_v<fmt_text_formatter, fmt::formatter<T>>;

    template <class T>
    static std::string format(const T& x) {
        return fmt::format("{}", x);
    }
};

/// Formats a value by its text.
struct fmt_text_formatter {
    constexpr auto parse(fmt::format_parse_context& context) { return text_.parse(context); }

    template <class T>
    fmt::format_context::iterator format(const T& x, fmt::format_context& context) const {
        return detail::with_value_text<fmt_formatters>(
            x, [&](std::string_view text) { return text_.format(text, context); });
    }

private:
    // A member and not a base: what a range of strings does to their formatter (quotes) is not for ids.
    fmt::formatter<std::string_view> text_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail

/// Excludes types with a text from <fmt/ranges.h>, which would define a second formatter.
template <coterie::detail::printable_value T, typename Char>
    requires(!coterie::detail::formatted_as_range<T, coterie::detail::fmt_formatters>)
struct fmt::is_range<T, Char> {
    static constexpr bool value = false;
};

/// Formats a value by its text. Without <fmt/ranges.h>, `is_range` is incomplete.
template <coterie::detail::printable_value T>
    requires(!coterie::detail::fallback_value<T> &&
             !requires { requires fmt::is_range<T, char>::value; })
struct fmt::formatter<T> : coterie::detail::fmt_text_formatter {};

/// Formats a struct, or what holds one. It fixes no argument, so every other formatter is more specialised and wins.
template <class T, class Char, class Enable>
    requires std::same_as<Char, char> && coterie::detail::fallback_value<T>
struct fmt::formatter<T, Char, Enable> : coterie::detail::fmt_text_formatter {};
