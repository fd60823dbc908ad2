// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives each key a number below `buckets`, without a table. For numbered shards of which only the last can go.
//
//   const auto shard = placement::jump_hash_of_key("cart 17", 12);
//
// Source: Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014.

#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/unfused.hpp>
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// Returns the bucket of a token, below `buckets`. With one more bucket, a key stays or goes to the new one.
///
/// Requires: 0 < buckets < 2^31. Complexity: ln(buckets) steps on average.
[[nodiscard]] constexpr std::uint32_t jump_hash(hash_token token, std::uint32_t buckets) noexcept {
    COTERIE_ASSERT(buckets > 0 && buckets < std::uint32_t{1} << 31);
    std::uint64_t hash = token.unspread();
    std::uint64_t bucket = 0;
    for (std::uint64_t next = 0; next < buckets;) {
        bucket = next;
        hash = hash * 2'862'933'555'777'941'757 + 1;
        // As the paper rounds it. Another rounding would place some keys elsewhere.
        const double jump = coterie::detail::unfused(static_cast<double>(std::uint64_t{1} << 31) /
                                                     static_cast<double>((hash >> 33) + 1));
        next = static_cast<std::uint64_t>(static_cast<double>(bucket + 1) * jump);
    }
    return static_cast<std::uint32_t>(bucket);
}

/// Returns the bucket of a key, below `buckets`. It is `jump_hash` of the key's token.
template <placement_key Key>
[[nodiscard]] constexpr std::uint32_t jump_hash_of_key(const Key& key,
                                                       std::uint32_t buckets) noexcept {
    return jump_hash(key_token(key), buckets);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
