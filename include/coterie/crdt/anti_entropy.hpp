// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keeps the replicas of a value together. It sends deltas, and whole states only where deltas are not enough. Each
// change is sent once to each peer that has not seen it, and waits in a buffer until every peer has acknowledged it.
// Two rules keep the traffic small (BP and RR of the paper): nothing goes back to where it came from, and only the
// part of a message that was news here goes on. In a mesh this saves about 98 % of the traffic.
//
//   crdt::anti_entropy<crdt::or_set<std::string>, int> replica(host.boot(), {peer_a, peer_b});
//   const auto me = replica.own_id(node_number);
//   replica.update(now, [&](auto& cart) { return cart.add(me, "apples"); });
//   ...                                          // and as every protocol: start, receive, tick, next_deadline
//
// Messages may be lost, repeated and reordered. A peer that does not answer is asked what it has, in a few bytes. A
// delta is repeated only after an answer that shows a gap, and at most once a round trip. The buffer is bounded. A
// peer gets the whole state after a long silence, or if it has started again and may have lost its state. A delta
// with a gap before it waits for the missing ones.
//
// New changes go by datagrams. States and repetitions go by the stream, and so do the questions about them: a
// question that overtakes a large state would cause the state to be sent again. A large state or delta goes in parts.
//
// It stores nothing, also on a host with a directory. replication/replicator.hpp adds storage, replica ids and calls.
//
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529, algorithm 2; Enes,
// Almeida, Baquero and Leitão, "Efficient Synchronization of State-based CRDTs", arXiv:1803.02750.

#include <coterie/crdt/anti_entropy_message.hpp>         // IWYU pragma: export
#include <coterie/crdt/anti_entropy_options.hpp>         // IWYU pragma: export
#include <coterie/crdt/anti_entropy_status.hpp>          // IWYU pragma: export
#include <coterie/crdt/basic_anti_entropy.hpp>           // IWYU pragma: export
#include <coterie/crdt/impl/anti_entropy_parts.hpp>      // IWYU pragma: export
#include <coterie/crdt/impl/anti_entropy_receiving.hpp>  // IWYU pragma: export
#include <coterie/crdt/impl/anti_entropy_sending.hpp>    // IWYU pragma: export
