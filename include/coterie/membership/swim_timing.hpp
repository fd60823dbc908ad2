// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the times and limits of `swim` grow with the number of members. The formulas are those of hashicorp/memberlist.
//
// Source: Das, Gupta, Motivala, "SWIM", DSN 2002; Dadgar, Phillips, Currey, "Lifeguard", arXiv:1707.00788.

#include <algorithm>
#include <bit>
#include <chrono>

#include <cstddef>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/elementary.hpp>
#include <coterie/core/detail/unfused.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// Returns how often a node sends a piece of news. It is `multiplier` times for each decimal digit of the number of
/// members.
[[nodiscard]] constexpr std::size_t retransmit_limit(std::size_t multiplier,
                                                     std::size_t members) noexcept {
    std::size_t digits = 0;
    for (; members > 0; members /= 10) ++digits;
    return multiplier * digits;
}

/// Returns the time between exchanges of the whole state. It is longer in clusters of more than 32 members.
[[nodiscard]] constexpr std::chrono::nanoseconds push_pull_interval(
    std::chrono::nanoseconds interval, std::size_t members) noexcept {
    return members <= 32 ? interval : interval * static_cast<int>(std::bit_width(members - 1) - 4);
}

/// Returns the time to object for a member that enough others suspect. It is `multiplier` probe intervals, times the
/// decimal logarithm of the number of members, which is cut off after three places.
[[nodiscard]] constexpr std::chrono::nanoseconds suspicion_timeout(
    std::size_t multiplier, std::size_t members, std::chrono::nanoseconds probe_interval) noexcept {
    // The logarithm of a power of ten may come out a trifle too small.
    const double exact =
        coterie::detail::natural_log(static_cast<double>(std::max<std::size_t>(members, 10))) /
        coterie::detail::natural_log(10);
    const auto thousandths = static_cast<std::int64_t>((exact + 1e-12) * 1000);
    return static_cast<std::int64_t>(multiplier) * thousandths * probe_interval / 1000;
}

/// Returns the time to object while `confirmed` of `expected` others have confirmed the suspicion. It falls from `most`
/// to `least`, in whole milliseconds. Requires: least <= most.
[[nodiscard]] constexpr std::chrono::nanoseconds suspicion_time(std::size_t confirmed,
                                                                std::size_t expected,
                                                                std::chrono::nanoseconds least,
                                                                std::chrono::nanoseconds most) {
    COTERIE_ASSERT(least <= most);
    if (confirmed >= expected) return least;
    const double part = coterie::detail::natural_log(static_cast<double>(confirmed) + 1) /
                        coterie::detail::natural_log(static_cast<double>(expected) + 1);
    const double seconds =
        std::chrono::duration<double>(most).count() -
        coterie::detail::unfused(part * std::chrono::duration<double>(most - least).count());
    const std::chrono::milliseconds whole(static_cast<std::int64_t>(seconds * 1000));
    return std::max<std::chrono::nanoseconds>(least, whole);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
