// SPDX-License-Identifier: BSL-1.0

// What a graceful stop hands over, and when a node is ready. replicated_operators_test.cpp draws both at random.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/sim/host.hpp>

#include "consensus/operated_cluster.hpp"
#include "consensus/raft_cluster.hpp"
#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"
#include "support/operated_hosts.hpp"

namespace coterie::test {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Stops nodes at the same moment, which must succeed. Returns: how long that takes.
std::chrono::nanoseconds stop_together(operated_cluster& c, const node_names& names) {
    const steady_time began = c.world.now();
    std::size_t stopped = 0;
    for (const std::string& name : names)
        c.host_of(name).stop(seconds(20), [&](bool is_clean) {
            CHECK(is_clean);
            ++stopped;
        });
    c.wait_until([&] { return stopped == names.size(); });
    for (const std::string& name : names) c.crash(name);
    return c.world.now() - began;
}

std::string hand_over(raft_cluster<>& c, const std::string& name) {
    return c.call(name, [](test_raft& n, steady_time now, test_raft::output& out) {
        return n.continue_stop({.stage = stop_stage::handing_over}, now, out);
    });
}

std::string ask_ready(raft_cluster<>& c, const std::string& name, steady_time since) {
    return c.call(name, [&](test_raft& n, steady_time now, test_raft::output& out) {
        return n.why_not_ready(since, now, out);
    });
}

}  // namespace

TEST_CASE("a stop finishes the commands of all nodes, also those without a callback") {
    operated_cluster c;
    c.stop_writing();
    const std::string stopping = GENERATE(false, true) ? c.leader() : c.follower();
    std::uint64_t number = 1'000'000;
    int results = 0;
    for (const std::string& name : c.running()) {
        c.on(name).on_event([&](const shared_numbers::event& e) {
            if (e.what == shared_numbers::event::answered) ++results;
        });
        c.on(name).call([&](shared_numbers& replica, auto now, auto& out) {
            CHECK(replica.submit(++number, now, out).has_value());
        });
    }
    CHECK(stop_together(c, {stopping}) < milliseconds(100));
    c.world.run_for(milliseconds(100));
    CHECK(results == 3);
}

TEST_CASE("a stopping leader passes over a voter that is gone or is stopping too") {
    raft_cluster<> c({"a", "b", "c", "d", "e"});
    REQUIRE(c.elect("a"));
    c.run(seconds(1));
    c.crash("b");
    CHECK(hand_over(c, "c").empty());
    for (int i = 0; i < 400 && !hand_over(c, "a").empty(); ++i) c.run(milliseconds(1));
    CHECK(c.leader() == "d");

    // Neither of the stopping nodes takes the leadership again.
    c.crash("d");
    CHECK_FALSE(c.campaign("a").has_value());
    c.run(seconds(5));
    CHECK(c.leader() == "e");
}

TEST_CASE("a hibernating leader hands over") {
    operated_cluster c({.name = {}, .first_voters = {"a", "b", "c"}},
                       {.raft = {.hibernate_after = seconds(1)}});
    c.stop_writing();
    REQUIRE(c.log_on(c.leader()).is_hibernating());
    const steady_time began = c.world.now();
    stop_together(c, {c.leader()});
    c.leader();
    CHECK(c.world.now() - began < milliseconds(100));
}

TEST_CASE("a whole cluster stops within a few heartbeats") {
    operated_cluster c;
    c.stop_writing();
    SECTION("at once") { CHECK(stop_together(c, c.running()) < milliseconds(350)); }
    SECTION("each leader in turn") {
        for (int i = 0; i < 3; ++i) CHECK(stop_together(c, {c.leader()}) < milliseconds(350));
    }
    SECTION("the leader last") {
        for (int i = 0; i < 2; ++i) CHECK(stop_together(c, {c.follower()}) < milliseconds(10));
        CHECK(stop_together(c, c.running()) < milliseconds(350));
    }
}

TEST_CASE("the only voter can stop, but not leave") {
    operated_cluster c({.name = {}, .first_voters = {"a"}});
    CHECK(c.why_not_ready("a", seconds(1)).empty());
    CHECK(stop_together(c, {"a"}) < milliseconds(50));
    c.start("a");
    c.wait_for_writes();
    CHECK_FALSE(c.result_of<bool>([&](auto done) { c.host_of("a").leave(seconds(1), done); }));
    CHECK(c.host_of("a").left_behind() == "log: this node is a member, as far as it knows");
}

TEST_CASE("a voter cannot leave before it is removed, also after a restart without a leader") {
    operated_cluster c;
    const std::string name = GENERATE(false, true) ? c.leader() : c.follower();
    for (int attempt = 0; attempt < 2; ++attempt) {
        CHECK_FALSE(c.result_of<bool>([&](auto done) { c.host_of(name).leave(seconds(5), done); }));
        CHECK(c.host_of(name).left_behind() == "log: this node is a member, as far as it knows");
        for (const std::string& other : c.running()) c.crash(other);
        c.start(name);
    }
}

TEST_CASE("a voter leaves after its removal") {
    operated_cluster c;
    c.stop_writing();
    const std::string name = GENERATE(false, true) ? c.leader() : c.follower();
    REQUIRE(c.result_of<bool>([&](auto done) {
        c.on(c.leader())
            .change_member(consensus::change_kind::remove, name, seconds(5),
                           [done](const auto& members) { done(members.has_value()); });
    }));
    CHECK(c.result_of<bool>([&](auto done) { c.host_of(name).leave(seconds(5), done); }));
}

TEST_CASE("a node is ready once it has applied a fresh read index, which causes no event") {
    raft_cluster<> c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.set_applying("b", false);
    REQUIRE(c.propose("a", 5).has_value());
    c.settle();
    const steady_time since = c.now();
    CHECK_FALSE(ask_ready(c, "b", since).empty());
    c.run(seconds(1));
    CHECK(ask_ready(c, "b", since) == "committed entries are not applied");
    c.set_applying("b", true);
    CHECK(ask_ready(c, "b", since).empty());

    c.isolate("a");
    CHECK(ask_ready(c, "a", c.now()) == "no quorum has confirmed this leader");
    CHECK(ask_ready(c, "b", c.now()) == "this node has not caught up with the leader a");
    c.run(seconds(3));
    CHECK(ask_ready(c, "a", c.now()) == "no leader is known");
    CHECK(c.count("b", test_raft::event::readable) == 0);
    CHECK(c.count("b", test_raft::event::read_failed) == 0);
}

TEST_CASE("a node that has lost its disk is not ready before it is added again") {
    operated_cluster c;
    const std::string lost = c.follower();
    if (GENERATE(false, true)) c.settings[lost].first_voters.clear();
    c.wipe(lost);
    c.start(lost);
    const std::string cause = c.why_not_ready(lost, seconds(5));
    CAPTURE(cause);
    CHECK(cause.find("lost its disk") != std::string::npos);
    c.change(consensus::change_kind::remove, lost);
    CHECK_FALSE(c.why_not_ready(lost, seconds(5)).empty());
    c.change(consensus::change_kind::add_learner, lost);
    CHECK(c.why_not_ready(lost, seconds(5)).empty());
}

TEST_CASE("a node whose store hangs or fails is not ready") {
    using store = consensus::simulated_state;
    std::map<std::string, store::disk> disks;
    ledger_cluster<store> c(
        1, {}, [&](host& node) { return std::optional(store(disks[node.name()], 1)); });
    c.write(0, 1, 1, 1);
    const bool hangs = GENERATE(false, true);
    disks["b"].is_hanging = hangs;
    disks["b"].is_failing = !hangs;
    c.write(0, 1, 1, 1);
    std::string cause;
    c.world.program<sim::host>(1)->wait_until_ready(seconds(15), [&](const auto& ready) {
        if (!ready.has_value()) cause = ready.error().reason;
    });
    c.world.run_for(seconds(16));
    CAPTURE(cause);
    CHECK(cause.ends_with(hangs ? "the state store has stalled" : "the simulated disk has failed"));
}

}  // namespace coterie::test
