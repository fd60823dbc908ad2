// SPDX-License-Identifier: BSL-1.0
#pragma once

// The hash slots of Redis Cluster. Use them to route a key, or to check that the keys of one command share a slot:
//
//   placement::redis_slot("{user:17}:cart") == placement::redis_slot("{user:17}:orders")
//
// The cluster assigns slots to nodes, and its command CLUSTER SHARDS lists them.
// Source: the Redis Cluster specification.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// The number of hash slots in a Redis Cluster.
inline constexpr std::uint16_t redis_slot_count = 16'384;

/// Returns the hash slot of a key, as the command CLUSTER KEYSLOT does.
///
/// If there is a non-empty hash tag between the first `{` and the next `}`, only the tag is hashed. A key may hold any
/// bytes. Complexity: linear in the key.
[[nodiscard]] constexpr std::uint16_t redis_slot(std::string_view key) noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

constexpr std::string_view hash_tag_or_key(std::string_view key) noexcept {
    const std::size_t open = key.find('{');
    if (open == std::string_view::npos) return key;
    const std::size_t close = key.find('}', open);
    if (close == std::string_view::npos || close == open + 1) return key;
    return key.substr(open + 1, close - open - 1);
}

/// CRC-16/XMODEM, whose polynomial is x^16 + x^12 + x^5 + 1.
constexpr std::uint32_t crc16(std::string_view bytes) noexcept {
    std::uint32_t crc = 0;
    for (const char byte : bytes) {
        // The polynomial has so few terms that shifts divide a whole byte, without a table.
        std::uint32_t quotient = (crc >> 8) ^ static_cast<unsigned char>(byte);
        quotient ^= quotient >> 4;
        crc = ((crc << 8) ^ (quotient << 12) ^ (quotient << 5) ^ quotient) & 0xFFFF;
    }
    return crc;
}

}  // namespace detail

constexpr std::uint16_t redis_slot(std::string_view key) noexcept {
    return static_cast<std::uint16_t>(detail::crc16(detail::hash_tag_or_key(key)) %
                                      redis_slot_count);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
