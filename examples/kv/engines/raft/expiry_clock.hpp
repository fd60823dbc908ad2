// SPDX-License-Identifier: BSL-1.0
#pragma once

// The time that a node of the engine `raft` puts into its commands. Every key whose deadline is not after it is deleted
// for good, and the time of the keys never steps back.
//
// So it follows the cluster time (clock_watch.hpp), which one wrong clock cannot move. It does not follow a step of
// the cluster time, since most clocks, or the only one, may have a glitch too. After a step ahead it gains one second
// in ten. After a step back, and where the keys have a later time, it keeps its lead: otherwise no key would
// expire until the cluster time had caught up.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>

#include "kv/engines/clock_watch.hpp"

namespace kv {

/// Times are milliseconds since 1970.
class expiry_clock {
public:
    /// Returns the time at `now`. `latest` is the time of the keys. Call it several times a second.
    std::int64_t advance(coterie::steady_time now, std::optional<std::int64_t> cluster_time,
                         std::int64_t latest) {
        const std::int64_t passed = measure_passed(now, cluster_time);
        time_ += passed;
        // Nodes that took over each other's small errors would drive the time ahead together.
        if (latest > time_ + tolerance) time_ = latest;
        if (cluster_time.has_value()) {
            const std::int64_t gap = *cluster_time - time_;
            // The first cluster time is no step: it includes the time for which the node was down or the keys idle.
            if (gap > tolerance && has_followed_)
                time_ += std::clamp<std::int64_t>(passed / 10, 0, gap);
            else if (gap >= -tolerance)
                time_ = *cluster_time;
            has_followed_ = true;
        }
        return std::max(time_, latest);
    }

private:
    static constexpr std::int64_t tolerance = clock_watch::tolerance.count();

    /// Returns the time since the last call. The steady clock may drift, so it only bridges steps of the cluster time.
    std::int64_t measure_passed(coterie::steady_time now,
                                std::optional<std::int64_t> cluster_time) {
        const std::int64_t steady =
            std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch()).count();
        const std::int64_t by_steady = steady - std::exchange(steady_, steady).value_or(steady);
        const std::optional<std::int64_t> before = std::exchange(cluster_time_, cluster_time);
        if (!cluster_time.has_value() || !before.has_value()) return by_steady;
        const std::int64_t by_cluster = *cluster_time - *before;
        return std::abs(by_cluster - by_steady) <= tolerance ? by_cluster : by_steady;
    }

    std::int64_t time_ = 0;
    bool has_followed_ = false;
    // These are of the last call.
    std::optional<std::int64_t> steady_;
    std::optional<std::int64_t> cluster_time_;
};

}  // namespace kv
