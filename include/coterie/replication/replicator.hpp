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
