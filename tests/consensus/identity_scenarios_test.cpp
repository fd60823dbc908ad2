// SPDX-License-Identifier: BSL-1.0

// Nodes that are not who the others think: of another cluster, with another disk, or with an older copy of their own.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

#include "consensus/raft_cluster.hpp"
#include "core/bytes.hpp"
#include "support/catch.hpp"

namespace {

using coterie::steady_time;
using coterie::wait_cause;
using coterie::consensus::change_kind;
using coterie::consensus::raft_errc;
using coterie::consensus::raft_event;
using coterie::consensus::raft_kind;
using coterie::consensus::raft_options;
using std::chrono::milliseconds;
using std::chrono::seconds;
using cluster = coterie::test::raft_cluster<coterie::consensus::raft<std::int64_t>>;
using commands = std::vector<std::int64_t>;
using wait_list = std::vector<coterie::peer_wait>;

void commit(cluster& c, const std::string& leader, const commands& all) {
    for (const std::int64_t command : all) REQUIRE(c.propose(leader, command).has_value());
    c.run(milliseconds(500));
}

void change(cluster& c, change_kind what, const std::string& node) {
    REQUIRE(c.change("a", {{what, node}}).has_value());
    c.run(seconds(1));
}

/// Makes a node look like one of ec43dc4, which does not say that it reads version 2.
void hide_version(cluster& c, const std::string& old) {
    c.alter([old](const std::string& from, cluster::message& m) {
        if (from == old) m.clock &= ~coterie::consensus::detail::version_2_bit;
    });
}

TEST_CASE("a node that began alone is refused, and both sides say so") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1, 2, 3});
    c.add("d", {"d"});
    c.run(seconds(1));
    commit(c, "d", {7});
    change(c, change_kind::add_voter, "d");
    c.run(seconds(5));
    CHECK(!c["a"].members().counts("d"));
    CHECK(c.state("d") == commands{7});
    for (const char* name : {"a", "d"}) {
        CHECK(c.count(name, raft_event::other_cluster) >= 1);
        CHECK(c.count(name, raft_event::other_cluster) <= 7);
    }

    c.crash("d");
    c.set_disk("d", {});
    c.add("d");
    c.run(seconds(5));
    CHECK(c["a"].members().counts("d"));
    CHECK(c.state("d") == commands{1, 2, 3});
}

TEST_CASE("an empty node with the id and the later term of another cluster can be added") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    c.add("d");
    c.lose_if([](const cluster::letter& l) {
        return l.from == "d" || (l.to == "d" && l.what.kind != raft_kind::heartbeat);
    });
    change(c, change_kind::add_voter, "d");
    c.lose_if([](const cluster::letter& l) {
        return l.to != "d" || l.what.kind != raft_kind::heartbeat;
    });
    c.alter([](const std::string&, cluster::message& m) {
        m.cluster_id = 77;
        m.term = 100;
    });
    c.run(milliseconds(200));
    REQUIRE(c["d"].cluster_id() == 77);

    c.alter({});
    c.lose_if({});
    c.run(seconds(10));
    CHECK(c["a"].members().counts("d"));
    CHECK(c.state("d") == commands{1});
}

TEST_CASE("the id of a cluster outlives restarts and snapshots") {
    cluster c({"a", "b", "c"}, {.kept_entries = 0});
    REQUIRE(c.elect("a"));
    const std::uint64_t id = c["a"].cluster_id();
    REQUIRE(id != 0);
    commit(c, "a", {1});
    c.save_snapshot("a");
    c.add("d");
    change(c, change_kind::add_learner, "d");
    REQUIRE(c["d"].status().snapshots_installed == 1);
    for (const char* name : {"a", "b", "d"}) {
        c.restart(name);
        CHECK(c[name].cluster_id() == id);
    }
}

TEST_CASE("a cluster sends version 1 until its last member is upgraded, and then draws one id") {
    cluster c({"a", "b", "c"});
    hide_version(c, "c");
    bool has_sent_id = false;
    c.lose_if([&](const cluster::letter& l) {
        has_sent_id = has_sent_id || l.what.cluster_id != 0;
        return false;
    });
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    c.run(seconds(5));
    CHECK(!has_sent_id);

    // Only its author learns the id. The next leader must take that one, and not draw its own.
    c.alter({});
    c.lose_if([](const cluster::letter& l) { return l.what.cluster_id != 0; });
    c.run(seconds(10));
    const std::uint64_t id = c["a"].cluster_id();
    REQUIRE(id != 0);
    REQUIRE(c.leader() != "a");
    CHECK(c[c.leader()].cluster_id() == 0);
    c.lose_if({});
    c.run(seconds(5));
    commit(c, c.leader(), {2});
    for (const char* name : {"a", "b", "c"}) {
        CHECK(c[name].cluster_id() == id);
        CHECK(c.state(name) == commands{1, 2});
    }
}

TEST_CASE("an id that only a learner has got becomes that of the cluster") {
    cluster c({"a", "b", "c"});
    hide_version(c, "c");
    REQUIRE(c.elect("a"));
    c.add("d");
    change(c, change_kind::add_learner, "d");
    c.alter({});
    c.lose_if([](const cluster::letter& l) { return l.what.cluster_id != 0 && l.to != "d"; });
    c.run(seconds(1));
    const std::uint64_t id = c["d"].cluster_id();
    REQUIRE(id != 0);
    c.crash("a");
    c.lose_if({});
    c.run(seconds(10));
    commit(c, c.leader(), {1});
    CHECK(c["b"].cluster_id() == id);
    CHECK(c.state("d") == commands{1});
}

TEST_CASE("a node with entries and no id yet does not join another cluster") {
    cluster c({"a", "b", "c"});
    hide_version(c, "e");
    REQUIRE(c.elect("a"));
    for (const char* name : {"d", "e"}) c.add(name, {"d", "e"});
    REQUIRE(c.elect("d"));
    commit(c, "d", {7});
    commit(c, "a", {1, 2});
    REQUIRE(c["d"].cluster_id() == 0);
    change(c, change_kind::add_voter, "d");
    CHECK(c["d"].cluster_id() == 0);
    CHECK(c.state("d") == commands{7});
    CHECK(c.count("d", raft_event::other_cluster) > 0);
}

TEST_CASE(
    "a learner that was removed before the id is added again under a leader that it never knew") {
    cluster c({"a", "b"});
    c.add("e");
    hide_version(c, "b");
    REQUIRE(c.elect("a"));
    change(c, change_kind::add_learner, "e");
    change(c, change_kind::remove, "e");
    c.crash("e");
    c.alter({});
    c.add("d");
    change(c, change_kind::add_voter, "d");
    REQUIRE(c["a"].cluster_id() != 0);
    REQUIRE(c.call("a", [](auto& n, steady_time now, auto& out) {
                 return n.transfer_to("d", now, out);
             }).has_value());
    c.run(seconds(1));
    c.start("e");
    REQUIRE(c["e"].cluster_id() == 0);
    REQUIRE(c.change("d", {{change_kind::add_learner, "e"}}).has_value());
    commit(c, "d", {1});
    c.run(seconds(5));
    CHECK(c.state("e") == commands{1});
}

TEST_CASE("after force_members the old disks are another cluster") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    c.crash("b");
    c.crash("c");
    REQUIRE(c.call("a", [](auto& n, steady_time now, auto& out) {
                 return n.force_members({"a"}, now, out);
             }).has_value());
    c.run(seconds(5));
    commit(c, "a", {2});
    c.start("b");
    c.start("c");
    c.run(seconds(10));
    CHECK(c.count("a", raft_event::other_cluster) > 0);
    commit(c, "a", {3});
    CHECK(c.state("a") == commands{1, 2, 3});
}

TEST_CASE("a value takes the documented version 2 with a cluster id, and version 1 without") {
    const auto check = []<class T>(T x, const std::string& version_1,
                                   const std::string& version_2) {
        for (const std::string& expected : {version_1, version_2}) {
            std::vector<std::byte> bytes;
            coterie::writer w(bytes);
            coterie::encode_newest(w, x);
            CHECK(bytes == coterie::test::from_hex(expected));
            coterie::reader r(bytes);
            CHECK(coterie::decode_version<T>(r) == x);
            CHECK(coterie::decode<T>(coterie::encode(x)) == x);
            x.cluster_id = 0x1122334455667788;
            x.promise = seconds(1);
        }
    };
    const std::string id = "8877665544332211";
    const std::string promise = "8094ebdc03";
    const std::string disk = "0100000000000000";
    const std::string response = "0700000000000000" + disk + "03040506";
    check(cluster::message{.kind = raft_kind::heartbeat_answer,
                           .cluster = 7,
                           .disk = 1,
                           .term = 3,
                           .index = 4,
                           .number = 5,
                           .clock = 6},
          "010e" + response, "028e" + id + response + promise);

    const std::string ballot_1 = "01" + disk + "030161";
    const std::string ballot_2 = "02" + disk + "838080808080808080010161" + id + promise;
    check(
        coterie::consensus::raft_record<int>{
            .disk = 1, .term = 3, .vote = "a", .commit = 4, .entries = {}},
        ballot_1 + "0400", ballot_2 + "0400");
    const std::string state = "04020101610000000000000001ff";
    check(coterie::consensus::raft_snapshot{.disk = 1,
                                            .term = 3,
                                            .vote = "a",
                                            .index = 4,
                                            .log_term = 2,
                                            .members = {.voters = {"a"}},
                                            .state = {std::byte{0xff}}},
          ballot_1 + state, ballot_2 + state);
}

TEST_CASE("a lost disk is detected whatever boot is") {
    for (const std::uint64_t boot : {0U, 5U}) {
        cluster c({});
        c.set_boot(boot);
        for (const char* name : {"a", "b", "c"}) c.add(name, {"a", "b", "c"});
        REQUIRE(c.elect("a"));
        commit(c, "a", {1});
        c.lose_disk("b");
        c.run(seconds(1));
        CHECK(c.count("a", raft_event::disk_lost) == 1);
    }
}

TEST_CASE("a lost disk is detected also if its node has campaigned into a later term") {
    cluster c({"a", "b", "c"}, {.pre_vote = false});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    c.lose_if([](const cluster::letter& l) { return l.from == "b" || l.to == "b"; });
    c.lose_disk("b");
    c.run(seconds(10));
    REQUIRE(c["b"].term() > c["a"].term());
    c.lose_if([](const cluster::letter& l) { return l.what.kind == raft_kind::vote; });
    c.run(seconds(1));
    CHECK(c.count("a", raft_event::disk_lost) == 1);
}

TEST_CASE("a follower that starts from an older copy of its disk is reported and repaired") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    const auto restore = c.back_up("b");
    commit(c, "a", {2, 3});
    c.restart("b");
    c.run(seconds(1));
    CHECK(c.count("a", raft_event::log_reverted) == 0);
    restore();
    c.run(seconds(1));
    CHECK(c.count("a", raft_event::log_reverted) == 1);
    CHECK(c.state("b") == commands{1, 2, 3});
}

// The loss is the documented limit: no running node knows that b has acknowledged the command.
TEST_CASE("a voter from an older copy of its disk loses a command while the leader is down") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    const auto restore = c.back_up("b");
    c.crash("c");
    commit(c, "a", {2});
    REQUIRE(c.state("a") == commands{1, 2});
    c.crash("a");
    restore();
    c.start("c");
    c.run(seconds(20));
    commit(c, c.leader(), {3});
    for (const char* name : {"b", "c"}) {
        CHECK(c.state(name) == commands{1, 3});
        CHECK(c.count(name, raft_event::log_reverted) == 0);
    }
}

// This is the documented limit: only the `cluster` number or the hosts' name tells a copy from its original.
TEST_CASE("a node of a copied cluster passes for a member of the original") {
    cluster original({"a", "b", "c"});
    REQUIRE(original.elect("a"));
    commit(original, "a", {1});
    cluster copy({"a", "b", "c"});
    for (const char* name : {"a", "b", "c"}) {
        copy.set_disk(name, original.backup(name));
        copy.start(name);
    }
    copy.run(seconds(10));
    commit(copy, copy.leader(), {9});

    // The copy of c takes the place of the original, and has the latest term.
    original.crash("a");
    original.set_disk("c", copy.backup("c"));
    original.start("c");
    original.run(seconds(20));
    CHECK(original.state("b") == commands{1, 9});
    CHECK(original.count("b", raft_event::other_cluster) == 0);
}

// Until they meet, the two clusters are the documented limit.
TEST_CASE("an emptied node with outdated first voters founds a second cluster, until they meet") {
    cluster c({"a"});
    c.run(seconds(3));
    commit(c, "a", {1});
    for (const char* name : {"b", "c"}) {
        c.add(name);
        change(c, change_kind::add_voter, name);
    }
    c.isolate("a");
    c.lose_disk("a");
    c.run(seconds(10));
    commit(c, "a", {7});
    commit(c, c["b"].leader(), {2});
    CHECK(c.state("a") == commands{7});
    CHECK(c.state("b") == commands{1, 2});
    CHECK(c.count("a", raft_event::other_cluster) == 0);
    c.heal();
    c.run(seconds(3));
    CHECK(c.count("a", raft_event::other_cluster) >= 1);
    CHECK(c.state("a") == commands{7});
    CHECK(c.state("b") == commands{1, 2});
}

TEST_CASE("a follower that knows of its loss elects nobody who lacks the lost entries") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    const auto restore = c.back_up("b");
    c.crash("c");
    commit(c, "a", {2});
    c.lose_if([](const cluster::letter& l) { return l.what.kind == raft_kind::append; });
    restore();
    c.run(milliseconds(300));
    c.crash("a");
    c.lose_if({});
    c.start("c");
    c.run(seconds(20));
    CHECK(c.leader().empty());
    CHECK(c["b"].waits(c.now()) == wait_list{{.peer = "a", .cause = wait_cause::quorum},
                                             {.peer = "b", .cause = wait_cause::lost_entries}});
    c.start("a");
    c.run(seconds(20));
    CHECK(c.state("c") == commands{1, 2});
    CHECK(c["b"].waits(c.now()).empty());
}

// A backup that is restored twice can meet such a heartbeat, because the first restored cluster may have had no id yet.
TEST_CASE("a late heartbeat of an earlier cluster is named if it prevents the first election") {
    cluster c({"a", "b", "c"});
    c.deliver(
        coterie::test::letter_to("a", "b", {.kind = raft_kind::heartbeat, .term = 1, .commit = 5}));
    c.run(seconds(20));
    REQUIRE(c.leader().empty());
    CHECK(c["b"].waits(c.now()) == wait_list{{.peer = "b", .cause = wait_cause::lost_entries}});

    REQUIRE(c.call("b", [](auto& node, steady_time now, auto& out) {
                 return node.force_members({"b"}, now, out);
             }).has_value());
    c.run(seconds(5));
    commit(c, "b", {1});
    CHECK(c.state("b") == commands{1});
    CHECK(c["b"].waits(c.now()).empty());
}

TEST_CASE("a node that has outlived a restored majority says so, and follows it no further") {
    for (const bool has_compacted : {false, true}) {
        cluster c({"a", "b", "c"}, {.kept_entries = 0});
        REQUIRE(c.elect("a"));
        commit(c, "a", {1});
        const auto restores = {c.back_up("a"), c.back_up("b")};
        // The restored nodes must not use this next term again.
        REQUIRE(c.call("a", [](auto& n, steady_time now, auto& out) {
                     return n.transfer_to("b", now, out);
                 }).has_value());
        c.settle();
        commit(c, "b", {2, 3});
        if (has_compacted) c.save_snapshot("c");
        c.isolate("c");
        for (const auto& restore : restores) restore();
        c.run(seconds(5));
        commit(c, c.leader(), {4, 5, 6});
        c.heal();
        c.run(seconds(10));
        CHECK(c.count("c", raft_event::log_reverted) == 1);
        CHECK(c["c"].leader().empty());
        CHECK(c.state("c") == commands{1, 2, 3});
    }
}

TEST_CASE("a heartbeat commits no entry that the follower has not compared with its leader") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.isolate("a");
    commit(c, "a", {7, 8, 9});
    const auto restore = c.back_up("a");
    c.run(seconds(5));
    commit(c, c.leader(), {1});
    c.heal();
    c.run(seconds(5));
    REQUIRE(c.state("a") == commands{1});
    restore();
    c.run(seconds(1));
    CHECK(c.state("a") == commands{1});
    CHECK(c.faults().empty());
}

TEST_CASE("a change that removes a voter and adds it again replaces its disk") {
    cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    c.lose_disk("b");
    c.run(seconds(1));
    REQUIRE(c.change("a", {{change_kind::remove, "b"}, {change_kind::add_voter, "b"}}).has_value());
    c.run(seconds(3));
    c.crash("c");
    commit(c, "a", {2});
    CHECK(c.state("b") == commands{1, 2});
}

TEST_CASE(
    "with a rule, a lost disk is removed, and its member counts only after it has caught up") {
    cluster c({"a", "b", "c", "d"}, {}, "choose(2, a, b, c, d)");
    REQUIRE(c.elect("a"));
    commit(c, "a", {1});
    CHECK(c.change("a", {{change_kind::remove, "b"}}) ==
          coterie::unexpected(raft_errc::bad_change));
    c.lose_disk("b");
    c.run(seconds(1));
    c.lose_if(
        [](const cluster::letter& l) { return l.to == "b" && l.what.kind == raft_kind::append; });
    change(c, change_kind::remove, "b");
    CHECK(!c["a"].members().counts("b"));

    // Its responses to heartbeats are no quorum.
    c.cut("a", "c");
    c.cut("a", "d");
    c.run(milliseconds(1'500));
    CHECK(c.leader() != "a");
    c.heal();
    c.lose_if({});
    c.run(seconds(10));
    CHECK(c["a"].members().counts("b"));
    CHECK(c.state("b") == commands{1});
}

TEST_CASE("a healthy voter is not removed beside one that responds but stores nothing") {
    for (const char* full : {"a", "b"}) {
        cluster c({"a", "b", "c"});
        REQUIRE(c.elect("a"));
        c.run(seconds(5));
        c.set_writing(full, false);
        for (int i = 0; i < 4; ++i) commit(c, "a", {i});
        CHECK(c.change("a", {{change_kind::remove, "c"}}) ==
              coterie::unexpected(raft_errc::no_quorum));
        change(c, change_kind::remove, full);
    }
}

TEST_CASE("a healthy voter is not removed beside a dead one") {
    for (const int hibernate_after : {0, 2}) {
        cluster c({"a", "b", "c"}, raft_options{.hibernate_after = seconds(hibernate_after)});
        REQUIRE(c.elect("a"));
        c.run(seconds(10));
        c.crash("c");
        c.run(milliseconds(500));
        for (const raft_errc why : {raft_errc::change_pending, raft_errc::no_quorum}) {
            for (const change_kind what : {change_kind::remove, change_kind::add_learner})
                for (const char* healthy : {"a", "b"})
                    CHECK(c.change("a", {{what, healthy}}) == coterie::unexpected(why));
            c.run(seconds(2));
        }
        change(c, change_kind::remove, "c");
        CHECK(c["b"].members().voters == std::vector<std::string>{"a", "b"});
    }
}

}  // namespace
