// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_message.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::consensus;
using namespace std::chrono_literals;
using coterie::test::raft_cluster;

using letter = raft_cluster<>::letter;
using commands = std::vector<std::int64_t>;

namespace {

/// Three nodes, of which "a" has led and then had nothing to do for a minute.
struct sleeping_cluster : raft_cluster<> {
    sleeping_cluster() : raft_cluster({"a", "b", "c"}, options()) {
        while (!elect("a")) run(3s);
        CHECK(propose("a", 1).has_value());
        run(60s);
        lose_if([this](const letter&) { return ++sent, false; });
    }
    static raft_options options() {
        raft_options o;
        o.hibernate_after = 10s;
        return o;
    }
    std::size_t sent = 0;
};

}  // namespace

TEST_CASE("a cluster in which nothing happens sends nothing") {
    sleeping_cluster c;
    for (const char* node : {"a", "b", "c"}) CHECK(c[node].is_hibernating());
    const std::uint64_t term = c["a"].term();
    c.run(1h);
    CHECK(c.sent == 0);
    CHECK(c["a"].term() == term);
    CHECK(c["a"].role() == raft_role::leader);
}

TEST_CASE("a command wakes a hibernating cluster, and it hibernates again") {
    sleeping_cluster c;
    const std::uint64_t term = c["a"].term();
    CHECK(c.propose("a", 2).has_value());
    c.settle();
    for (const char* node : {"a", "b", "c"}) CHECK(c.state(node) == commands{1, 2});
    c.run(5s);
    for (const char* node : {"a", "b", "c"}) CHECK_FALSE(c[node].is_hibernating());
    CHECK(c["a"].term() == term);
    c.run(60s);
    c.sent = 0;
    c.run(1h);
    CHECK(c.sent == 0);
}

TEST_CASE("a read at a follower wakes a hibernating cluster") {
    sleeping_cluster c;
    CHECK(c.call("b", [](auto& n, steady_time now, auto& out) {
               return n.read(now, out);
           }).has_value());
    c.settle();
    CHECK(c.count("b", raft_event::kind::readable) == 1);
}

TEST_CASE("who finds the leader of a hibernating cluster dead has another one elected") {
    sleeping_cluster c;
    c.crash("a");
    c.run(1h);
    CHECK(c.sent == 0);
    const std::int64_t two = 2;
    const auto forward = [&](auto& n, steady_time now, auto& out) {
        return n.forward(std::span(&two, 1), now, out);
    };
    CHECK(c.call("b", forward).has_value());
    c.run(10s);
    const std::string leader = c["b"].leader();
    REQUIRE((leader == "b" || leader == "c"));
    CHECK(c.propose(leader, 3).has_value());
    c.settle();
    CHECK(c.state("b") == commands{1, 3});
}

TEST_CASE("a node that starts again does not take the office of a hibernating leader") {
    sleeping_cluster c;
    const std::uint64_t term = c["a"].term();
    c.restart("b");
    c.run(60s);
    CHECK(c["a"].term() == term);
    CHECK(c["b"].leader() == "a");
    CHECK(c.state("b") == commands{1});
    c.sent = 0;
    c.run(1h);
    CHECK(c.sent == 0);
}

TEST_CASE("a cluster without one of its members does not hibernate") {
    sleeping_cluster c;
    c.crash("c");
    CHECK(c.propose("a", 2).has_value());
    c.run(60s);
    CHECK_FALSE(c["a"].is_hibernating());
    c.start("c");
    c.run(60s);
    CHECK(c["a"].is_hibernating());
    CHECK(c.state("c") == commands{1, 2});
}

namespace {

/// The same with the learner "d".
struct with_learner : sleeping_cluster {
    with_learner() {
        add("d");
        REQUIRE(change("a", {{change_kind::add_learner, "d"}}).has_value());
        run(60s);
        REQUIRE((*this)["a"].is_hibernating());
    }
};

}  // namespace

TEST_CASE("any call on any member finds out that the leader of a hibernating cluster is dead") {
    for (const char* name : {"b", "d"}) {
        for (int kind = 0; kind < 5; ++kind) {
            with_learner c;
            c.crash("a");
            c.call(name, [kind](auto& n, steady_time now, auto& out) {
                if (kind == 0) CHECK(!n.propose(1, now, out).has_value());
                if (kind == 1)
                    CHECK(!n.change_member(change_kind::remove, "a", now, out).has_value());
                if (kind == 2) CHECK(!n.transfer_to("c", now, out).has_value());
                if (kind == 3) CHECK(!n.leave_joint(now, out).has_value());
                if (kind == 4) CHECK(n.read(now, out).has_value());
            });
            c.run(10s);
            CHECK(!c.leader().empty());
            CHECK(c[name].leader() == c.leader());
        }
    }
}

TEST_CASE("a learner that starts again finds the hibernating leader") {
    with_learner c;
    CHECK(c["a"].status().has_quorum);
    c.restart("d");
    c.run(3s);
    CHECK(c["d"].leader() == "a");
}

TEST_CASE("a member that its host meets again wakes the leader") {
    with_learner c;
    c.lose_disk("d");
    c.call("a", [](auto& n, steady_time now, auto& out) { n.met("d", now, out); });
    c.run(1s);
    CHECK(c["d"].committed() == c["a"].committed());
}

TEST_CASE("a leader does not hibernate by agreements from before a command") {
    raft_cluster c({"a", "b", "c"}, {.hibernate_after = 3s});
    REQUIRE(c.elect("a"));
    std::vector<raft_cluster<>::letter> agreements;
    c.lose_if([&](const auto& l) {
        if (l.what.kind == raft_kind::heartbeat_answer && l.what.yes) agreements.push_back(l);
        return !agreements.empty() && l.what.kind != raft_kind::heartbeat;
    });
    while (agreements.size() < 2) c.run(50ms);
    CHECK(c.propose("a", 1).has_value());
    c.lose_if({});
    for (const auto& l : agreements) CHECK(c.deliver(l));
    c.run(1s);
    CHECK(c.state("b") == std::vector<std::int64_t>{1});
}

TEST_CASE("a removed node that goes on running does not depose a hibernating leader") {
    for (const bool pre_vote : {true, false}) {
        raft_cluster c({"a", "b", "c"}, {.hibernate_after = 2s, .pre_vote = pre_vote});
        REQUIRE(c.elect("a"));
        c.run(1s);
        // The node has the entry that removes it, and never hears that it is committed.
        const std::uint64_t committed = c["a"].committed();
        c.lose_if([&](const auto& l) {
            return l.to == "c" && (l.what.commit > committed ||
                                   l.what.kind == coterie::consensus::raft_kind::notice);
        });
        REQUIRE(c.change("a", {{change_kind::remove, "c"}}).has_value());
        const std::uint64_t term = c["a"].term();
        c.run(60s);
        CHECK(c["c"].status().elections > 5);
        CHECK(c["a"].term() == term);
    }
}

TEST_CASE("a leader that cannot tell yet who responds stays awake for the next attempt") {
    sleeping_cluster c;
    CHECK(c.change("a", {{change_kind::remove, "c"}}) ==
          coterie::unexpected(raft_errc::change_pending));
    c.run(30s);
    CHECK(c.change("a", {{change_kind::remove, "c"}}).has_value());
    c.crash("c");
    c.run(60s);
    CHECK(c["a"].is_hibernating());
}
