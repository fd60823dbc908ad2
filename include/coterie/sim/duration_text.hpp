// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes durations as a number and a unit, exact to the nanosecond.
//
//   parse_duration("200ms");                         // 200 ms; units are ns, us, ms, s, min, h
//   std::string text;
//   append_duration(text, 1500ms);                   // "1500ms": the largest unit that is exact

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The longest duration that can be read or written. Sums of ten thousand do not overflow.
inline constexpr std::chrono::nanoseconds max_text_duration = std::chrono::hours(100);

/// Reads a duration such as "3s", "1.5s" or "-250us".
///
/// Errors: wrong_length for an empty text; invalid_character for a text that is not a number with a unit; out_of_range
/// beyond max_text_duration or finer than a nanosecond; not_canonical for a leading zero.
[[nodiscard]] constexpr expected<std::chrono::nanoseconds, parse_error> parse_duration(
    std::string_view text) noexcept;

/// Appends a duration as text, in the largest unit in which it is whole. parse_duration reads it back, within its
/// bounds.
template <class Out>
constexpr void append_duration(Out& out, std::chrono::nanoseconds d);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

struct duration_unit {
    std::string_view name;
    std::int64_t nanoseconds;
};

/// The largest first.
inline constexpr duration_unit duration_units[] = {
    {"h", 3'600'000'000'000}, {"min", 60'000'000'000}, {"s", 1'000'000'000},
    {"ms", 1'000'000},        {"us", 1'000},           {"ns", 1}};

/// How many digits a text begins with.
[[nodiscard]] constexpr std::size_t count_digits(std::string_view text) noexcept {
    std::size_t n = 0;
    while (n < text.size() && text[n] >= '0' && text[n] <= '9') ++n;
    return n;
}

/// The number that a text of digits says, of which the first `digits` are looked at; more than `most` is
/// out_of_range. Positions are those in the text.
[[nodiscard]] constexpr expected<std::uint64_t, parse_error> read_number(
    std::string_view text, std::size_t digits, std::uint64_t most) noexcept {
    if (digits == 0)
        return unexpected(parse_error{
            text.empty() ? parse_errc::wrong_length : parse_errc::invalid_character, 0});
    if (digits > 1 && text[0] == '0') return unexpected(parse_error{parse_errc::not_canonical, 0});
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < digits; ++i) {
        const auto digit = static_cast<std::uint64_t>(text[i] - '0');
        if (number > most / 10 || number * 10 > most - digit)
            return unexpected(parse_error{parse_errc::out_of_range, i});
        number = number * 10 + digit;
    }
    return number;
}

/// Returns the size of the number that a text begins with: digits, and maybe a point with more digits.
[[nodiscard]] constexpr std::size_t count_decimal(std::string_view text) noexcept {
    const std::size_t digits = count_digits(text);
    if (digits == 0 || !text.substr(digits).starts_with('.')) return digits;
    const std::size_t decimals = count_digits(text.substr(digits + 1));
    return decimals == 0 ? digits : digits + 1 + decimals;
}

/// Returns a number such as "1.5" times a factor. A product that is above `most` or not whole is out_of_range.
[[nodiscard]] constexpr expected<std::uint64_t, parse_error> read_decimal(
    std::string_view text, std::uint64_t factor, std::uint64_t most) noexcept {
    const std::size_t digits = count_digits(text);
    const auto whole = read_number(text, digits, most / factor);
    if (!whole.has_value()) return whole;
    if (const std::size_t size = count_decimal(text); size != text.size())
        return unexpected(parse_error{parse_errc::invalid_character, size});
    // From the last decimal to the first, each division by ten is exact if the product is whole.
    std::uint64_t fraction = 0;
    for (std::size_t i = text.size() - 1; i > digits; --i) {
        fraction += static_cast<std::uint64_t>(text[i] - '0') * factor;
        if (fraction % 10 != 0) return unexpected(parse_error{parse_errc::out_of_range, i});
        fraction /= 10;
    }
    if (*whole * factor + fraction > most)
        return unexpected(parse_error{parse_errc::out_of_range, digits});
    return *whole * factor + fraction;
}

}  // namespace detail

constexpr expected<std::chrono::nanoseconds, parse_error> parse_duration(
    std::string_view text) noexcept {
    const std::size_t sign = text.starts_with('-') ? 1 : 0;
    const std::string_view magnitude = text.substr(sign);
    const std::size_t digits = detail::count_decimal(magnitude);
    for (const detail::duration_unit& unit : detail::duration_units) {
        if (magnitude.substr(digits) != unit.name) continue;
        const auto number = detail::read_decimal(
            magnitude.substr(0, digits), static_cast<std::uint64_t>(unit.nanoseconds),
            static_cast<std::uint64_t>(max_text_duration.count()));
        if (!number.has_value())
            return unexpected(
                parse_error{digits == 0 ? parse_errc::invalid_character : number.error().code,
                            number.error().position + sign});
        const auto count = static_cast<std::int64_t>(*number);
        return std::chrono::nanoseconds(sign != 0 ? -count : count);
    }
    return unexpected(
        parse_error{text.empty() ? parse_errc::wrong_length : parse_errc::invalid_character,
                    digits == 0 ? sign : digits + sign});
}

template <class Out>
constexpr void append_duration(Out& out, std::chrono::nanoseconds d) {
    if (d.count() < 0) out.push_back('-');
    const std::uint64_t magnitude = d.count() < 0 ? 0 - static_cast<std::uint64_t>(d.count())
                                                  : static_cast<std::uint64_t>(d.count());
    if (magnitude == 0) return void(out.append("0s"));
    for (const detail::duration_unit& unit : detail::duration_units) {
        const auto size = static_cast<std::uint64_t>(unit.nanoseconds);
        if (magnitude % size != 0) continue;
        coterie::detail::append_decimal(out, magnitude / size);
        return void(out.append(unit.name));
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
