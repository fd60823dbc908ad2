// SPDX-License-Identifier: BSL-1.0
#pragma once

// The timestamp of a hybrid logical clock: a time in milliseconds, and the number of an event within it. It
// is one word, so that comparing timestamps is comparing numbers.
//
//   bits 63                                      16 15                0
//       |     physical : 48, Unix milliseconds     |    logical : 16   |
//
// Source: Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks and Consistent Snapshots in
// Globally Distributed Databases", UB TR 2014-04, section 6: 48 and 16 bits, as a number.

#include <array>
#include <bit>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coterie/causality/clock_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// A timestamp of a hybrid clock: milliseconds, and a counter within them.
///
/// A regular type, ordered by time, then by the counter. The default is zero, before every timestamp of a clock.
class hybrid_timestamp {
public:
    /// The largest physical part, in milliseconds since 1970: in the year 10889.
    static constexpr std::uint64_t max_physical = (std::uint64_t{1} << 48) - 1;
    /// The number of characters of its longest text.
    static constexpr std::size_t max_text_size = 21;

    constexpr hybrid_timestamp() = default;

    /// Makes a timestamp of both parts. Errors: before_epoch, time_exhausted (48 bits).
    [[nodiscard]] static constexpr expected<hybrid_timestamp, clock_errc> compose(
        sys_milliseconds physical, std::uint16_t logical) noexcept;

    /// Makes a timestamp of a 64-bit number: the physical part above, the logical one below. Any number is one.
    [[nodiscard]] static constexpr hybrid_timestamp from_word(std::uint64_t word) noexcept {
        return hybrid_timestamp(word);
    }
    [[nodiscard]] constexpr std::uint64_t word() const noexcept { return word_; }

    /// Returns the physical part. (Calendar functions of <chrono> end in the year 32767.)
    [[nodiscard]] constexpr sys_milliseconds physical() const noexcept {
        return sys_milliseconds(std::chrono::milliseconds(static_cast<std::int64_t>(word_ >> 16)));
    }
    /// Returns the logical part: the number of events before this one in the same millisecond.
    [[nodiscard]] constexpr std::uint16_t logical() const noexcept {
        return static_cast<std::uint16_t>(word_ & 0xFFFF);
    }

    /// Returns the 8 bytes, big-endian. They sort as the timestamps do. The codec writes them.
    [[nodiscard]] constexpr std::array<std::byte, 8> bytes() const noexcept;
    /// Makes a timestamp of its 8 bytes. Any 8 bytes are one.
    [[nodiscard]] static constexpr hybrid_timestamp from_bytes(
        std::span<const std::byte, 8> bytes) noexcept;

    /// Writes both parts in decimal, as in "1770076800000,7". These texts do not sort. Returns: the end of the text.
    constexpr char* to_chars(std::span<char, max_text_size> out) const noexcept;
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::string to_string() const;

    /// Reads the text that `to_chars` writes.
    /// Errors: wrong_length, if a part or the comma is missing, or if the text is too long; invalid_character;
    /// not_canonical, for a leading zero; out_of_range, for more than 48 or 16 bits.
    [[nodiscard]] static constexpr expected<hybrid_timestamp, parse_error> parse(
        std::string_view text) noexcept;

    /// Returns both parts with leading zeros, as in "001770076800000,00007". These texts sort as the timestamps do.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::string to_sortable_string() const;

    /// Reads the text of `to_sortable_string`. Errors: wrong_length, invalid_character, out_of_range.
    [[nodiscard]] static constexpr expected<hybrid_timestamp, parse_error> parse_sortable(
        std::string_view text) noexcept;

    /// Returns the value of std::hash.
    [[nodiscard]] constexpr std::size_t hash() const noexcept {
        return static_cast<std::size_t>(coterie::detail::mix64(word_));
    }

    friend constexpr auto operator<=>(const hybrid_timestamp&, const hybrid_timestamp&) = default;

private:
    static constexpr std::size_t physical_digits = 15;

    explicit constexpr hybrid_timestamp(std::uint64_t word) noexcept : word_(word) {}

    std::uint64_t word_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

constexpr expected<hybrid_timestamp, clock_errc> hybrid_timestamp::compose(
    sys_milliseconds physical, std::uint16_t logical) noexcept {
    const std::int64_t count = physical.time_since_epoch().count();
    if (count < 0) return unexpected(clock_errc::before_epoch);
    const auto ms = static_cast<std::uint64_t>(count);
    if (ms > max_physical) return unexpected(clock_errc::time_exhausted);
    return hybrid_timestamp(ms << 16 | logical);
}

constexpr std::array<std::byte, 8> hybrid_timestamp::bytes() const noexcept {
    std::array<std::byte, 8> out{};
    coterie::detail::store<std::endian::big>(word_, out.data());
    return out;
}

constexpr hybrid_timestamp hybrid_timestamp::from_bytes(
    std::span<const std::byte, 8> bytes) noexcept {
    return hybrid_timestamp(coterie::detail::load<std::uint64_t, std::endian::big>(bytes.data()));
}

namespace detail {

/// As a string, for append_decimal.
struct character_sink {
    char* end;
    constexpr void push_back(char c) noexcept { *end++ = c; }
};

/// Reads numbers off a text, up to the first error.
struct decimal_parts {
    std::string_view text;
    bool has_leading_zeros = false;
    std::size_t at = 0;
    std::optional<parse_error> error = std::nullopt;

    /// The number up to the next `end`, or to the end of the text where that is zero.
    constexpr std::uint64_t number(std::uint64_t most, char end) noexcept {
        const std::size_t begin = at;
        std::uint64_t value = 0;
        for (; at < text.size() && !(end != '\0' && text[at] == end); ++at) {
            if (text[at] < '0' || text[at] > '9') return fail(parse_errc::invalid_character, at);
            value = value * 10 + static_cast<std::uint64_t>(text[at] - '0');
            if (value > most) return fail(parse_errc::out_of_range, begin);
        }
        if (at == begin || (end != '\0' && at == text.size())) {
            return fail(parse_errc::wrong_length, at);
        }
        if (!has_leading_zeros && text[begin] == '0' && at - begin > 1)
            return fail(parse_errc::not_canonical, begin);
        ++at;
        return value;
    }

    [[nodiscard]] constexpr expected<hybrid_timestamp, parse_error> timestamp() noexcept {
        const std::uint64_t physical = number(hybrid_timestamp::max_physical, ',');
        const std::uint64_t logical = number(0xFFFF, '\0');
        if (error.has_value()) return unexpected(*error);
        return hybrid_timestamp::from_word(physical << 16 | logical);
    }

private:
    constexpr std::uint64_t fail(parse_errc code, std::size_t position) noexcept {
        if (!error.has_value()) error = parse_error{code, position};
        at = text.size();
        return 0;
    }
};

}  // namespace detail

constexpr char* hybrid_timestamp::to_chars(std::span<char, max_text_size> out) const noexcept {
    detail::character_sink sink{out.data()};
    coterie::detail::append_decimal(sink, word_ >> 16);
    sink.push_back(',');
    coterie::detail::append_decimal(sink, logical());
    return sink.end;
}

constexpr expected<hybrid_timestamp, parse_error> hybrid_timestamp::parse(
    std::string_view text) noexcept {
    if (text.size() > max_text_size) {
        return unexpected(parse_error{parse_errc::wrong_length, max_text_size});
    }
    return detail::decimal_parts{text}.timestamp();
}

constexpr expected<hybrid_timestamp, parse_error> hybrid_timestamp::parse_sortable(
    std::string_view text) noexcept {
    if (text.size() != max_text_size) {
        const std::size_t position = text.size() < max_text_size ? text.size() : max_text_size;
        return unexpected(parse_error{parse_errc::wrong_length, position});
    }
    if (const std::size_t comma = text.find(','); comma != physical_digits) {
        const std::size_t position = comma < physical_digits ? comma : physical_digits;
        return unexpected(parse_error{parse_errc::invalid_character, position});
    }
    return detail::decimal_parts{.text = text, .has_leading_zeros = true}.timestamp();
}

COTERIE_DETAIL_CONSTEXPR std::string hybrid_timestamp::to_sortable_string() const {
    std::string text = coterie::to_string(*this);
    text.insert(0, physical_digits - text.find(','), '0');
    text.insert(physical_digits + 1, max_text_size - text.size(), '0');
    return text;
}

COTERIE_DETAIL_CONSTEXPR std::string hybrid_timestamp::to_string() const {
    return coterie::to_string(*this);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// \copydoc coterie::causality::hybrid_timestamp::hash
template <>
struct std::hash<coterie::causality::hybrid_timestamp> {
    static constexpr std::uint64_t wide(coterie::causality::hybrid_timestamp x) noexcept {
        return coterie::detail::mix64(x.word());
    }
    constexpr std::size_t operator()(const coterie::causality::hybrid_timestamp& x) const noexcept {
        return x.hash();
    }
};
