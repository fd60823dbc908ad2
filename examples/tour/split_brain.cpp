// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/host.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;

/// Sides of a partition, with one letter for each node: "ab" and "cde". Node a is the oldest.
using sides = std::vector<std::string>;

/// Returns the nodes that are still active a minute after a partition, by side.
/// Requires: the partition names the nodes in alphabetical order.
template <class Strategy>
sides survivors(const sides& partition, const Strategy& strategy) {
    using membership::split_brain_resolver;
    membership::resolver_options options{.swim = {.contacts = {"a"}}};
    for (const std::string& side : partition) options.founders += side.size();
    const auto start = [&](host& node) {
        node.add("members", split_brain_resolver({.name = node.name(), .address = node.address()},
                                                 strategy, options))
            .value();
    };

    sim::world world(1);
    sim::host_network net(world);
    std::vector<std::vector<trace::node_id>> groups;
    for (const std::string& side : partition) {
        groups.emplace_back();
        for (const char name : side) groups.back().push_back(net.add(std::string(1, name), start));
    }
    world.run_for(std::chrono::seconds(20));
    world.partition(groups);
    world.run_for(std::chrono::minutes(1));

    sides running;
    for (const auto& group : groups) {
        std::string names;
        for (const trace::node_id id : group) {
            auto& node = *world.program<sim::host>(id);
            if (node.find<split_brain_resolver>("members")->protocol().is_active(node.now()))
                names += node.name();
        }
        if (!names.empty()) running.push_back(names);
    }
    return running;
}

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
    const auto cell = [&running_sides](const sides& running) {
        running_sides.push_back(running.size());
        return sides_text(running);
    };
    for (const sides& partition : {sides{"ab", "cde"}, sides{"ab", "cd"}, sides{"ab", "cd", "e"}}) {
        table += fmt::format(row, sides_text(partition),
                             cell(survivors(partition, membership::keep_majority{})),
                             cell(survivors(partition, membership::static_quorum{.size = 3})),
                             cell(survivors(partition, membership::keep_oldest{})));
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
