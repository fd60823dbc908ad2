// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes keys that several nodes have copies of. There is no leader: any node can coordinate any request.
//
//   replication::coordinator<std::string, last_writer_wins<std::string>> store(identity, ring_view(ring), {});
//   const auto id = store.write("colour", "red", {.w = 2}, now, out);           // or why nothing was sent
//   ...                                          // later an event: answered{id, outcome::ok, ...}
//
// A write goes to all replicas. It succeeds when as many have answered as it asks for. A read asks as many replicas as
// it must. If they differ, it merges their values, and sends the result to replicas that are behind.
//
// What a client may rely on:
//   R + W > N                     a read sees every write that had succeeded before it began
//   the same, atomic reads and writes   and no read sees less than one that had ended before: a linearizable register
//   read_since(seen)              a client never sees less than it has seen, whatever R and W are
//   max_age                       a read of one replica misses only writes younger than that
//   sloppy requests               none of this while nodes are out of reach; writes arrive later
// A write that failed is not undone. A later read may see it, and the next read may miss it again, unless reads are
// atomic.
//
//
// Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", SOSP 2007; Attiya, Bar-Noy, Dolev, "Sharing Memory
// Robustly in Message-Passing Systems", JACM 1995, for atomic reads.

#include <coterie/replication/basic_coordinator.hpp>                       // IWYU pragma: export
#include <coterie/replication/impl/leaderless/coordinator_completion.hpp>  // IWYU pragma: export
#include <coterie/replication/impl/leaderless/coordinator_placement.hpp>   // IWYU pragma: export
#include <coterie/replication/impl/leaderless/coordinator_quorums.hpp>     // IWYU pragma: export
#include <coterie/replication/impl/leaderless/coordinator_requests.hpp>    // IWYU pragma: export
#include <coterie/replication/impl/leaderless/coordinator_responses.hpp>   // IWYU pragma: export
#include <coterie/replication/impl/leaderless/coordinator_writes.hpp>      // IWYU pragma: export
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Carries out the reads and writes of clients on replicated keys. See basic_coordinator for its functions.
template <class Key, replicated_value Value>
using coordinator = basic_coordinator<Key, Value>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
