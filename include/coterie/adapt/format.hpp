// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes the values of the library, and your types with a text form, formattable by std::format. If the standard
// library has no <format>, this header does nothing. adapt/fmt.hpp does the same for {fmt}.

#include <version>

#ifdef __cpp_lib_format

#include <format>
#include <string_view>

#include <coterie/adapt/detail/text/value_text.hpp>

/// Formats a value by its text. Format specifications are those of a string.
template <coterie::detail::printable_value T>
#ifdef __cpp_lib_format_ranges
    requires(!coterie::detail::formatted_as_range<T>)
#endif
struct std::formatter<T> {
    template <class Context>
    constexpr auto parse(Context& context) {
        return text_.parse(context);
    }

    template <class Context>
    auto format(const T& x, Context& context) const {
        return coterie::detail::with_value_text(
            x, [&](std::string_view text) { return text_.format(text, context); });
    }

private:
    // A member and not a base: what a range of strings does to their formatter (quotes) is not for ids.
    std::formatter<std::string_view> text_;
};

#ifdef __cpp_lib_format_ranges
/// Excludes types with a text from the formatter of ranges in the standard library.
template <coterie::detail::printable_value T>
    requires(!coterie::detail::formatted_as_range<T>)
constexpr auto std::format_kind<T> = std::range_format::disabled;
#endif

#endif
