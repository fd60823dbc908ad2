// SPDX-License-Identifier: BSL-1.0
//
// A test may call a node while it is paused or suspended. Nothing that the call asks for is lost, and nothing leaves the
// node before the resume.
#include <chrono>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/network.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/task.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

/// A node that the test halts, and a peer that notes what it gets.
struct halted_pair {
    explicit halted_pair(channel kind = channel::datagram) : net(world, "network", kind) {
        world.add("halted", [](sim::node&) {});
        world.add("peer", [this](sim::node& self) {
            net.on_message(self, [this](trace::node_id, int number) { got.push_back(number); });
        });
    }
    void halt(bool suspends) { suspends ? world.suspend(halted) : world.pause(halted); }
    sim::node& node() { return world.at(halted); }

    static constexpr trace::node_id halted = 0;
    static constexpr trace::node_id peer = 1;
    sim::world world{1};
    sim::network<int> net;
    std::vector<int> got;
};

sim::task<> send_after_sleep(halted_pair& nodes) {
    co_await nodes.node().sleep(std::chrono::seconds(1));
    nodes.net.send(nodes.node(), halted_pair::peer, 1);
}

sim::task<> send_after_timeout(halted_pair& nodes) {
    const auto message = co_await nodes.net.receive(nodes.node(), std::chrono::seconds(1));
    if (!message.has_value()) nodes.net.send(nodes.node(), halted_pair::peer, 1);
}

}  // namespace

TEST_CASE("timers that are set on a halted node fire from the resume on") {
    halted_pair nodes;
    nodes.halt(GENERATE(false, true));
    std::vector<steady_time> fired;
    const auto note = [&] { fired.push_back(nodes.world.now()); };
    nodes.node().after(std::chrono::seconds(1), note);
    nodes.node().after(std::chrono::seconds(7), note);
    nodes.node().cancel(nodes.node().after(std::chrono::seconds(2), note));
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(fired.empty());
    nodes.world.resume(halted_pair::halted);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(fired ==
          std::vector{steady_time(std::chrono::seconds(5)), steady_time(std::chrono::seconds(7))});
}

TEST_CASE("a datagram of a halted node leaves at the resume, by the links of that time") {
    halted_pair nodes;
    nodes.halt(GENERATE(false, true));
    nodes.world.cut(halted_pair::halted, halted_pair::peer);
    nodes.net.send(nodes.node(), halted_pair::peer, 1);
    nodes.world.heal();
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(nodes.got.empty());
    nodes.world.resume(halted_pair::halted);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(nodes.got == std::vector{1});
    CHECK(nodes.net.in_flight() == 0);
}

TEST_CASE("a stream keeps its order and counts its bytes across a pause of the sender") {
    halted_pair nodes(channel::stream);
    nodes.net.send(nodes.node(), halted_pair::peer, 1);
    nodes.halt(GENERATE(false, true));
    nodes.net.send(nodes.node(), halted_pair::peer, 2);
    nodes.net.send(nodes.node(), halted_pair::peer, 3);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(nodes.got == std::vector{1});
    CHECK(nodes.net.waiting(halted_pair::halted, halted_pair::peer) ==
          encode(2).size() + encode(3).size());
    nodes.world.resume(halted_pair::halted);
    nodes.net.send(nodes.node(), halted_pair::peer, 4);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(nodes.got == std::vector{1, 2, 3, 4});
    CHECK(nodes.net.waiting(halted_pair::halted, halted_pair::peer) == 0);
}

TEST_CASE("a crash in the pause drops the timers and messages that waited for the resume") {
    halted_pair nodes(GENERATE(channel::datagram, channel::stream));
    nodes.halt(false);
    bool has_fired = false;
    nodes.node().after(std::chrono::seconds(1), [&] { has_fired = true; });
    nodes.net.send(nodes.node(), halted_pair::peer, 1);
    nodes.world.restart(halted_pair::halted);
    nodes.halt(false);
    nodes.world.resume(halted_pair::halted);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK_FALSE(has_fired);
    CHECK(nodes.got.empty());
    CHECK(nodes.net.in_flight() == 0);
    CHECK(nodes.net.waiting(halted_pair::halted, halted_pair::peer) == 0);
}

TEST_CASE("a network may end while a paused node holds a message for it") {
    halted_pair nodes;
    nodes.halt(false);
    {
        sim::network<int> brief(nodes.world, "brief");
        brief.send(nodes.node(), halted_pair::peer, 1);
    }
    nodes.net.send(nodes.node(), halted_pair::peer, 2);
    nodes.world.resume(halted_pair::halted);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(nodes.got == std::vector{2});
}

TEST_CASE("a sync that is asked of a halted node ends after the resume") {
    halted_pair nodes;
    nodes.halt(GENERATE(false, true));
    REQUIRE(nodes.node().disk().append("log", encode(1)).has_value());
    bool is_synced = false;
    nodes.node().sync(
        "log", [&](coterie::expected<void, file_errc> done) { is_synced = done.has_value(); });
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK_FALSE(is_synced);
    nodes.world.resume(halted_pair::halted);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(is_synced);
}

TEST_CASE("a task that begins on a paused node goes on after the resume") {
    halted_pair nodes;
    nodes.halt(false);
    const bool sleeps = GENERATE(false, true);
    const sim::task<> task = sleeps ? send_after_sleep(nodes) : send_after_timeout(nodes);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK_FALSE(task.done());
    nodes.world.resume(halted_pair::halted);
    nodes.world.run_for(std::chrono::seconds(5));
    CHECK(task.done());
    CHECK(nodes.got == std::vector{1});
}
