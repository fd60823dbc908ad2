// SPDX-License-Identifier: BSL-1.0
#pragma once

// SHA-1, which version 5 UUIDs prescribe. Source: FIPS 180-4, section 6.1.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/block_hash.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

struct sha1_algorithm {
    using state = std::array<std::uint32_t, 5>;

    static constexpr std::endian order = std::endian::big;
    static constexpr state initial{0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476, 0xC3D2E1F0};

    static constexpr state compress(state s, std::array<std::uint32_t, 16> words) noexcept {
        for (std::size_t t = 0; t < 80; ++t) {
            // The message schedule looks back 16 words at most, so `words` serves as a ring buffer.
            std::uint32_t& word = words[t % 16];
            if (t >= 16)
                word = std::rotl(
                    words[(t - 3) % 16] ^ words[(t - 8) % 16] ^ words[(t - 14) % 16] ^ word, 1);
            const auto [a, b, c, d, e] = s;
            const std::uint32_t mixed = t < 20   ? ((b & c) | (~b & d)) + 0x5A827999
                                        : t < 40 ? (b ^ c ^ d) + 0x6ED9EBA1
                                        : t < 60 ? ((b & c) | (b & d) | (c & d)) + 0x8F1BBCDC
                                                 : (b ^ c ^ d) + 0xCA62C1D6;
            s = {std::rotl(a, 5) + mixed + e + word, a, std::rotl(b, 30), c, d};
        }
        return s;
    }
};

using sha1 = coterie::detail::block_hash<sha1_algorithm>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
