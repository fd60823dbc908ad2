// SPDX-License-Identifier: BSL-1.0
//
// `split_brain_resolver` over a long life, and when a fault strikes in the middle of a change of the roster.
#include "support/allocation_counter.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/resolver_cluster.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace coterie::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

/// Replaces one of the three youngest nodes, or two. A short partition comes first.
std::size_t replace_nodes(resolver_cluster& c, rng& random) {
    const node_ids nodes = c.active();
    const trace::node_id victim = nodes[2 + uniform_below(random, std::size_t{3})];
    c.world.partition({{nodes[uniform_below(random, std::size_t{5})], victim}});
    c.world.run_for(seconds(10));
    c.world.heal();
    c.world.run_for(minutes(1));
    REQUIRE(c.active() == nodes);

    node_ids losers{victim};
    const auto way = uniform_below(random, std::size_t{3});
    if (way == 0) {
        c.world.crash(victim);
    } else if (way == 1) {
        c.at(victim).call([](auto& r, steady_time now, auto& out) { r.leave(now, out); });
    } else {
        if (victim != nodes[2]) losers.push_back(nodes[2]);
        c.world.partition({losers});
    }
    c.world.run_for(minutes(3));
    c.world.heal();
    node_ids healthy = nodes;
    for (const trace::node_id id : losers) std::erase(healthy, id);
    REQUIRE(c.active() == healthy);
    for (std::size_t i = 0; i < losers.size(); ++i) c.add();
    REQUIRE(c.wait_for_active(5));
    c.world.run_for(seconds(5));
    return losers.size();
}

TEST_CASE("procedure: replace nodes under new names, 200 times", "[slow]") {
    resolver_cluster c(seed(), membership::keep_majority{}, {.founders = 5});
    rng random(seed(), "replacements");
    REQUIRE(c.found());
    for (std::size_t replaced = 0; replaced < 200;) {
        replaced += replace_nodes(c, random);
        INFO(replaced << " replaced" << c.describe_nodes() << c.violations);
        REQUIRE(c.is_settled());
        REQUIRE(c.violations.empty());
        // Nodes 0 and 1 live through all of it. They know five members, and `max_removed` tombstones.
        for (const trace::node_id id : c.active())
            REQUIRE(c.at(id).protocol().members().size() <= 5 + 64);
    }
    CHECK(c.at(0).protocol().members().size() == 5 + 64);
}

#if COTERIE_COUNTS_ALLOCATIONS

TEST_CASE("the memory of a resolver does not grow with the nodes that have come and gone",
          "[slow]") {
    const auto memory_after = [](std::size_t replacements) {
        resolver_cluster c(seed(), membership::keep_majority{}, {.founders = 5});
        rng random(seed(), "replacements");
        REQUIRE(c.found());
        for (std::size_t replaced = 0; replaced < replacements;)
            replaced += replace_nodes(c, random);
        // The protocol is moved out of its host and destroyed, so that only its own memory is counted.
        auto& protocol = const_cast<resolver_cluster::resolver&>(c.at(0).protocol());
        return -allocations_of([&] { const auto taken = std::move(protocol); }).live;
    };
    const auto at_100 = memory_after(100);
    const auto at_200 = memory_after(200);
    CAPTURE(at_100, at_200);
    CHECK(at_100 > 8'192);
    CHECK(at_200 < at_100 + at_100 / 10);
}

#endif

TEST_CASE("one side stays active, whenever a partition cuts into an admission", "[slow]") {
    // Three members admit two more. Each message takes 100 ms, so the four steps of Paxos take 400 ms.
    const auto begin = [](resolver_cluster& c) {
        c.world.links().set_profile({.delay = sim::latency::constant(milliseconds(100))});
        REQUIRE(c.found());
        c.world.run_for(seconds(5));
        c.history.clear();
        c.add();
        c.add();
    };
    resolver_cluster rehearsal(seed(), membership::keep_majority{}, {.founders = 3});
    begin(rehearsal);
    REQUIRE(rehearsal.wait_for_active(5));
    const steady_time chosen = rehearsal.history.front().when;

    for (std::uint32_t side = 1; side < 16; ++side) {
        for (auto offset = -milliseconds(450); offset <= milliseconds(250);
             offset += milliseconds(100)) {
            resolver_cluster c(seed(), membership::keep_majority{}, {.founders = 3});
            begin(c);
            node_ids first;
            for (trace::node_id id = 0; id < 4; ++id) {
                if ((side >> id & 1) != 0) first.push_back(id);
            }
            c.world.run_until(chosen + offset);
            c.world.partition({first});
            c.world.run_for(minutes(3));
            const node_ids active = c.active();
            const auto in_first = static_cast<std::size_t>(std::ranges::count_if(
                active, [&](trace::node_id id) { return std::ranges::binary_search(first, id); }));
            CAPTURE(first, offset.count(), active, c.violations);
            CHECK((in_first == 0 || in_first == active.size()));
            CHECK(c.violations.empty());
            CHECK(c.is_settled());
            // A side that has the majority both before and after the change cannot lose.
            const bool has_old_majority = (side & 7) == 3 || (side & 7) >= 5;
            if (has_old_majority == (first.size() >= 3)) CHECK_FALSE(active.empty());
        }
    }
}

}  // namespace
}  // namespace coterie::test
