// SPDX-License-Identifier: BSL-1.0
#pragma once

// Names that 0.1.0 declared in sim, and that a program of that release gets with the world alone.

#include <coterie/core/callback.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>
#include <coterie/trace/trace_hash.hpp>

// NOLINTBEGIN(misc-unused-using-decls)

// The class is declared outside coterie, so that `trace::` in the headers of sim still finds the namespace first.
namespace coterie_deprecated {
using coterie::trace::trace;
}  // namespace coterie_deprecated

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

using namespace ::coterie_deprecated;

using coterie::callback;
using trace::blocked_link;
using trace::describe;
using trace::is_of_message;
using trace::message_number;
using trace::network_state;
using trace::no_node;
using trace::node_id;
using trace::trace_event;
using trace::trace_hash;
using trace::trace_kind;
using trace::trace_options;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim

// NOLINTEND(misc-unused-using-decls)
