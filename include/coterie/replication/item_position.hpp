// SPDX-License-Identifier: BSL-1.0
#pragma once

// The order in which replicas compare items: by the token of the key, and for equal tokens by a keyed hash. Clients can
// choose keys with one token. They cannot choose the hashes, so any set can be divided into small ones.

#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A version of a key, as replicas compare it.
template <std::size_t IdSize = 32>
struct reconciled_item {
    std::uint64_t token = 0;             ///< where the key is on the ring: its hash
    std::array<std::byte, IdSize> id{};  ///< names the key and its version: a digest of both

    friend auto operator<=>(const reconciled_item&, const reconciled_item&) = default;
};

/// The position of an item in the order of comparison.
struct item_position {
    std::uint64_t token = 0;
    std::uint64_t hash = 0;  ///< of the whole item, under a secret

    friend constexpr auto operator<=>(const item_position&, const item_position&) = default;
    friend constexpr bool operator<(const item_position& a, const item_position& b) noexcept {
        return a.token < b.token || (a.token == b.token && a.hash < b.hash);  // faster
    }
};

/// Returns the position of an item. Complexity: that of a SipHash-2-4 of the item.
template <std::size_t IdSize>
[[nodiscard]] item_position position_of(const hash_key& secret,
                                        const reconciled_item<IdSize>& x) noexcept {
    std::array<std::byte, sizeof(x.token) + IdSize> bytes;
    coterie::detail::store<std::endian::little>(x.token, bytes.data());
    std::copy(x.id.begin(), x.id.end(), bytes.begin() + sizeof(x.token));
    return {x.token, coterie::detail::siphash<2, 4>(secret, bytes)};
}

/// A range of positions that share their first `depth` bits.
struct position_cell {
    /// The length of a position, in bits.
    static constexpr unsigned max_depth = 128;

    item_position first;
    unsigned depth = 0;

    /// Returns the cell of a position. Requires: depth <= max_depth.
    [[nodiscard]] static constexpr position_cell of(const item_position& p,
                                                    unsigned depth) noexcept {
        const item_position rest = rest_of(depth);
        return {{p.token & ~rest.token, p.hash & ~rest.hash}, depth};
    }
    /// Returns the last position in the cell.
    [[nodiscard]] constexpr item_position last() const noexcept {
        const item_position rest = rest_of(depth);
        return {first.token | rest.token, first.hash | rest.hash};
    }
    /// Returns the cell of the same size that is `steps` further on. After the last cell comes the first one.
    [[nodiscard]] constexpr position_cell after(std::uint64_t steps) const noexcept {
        const unsigned shift = max_depth - depth;
        if (shift >= 128) return *this;
        item_position by{shift >= 64 ? steps << (shift - 64) : 0, shift >= 64 ? 0 : steps << shift};
        if (shift > 0 && shift < 64) by.token = steps >> (64 - shift);
        const std::uint64_t hash = first.hash + by.hash;
        return {{first.token + by.token + (hash < by.hash ? 1 : 0), hash}, depth};
    }

    friend constexpr bool operator==(const position_cell&, const position_cell&) = default;

private:
    /// Returns the bits after the first `depth`.
    [[nodiscard]] static constexpr item_position rest_of(unsigned depth) noexcept {
        COTERIE_ASSERT(depth <= max_depth);
        constexpr std::uint64_t all = ~std::uint64_t{0};
        return {depth < 64 ? all >> depth : 0,
                depth <= 64 ? all : (depth < 128 ? all >> (depth - 64) : 0)};
    }
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// How many of their first bits two positions share.
[[nodiscard]] constexpr unsigned shared_bits(const item_position& a,
                                             const item_position& b) noexcept {
    const int token = std::countl_zero(a.token ^ b.token);
    return static_cast<unsigned>(token < 64 ? token : 64 + std::countl_zero(a.hash ^ b.hash));
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
