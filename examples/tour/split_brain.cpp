// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/host.hpp>
#include <coterie/membership/cluster_view.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;

/// Sides of a partition, with one letter for each node: "ab" and "cde". Node a is the oldest.
using sides = std::vector<std::string>;

/// A SWIM cluster, one minute after a partition.
class swim_cluster {
public:
    explicit swim_cluster(const sides& partition) : partition_(partition) {
        std::vector<std::vector<trace::node_id>> groups;
        for (const std::string& side : partition) {
            groups.emplace_back();
            for (const char name : side) {
                net_.add(std::string(1, name), start_swim);
                groups.back().push_back(id_of(name));
            }
        }
        world_.run_for(std::chrono::seconds(5));
        world_.partition(groups);
        world_.run_for(std::chrono::minutes(1));
    }

    /// Returns the nodes that keep running, by side. Each node decides from its own view.
    template <class Strategy>
    sides survivors(const Strategy& strategy) {
        sides running;
        for (const std::string& side : partition_) {
            std::string names;
            for (const char name : side) {
                if (keeps_running(strategy, name)) names += name;
            }
            if (!names.empty()) running.push_back(names);
        }
        return running;
    }

private:
    using swim = membership::swim;

    /// Requires: the nodes were added in alphabetical order.
    static trace::node_id id_of(char name) { return static_cast<trace::node_id>(name - 'a'); }

    static void start_swim(host& node) {
        membership::swim_options options;
        if (node.name() != "a") options.contacts = {"a"};
        // The metadata tells the other members a node's age, which is its place in the alphabet.
        node.add("members", swim({.name = node.name(),
                                  .address = node.address(),
                                  .boot = node.boot(),
                                  .metadata = node.name()},
                                 options))
            .value();
    }

    template <class Strategy>
    bool keeps_running(const Strategy& strategy, char name) {
        const auto* const node = world_.program<sim::host>(id_of(name));
        std::vector<membership::cluster_member> view;
        for (const auto& member : node->find<swim>("members")->protocol().members()) {
            view.push_back({.name = member.name(),
                            .is_reachable = membership::is_up(member.state()),
                            .up_number = static_cast<std::uint64_t>(member.metadata().front())});
        }
        return survives(strategy, {.members = view}, std::string(1, name));
    }

    sides partition_;
    sim::world world_{1};
    sim::host_network net_{world_};
};

/// Returns "ab | cde".
std::string sides_text(const sides& groups) {
    std::string text;
    for (const std::string& side : groups) {
        if (!text.empty()) text += " | ";
        text += side;
    }
    return text.empty() ? "none" : text;
}

}  // namespace

report split_brain(const run_options& /*options*/) {
    constexpr std::string_view row = "{:<16}{:<17}{:<20}{}\n";
    std::string table =
        fmt::format(row, "partition", "keep majority", "static quorum of 3", "keep oldest (a)");
    // This holds the number of sides that keep running, for each cell of the table.
    std::vector<std::size_t> running_sides;
    const auto cell = [&running_sides](const sides& survivors) {
        running_sides.push_back(survivors.size());
        return sides_text(survivors);
    };
    for (const sides& partition : {sides{"ab", "cde"}, sides{"ab", "cd"}, sides{"ab", "cd", "e"}}) {
        swim_cluster cluster(partition);
        table += fmt::format(row, sides_text(partition),
                             cell(cluster.survivors(membership::keep_majority{})),
                             cell(cluster.survivors(membership::static_quorum{.size = 3})),
                             cell(cluster.survivors(membership::keep_oldest{})));
    }

    const auto split_brains =
        std::ranges::count_if(running_sides, [](std::size_t count) { return count > 1; });
    return {.setup =
                "Four or five nodes (a to e) detect failures with SWIM, a protocol of probes and "
                "gossip. After a partition, each node applies a split-brain resolver to its own "
                "view, and either keeps running or stops. The table shows which nodes keep running "
                "under three resolvers. Keep majority breaks a tie by node name.",
            .table = table,
            .result = fmt::format("{} of {} cases ended in a split brain. Exactly one side kept "
                                  "running in {} cases, and the whole cluster stopped in {}.",
                                  split_brains, running_sides.size(),
                                  std::ranges::count(running_sides, std::size_t{1}),
                                  std::ranges::count(running_sides, std::size_t{0}))};
}

}  // namespace tour
