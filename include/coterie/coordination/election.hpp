// SPDX-License-Identifier: BSL-1.0
#pragma once

// An election is a lock (coordination/lock.hpp): the holder leads. `lock_options::value` says who the holder is or how
// to reach it, and the fencing token is the number of the term. Others watch the queue:
//
//   configuration candidates;                        // fed by c.watch(queue_of("jobs/leader"), 0, now, out)
//   if (const key_value* leader = leader_of(candidates)) connect_to(leader->value);
//
// A leader gets the event `lost`, and has had its `stop_time`, before another one gets `acquired`.

#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// Returns the leader of an election, or null if there is none. The pointer is valid until the queue changes.
[[nodiscard]] inline const key_value* leader_of(const configuration& queue) {
    const key_value* first = nullptr;
    for (const auto& [key, place] : queue.keys())
        if (first == nullptr || place.created < first->created) first = &place;
    return first;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
