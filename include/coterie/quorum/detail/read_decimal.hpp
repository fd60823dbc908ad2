// SPDX-License-Identifier: BSL-1.0
#pragma once

// Stands in for std::from_chars of a double, where the standard library lacks it.

#include <charconv>
#include <cstddef>
#include <limits>
#include <string_view>
#include <system_error>

#include <coterie/quorum/detail/elementary.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail {

/// Reads a decimal number as std::from_chars does, to about one part in 10^15: for libraries without
/// __cpp_lib_to_chars, libc++ among them.
inline std::from_chars_result read_decimal(const char* first, const char* last, double& value) {
    const char* at = first;
    const bool is_negative = at != last && *at == '-';
    if (is_negative) ++at;
    const auto take = [&at, last](std::string_view word) {
        for (std::size_t i = 0; i < word.size(); ++i)
            if (at + i == last || (at[i] | 0x20) != word[i]) return false;
        at += word.size();
        return true;
    };
    if (const bool is_nan = take("nan"); is_nan || take("infinity") || take("inf")) {
        using limits = std::numeric_limits<double>;
        value = (is_negative ? -1 : 1) * (is_nan ? limits::quiet_NaN() : limits::infinity());
        return {at, std::errc{}};
    }
    const auto is_digit = [&at, last] { return at != last && *at >= '0' && *at <= '9'; };
    double digits = 0;
    int exponent = 0;
    bool has_digits = false;
    for (; is_digit(); ++at, has_digits = true) digits = unfused(digits * 10) + (*at - '0');
    if (at != last && *at == '.') {
        for (++at; is_digit(); ++at, has_digits = true) {
            if (digits >= 1e17) continue;  // no more than a double holds
            digits = unfused(digits * 10) + (*at - '0');
            --exponent;
        }
    }
    if (!has_digits) return {first, std::errc::invalid_argument};
    if (at != last && (*at == 'e' || *at == 'E')) {
        const char* const before = at++;
        const bool is_small = at != last && *at == '-';
        if (at != last && (*at == '-' || *at == '+')) ++at;
        int written = 0;
        const char* const begin = at;
        for (; is_digit(); ++at) written = written < 10'000 ? written * 10 + (*at - '0') : written;
        if (at == begin) at = before;
        exponent += is_small ? -written : written;
    }
    for (; exponent > 0 && digits != 0 && digits <= std::numeric_limits<double>::max(); --exponent)
        digits *= 10;
    for (; exponent < 0 && digits != 0; ++exponent) digits /= 10;
    if (digits > std::numeric_limits<double>::max()) return {at, std::errc::result_out_of_range};
    value = is_negative ? -digits : digits;
    return {at, std::errc{}};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail
