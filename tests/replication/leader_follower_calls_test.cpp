// SPDX-License-Identifier: BSL-1.0
// What the appends of leader_follower do beyond the suite of all calls (support/call_suite.hpp), and what needs a host.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

TEST_CASE("an append ends with its index, or tells what a new epoch has made of it") {
    using replication::leader_follower;
    const std::chrono::seconds time(5);
    std::vector<hosted<leader_follower>*> logs;
    std::vector<std::string> came;
    int acknowledgements = 0;
    sim::world world(test::seed());
    sim::host_network net(world);
    for (const char* name : {"a", "b"}) {
        net.add(name, [&](host& node) {
            const leader_follower log({.name = node.name(), .members = {"a", "b"}});
            logs.push_back(node.add("log", log).value());
        });
    }
    const auto append = [&](hosted<leader_follower>* log) {
        log->append(std::vector<std::byte>(1), 10 * time, [&](const auto& index) {
            came.push_back(index.has_value() ? std::to_string(*index) : to_string(index.error()));
        });
    };
    logs[0]->on_event([&](const replication::leader_follower_event& e) {
        if (e.what == replication::leader_follower_event::kind::acknowledged) ++acknowledgements;
    });
    logs[0]->call([](auto& log, steady_time now, auto& out) { log.lead(1, now, out).value(); });
    world.run_for(time);

    // Entry 1 begins the epoch.
    for (int i = 0; i < 3; ++i) append(logs[0]);
    world.run_for(time);
    append(logs[1]);
    world.run_for(time);
    world.partition({{0}, {1}});
    append(logs[0]);
    logs[0]->call(
        [](auto& log, steady_time now, auto& out) { log.follow(2, "b", now, out).value(); });
    world.run_for(time);
    CHECK(came == std::vector<std::string>{"2", "3", "4", "not the leader: a leads (not applied)",
                                           "not the leader (outcome unknown)"});
    CHECK(acknowledgements > 0);
}

TEST_CASE("a follower whose responses are lost does not accept the leader of another cluster") {
    using replication::leader_follower;
    const std::chrono::seconds time(5);
    std::vector<hosted<leader_follower>*> logs;
    sim::world world(test::seed());
    sim::host_network net(world);
    for (const std::vector<std::string>& members :
         {std::vector<std::string>{"a", "b"}, {"x", "y"}}) {
        for (const std::string& name : members) {
            net.add(name, [&logs, members](host& node) {
                const leader_follower log({.name = node.name(), .members = members});
                logs.push_back(node.add("log", log).value());
            });
        }
    }
    hosted<leader_follower>& a = *logs[0];
    const leader_follower& b = logs[1]->protocol();
    hosted<leader_follower>& x = *logs[2];
    const auto lead = [&](hosted<leader_follower>& leader, std::uint64_t epoch) {
        leader.call(
            [&](auto& log, steady_time now, auto& out) { log.lead(epoch, now, out).value(); });
        world.run_for(time);
    };
    // Without the tags, the log of x looks like a continuation of the log of b.
    lead(a, 1);
    lead(x, 1);
    lead(x, 2);

    // The host of x never hears from b, so it keeps sending version 1, which has no tags.
    world.cut(1, 2);
    x.call([](auto& log, steady_time now, auto& out) { log.admit("b", now, out).value(); });
    world.run_for(time);
    CHECK(b.epoch() == 1);
    CHECK(b.leader() == "a");

    world.heal();
    world.run_for(4 * time);
    CHECK(x.protocol().status().followers.back().is_other_cluster);
    CHECK(b.log() == a.protocol().log());
    CHECK(a.protocol().is_leader());
}
