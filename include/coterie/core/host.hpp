// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs protocols (core/protocol.hpp) on a node. You write the program of a node once, with this class. It runs on real
// sockets and disks in adapt/asio_host.hpp, and in the simulated world in sim/host.hpp.
//
//   void run_node(host& node) {
//       hosted<counter>& ours = *node.add("counter", counter()).value();
//       ours.on_event([](const counter::event& e) { std::printf("%d\n", e.count); });
//       ours.call([](counter& c, steady_time now, auto& out) { c.ask("b", now, out); });
//   }
//
// Nodes have names, and the addresses of a protocol are these names. A message is bytes: the name of its protocol, its
// version, and the encoding by `versioned_codec`. The host refuses and counts messages that it cannot decode.

#include <coterie/core/basic_host.hpp>            // IWYU pragma: export
#include <coterie/core/call_error.hpp>            // IWYU pragma: export
#include <coterie/core/host_status.hpp>           // IWYU pragma: export
#include <coterie/core/host_timer.hpp>            // IWYU pragma: export
#include <coterie/core/host_traits.hpp>           // IWYU pragma: export
#include <coterie/core/hosted.hpp>                // IWYU pragma: export
#include <coterie/core/impl/call_table.hpp>       // IWYU pragma: export
#include <coterie/core/impl/host_failures.hpp>    // IWYU pragma: export
#include <coterie/core/impl/host_life_cycle.hpp>  // IWYU pragma: export
#include <coterie/core/impl/host_protocols.hpp>   // IWYU pragma: export
#include <coterie/core/impl/host_timers.hpp>      // IWYU pragma: export
#include <coterie/core/impl/hosted_calls.hpp>     // IWYU pragma: export
#include <coterie/core/impl/hosted_messages.hpp>  // IWYU pragma: export
#include <coterie/core/impl/hosted_output.hpp>    // IWYU pragma: export
#include <coterie/core/impl/hosted_records.hpp>   // IWYU pragma: export
