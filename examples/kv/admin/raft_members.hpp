// SPDX-License-Identifier: BSL-1.0
#pragma once

// The nodes that `kv backup` and `kv verify` can ask.

#include <algorithm>
#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/admin/cluster_view.hpp"
#include "kv/admin/raft_view.hpp"

namespace kv {

/// Returns the members of a cluster of the engine raft that respond, the leader last. Errors: why there are none.
[[nodiscard]] inline std::expected<std::vector<node_view>, std::string> find_raft_members(
    const cluster_address& cluster) {
    auto nodes = look_at(cluster);
    if (!nodes.has_value()) return std::unexpected("--at: " + nodes.error());
    if (std::ranges::any_of(*nodes, [](const auto& n) { return n.text("engine") == "dynamo"; }))
        return std::unexpected("expected a cluster of the engine raft, not dynamo");
    const raft_view view(*nodes);
    std::erase_if(*nodes, [&](const node_view& n) {
        return !n.silence.empty() || !view.is_member(n.name) || view.is_foreign(n.name);
    });
    if (nodes->empty()) return std::unexpected("no member responds; see kv status");
    std::ranges::sort(*nodes, {}, [](const node_view& n) {
        return std::pair(n.text("role") == "leader", ~n.number("applied"));
    });
    return nodes;
}

/// Returns the error reply of a node as a line for the operator.
[[nodiscard]] inline std::string explain_refusal(const node_view& node, const std::string& error) {
    for (const std::string_view kind : {"ERR ", "TRYAGAIN "})
        if (error.starts_with(kind)) return node.name + ": " + error.substr(kind.size());
    return node.name + ": " + error;
}

}  // namespace kv
