// SPDX-License-Identifier: BSL-1.0
#include "kv/admin/health.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <expected>
#include <future>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "kv/admin/cluster_view.hpp"
#include "kv/admin/raft_view.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"

namespace kv {

namespace {

using health = std::expected<void, std::string>;

constexpr std::chrono::seconds probe_limit(2);
constexpr int probe_keys = 16;

/// A large dynamo cluster may have lost the replicas of one key and serve the rest. That must not take all nodes out of
/// a load balancer, so a refused read is followed by one of another key.
health read_any_key(const std::string& address, const std::string& password) {
    const auto deadline = std::chrono::steady_clock::now() + probe_limit;
    for (int key = 1;; ++key) {
        const auto said =
            ask_node(address, password, {"EXISTS", "ready:" + std::to_string(key)}, probe_limit);
        if (said.has_value()) return {};
        if (key == probe_keys || std::chrono::steady_clock::now() >= deadline)
            return std::unexpected("a read has failed: " + said.error());
    }
}

health check_reads(const node_view& node, const std::string& password) {
    // A read would wait for an election.
    if (node.text("engine") == "raft" && node.text("leader").empty())
        return std::unexpected("no leader is known");
    return read_any_key(node.clients, password);
}

/// The host knows its protocols and its disk. The read after it also meets the rules of kv, such as --r.
health check_readiness(const node_view& node, const std::string& password) {
    const auto said = ask_node(node.clients, password, {"KV", "READY"}, ready_limit + probe_limit);
    if (said.has_value()) return check_reads(node, password);
    std::string cause = said.error();
    if (cause.starts_with(not_ready)) cause.erase(0, not_ready.size());
    return std::unexpected(cause);
}

/// Runs a check of one node, and adds the faults of its network to a failure.
health probe(const std::string& address, const std::string& password,
             health (*check)(const node_view&, const std::string&)) {
    node_view node;
    node.clients = address;
    ask_for_status(node, password, probe_limit);
    if (!node.silence.empty()) return std::unexpected(node.silence);
    health result = check(node, password);
    if (!result.has_value() && node.fields.contains("wrong_engine"))
        return std::unexpected(node.text("wrong_engine"));
    if (const std::string missing = node.describe_missing_udp();
        !result.has_value() && !missing.empty())
        result.error() += "; the node " + missing;
    if (!result.has_value() && node.number("failed_tls_handshakes") > 0)
        result.error() += "; TLS handshakes have failed, and the node's log has the cause";
    return result;
}

health check_any_node(const cluster_address& cluster) {
    std::vector<std::future<health>> checks;
    checks.reserve(cluster.at.size());
    for (const std::string& address : cluster.at)
        checks.push_back(
            std::async(std::launch::async, probe, address, cluster.password, check_reads));
    std::string causes;
    for (auto& check : checks) {
        const health result = check.get();
        if (result.has_value()) return {};
        if (!causes.contains(result.error()))
            causes += (causes.empty() ? "" : "; ") + result.error();
    }
    return std::unexpected(causes);
}

/// Counts the nodes of a dynamo ring, of which `known` is one that responds.
health check_replicas(const node_view& known, const std::vector<node_view>& nodes) {
    std::uint64_t down = 0;
    std::uint64_t storing = 0;
    for (const std::string& name : split_names(known.text("nodes"))) {
        const auto node = std::ranges::find(nodes, name, &node_view::name);
        if (node == nodes.end() || (!node->silence.empty() && node->state != "alive") ||
            node->number("store_refused") > 0)
            ++down;
        else if (!node->has_full_disk())
            ++storing;
    }
    if (down + known.number("r") > known.number("n"))
        return std::unexpected(
            fmt::format("with {} of its nodes out of service, keys lack a read quorum", down));
    if (storing < known.number("w"))
        return std::unexpected(
            fmt::format("a write needs {} nodes, and {} can store it", known.number("w"), storing));
    return {};
}

}  // namespace

health check_node(const std::string& address, const std::string& password) {
    return probe(address, password, check_readiness);
}

health check_cluster(const cluster_address& cluster, const std::vector<node_view>& nodes) {
    const auto known =
        std::ranges::find_if(nodes, [](const node_view& n) { return n.silence.empty(); });
    if (known != nodes.end() && known->text("engine") == "dynamo") {
        if (health replicas = check_replicas(*known, nodes); !replicas.has_value()) return replicas;
    } else {
        const raft_view view(nodes);
        if (const std::string full = view.find_needed_full_disk(view.counted()); !full.empty())
            return std::unexpected("the disk of " + full + " is full");
        if (const name_list awaited = view.awaited_after_restore(); !awaited.empty())
            return std::unexpected("it was restored, and waits for " + join_names(awaited));
        if (view.leader() != nullptr && view.has_majority(view.counted())) return {};
    }
    // The nodes that this program reaches need not be those that reach each other, as behind a forwarded port.
    return check_any_node(cluster);
}

}  // namespace kv
