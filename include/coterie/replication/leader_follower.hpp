// SPDX-License-Identifier: BSL-1.0
#pragma once

// Copies a log from a leader to its followers. Somebody outside tells which node leads: an operator, a configuration,
// or a service that elects. Each leader has an epoch of its own, and nobody listens to the leader of an earlier epoch.
// It does no I/O: a host runs it (core/host.hpp).
//
//   replication::leader_follower node({.name = "a", .members = {"a", "b", "c"}});
//   node.lead(1, now, out);                               // the outside says so
//   node.append(encode(command), now, out);               // the event `acknowledged` comes when it is safe
//   node.apply([&](std::uint64_t index, std::span<const std::byte> command) { ... });     // after `committed`, on all nodes
//
// When is an entry acknowledged, and what is left of it when the leader fails?
//
//   asynchronous        it is on the leader's disk                  a new leader may not have it
//   semi-synchronous    and on the disks of k followers             it is kept, if the choice is made as below
//   synchronous         and on the disks of all nodes that count    the same; one node that is down stops everything
//                                                                   until the outside calls `drop`
//
// Choosing a leader. There are n members that count. An acknowledged entry has k + 1 copies: k is 0 in asynchronous
// mode, and n - 1 in synchronous mode. So any n - k nodes have at least one copy:
//   1. Take an epoch that nobody has had.
//   2. Call `follow(epoch, "")` on at least n - k members. Wait for `joined` on each: it takes nothing from the old leader now.
//   3. Ask these for their `position()`. Call `lead(epoch)` on the one with the greatest.
// A member that is new, was dropped or has lost its disk is not among them until the event `in_sync` names it.
//
// Entries up to `committed()` may be applied. In semi-synchronous and synchronous mode they are never taken back. In
// asynchronous mode a follower may have applied entries that the next leader does not have. The event `discarded` names
// these entries, on the old leader as well. Then the application loads the new leader's state, or undoes the entries
// (`rewound`).
//
// `lead` generates a tag for its epoch, which the log stores and messages carry. A node rejects a leader with `other_cluster` if
// their `cluster` numbers differ, or if their logs have different tags for one epoch. Unless the mode is asynchronous, it also
// does so if their logs begin in different epochs, or if the leader lacks an entry that the node knows to be committed. An
// asynchronous follower with commands rejects only a leader that has begun with an empty log, until you call `accept_loss`.
//
// If the nodes should elect the leader themselves, take consensus/raft.hpp.

#include <coterie/replication/basic_leader_follower.hpp>             // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/epochs.hpp>       // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/lifecycle.hpp>    // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/members.hpp>      // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/peers.hpp>        // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/persistence.hpp>  // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/shipping.hpp>     // IWYU pragma: export
#include <coterie/replication/impl/leader_follower/snapshots.hpp>    // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Copies a log from a leader to followers. See basic_leader_follower for its functions.
using leader_follower = basic_leader_follower<>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
