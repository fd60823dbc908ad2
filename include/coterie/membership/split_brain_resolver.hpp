// SPDX-License-Identifier: BSL-1.0
#pragma once

// Cluster membership in which at most one side of a partition stays active. It runs SWIM, waits for a stable view,
// applies a strategy of split_brain.hpp, and removes the losers.
//
//   auto& members = *node.add("members", membership::split_brain_resolver(
//       {.name = node.name(), .address = node.address()}, membership::keep_majority{}, {.founders = 5})).value();
//   members.on_event([](const membership::resolver_event& e) {
//       if (e.what == membership::resolver_event_kind::must_stop) std::exit(1);
//       if (e.what == membership::resolver_event_kind::removed) take_over(e.members);
//   });
//
// SWIM only suggests whom to remove. Safety rests on two rules. The nodes agree on each change of the roster, with the
// surviving sides of the strategy as quorums. A node stays active only while such a side responds to its roll calls.
// Only steady time is used, and nothing is stored. docs/split-brain.md states the timing.
//
// A broken link between two other members stops nobody, except with `down_everybody` and `lease_majority`. The holder of
// a lease at once removes each member that it cannot reach, even if the cause is heavy packet loss. A node with a plain
// `swim` under the same protocol name takes part in gossip, but is never admitted or counted. If two clusters meet, one
// that is more than a quarter older stays. Otherwise the one with the higher epoch stays.
//
// Source: Lamport, "Paxos Made Simple", 2001; Gray, Cheriton, "Leases", SOSP 1989.

#include <coterie/membership/basic_split_brain_resolver.hpp>  // IWYU pragma: export
#include <coterie/membership/impl/resolver_calls.hpp>         // IWYU pragma: export
#include <coterie/membership/impl/resolver_leave.hpp>         // IWYU pragma: export
#include <coterie/membership/impl/roll_calls.hpp>             // IWYU pragma: export
#include <coterie/membership/impl/roster_agreement.hpp>       // IWYU pragma: export
#include <coterie/membership/impl/roster_changes.hpp>         // IWYU pragma: export
