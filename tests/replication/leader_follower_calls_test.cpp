// SPDX-License-Identifier: BSL-1.0
// What the appends of leader_follower do beyond the suite of all calls (support/call_suite.hpp).
#include <chrono>
#include <cstddef>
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
