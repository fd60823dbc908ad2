// SPDX-License-Identifier: BSL-1.0
// The life cycle of a simulated host, also with a bad disk.
#include <chrono>
#include <string>
#include <tuple>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/world.hpp>

#include "sim/world_cluster.hpp"
#include "support/catch.hpp"
#include "support/life_cycle_suite.hpp"

using namespace coterie;
using namespace coterie::test::life_cycle;

TEST_CASE("a simulated host stops gracefully") {
    test::world_cluster nodes;
    check_stop(nodes);
}

TEST_CASE("a simulated host tells when it is ready") {
    test::world_cluster nodes;
    check_readiness(nodes);
}

TEST_CASE("a simulated stop without a limit only halts") {
    test::world_cluster nodes;
    nodes.start("a", run_courier);
    nodes.stop("a");
    CHECK(nodes.at("a").is_stopped());
    CHECK(courier_on(nodes.at("a")).protocol().stages.empty());
}

TEST_CASE("a stop waits for other nodes for a minute, and a leave for its whole limit") {
    test::world_cluster nodes;
    for (const char* name : {"a", "c"}) {
        nodes.start(name, run_courier);
        load(nodes.at(name));
    }
    nodes.at("a").stop(no_limit);
    nodes.at("c").leave(no_limit);
    nodes.world().run_for(std::chrono::seconds(61));
    CHECK(nodes.at("a").is_stopped());
    CHECK(!nodes.at("c").is_stopped());
}

TEST_CASE("a node with a full disk is not ready, and its stop fails") {
    test::world_cluster nodes;
    nodes.start("a", run_courier);
    host& a = nodes.at("a");
    nodes.disk("a").set_profile({.capacity = 0});
    store(a);
    std::string reason;
    a.wait_until_ready(short_limit,
                       [&](const auto& ready) { reason = ready ? "ready" : ready.error().reason; });
    REQUIRE(nodes.run_until([&] { return !reason.empty(); }));
    CHECK(reason.ends_with("the disk is full"));
    CHECK(!stops_cleanly(nodes, short_limit));
    CHECK(a.left_behind() == "records are not durable");
}

TEST_CASE("a failed simulated disk completes the calls and reports, before the node crashes") {
    test::world_cluster nodes;
    nodes.start("a", run_courier);
    host& a = nodes.at("a");
    texts told;
    a.wait_until_ready(long_limit, [&](const auto& ready) {
        told.emplace_back(ready ? "ready" : describe(ready.error().code));
    });
    a.on_failure([&](const std::string& why) {
        told.push_back(why.substr(0, why.find(',')));
        a.stop(long_limit,
               [&](bool is_clean) { told.emplace_back(is_clean ? "clean" : "failed"); });
    });
    nodes.disk("a").set_profile({.failure = 1});
    store(a);
    nodes.world().run_for(std::chrono::seconds(1));
    CHECK(told == texts{"this node has stopped", "records cannot be written", "failed"});
    CHECK(nodes.world().at(0).state() == sim::node_state::down);
}

TEST_CASE("a node that starts on a failing disk tries again") {
    test::world_cluster nodes;
    nodes.start("a", [](host& node) { std::ignore = node.add("courier", courier()).value(); });
    nodes.world().crash(0);
    nodes.disk("a").wipe();
    nodes.disk("a").set_profile({.failure = 1});
    nodes.restart("a");
    CHECK(nodes.world().at(0).state() == sim::node_state::down);
    nodes.disk("a").set_profile({});
    nodes.world().run_for(std::chrono::seconds(2));
    CHECK(nodes.world().at(0).state() == sim::node_state::up);
}
