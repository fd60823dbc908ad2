// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells a node which other nodes of its cluster are there. Each node asks one other node per second whether it is
// there, and adds news to these messages. So the work of a node does not grow with the cluster. If a member does not
// answer, the node asks through others. Then the member is suspected, and has time to object before it is believed
// dead.
//
//   void run_node(host& node) {
//       auto& members = *node.add("members", membership::swim(
//           {.name = node.name(), .address = node.address(), .boot = node.boot()})).value();
//       members.on_event([](const membership::swim_event& e) {
//           std::printf("%s: %s\n", e.member.c_str(), describe(e.what));             // b: joined
//       });
//   }
//
// Do not use it for decisions that must be made once, such as who leads. Two nodes may disagree for some seconds, and
// for as long as a partition lasts. membership/split_brain_resolver.hpp decides which part of a partition goes on.
//
// Source: Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol", DSN
// 2002; Dadgar, Phillips, Currey, "Lifeguard: Local Health Awareness for More Accurate Failure Detection",
// arXiv:1707.00788.

#include <coterie/membership/basic_swim.hpp>          // IWYU pragma: export
#include <coterie/membership/impl/announcements.hpp>  // IWYU pragma: export
#include <coterie/membership/impl/gossip.hpp>         // IWYU pragma: export
#include <coterie/membership/impl/lifecycle.hpp>      // IWYU pragma: export
#include <coterie/membership/impl/probes.hpp>         // IWYU pragma: export
#include <coterie/membership/impl/removal.hpp>        // IWYU pragma: export
#include <coterie/membership/impl/suspicion.hpp>      // IWYU pragma: export
#include <coterie/membership/impl/updates.hpp>        // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The protocol that tells each node which other nodes are in the cluster. See basic_swim for its functions.
using swim = basic_swim<>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
