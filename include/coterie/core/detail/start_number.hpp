// SPDX-License-Identifier: BSL-1.0
#pragma once

// The number by which a protocol tells one start of a node from all others.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Returns a number, never 0, for the start of the node `name` at `now`.
///
/// The name separates nodes with an equal `boot`, and the time separates starts of a node that repeats its `boot`. With
/// `boot` 0 neither the program nor a host has given a number, so the operating system draws one. If it cannot, the
/// name and the time remain.
[[nodiscard]] inline std::uint64_t start_number(std::string_view name, std::uint64_t boot,
                                                steady_time now) noexcept {
    std::byte drawn[sizeof boot] = {};
    if (boot == 0 && system_entropy::fill(drawn).has_value())
        boot = load<std::uint64_t, std::endian::little>(drawn);
    return rng(boot, name, static_cast<std::uint64_t>(now.time_since_epoch().count()))() | 1;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
