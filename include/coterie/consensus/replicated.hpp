// SPDX-License-Identifier: BSL-1.0
#pragma once

// One state on all nodes of a cluster. Any node may change it. Each change is applied once, and survives as long as a
// majority of the nodes has its disks.
//
//   struct counter {
//       using command = std::int64_t;
//       using answer = std::int64_t;
//       answer apply(command by) { return value += by; }
//       std::int64_t value = 0;
//       COTERIE_FIELDS(value)                                       // core/fields.hpp: a codec, for snapshots
//   };
//
//   void run_node(host& node) {
//       auto& count = *node.add("count", consensus::replicated<counter>({.name = node.name(),
//                                                                       .first_voters = {"a", "b", "c"}})).value();
//       count.submit(1, [](expected<std::int64_t, consensus::raft_errc> value) { ... });
//   }
//
// It is built on consensus/raft.hpp. Each node is a client with a session in the replicated state. So a command that is
// sent again, after a leader has died, is not applied twice. For a state beyond memory see consensus/stored_machine.hpp.

#include <coterie/consensus/basic_replicated.hpp>               // IWYU pragma: export
#include <coterie/consensus/impl/replicated/client.hpp>         // IWYU pragma: export
#include <coterie/consensus/impl/replicated/lifecycle.hpp>      // IWYU pragma: export
#include <coterie/consensus/impl/replicated/state_machine.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// A state that all nodes of a cluster share: `replicated<Machine>`. See basic_replicated for its functions.
template <replicable_machine Machine>
using replicated = basic_replicated<Machine>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
