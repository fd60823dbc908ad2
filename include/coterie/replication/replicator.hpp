// SPDX-License-Identifier: BSL-1.0
#pragma once

// Shares a CRDT among the instances of a service. Each node updates its own replica, also during a partition. The
// replicator chooses the replica id, stores each delta in the host's directory, and sends it to the peers.
//
//   using visits = crdt::pn_counter<>;
//   auto& shared = *node.add("visits", replication::replicator<visits>({.peers = {"a", "b", "c"}})).value();
//   shared.on_change([](const visits& count) { std::cout << count.value() << '\n'; });
//   shared.update([](visits& count, auto me) { return count.increment(me); }, 2s, [](auto stored) { ... });
//
// The replica id is new at each start, so it is safe after a crash, with a restored backup and with a copied directory.
// crdt/fields.hpp makes one CRDT of several, and replication/follow_members.hpp takes the peers from SWIM.
//
// A writer sends each delta once to each peer. Peers relay it only to nodes that the writer does not reach, or that lack it after
// `relay_delay`. Peers that meet or restart exchange summaries, and fetch what they lack from one peer at a time. A counter, a
// register or a type of your own is sent whole if it differs.
//
// Each start that writes adds its id for ever: about 20 bytes in each field that it changes, and for each key in an or_map of
// structs or bounded counters. Its count in an or_map of counters takes about 20 bytes, until it is handed off to a peer. That
// peer adds it to its own count with its next update of the key. A handoff needs the default replica type, and leaves about 60
// bytes. After a crash, or a stop while no peer runs, the counts stay as they are. A start that inherits quota writes to each
// bounded counter that has some: see "Limits" in docs/replicator.md.
//
// Every node holds the whole value in memory, and reads may be stale. Use replication/clustered_map.hpp to spread keys
// over nodes, and consensus/replicated.hpp for decisions that must be made once. See docs/replicator.md.

#include <coterie/replication/basic_replicator.hpp>            // IWYU pragma: export
#include <coterie/replication/impl/replicator/claims.hpp>      // IWYU pragma: export
#include <coterie/replication/impl/replicator/handoff.hpp>     // IWYU pragma: export
#include <coterie/replication/impl/replicator/mesh_links.hpp>  // IWYU pragma: export
#include <coterie/replication/impl/replicator/mesh_relay.hpp>  // IWYU pragma: export
#include <coterie/replication/impl/replicator/mesh_sync.hpp>   // IWYU pragma: export
#include <coterie/replication/impl/replicator/protocol.hpp>    // IWYU pragma: export
#include <coterie/replication/impl/replicator/updates.hpp>     // IWYU pragma: export
#include <coterie/replication/replicator_calls.hpp>            // IWYU pragma: export
#include <coterie/replication/replicator_event.hpp>            // IWYU pragma: export
#include <coterie/replication/replicator_options.hpp>          // IWYU pragma: export
