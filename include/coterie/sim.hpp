// SPDX-License-Identifier: BSL-1.0
#pragma once

// The whole simulated world, with the sweep of seeds, which has threads. Not a part of coterie.hpp: it is for
// tests and experiments. Including just what you use compiles faster.
//
// Include sim/test.hpp by itself. It declares the namespaces `check`, `testing` and `Catch`, which could clash with
// names in the programs that include this header.

#include <coterie/sim/clock_faults.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/duration_text.hpp>
#include <coterie/sim/event_queue.hpp>
#include <coterie/sim/explore.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/fault_points.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/link_change.hpp>
#include <coterie/sim/links.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/network.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/parse_fault_script.hpp>
#include <coterie/sim/permanent_faults.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/script_error.hpp>
#include <coterie/sim/shrink.hpp>
#include <coterie/sim/task.hpp>
#include <coterie/sim/world.hpp>
