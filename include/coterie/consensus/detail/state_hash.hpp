// SPDX-License-Identifier: BSL-1.0
#pragma once

// The hash by which replicas compare their states. Nodes of different releases compare it, so it must never change. It does not
// protect against an attacker. core/hash.hpp is not used, since `replicated` needs the standard library alone.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

[[nodiscard]] inline std::uint64_t state_hash(std::span<const std::byte> bytes,
                                              std::uint64_t seed = 0) noexcept {
    // Each step is a bijection of the hash so far, so a change within one word always changes the result.
    const auto add = [&seed](std::uint64_t word) {
        seed = coterie::detail::mix64((seed ^ word) + 0x9E37'79B9'7F4A'7C15);
    };
    add(bytes.size());
    for (; bytes.size() >= 8; bytes = bytes.subspan(8))
        add(coterie::detail::load<std::uint64_t, std::endian::little>(bytes.data()));
    std::uint64_t rest = 0;
    for (const std::byte b : bytes) rest = rest << 8 | std::to_integer<std::uint64_t>(b);
    add(rest);
    return seed;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
