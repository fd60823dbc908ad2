// SPDX-License-Identifier: BSL-1.0

// A replicated map in the simulated world, on simulated disks.

#include <chrono>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

using value = replication::last_writer_wins<std::string>;
using names = replication::replicated_map<std::string, value>;
using store = replication::logged_store<std::string, value, sim::disk>;

std::uint64_t token_of(const std::string& key) { return hash_of(hash_key{.k0 = 1, .k1 = 2}, key); }

struct answers {
    std::map<std::uint64_t, replication::answered<value>> all;
};

void run_node(host& node, answers& told) {
    sim::node& machine = static_cast<sim::host&>(node).machine();
    const auto ring =
        placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}).value();
    const replication::store_identity<std::string> identity{
        .name = node.name(), .boot = node.boot(), .token_of = token_of};
    auto& map =
        *node.add("names", names(identity, replication::ring_view(ring), {}, machine.wall_clock()))
             .value();
    auto kept = store::open(machine.disk(), "copies");
    REQUIRE(kept.has_value());
    (void)node.add(
        "members",
        membership::swim({.name = node.name(), .address = node.address(), .boot = node.boot()},
                         {.contacts = {"a", "b", "c"}}));
    map.on_event(replication::store_driver<names, store>(
        map, *std::move(kept), [&told](const auto& a) { told.all.emplace(a.request, a); },
        [&machine](callback<void()> then) {
            machine.after(machine.disk().draw_sync_time(), std::move(then));
        }));
}

}  // namespace

TEST_CASE("a replicated map keeps what is durable through crashes", "[replicated_map]") {
    sim::world world(1);
    sim::host_network net(world);
    answers told;
    for (const char* name : {"a", "b", "c"})
        net.add(name, [&](host& node) { run_node(node, told); });
    const auto on = [&](trace::node_id id) -> auto& {
        return *world.program<sim::host>(id)->find<names>("names");
    };
    world.run_for(1s);
    std::uint64_t id = 0;
    on(0).call([&](names& m, steady_time now, auto& out) {
        id = m.write("colour", "red", {.w = 3, .dw = 3}, now, out).value();
    });
    world.run_for(1s);
    CHECK(told.all.at(id).result == replication::outcome::ok);
    for (trace::node_id n = 0; n < 3; ++n) world.crash(n);
    for (trace::node_id n = 0; n < 3; ++n) world.restart(n);
    world.run_for(1s);
    on(2).call([&](names& m, steady_time now, auto& out) {
        id = m.read("colour", {.r = 3}, now, out).value();
    });
    world.run_for(1s);
    CHECK(told.all.at(id).result == replication::outcome::ok);
    CHECK(*told.all.at(id).value.get_if() == "red");
}

TEST_CASE("a clock that drifts or steps loses no write and revives no key", "[replicated_map]") {
    for (const int percent : {-5, 5}) {
        CAPTURE(percent);
        sim::world world(1);
        sim::host_network net(world);
        answers told;
        for (const char* name : {"a", "b", "c"})
            net.add(name, [&](host& node) { run_node(node, told); });
        const auto ask = [&](trace::node_id id, auto&& f) {
            const std::uint64_t request =
                world.program<sim::host>(id)->find<names>("names")->call(f).value();
            world.run_for(1s);
            return told.all.at(request);
        };
        world.set_drift(0, sim::ppm(std::int64_t{percent} * 10'000));
        world.run_for(5s);
        unsigned failures = 0;
        for (trace::node_id round = 0; round < 45; ++round) {
            if (round % 10 == 9) world.step_clock(0, percent * 2000h);
            if (round % 20 == 19) world.restart(0);
            const value::update update =
                round % 4 == 3 ? std::nullopt : std::optional(std::to_string(round));
            const auto written = ask(round % 3, [&](names& m, steady_time now, auto& out) {
                return m.write("colour", update, {.dw = 2}, now, out);
            });
            // The node with the wrong clock may be unavailable until it has compared it again.
            if (round % 3 == 0 && written.result != replication::outcome::ok) {
                ++failures;
                continue;
            }
            CHECK(written.result == replication::outcome::ok);
            const auto read = ask(1 + round % 2, [](names& m, steady_time now, auto& out) {
                return m.read("colour", {}, now, out);
            });
            CHECK(read.result == replication::outcome::ok);
            CHECK(read.value == written.value);
        }
        CHECK(failures < 5);
    }
}

TEST_CASE("reads and other protocols go on while a disk syncs for seconds", "[replicated_map]") {
    sim::world world(1);
    sim::host_network net(world);
    answers told;
    for (const char* name : {"a", "b", "c"})
        net.add(name, [&](host& node) { run_node(node, told); });
    const auto ask = [&](trace::node_id id, auto&& f) {
        return world.program<sim::host>(id)->find<names>("names")->call(f).value();
    };
    world.run_for(5s);
    for (trace::node_id n = 0; n < 3; ++n)
        world.at(n).disk().set_profile({.sync = sim::latency::constant(5s)});
    const std::uint64_t durable = ask(0, [](names& m, steady_time now, auto& out) {
        return m.write("colour", "red", {.w = 3, .dw = 3, .timeout = 20s}, now, out);
    });
    for (int i = 0; i < 40; ++i) {
        world.run_for(100ms);
        const std::uint64_t read = ask(1, [](names& m, steady_time now, auto& out) {
            return m.read("colour", {.r = 3}, now, out);
        });
        world.run_for(20ms);
        REQUIRE(told.all.contains(read));
        CHECK(*told.all.at(read).value.get_if() == "red");
        CHECK(!told.all.contains(durable));
    }
    for (trace::node_id n = 0; n < 3; ++n)
        for (const auto& m :
             world.program<sim::host>(n)->find<membership::swim>("members")->protocol().members())
            CHECK(m.state() == membership::member_state::alive);
    world.run_for(6s);
    CHECK(told.all.at(durable).result == replication::outcome::ok);
}
