// SPDX-License-Identifier: BSL-1.0

// `kv verify`: has one member compare the keys of all, and prints the result.

#include <chrono>
#include <cstddef>
#include <expected>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <CLI/App.hpp>
#include <CLI/CLI.hpp>  // IWYU pragma: keep

#include <coterie/consensus/verify.hpp>

#include "common/help.hpp"
#include "common/program.hpp"
#include "kv/admin/client.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/admin/raft_members.hpp"
#include "kv/admin/raft_view.hpp"
#include "kv/admin/say.hpp"
#include "kv/admin/tools.hpp"
#include "kv/engines/name_list.hpp"

namespace kv {

namespace {

constexpr int replicas_differ = 1;
constexpr int not_all_compared = 3;
constexpr std::chrono::seconds verify_patience{10};  // with one response
constexpr std::chrono::seconds verify_report_interval{5};

std::expected<answer, std::string> await_comparison(const node_view& node,
                                                    const std::string& password,
                                                    const std::string& number) {
    const auto began = std::chrono::steady_clock::now();
    auto report_after = verify_report_interval;
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
        auto found = ask_node(node.clients, password, {"KV", "VERIFY", number}, verify_patience);
        if (!found.has_value() || found->what != answer::kind::nothing) return found;
        if (std::chrono::steady_clock::now() - began < report_after) continue;
        say(fmt::format("waiting for digests, {} s", report_after.count()));
        report_after += verify_report_interval;
    }
}

/// Says for each of these members why it has sent no digest, as far as the cluster knows.
std::string explain_missing(const name_list& missing, const cluster_address& cluster) {
    const raft_view view(look_at(cluster).value_or(std::vector<node_view>()));
    std::string text;
    for (const std::string& name : missing) {
        const node_view* const node = view.find(name);
        if (const std::string obstacle = view.find_obstacle(name); !obstacle.empty())
            text += "; " + obstacle;
        else if (node == nullptr || !node->silence.empty())
            text += "; " + name + " does not respond: see kv status and its log";
        else
            text += "; " + name + " runs, but is behind";
    }
    return text;
}

int report_comparison(const std::vector<answer>& found, const cluster_address& cluster) {
    using coterie::consensus::replica_verdict;
    if (found.size() % 3 != 1) return fail("a response in another protocol", not_all_compared);
    name_list different, missing;
    for (std::size_t i = 1; i < found.size(); i += 3) {
        const std::string& name = found[i].text;
        const std::string& verdict = found[i + 1].text;
        const bool is_silent = verdict == describe(replica_verdict::silent);
        say(fmt::format("{:<8} {:<15}  {}", name,
                        is_silent ? "-" : fmt::format("{:015x}", found[i + 2].number), verdict));
        if (verdict == describe(replica_verdict::differs))
            different.push_back(name);
        else if (verdict != describe(replica_verdict::agrees))
            missing.push_back(name);
    }
    const std::string entry = fmt::format("after entry {}", found.front().number);
    if (!different.empty())
        return fail(fmt::format("{} the keys differ on {}", entry, join_names(different)),
                    replicas_differ);
    if (!missing.empty())
        return fail("not compared: " + join_names(missing) + explain_missing(missing, cluster),
                    not_all_compared);
    say(entry + " all members have the same keys");
    return 0;
}

int verify_replicas(const cluster_arguments& arguments) {
    const auto cluster = read_cluster_arguments(arguments);
    if (!cluster.has_value()) return fail(cluster.error(), examples::bad_input);
    const auto nodes = find_raft_members(*cluster);
    if (!nodes.has_value()) return fail(nodes.error(), not_all_compared);
    std::string refusals;
    // The leader is asked first, since it is never behind.
    for (auto node = nodes->rbegin(); node != nodes->rend(); ++node) {
        const auto begun =
            ask_node(node->clients, cluster->password, {"KV", "VERIFY"}, verify_patience);
        if (!begun.has_value()) {
            refusals += (refusals.empty() ? "" : "; ") + explain_refusal(*node, begun.error());
            continue;
        }
        const auto found =
            await_comparison(*node, cluster->password, std::to_string(begun->number));
        if (found.has_value()) return report_comparison(found->list, *cluster);
        return fail(explain_refusal(*node, found.error()), not_all_compared);
    }
    return fail(refusals, not_all_compared);
}

}  // namespace

void add_verify(CLI::App& app, tool& chosen) {
    const auto cluster = std::make_shared<cluster_arguments>();
    CLI::App* const command = examples::add_subcommand(
        app, "verify",
        {.summary = "Checks that all replicas of a Raft cluster have the same data.",
         .details = "The exit status is 0 if all members agree, 1 if some differ, and 3 if not all "
                    "were compared. A member has 10 s to respond.\n"
                    "Each member hashes its keys, values, set members and deadlines at one log "
                    "entry, in memory or on disk. The coordination store is not compared.\n"
                    "The example uses the cluster from the example of kv --help.",
         .example = "kv verify"});
    add_cluster_arguments(*command, *cluster);
    command->callback(
        [&chosen, cluster] { chosen = [cluster] { return verify_replicas(*cluster); }; });
}

}  // namespace kv
