// SPDX-License-Identifier: BSL-1.0
#pragma once

// Whether a node or a cluster serves: the exit status of `kv ready` and `kv status`.

#include <expected>
#include <string>
#include <vector>

#include "kv/admin/cluster_view.hpp"

namespace kv {

/// Checks that one node is ready, and that a quorum read through it succeeds. Errors: why the node is not ready.
[[nodiscard]] std::expected<void, std::string> check_node(const std::string& address,
                                                          const std::string& password);

/// Checks that the cluster has its quorums. `nodes` are those of look_at(). Errors: why it cannot serve.
[[nodiscard]] std::expected<void, std::string> check_cluster(const cluster_address& cluster,
                                                             const std::vector<node_view>& nodes);

}  // namespace kv
