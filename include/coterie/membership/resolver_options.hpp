// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of `split_brain_resolver` (membership/split_brain_resolver.hpp). The times decide how soon it acts. No
// choice of them lets two sides survive.

#include <chrono>
#include <cstddef>
#include <cstdint>

#include <coterie/core/clock.hpp>
#include <coterie/membership/stable_after.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The size of a new cluster, the roles of this node, and the times of a `split_brain_resolver`.
struct resolver_options {
    /// How many nodes must meet to found a cluster; required. Give the size of the cluster. If so many nodes start
    /// while they are cut off from a running cluster, they found a second one. One of the two stops after the heal.
    std::size_t founders = 0;
    /// A bit for each role of this node, for the `role` of a strategy.
    std::uint64_t roles = 0;
    /// A node must stop when it has not reached a surviving side for this long. At least 8 times `probe_timeout`.
    std::chrono::nanoseconds stop_after = std::chrono::seconds(30);
    /// How long the surviving side waits after SWIM's failures before it removes members.
    stability_limits stability{};
    swim_options swim{};

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_NO_LIMIT(stop_after, "the surviving side waits for it");
        if (const char* const bad = swim.find_bad()) return bad;
        if (const char* const bad = stability.find_bad()) return bad;
        if (founders == 0) return "founders: expected the number of nodes of the cluster";
        // A roll call lasts an eighth of this time, and the responses must arrive within it.
        if (stop_after < 8 * swim.probe_timeout || stop_after > std::chrono::hours(24))
            return "stop_after: expected at least 8 times probe_timeout and at most a day";
        return nullptr;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
