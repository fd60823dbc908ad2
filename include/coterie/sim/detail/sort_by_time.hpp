// SPDX-License-Identifier: BSL-1.0
#pragma once

// Puts the faults of a script in order.

#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/sim/event_queue.hpp>
#include <coterie/sim/fault_script.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

/// Stable. Not std::stable_sort, of which clang says that it is made of what is deprecated.
inline void sort_by_time(std::vector<fault>& faults) {
    event_queue<fault> queue;
    for (fault& f : faults) {
        const steady_time at(f.at);
        queue.push(at, std::move(f));
    }
    for (fault& f : faults) f = queue.pop().what;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
