// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything that records what happened and shows it. A service can write traces as well as a simulated world.
// Not a part of coterie.hpp. Including just what you use compiles faster.

#include <coterie/trace/diagram_layout.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/shiviz.hpp>
#include <coterie/trace/space_time_diagram.hpp>
#include <coterie/trace/trace.hpp>
#include <coterie/trace/trace_clocks.hpp>
#include <coterie/trace/trace_hash.hpp>
#include <coterie/trace/trace_text.hpp>
#include <coterie/trace/trace_window.hpp>
