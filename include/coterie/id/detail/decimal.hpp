// SPDX-License-Identifier: BSL-1.0
#pragma once

// Decimal text, eight digits at a time in one word. The first digit is in the lowest byte. For ids of 18 or 19 digits
// this is faster than std::to_chars and std::from_chars, which C++20 also lacks in constant expressions.

#include <array>
#include <bit>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

inline constexpr std::uint64_t ten_to_the_8 = 100'000'000;
inline constexpr std::uint64_t each_byte = 0x0101010101010101;

/// Returns the number that eight characters spell, if all are digits.
constexpr std::optional<std::uint64_t> read_8_digits(const char* text) noexcept {
    std::uint64_t word = 0;
#pragma GCC unroll 8
    for (int i = 0; i < 8; ++i) word |= std::uint64_t{static_cast<std::uint8_t>(text[i])} << 8 * i;
    word ^= '0' * each_byte;
    // A byte above 9 has one of its upper four bits set, at the latest after 6 is added.
    if (((word | (word + 6 * each_byte)) & 0xF0 * each_byte) != 0) return std::nullopt;
    const std::uint64_t pairs = (word * 10 + (word >> 8)) & 0x00FF00FF00FF00FF;
    const std::uint64_t fours = (pairs * 100 + (pairs >> 16)) & 0x0000FFFF0000FFFF;
    return (fours * 10'000 + (fours >> 32)) & 0xFFFFFFFF;
}

/// Returns the digits of a number below 10^8, one in each byte.
constexpr std::uint64_t spread_8_digits(std::uint64_t number) noexcept {
    const std::uint64_t fours = number / 10'000 | number % 10'000 << 32;
    // The products divide each part: by 100, which is exact below 10,000, and by 10, which is exact below 100.
    const std::uint64_t hundreds = fours * 10'486 >> 20 & 0x0000007F0000007F;
    const std::uint64_t pairs = hundreds | (fours - hundreds * 100) << 16;
    const std::uint64_t tens = pairs * 103 >> 10 & 0x000F000F000F000F;
    return tens | (pairs - tens * 10) << 8;
}

/// Writes a number of at most `Groups` times eight digits, and nothing after it. Returns: the end of the text.
template <int Groups = 3>
constexpr char* write_decimal(std::uint64_t number, char* out) noexcept {
    if constexpr (Groups > 1) {
        if (number >= ten_to_the_8) {
            out = write_decimal<Groups - 1>(number / ten_to_the_8, out);
            std::uint64_t word = spread_8_digits(number % ten_to_the_8) + '0' * each_byte;
            if (std::endian::native == std::endian::big) word = coterie::detail::byteswap(word);
            const auto text = std::bit_cast<std::array<char, 8>>(word);
            return std::char_traits<char>::copy(out, text.data(), 8) + 8;
        }
    }
    const std::uint64_t digits = spread_8_digits(number);
    const int leading_zeros = number == 0 ? 7 : std::countr_zero(digits) / 8;
    for (int i = leading_zeros; i < 8; ++i) *out++ = static_cast<char>('0' + (digits >> 8 * i));
    return out;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
