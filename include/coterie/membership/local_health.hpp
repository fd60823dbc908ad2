// SPDX-License-Identifier: BSL-1.0
#pragma once

// How much a node trusts itself. A slow node gets no answers in time, and would accuse everybody. Each sign that the
// fault is its own raises its score, and all its time-outs grow with the score.
//
// Source: Dadgar, Phillips, Currey, "Lifeguard", arXiv:1707.00788, section IV.A.

#include <algorithm>
#include <chrono>

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The trouble that a node has itself, as a score. It goes from 0 to `levels - 1`. A value; thread safety: none.
class local_health {
public:
    /// Starts with a healthy score. Requires: levels > 0. With one level, time-outs never grow.
    explicit constexpr local_health(int levels) noexcept : worst_(levels - 1) {
        COTERIE_ASSERT(levels > 0);
    }

    /// Adds to the score. A negative number is a good sign.
    constexpr void add(int signs) noexcept {
        score_ = signs > worst_ - score_ ? worst_ : std::max(0, score_ + signs);
    }

    /// Returns the score: 0 is healthy.
    [[nodiscard]] constexpr int score() const noexcept { return score_; }

    /// Returns a time-out for the current score: `score() + 1` times as long.
    [[nodiscard]] constexpr std::chrono::nanoseconds scale(std::chrono::nanoseconds d) const {
        return d * (score_ + 1);
    }

private:
    int worst_;
    int score_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
