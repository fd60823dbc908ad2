// SPDX-License-Identifier: BSL-1.0
//
// `split_brain_resolver` when nodes have founded a second cluster behind a partition. The heal leaves exactly one.
#include <chrono>
#include <cstddef>
#include <cstdint>

#include <coterie/membership/split_brain.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/resolver_cluster.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace coterie::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using trace::node_id;

/// Starts nine nodes with the same options, in three groups that cannot reach each other.
void start_apart(resolver_cluster& c) {
    c.allows_rivals = true;
    for (node_id id = 0; id < 9; ++id)
        c.options.swim.contacts.push_back(resolver_cluster::name_of(id));
    for (node_id id = 0; id < 9; ++id) c.add();
    c.world.partition({{0, 1, 2}, {3, 4, 5}});
}

/// Nodes 0 to 2 found a cluster. Nodes 3 to 5 found another one two minutes later.
void found_two(resolver_cluster& c) {
    start_apart(c);
    for (node_id id = 3; id < 9; ++id) c.world.crash(id);
    c.world.run_for(minutes(2));
    for (node_id id = 3; id < 6; ++id) c.world.restart(id);
    REQUIRE(c.wait_for_active(6));
    REQUIRE(c.count_clusters() == 2);
}

void heal_to_one(resolver_cluster& c) {
    c.world.heal();
    c.world.run_for(minutes(5));
    INFO(c.describe_nodes() << c.violations);
    CHECK(c.count_clusters() == 1);
    CHECK(c.is_settled());
    CHECK(c.violations.empty());
}

TEST_CASE("a restarted minority yields after the heal, and is admitted again") {
    resolver_cluster c(seed(), membership::keep_majority{}, {.founders = 3});
    c.allows_rivals = true;
    REQUIRE(c.found());
    for (node_id id = 3; id < 7; ++id) c.add();
    REQUIRE(c.wait_for_active(7));
    c.world.partition({{4, 5, 6}});
    REQUIRE(c.wait_for_active(4));
    CHECK(c.yielded().empty());
    for (node_id id = 4; id < 7; ++id) c.world.restart(id);
    REQUIRE(c.wait_for_active(7));
    heal_to_one(c);
    CHECK(c.active() == node_ids{0, 1, 2, 3});
    CHECK(c.yielded() == node_ids{4, 5, 6});
    for (node_id id = 4; id < 7; ++id) c.world.restart(id);
    REQUIRE(c.wait_for_active(7));
    CHECK(c.count_clusters() == 1);
}

TEST_CASE("the older cluster stays, also if the other one has the higher epoch") {
    for (std::size_t strategy = 0; strategy < strategy_names.size(); ++strategy) {
        INFO(strategy_names[strategy]);
        auto c =
            make_resolver_cluster(seed(), static_cast<strategy_kind>(strategy), {.founders = 3});
        found_two(c);
        // No founder of the older cluster is left, so its age must pass from member to member.
        for (const node_id id : node_ids{3, 4, 5, 3, 4, 0, 1, 2}) {
            c.at(id).call([](auto& r, auto now, auto& out) { r.leave(now, out); });
            c.world.run_for(seconds(1));
            c.world.restart(id);
            REQUIRE(c.wait_for_active(6));
        }
        REQUIRE(c.at(3).protocol().roster().epoch > c.at(0).protocol().roster().epoch);
        heal_to_one(c);
        CHECK(c.active() == node_ids{0, 1, 2});
        CHECK(c.yielded() == node_ids{3, 4, 5});
    }
}

TEST_CASE("one of three clusters of the same age stays, on slow links and with drifting clocks") {
    for (std::size_t strategy = 0; strategy < strategy_names.size(); ++strategy) {
        INFO(strategy_names[strategy]);
        auto c =
            make_resolver_cluster(seed(), static_cast<strategy_kind>(strategy), {.founders = 3});
        start_apart(c);
        REQUIRE(c.wait_for_active(9));
        c.world.links().set_profile({.delay = sim::latency::constant(milliseconds(200))});
        for (node_id id = 0; id < 9; ++id)
            c.world.set_drift(id, sim::ppm(100'000 * (std::int64_t{id % 3} - 1)));
        heal_to_one(c);
        CHECK(c.active().size() == 3);
        CHECK(c.yielded().size() == 6);
    }
}

TEST_CASE("no cluster yields to one that is about to stop", "[slow]") {
    std::uint64_t run_seed = seed();
    for (std::size_t strategy = 0; strategy < strategy_names.size(); ++strategy) {
        for (milliseconds cut(24'000); cut < seconds(31); cut += milliseconds(500)) {
            CAPTURE(strategy_names[strategy], cut.count());
            auto c = make_resolver_cluster(run_seed++, static_cast<strategy_kind>(strategy),
                                           {.founders = 3});
            found_two(c);
            // The younger cluster reaches one node of the older one, whose nodes have lost each other.
            c.world.partition({{0}, {1}});
            c.at(3).call([](auto& r, auto now, auto& out) { r.join("n002", now, out); });
            c.world.run_for(cut);
            heal_to_one(c);
        }
    }
}

}  // namespace
}  // namespace coterie::test
