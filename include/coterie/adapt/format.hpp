// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes the values of the library, and your types with a text form, formattable by std::format. If the standard
// library has no <format>, this header does nothing. adapt/fmt.hpp does the same for {fmt}.
//
// A struct with COTERIE_FIELDS is printed as adapt/print.hpp prints it, unless it has a formatter of its own.

#include <version>

#ifdef __cpp_lib_format

#include <concepts>
#include <format>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>

#include <coterie/adapt/detail/text/value_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

struct std_text_formatter;

/// Lets a writer use the formatters that a user has written.
struct std_formatters {
    template <class T>
    static constexpr bool has_own = std::is_default_constructible_v<std::formatter<T>> &&
                                    !std::is_base_of_v<std_text_formatter, std::formatter<T>>;

    template <class T>
    static std::string format(const T& x) {
        return std::format("{}", x);
    }
};

/// Formats a value by its text. Format specifications are those of a string.
struct std_text_formatter {
    template <class Context>
    constexpr auto parse(Context& context) {
        return text_.parse(context);
    }

    template <class T, class Context>
    typename Context::iterator format(const T& x, Context& context) const {
        return detail::with_value_text<std_formatters>(
            x, [&](std::string_view text) { return text_.format(text, context); });
    }

private:
    // A member and not a base: what a range of strings does to their formatter (quotes) is not for ids.
    std::formatter<std::string_view> text_;
};

#ifdef __cpp_lib_format_ranges
/// A range for which the standard library has a formatter.
template <class T>
concept std_formatted_range =
    std::ranges::input_range<T> && std::format_kind<T> != std::range_format::disabled &&
    std::formattable<std::ranges::range_reference_t<T>, char>;
#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail

/// Formats a value by its text.
template <coterie::detail::printable_value T>
    requires(!coterie::detail::fallback_value<T>)
#ifdef __cpp_lib_format_ranges
            && (!coterie::detail::formatted_as_range<T, coterie::detail::std_formatters>)
#endif
struct std::formatter<T> : coterie::detail::std_text_formatter {
};

/// Formats a struct, or what holds one. It fixes no argument, so a user's formatter is more specialised and wins.
template <class T, class Char>
    requires std::same_as<Char, char> && coterie::detail::fallback_value<T>
#ifdef __cpp_lib_format_ranges
             && (!coterie::detail::std_formatted_range<T>)
#endif
struct std::formatter<T, Char> : coterie::detail::std_text_formatter {
};

#ifdef __cpp_lib_format_ranges
/// Excludes types with a text from the formatter of ranges in the standard library.
template <coterie::detail::printable_value T>
    requires(!coterie::detail::formatted_as_range<T, coterie::detail::std_formatters>)
constexpr auto std::format_kind<T> = std::range_format::disabled;
#endif

#endif
