// SPDX-License-Identifier: BSL-1.0
#pragma once

// The simplest failure detector: it suspects a node that has been silent for a fixed time. Use it where the delays of
// heartbeats are known.
//
//   membership::heartbeat_detector detector(5s);
//   detector.heartbeat(now);
//   detector.is_suspected(now + 5s);        // true

#include <chrono>
#include <optional>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// A failure detector with a fixed time-out. A regular type; see `failure_detector` for its functions.
class heartbeat_detector {
public:
    /// Suspects the node when a silence has lasted for `timeout`. Requires: timeout > 0.
    explicit constexpr heartbeat_detector(
        saturated_nanoseconds timeout = std::chrono::seconds(5)) noexcept
        : timeout_(timeout) {
        COTERIE_ASSERT(timeout_.count() > 0);
    }

    /// Takes note of a heartbeat. The silence counts from now on.
    constexpr void heartbeat(steady_time now) noexcept { restart(now); }
    constexpr void restart(steady_time now) noexcept {
        suspect_at_ = saturating_add(now, timeout_);
    }

    /// Returns whether the node is suspected, and from when on.
    [[nodiscard]] constexpr bool is_suspected(steady_time now) const noexcept {
        return suspect_at_ != steady_time::max() && now >= suspect_at_;
    }
    [[nodiscard]] constexpr std::optional<steady_time> suspect_at() const noexcept {
        if (suspect_at_ == steady_time::max()) return std::nullopt;
        return suspect_at_;
    }

    friend constexpr bool operator==(const heartbeat_detector&,
                                     const heartbeat_detector&) = default;

private:
    std::chrono::nanoseconds timeout_;
    steady_time suspect_at_ = steady_time::max();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
