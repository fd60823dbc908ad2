// SPDX-License-Identifier: BSL-1.0
#pragma once

// The functions that every failure detector has, so that code can use any of them. A detector watches one node. It is a
// value without a clock: the caller tells it of each heartbeat. It returns the time from which on the node is suspected
// if no other heartbeat comes. No detector can tell a dead node from a slow one. They differ in how soon they suspect a
// node, and how often they are wrong.
//
//   phi_accrual.hpp          learns how regular the heartbeats are
//   heartbeat_detector.hpp   a fixed time-out
//   heartbeat_monitor.hpp    many nodes, each with a detector of its own
//
// Source: Chandra, Toueg, "Unreliable failure detectors for reliable distributed systems", JACM 1996.

#include <concepts>
#include <optional>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// A type that decides from heartbeats whether one node has failed.
///
/// `heartbeat(now)`: a heartbeat has come.
/// `restart(now)`: the silence counts from now on, and the detector learns nothing from the time before. Call it at
/// first, for a heartbeat that came at an unknown time, and after a pause of this process.
/// `suspect_at()`: returns the time when the node is suspected if nothing comes before. It is empty before the first
/// call of `heartbeat` or `restart`, or if the node is never suspected.
/// `is_suspected(now)`: returns whether that time has come. Requires: time never steps back.
template <class D>
concept failure_detector =
    std::copyable<D> && requires(D& detector, const D& const_detector, steady_time now) {
        detector.heartbeat(now);
        detector.restart(now);
        { const_detector.is_suspected(now) } -> std::same_as<bool>;
        { const_detector.suspect_at() } -> std::same_as<std::optional<steady_time>>;
    };

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
