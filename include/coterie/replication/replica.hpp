// SPDX-License-Identifier: BSL-1.0
#pragma once

// Holds copies of keys for coordinators (replication/coordinator.hpp). It does not touch its store itself. It asks for
// operations by events, and a driver answers them in order.
//
//   node.on_event([&](const auto& e) {
//       if (const auto* operation = std::get_if<store_operation<K, V>>(&e)) { ... carry_out(store, *operation, secret, result); ... }
//   });
//   node.call([&](auto& n, steady_time now, auto& out) { n.done(result, now, out); });
//
// It asks for a sync in its own event. A sync may take long: reads and writes go on meanwhile.
//
// It compares its keys with those of other replicas and fetches what it lacks. A replica with a new disk refuses reads
// until it has all acknowledged writes. So does a replica that gets a range of a changing ring, for this range.
//
// It also holds keys for nodes that are out of reach, and hands them over when these nodes answer again. It goes
// through its keys, page by page, to forget old deletions and to hand over keys that belong elsewhere.
// A deletion may therefore outlive `grace` by one pass, which takes at least 17 minutes per GiB by default.
//
// A store that was complete for this node's name, ring and secret serves reads at once after a restart. Any other store
// recovers like a new disk, and so does one with blocked keys that may lack writes. Above 4,096 blocked keys, their whole
// ranges wait. Copying and scans back off from 1 s to 64 s after a failure of the store, and blocked keys up to 17
// minutes.

#include <coterie/replication/basic_replica.hpp>                         // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_anti_entropy.hpp>  // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_handoff.hpp>       // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_label.hpp>         // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_lifecycle.hpp>     // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_readiness.hpp>     // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_requests.hpp>      // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_scans.hpp>         // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_storage.hpp>       // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_time.hpp>          // IWYU pragma: export
#include <coterie/replication/impl/leaderless/replica_views.hpp>         // IWYU pragma: export
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Holds the copies of keys on one node. See basic_replica for its functions.
template <class Key, replicated_value Value>
using replica = basic_replica<Key, Value>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
