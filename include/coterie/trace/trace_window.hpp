// SPDX-License-Identifier: BSL-1.0
#pragma once

// The part of a trace to show: a time span, and some of the nodes.
//
//   trace::to_text(trace, {.from = t, .until = t + 2s, .nodes = {0, 3}});

#include <algorithm>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::trace {

/// The part of a trace to show, by time and nodes. Default: all of it.
struct trace_window {
    steady_time from = steady_time::min();
    steady_time until = steady_time::max();  ///< inclusive
    // NOLINTNEXTLINE(readability-redundant-member-init): for designated initialisers
    std::vector<node_id> nodes = {};  ///< empty: all nodes

    /// Returns whether events of a node are shown.
    [[nodiscard]] bool shows(node_id n) const noexcept {
        return nodes.empty() || std::find(nodes.begin(), nodes.end(), n) != nodes.end();
    }

    /// Returns whether an event is shown: its time is in the part, and its node is shown or none.
    [[nodiscard]] bool shows(const trace_event& e) const noexcept {
        return e.at >= from && e.at <= until && (e.node == no_node || shows(e.node));
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::trace
