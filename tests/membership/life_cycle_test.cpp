// SPDX-License-Identifier: BSL-1.0
//
// What `stop`, `leave` and `wait_until_ready` of a host do with SWIM and with the resolver.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/resolver_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

namespace coterie::test {
namespace {

using membership::swim;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using trace::node_id;

constexpr auto call_leave = [](auto& protocol, steady_time now, auto& out) {
    protocol.leave(now, out);
};

host& host_at(sim::world& world, node_id id) { return *world.program<sim::host>(id); }

bool has_stopped_cleanly(const host& node) {
    return node.is_stopped() && node.left_behind().empty();
}

std::string readiness(sim::world& world, node_id id) {
    std::string text;
    world.run_for(milliseconds(1));
    host_at(world, id).wait_until_ready(
        seconds(10), [&](const auto& result) { text = result ? "ready" : result.error().reason; });
    world.run_for(seconds(11));
    return text;
}

void run_swim(host& node) {
    const auto added = node.add(
        "members", swim({.name = node.name(), .address = node.address()}, {.contacts = {"a"}}));
    REQUIRE(added.has_value());
}

/// Calls `disturb(cluster, size)` for each strategy and for 2 to 4 nodes. It returns how many nodes must stay active.
template <class Disturb>
void check_each_strategy(Disturb disturb) {
    for (std::uint64_t run_seed = first_seed(); run_seed < first_seed() + seeds_or(18);
         ++run_seed) {
        const std::size_t strategy = run_seed % strategy_names.size();
        const auto size = static_cast<node_id>(2 + run_seed / strategy_names.size() % 3);
        resolver_cluster c = make_resolver_cluster(run_seed, static_cast<strategy_kind>(strategy),
                                                   {.founders = size});
        CAPTURE(run_seed, strategy_names[strategy], size);
        REQUIRE(c.found());
        const std::size_t staying = disturb(c, size);
        c.world.links().set_profile({});
        c.world.run_for(seconds(35));
        INFO(c.violations << c.describe_nodes());
        CHECK((c.active().size() == staying && c.is_settled() && c.violations.empty()));
    }
}

TEST_CASE("SWIM is ready once it has joined, or if it has no other contact") {
    sim::world world(seed());
    sim::host_network net(world);
    net.add("a", run_swim);
    net.add("b", run_swim);
    world.partition({{0}});
    CHECK(readiness(world, 0) == "ready");
    CHECK(readiness(world, 1) == "members: waits to join through a");
    world.heal();
    CHECK(readiness(world, 1) == "ready");
    host_at(world, 1).find<swim>("members")->call(call_leave);
    CHECK(readiness(world, 1) == "members: this node has left or was removed");
}

TEST_CASE("SWIM announces a leave, but not a stop") {
    sim::world world(seed());
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c", "d"}) net.add(name, run_swim);
    world.run_for(seconds(10));
    host_at(world, 1).stop(seconds(1));
    host_at(world, 2).leave(seconds(1));
    host_at(world, 3).find<swim>("members")->call(call_leave);
    host_at(world, 3).stop(seconds(1));
    world.run_for(milliseconds(100));
    for (node_id id = 1; id < 4; ++id) CHECK(has_stopped_cleanly(host_at(world, id)));
    CHECK(host_at(world, 3).find<swim>("members")->protocol().has_left());
    const auto& members = host_at(world, 0).find<swim>("members")->protocol().members();
    CHECK(members.count(membership::member_state::left) == 2);
}

TEST_CASE("a resolver is ready while it is active") {
    resolver_cluster c(seed(), membership::keep_majority{}, {.founders = 2});
    c.ends_processes = false;
    c.add();
    CHECK(readiness(c.world, 0) == "members: waits for 2 founders");
    c.add();
    CHECK(readiness(c.world, 1) == "ready");
    c.world.partition({{1}});
    c.world.run_for(seconds(31));
    CHECK(readiness(c.world, 1) == "members: this node must stop");
}

TEST_CASE("all resolvers but one leave at once under loss, and end at must_stop") {
    check_each_strategy([](resolver_cluster& c, node_id size) {
        c.world.links().set_profile({.loss = 0.3});
        for (node_id id = 0; id + 1 < size; ++id) c.at(id).call(call_leave);
        c.world.run_for(seconds(10));
        CHECK(c.events_of(membership::resolver_event_kind::must_stop).size() == size - 1);
        return 1U;
    });
}

TEST_CASE(
    "the others finish the leave of a resolver that crashes after it has asked them to accept") {
    check_each_strategy([](resolver_cluster& c, node_id size) {
        c.world.links().set_profile(
            {.delay = sim::latency::uniform(milliseconds(2), milliseconds(2))});
        c.at(0).call(call_leave);
        // The roll call and the first phase take a round trip each.
        c.world.run_for(milliseconds(9));
        c.world.crash(0);
        return size - 1;
    });
}

TEST_CASE("a resolver whose process ends 100 ms after its host's must_stop stops nobody else") {
    check_each_strategy([](resolver_cluster& c, node_id size) {
        c.ends_processes = false;
        c.world.links().set_profile({.loss = 0.05});
        host_at(c.world, 0).leave(seconds(5));
        c.world.run_for(milliseconds(100));
        c.world.crash(0);
        return size - 1;
    });
}

TEST_CASE("all resolvers leave at once, and each gets must_stop once") {
    check_each_strategy([](resolver_cluster& c, node_id size) {
        c.ends_processes = false;
        for (node_id id = 0; id < size; ++id) host_at(c.world, id).leave(seconds(5));
        c.world.run_for(milliseconds(200));
        for (node_id id = 0; id < size; ++id) CHECK(has_stopped_cleanly(host_at(c.world, id)));
        CHECK(c.events_of(membership::resolver_event_kind::must_stop).size() == size);
        return 0U;
    });
}

TEST_CASE("a resolver that the others need after a crash") {
    resolver_cluster c(seed(), membership::static_quorum{.size = 2}, {.founders = 3});
    c.ends_processes = false;
    REQUIRE(c.found());
    c.world.crash(2);
    host& node = host_at(c.world, 0);
    SECTION("fails to leave in a short time, and names the crashed node") {
        node.leave(seconds(5));
        c.world.run_for(seconds(6));
        CHECK(node.left_behind() == "members: waits to leave the roster, and for n002");
    }
    SECTION("leaves when the crashed node is down") {
        node.leave(minutes(2));
        c.world.run_for(minutes(2));
        CHECK(has_stopped_cleanly(node));
        CHECK(c.active() == node_ids{1});
    }
}

TEST_CASE("nobody takes over early from a resolver whose host only stops") {
    resolver_cluster c(seed(), membership::keep_majority{}, {.founders = 3});
    REQUIRE(c.found());
    host_at(c.world, 0).stop(seconds(5));
    CHECK(has_stopped_cleanly(host_at(c.world, 0)));
    c.world.run_for(seconds(30));
    CHECK(c.events_of(membership::resolver_event_kind::must_stop).empty());
    CHECK(c.events_of(membership::resolver_event_kind::removed).empty());
}

TEST_CASE("a resolver that is cut off while it leaves does not take the lease") {
    resolver_cluster c(seed(), membership::lease_majority{}, {.founders = 2});
    REQUIRE(c.found());
    c.world.partition({{0}});
    c.at(0).call(call_leave);
    c.world.run_for(minutes(2));
    CHECK(c.active() == node_ids{1});
}

}  // namespace
}  // namespace coterie::test
