// SPDX-License-Identifier: BSL-1.0
#include "kv/admin/repair.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <expected>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "common/program.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/admin/say.hpp"
#include "kv/admin/tools.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"

namespace kv {

namespace {

// This is longer than the longest pause of a replica whose store has refused copies.
constexpr std::chrono::seconds repair_patience{90};  // without progress
constexpr std::chrono::milliseconds repair_poll{250};
// A replica that has just found a damaged row copies its key within this time.
constexpr std::chrono::seconds repair_retry{3};

/// The sums of what the nodes say during a repair.
struct repair_state {
    std::string line;            // for the operator
    name_list busy;              // nodes that still compare or copy
    name_list blocked;           // nodes that could not copy some keys
    name_list incomplete;        // nodes that may lack acknowledged writes
    name_list refusing;          // nodes whose store is outdated, or of another cluster
    name_list old;               // nodes that do not tell when they have finished
    std::uint64_t progress = 0;  // changes while any node gets on
};

/// Returns the nodes of the ring that do not answer, also those that no node has heard of since its start.
std::set<std::string> find_silent(const std::vector<node_view>& nodes) {
    std::set<std::string> silent;
    for (const node_view& node : nodes) {
        if (!node.silence.empty()) silent.insert(node.name);
        for (const std::string& name : split_names(node.text("nodes")))
            if (std::ranges::find(nodes, name, &node_view::name) == nodes.end())
                silent.insert(name);
    }
    return silent;
}

std::expected<repair_state, std::string> look_at_repair(const cluster_address& cluster,
                                                        const name_list& asked,
                                                        const std::set<std::string>& silent) {
    const auto nodes = look_at(cluster);
    if (!nodes.has_value()) return std::unexpected("--at: " + nodes.error());
    repair_state s;
    std::uint64_t copied = 0;
    for (const std::string& name : asked) {
        const auto node = std::ranges::find(*nodes, name, &node_view::name);
        if (node == nodes->end()) return std::unexpected(name + " has ended");
        if (!node->silence.empty()) return std::unexpected(name + " has ended: " + node->silence);
        const bool awaits = std::ranges::any_of(split_names(node->text("awaits")),
                                                [&](const auto& n) { return !silent.contains(n); });
        const bool works = awaits || node->number("to_verify") > 0;
        if (works) s.busy.push_back(name);
        if (!node->fields.contains("awaits")) s.old.push_back(name);
        if (node->number("store_refused") > 0) s.refusing.push_back(name);
        if (node->number("blocked") > 0) s.blocked.push_back(name);
        if (node->number("complete") < node->number("ranges")) s.incomplete.push_back(name);
        s.line += fmt::format("{} {}, ", name,
                              std::max<std::uint64_t>(node->number("to_compare"), works ? 1 : 0));
        copied += node->number("copied");
        s.progress += node->number("copied") + node->number("complete") -
                      node->number("to_compare") - node->number("to_verify");
    }
    s.line += fmt::format("keys copied since the start {}", copied);
    return s;
}

/// Returns why a repair whose comparisons have ended has failed, or an empty text.
std::string find_repair_fault(const repair_state& s, const std::set<std::string>& awaited) {
    if (!awaited.empty())
        return "not all replicas were compared; start " + join_names(awaited) +
               ", and call kv repair again" +
               (s.incomplete.empty() && s.blocked.empty()
                    ? ""
                    : "; if a node is lost for good, see --accept-loss-of");
    if (!s.refusing.empty())
        return "the stored keys of " + join_names(s.refusing) +
               " are refused, so they were not compared; kv ready on that node says why";
    if (!s.blocked.empty())
        return "some keys could not be copied to " + join_names(s.blocked) + "; see the log there";
    if (!s.old.empty())
        return "the release of " + join_names(s.old) +
               " does not tell when its copying has ended; upgrade it";
    return {};
}

int wait_for_repair(const cluster_address& cluster, const name_list& asked,
                    const std::set<std::string>& silent, const std::set<std::string>& awaited) {
    repair_state last;
    auto until = std::chrono::steady_clock::now() + repair_patience;
    auto retried_by = std::chrono::steady_clock::now() + repair_retry;
    for (;; std::this_thread::sleep_for(repair_poll)) {
        auto s = look_at_repair(cluster, asked, silent);
        if (!s.has_value()) return fail(s.error());
        if (s->line != last.line) say("comparisons left: " + s->line);
        if (s->progress != last.progress)
            until = std::chrono::steady_clock::now() + repair_patience;
        last = *std::move(s);
        if (!last.busy.empty()) retried_by = std::chrono::steady_clock::now() + repair_retry;
        if (last.busy.empty() &&
            (last.blocked.empty() || std::chrono::steady_clock::now() > retried_by)) {
            if (const std::string fault = find_repair_fault(last, awaited); !fault.empty())
                return fail(fault);
            if (last.incomplete.empty()) break;
        }
        if (std::chrono::steady_clock::now() > until)
            return fail(fmt::format("no progress for {} s; see the log of {}",
                                    repair_patience.count(),
                                    join_names(last.busy.empty() ? last.incomplete : last.busy)));
    }
    say("all ranges are complete");
    return 0;
}

}  // namespace

int repair(const cluster_address& cluster, const name_list& lost) {
    const auto nodes = look_at(cluster);
    if (!nodes.has_value()) return fail("--at: " + nodes.error());
    if (std::ranges::any_of(*nodes, [](const node_view& n) { return n.text("engine") == "raft"; }))
        return fail("expected a cluster of the engine dynamo; raft needs no repair");
    const std::set<std::string> silent = find_silent(*nodes);
    std::set<std::string> awaited = silent;
    std::vector<words> commands;
    for (const std::string& name : lost) {
        if (!silent.contains(name))
            return fail("--accept-loss-of " + name +
                            ": expected a node of the cluster that does not respond",
                        examples::bad_input);
        awaited.erase(name);
        commands.push_back({"KV", "ACCEPT-LOSS", name});
    }
    commands.push_back({"KV", "REPAIR"});
    name_list asked;
    for (const node_view& node : *nodes) {
        if (!node.silence.empty()) continue;
        for (const words& command : commands)
            if (const auto said =
                    ask_node(node.clients, cluster.password, command, std::chrono::seconds(5));
                !said.has_value())
                return fail(node.name + ": " + said.error());
        asked.push_back(node.name);
    }
    if (asked.empty()) return fail("no node reports its status");
    if (!lost.empty()) say("accepted the loss of all writes that are only on " + join_names(lost));
    if (!awaited.empty()) say("not repaired, since they do not respond: " + join_names(awaited));
    return wait_for_repair(cluster, asked, silent, awaited);
}

}  // namespace kv
