// SPDX-License-Identifier: BSL-1.0
#pragma once

// MD5, which ketama prescribes. Source: RFC 1321.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/detail/block_hash.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement::detail {

struct md5_algorithm {
    using state = std::array<std::uint32_t, 4>;

    static constexpr std::endian order = std::endian::little;
    static constexpr state initial{0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476};

    /// Element i is the integer part of 2^32 * |sin(i + 1)|.
    static constexpr std::uint32_t sines[64] = {
        0xD76AA478, 0xE8C7B756, 0x242070DB, 0xC1BDCEEE, 0xF57C0FAF, 0x4787C62A, 0xA8304613,
        0xFD469501, 0x698098D8, 0x8B44F7AF, 0xFFFF5BB1, 0x895CD7BE, 0x6B901122, 0xFD987193,
        0xA679438E, 0x49B40821, 0xF61E2562, 0xC040B340, 0x265E5A51, 0xE9B6C7AA, 0xD62F105D,
        0x02441453, 0xD8A1E681, 0xE7D3FBC8, 0x21E1CDE6, 0xC33707D6, 0xF4D50D87, 0x455A14ED,
        0xA9E3E905, 0xFCEFA3F8, 0x676F02D9, 0x8D2A4C8A, 0xFFFA3942, 0x8771F681, 0x6D9D6122,
        0xFDE5380C, 0xA4BEEA44, 0x4BDECFA9, 0xF6BB4B60, 0xBEBFBC70, 0x289B7EC6, 0xEAA127FA,
        0xD4EF3085, 0x04881D05, 0xD9D4D039, 0xE6DB99E5, 0x1FA27CF8, 0xC4AC5665, 0xF4292244,
        0x432AFF97, 0xAB9423A7, 0xFC93A039, 0x655B59C3, 0x8F0CCC92, 0xFFEFF47D, 0x85845DD1,
        0x6FA87E4F, 0xFE2CE6E0, 0xA3014314, 0x4E0811A1, 0xF7537E82, 0xBD3AF235, 0x2AD7D2BB,
        0xEB86D391};
    static constexpr int rotations[4][4] = {
        {7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};

    static constexpr state compress(state s, const std::array<std::uint32_t, 16>& words) noexcept {
        for (std::size_t i = 0; i < 64; ++i) {
            const auto [a, b, c, d] = s;
            const std::uint32_t mixed = i < 16   ? ((b & c) | (~b & d)) + words[i]
                                        : i < 32 ? ((b & d) | (c & ~d)) + words[(5 * i + 1) % 16]
                                        : i < 48 ? (b ^ c ^ d) + words[(3 * i + 5) % 16]
                                                 : (c ^ (b | ~d)) + words[7 * i % 16];
            s = {d, b + std::rotl(a + mixed + sines[i], rotations[i / 16][i % 4]), b, c};
        }
        return s;
    }
};

/// Returns the digest as four little-endian words.
constexpr md5_algorithm::state md5(std::string_view message) noexcept {
    coterie::detail::block_hash<md5_algorithm> hash;
    hash.append(message);
    return hash.finish();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement::detail
