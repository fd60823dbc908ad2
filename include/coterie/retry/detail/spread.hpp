// SPDX-License-Identifier: BSL-1.0
#pragma once

// Spreads the clients that a server has told to come back at the same time. Retries and hedges share this rule.

#include <chrono>
#include <cstdint>

#include <coterie/core/random.hpp>
#include <coterie/retry/backoff.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// Returns the length of the range after a wait of `asked`. Requires: asked >= 0, share >= 0.
constexpr std::chrono::nanoseconds spread_of(std::chrono::nanoseconds asked,
                                             double share) noexcept {
    if (asked.count() == 0) return asked;
    return at_most(std::chrono::nanoseconds::max() - asked,
                   static_cast<double>(asked.count()) * share);
}

/// Draws a time from zero to `range`. `slack` is the time by which the attempt may be late.
///
/// The draw uses half of the slack at most. The other half is left for a late timer and for the attempt itself.
template <class G>
constexpr std::chrono::nanoseconds draw_spread(std::chrono::nanoseconds range,
                                               std::chrono::nanoseconds slack, G& random) {
    const auto most = range < slack / 2 ? range : slack / 2;
    if (most.count() <= 0) return {};
    return std::chrono::nanoseconds(uniform_between(random, std::int64_t{0}, most.count()));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
