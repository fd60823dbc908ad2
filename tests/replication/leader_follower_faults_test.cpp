// SPDX-License-Identifier: BSL-1.0

// Log shipping with foreign and reverted disks, the limits of a host, full logs and unreadable snapshots.

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

#include "replication/leader_follower_cluster.hpp"
#include "support/catch.hpp"

namespace coterie::test {

namespace {

using replication::leader_follower_errc;
using replication::leader_follower_options;
using replication::shipping_mode;
using std::chrono::seconds;
using kind = leader_follower_cluster::kind;
using strings = std::vector<std::string>;

void write(leader_follower_cluster& c, const std::string& leader, const strings& commands) {
    for (const std::string& command : commands) REQUIRE(c.append(leader, command).has_value());
    c.run(seconds(3));
}

/// Returns three nodes that have applied the commands of "a", the leader of epoch 1.
leader_follower_cluster three_with(const strings& commands,
                                   const leader_follower_options& options = {}) {
    leader_follower_cluster c({"a", "b", "c"}, options);
    REQUIRE(c.lead("a", 1).has_value());
    write(c, "a", commands);
    return c;
}

bool admit(leader_follower_cluster& c, const std::string& name) {
    return c.call("a", [&](auto& n, steady_time now, auto& out) {
        return n.admit(name, now, out).has_value();
    });
}

}  // namespace

TEST_CASE("a follower with the log of another cluster is refused and keeps it") {
    const auto epoch = GENERATE(1U, 2U, 3U);
    const bool is_first_untagged = GENERATE(false, true);
    CAPTURE(epoch, is_first_untagged);
    auto other = three_with({"p", "q"});
    if (epoch > 1) REQUIRE(other.lead("a", epoch).has_value());
    other.run(seconds(1));
    auto c = three_with({"x", "y"});
    c.set_host({});
    c.set_disk("c", other.backup("c"));
    c.start("c");
    REQUIRE(c.lead("a", 2).has_value());
    // A host sends version 1 until it has heard from the peer.
    if (is_first_untagged)
        for (auto& l : c.mail()) l = in_version_1(l);
    write(c, "a", {"z"});
    CHECK(c.state("b") == strings{"x", "y", "z"});
    CHECK(c.state("c").empty());
    CHECK(c["c"].log() == other["c"].log());
    CHECK(c["c"].epoch() == epoch);
    REQUIRE(c["a"].is_leader());
    CHECK(c["a"].status().followers[1].matched == 0);
    CHECK(c["a"].status().followers[1].is_other_cluster);
    CHECK(c.events("a", kind::other_cluster).at(0).node == "c");
    CHECK(c.events("c", kind::other_cluster).at(0).node == "a");

    c.lose_disk("c");
    c.run(seconds(3));
    CHECK(c.state("c") == c.state("a"));
    CHECK_FALSE(c["a"].status().followers[1].is_other_cluster);
}

TEST_CASE("a leader is told of another cluster number, also before it sends version 2") {
    auto c = three_with({"x"});
    REQUIRE(c.append("a", "y").has_value());
    leader_follower_cluster::letter append = in_version_1(c.mail().front());
    c.mail().clear();
    replication::leader_follower other({.name = append.to, .cluster = 8, .members = c.members()});
    replication::leader_follower::output out;
    CHECK(other.receive("a", append.what, {}, out) ==
          coterie::unexpected(leader_follower_errc::other_cluster));
    REQUIRE(out.messages.size() == 1);
    std::swap(append.from, append.to);
    append.what = out.messages[0].message;
    c.deliver(in_version_1(append));
    CHECK(c.events("a", kind::other_cluster).size() == 1);
    CHECK(c.mail().empty());
}

TEST_CASE("a leader that has lost its disk neither overwrites nor continues the log") {
    const auto epoch = GENERATE(1U, 2U);
    auto c = three_with({"x", "y"});
    c.lose_disk("a");
    c.restart("c");
    REQUIRE(c.lead("a", epoch).has_value());
    write(c, "a", {"p", "q", "r"});
    CHECK(c.acknowledged("a") == 0);
    CHECK(c.state("b") == strings{"x", "y"});
    CHECK(c["b"].position().index == 3);
    CHECK(c["c"].log() == c["b"].log());
}

TEST_CASE("running followers reject a stale node that is promoted without a failover") {
    auto c = three_with({"x"});
    c.isolate("c");
    write(c, "a", {"y"});
    REQUIRE(c.acknowledged("a") == 3);
    c.heal();
    REQUIRE(c.lead("c", 2).has_value());
    write(c, "c", {"z"});
    CHECK(c.acknowledged("c") < 3);
    for (const char* name : {"a", "b"}) {
        CHECK(c.state(name) == strings{"x", "y"});
        CHECK_FALSE(c.events(name, kind::other_cluster).empty());
    }

    REQUIRE(c.fail_over(3, {"a", "b"}) != "c");
    c.run(seconds(3));
    CHECK(c.state("c") == strings{"x", "y"});
}

// The loss is the documented limit: a restarted follower does not know which of its entries were committed.
TEST_CASE(
    "a stale node that is promoted without a failover overwrites the last entries of crashed "
    "followers") {
    auto c = three_with({"x"});
    c.set_keeps_applied(false);
    c.isolate("c");
    write(c, "a", {"y"});
    REQUIRE(c.acknowledged("a") == 3);
    for (const char* name : {"a", "b"}) c.restart(name);
    c.heal();
    REQUIRE(c.lead("c", 2).has_value());
    c.run(seconds(3));
    for (const char* name : {"a", "b"}) {
        CHECK(c.state(name) == strings{"x"});
        CHECK(c.events(name, kind::discarded).at(0).index == 3);
    }
}

// The loss is the documented limit: an older copy of a disk looks like a follower that lags.
TEST_CASE("a failover that counts an older copy of a disk loses an acknowledged entry") {
    auto c = three_with({"x"});
    c.set_keeps_applied(false);
    const auto backup = c.backup("b");
    c.isolate("c");
    write(c, "a", {"y"});
    REQUIRE(c.acknowledged("a") == 3);
    c.crash("a");
    c.heal();
    c.set_disk("b", backup);
    c.start("b");
    const std::string leader = c.fail_over(2, {"c", "b"});
    write(c, leader, {"z"});
    CHECK(c.state("b") == strings{"x", "z"});
    CHECK(c.events(leader, kind::log_reverted).empty());
}

TEST_CASE("followers that accept the loss report what they discard for an empty leader") {
    auto c = three_with({"x", "y"}, {.mode = shipping_mode::asynchronous});
    c.lose_disk("a");
    REQUIRE(c.lead("a", 2).has_value());
    c.save_snapshot("b");
    for (const char* name : {"b", "c"})
        REQUIRE(
            c.call(name, [](auto& n, auto now, auto& out) { return n.accept_loss(2, now, out); }));
    write(c, "a", {"p"});
    for (const char* name : {"b", "c"}) {
        CHECK(c.state(name) == strings{"p"});
        CHECK(c.events(name, kind::discarded).at(0).first == 1);
        CHECK(c.events(name, kind::discarded).at(0).index == 3);
    }
    CHECK(c.events("c", kind::state_lost).size() == 1);
}

// This is the documented limit. Only the `cluster` number tells such leaders from the follower's own.
TEST_CASE("a follower accepts a copy of its leader, and a foreign leader without tags") {
    const bool is_copy = GENERATE(false, true);
    CAPTURE(is_copy);
    auto c = three_with({"x"});
    c.set_host({});
    c.restart("b");
    auto other = three_with({"p"});
    if (is_copy) {
        for (const char* name : {"a", "b", "c"}) {
            other.set_disk(name, c.backup(name));
            other.start(name);
        }
    }
    REQUIRE(other.lead("c", 2).has_value());
    auto append = other.mail().back();
    REQUIRE(append.to == "b");
    if (!is_copy) append = in_version_1(append);
    for (int attempt = 0; attempt < 2; ++attempt) {
        c.deliver(append);
        c.wait(seconds(1));
    }
    CHECK(c["b"].epoch() == 2);
    CHECK(c["b"].leader() == "c");
    CHECK(c.events("b", kind::other_cluster).empty());
}

TEST_CASE("two empty nodes found no cluster while a member has not responded") {
    auto c = three_with({"x"});
    c.crash("c");
    c.lose_disk("a");
    c.lose_disk("b");
    for (const unsigned epoch : {2U, 3U}) {
        REQUIRE(c.fail_over(epoch, {"a", "b"}) == "a");
        write(c, "a", {"p"});
        CHECK(c.acknowledged("a") == 0);
        CHECK(c["a"].status().awaited == "c");
    }
    c.restart("a");
    c.start("c");
    REQUIRE(c.fail_over(4, {"a", "b", "c"}) == "c");
    write(c, "c", {"y"});
    CHECK(c.state("a") == strings{"x", "y"});
}

TEST_CASE("drop founds a cluster without a member, which counts once it has come") {
    leader_follower_cluster c({"a", "b", "c"});
    c.set_host({.max_record = 1'000});
    c.restart("a");
    c.crash("c");
    REQUIRE(c.lead("a", 1).has_value());
    write(c, "a", strings(3, std::string(600, 'x')));
    REQUIRE(c.call("a", [](auto& n, steady_time now, auto& out) { return n.drop("c", now, out); }));
    c.settle();
    CHECK(c.acknowledged("a") == 4);
    c.crash("b");
    c.start("c");
    write(c, "a", {"y"});
    CHECK(c.acknowledged("a") == 5);
    CHECK(c.faults().empty());
}

TEST_CASE("a follower that gets no tag does not confirm that the cluster is new") {
    auto c = three_with({"x"});
    c.set_host({});
    c.lose_disk("a");
    for (const char* name : {"b", "c"}) c.restart(name);
    REQUIRE(c.lead("a", 2).has_value());
    for (int step = 0; step < 3; ++step) {
        for (; !c.mail().empty(); c.mail().pop_front()) c.deliver(in_version_1(c.mail().front()));
        c.wait(seconds(1));
        c.tick();
    }
    CHECK(c["a"].committed() == 0);
    CHECK(c["b"].position() == replication::log_position{1, 2});
}

TEST_CASE("a failover that has counted an emptied node commits nothing, and loses nothing") {
    auto c = three_with({"x"});
    c.isolate("c");
    write(c, "a", {"y"});
    c.heal();
    c.isolate("a");
    c.lose_disk("b");
    REQUIRE(c.fail_over(2, {"b", "c"}) == "c");
    write(c, "c", {"p"});
    CHECK(c["c"].status().awaited == "a");
    c.heal();
    c.run(seconds(3));
    CHECK(c.acknowledged("c") == 0);
    CHECK(c.events("c", kind::other_cluster).size() == 1);
    REQUIRE(c.fail_over(3, {"a"}) == "a");
    c.run(seconds(3));
    for (const char* name : {"a", "b", "c"}) CHECK(c.state(name) == strings{"x", "y"});
}

TEST_CASE("two emptied followers do not confirm a replaced leader to each other") {
    leader_follower_cluster c({"a", "b", "c", "d", "e"}, {.acknowledging_followers = 2});
    REQUIRE(c.lead("a", 1).has_value());
    write(c, "a", {"x"});
    c.isolate("d");
    REQUIRE(c.fail_over(2, {"d", "b", "c"}) == "d");
    c.crash("c");
    c.lose_disk("b");
    c.run(seconds(1));
    c.lose_disk("c");
    write(c, "a", {"lost"});
    CHECK(c.acknowledged("a") == 2);
    CHECK(c["a"].status().awaited == "d");
}

TEST_CASE("a leader from a backup cannot lead in the same epoch again") {
    auto c = three_with({"x"});
    const auto backup = c.backup("a");
    REQUIRE(c.lead("a", 2).has_value());
    write(c, "a", {"y"});
    c.set_disk("a", backup);
    c.start("a");
    REQUIRE(c.lead("a", 2).has_value());
    write(c, "a", {"p", "q"});
    CHECK(c.acknowledged("a") == 0);
    CHECK(c.state("b") == strings{"x", "y"});
}

TEST_CASE("nodes that exchange only version 1 replicate and fail over") {
    leader_follower_cluster c({"a", "b", "c"});
    c.set_host({});
    c.restart("a");
    for (const auto& [leader, epoch] : {std::pair("a", 1U), std::pair("b", 2U)}) {
        REQUIRE(c.lead(leader, epoch).has_value());
        REQUIRE(c.append(leader, leader).has_value());
        for (int step = 0; step < 3; ++step) {
            for (; !c.mail().empty(); c.mail().pop_front())
                c.deliver(in_version_1(c.mail().front()));
            c.wait(seconds(1));
            c.tick();
        }
        c.mail().clear();
    }
    for (const char* name : {"a", "b", "c"}) CHECK(c.state(name) == strings{"a", "b"});
}

TEST_CASE("version 2 of log shipping has the documented bytes") {
    const auto check = []<class T>(const T& x, const std::vector<int>& expected) {
        std::vector<std::byte> bytes;
        writer w(bytes);
        if constexpr (requires { x.kind; }) {
            w.version(2);
            versioned_codec<T>::encode(w, x, 2);
        } else {
            encode_newest(w, x);
        }
        std::vector<int> numbers(bytes.size());
        for (std::size_t i = 0; i < bytes.size(); ++i) numbers[i] = std::to_integer<int>(bytes[i]);
        CHECK(numbers == expected);
        reader r(bytes);
        CHECK(decode_version<T>(r) == x);
    };
    replication::shipping_message m{
        .cluster = 7, .epoch = 3, .index = 4, .tag = 9, .sequence = 5, .origin = {1, 2, 8}};
    check(m, {2, 128, 9, 0, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 5, 1, 2, 7, 3, 4, 0, 0, 0});
    m = {.kind = replication::shipping_kind::other_cluster, .epoch = 3, .tag = 9};
    check(m, {2, 133, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 3});
    replication::shipping_record record{.epoch = 3, .entries = {}};
    record.entries.begin_epoch(3);
    check(record, {1, 3, 0, 1, 1, 3, 1, 0});
    record.entries.set_tag(3, 9);
    check(record, {2, 3, 0, 1, 0, 9, 0, 0, 0, 0, 0, 0, 0, 1, 3, 1, 0});
}

TEST_CASE("a follower stores a tag that comes after the first entry of its epoch") {
    leader_follower_cluster c({"a", "b"});
    REQUIRE(c.lead("a", 1).has_value());
    while (c.mail().front().what.entries.empty()) c.deliver_next();
    c.mail().front() = in_version_1(c.mail().front());
    c.run(seconds(1));
    c.restart("b");
    CHECK(c["b"].log().tag_of(1) != 0);
    CHECK(c["b"].log() == c["a"].log());
}

TEST_CASE("a follower whose backup has entries of an old leader is repaired") {
    auto c = three_with({"x"});
    c.isolate("a");
    write(c, "a", {"lost", "lost", "lost"});
    const auto backup = c.backup("a");
    REQUIRE(c.fail_over(2, {"b", "c"}) == "b");
    c.heal();
    write(c, "b", {"y"});
    c.save_snapshot("b");
    c.set_options({.max_message_bytes = 1});
    c.set_disk("a", backup);
    c.start("a");
    c.run(seconds(3));
    CHECK(c.state("a") == strings{"x", "y"});
    CHECK(c.events("b", kind::log_reverted).at(0).node == "a");
    CHECK(c.events("b", kind::in_sync).size() == 1);
}

TEST_CASE("a response from a follower's earlier disk acknowledges nothing") {
    auto c = three_with({"x"});
    c.isolate("c");
    REQUIRE(c.append("a", "y").has_value());
    REQUIRE(c.deliver(c.mail().front()));
    const auto response = c.mail().back();
    c.mail().clear();
    c.lose_disk("b");
    c.wait(seconds(1));
    c.tick();
    for (int i = 0; i < 2; ++i, c.mail().pop_front()) REQUIRE(c.deliver(c.mail().front()));
    REQUIRE(c["a"].status().followers[0].matched == 0);
    REQUIRE(c.deliver(response));
    CHECK(c["a"].status().followers[0].matched == 0);
    CHECK(c.acknowledged("a") == 2);
}

TEST_CASE("a replaced leader cannot acknowledge with a follower that has lost its disk") {
    auto c = three_with({"x"});
    c.isolate("a");
    REQUIRE(c.fail_over(2, {"c", "b"}) == "c");
    write(c, "c", {"y"});
    c.heal();
    c.isolate("c");
    c.lose_disk("b");
    write(c, "a", {"lost"});
    CHECK(c.acknowledged("a") == 2);
    c.heal();
    c.run(seconds(3));
    for (const char* name : {"a", "b"}) CHECK(c.state(name) == strings{"x", "y"});
}

TEST_CASE("an admitted follower is in sync only after it has responded") {
    auto c = three_with({"x"}, {.mode = shipping_mode::synchronous});
    REQUIRE(c.call("a", [](auto& n, steady_time now, auto& out) { return n.drop("c", now, out); }));
    c.lose_disk("c");
    REQUIRE(admit(c, "c"));
    CHECK(c.events("a", kind::in_sync).empty());
    c.run(seconds(1));
    CHECK(c.events("a", kind::in_sync).size() == 1);
    CHECK(c.state("c") == strings{"x"});
}

TEST_CASE("a follower that is admitted before its lost disk is noticed counts again") {
    auto c = three_with({"x"});
    c.crash("c");
    c.lose_disk("b");
    REQUIRE(c.follow("b", 1).has_value());
    REQUIRE(admit(c, "b"));
    write(c, "a", {"y"});
    CHECK(c.events("a", kind::in_sync).size() == 1);
    CHECK(c.state("a") == strings{"x", "y"});
}

TEST_CASE("commands, batches and parts of a state stay within the limits of the host") {
    const auto host = GENERATE(host_traits{.max_message = 1'000}, host_traits{.max_record = 1'000});
    leader_follower_cluster c({"a", "b", "c"}, {.kept_bytes = 0});
    c.set_host(host);
    for (const char* name : {"a", "b", "c"}) c.restart(name);
    REQUIRE(c.lead("a", 1).has_value());
    c.run(seconds(1));
    CHECK(c.append("a", std::string(1'000, 'x')) ==
          coterie::unexpected(leader_follower_errc::too_large));
    c.call("a", [](auto& n, steady_time now, auto& out) {
        for (const std::size_t size : {300U, 750U, 100U, 100U, 750U})
            CHECK(n.append(std::vector<std::byte>(size), now, out).has_value());
    });
    c.run(seconds(1));
    c.save_snapshot("a");
    c.lose_disk("c");
    c.run(seconds(3));
    CHECK(c.state("c").size() == 5);
    CAPTURE(c.faults());
    CHECK(c.faults().empty());
}

TEST_CASE("an entry or a state that cannot travel is reported") {
    auto c = three_with({"x"}, {.kept_bytes = 0});
    c.call("a", [](auto& n, steady_time now, auto& out) {
        n.stream_changed("b", stream_state::too_large, now, out);
    });
    CHECK(c.events("a", kind::undeliverable).at(0).node == "b");
    c.save_snapshot("a");
    c.set_options({.max_snapshot_bytes = 1});
    c.lose_disk("c");
    c.run(seconds(1));
    CHECK(c.events("c", kind::undeliverable).at(0).node == "a");
}

TEST_CASE("a cluster that restarts with a lower max_log_bytes asks for snapshots and goes on") {
    auto c = three_with(strings(20, std::string(100, 'x')));
    c.set_options({.max_waiting_bytes = 250, .max_log_bytes = 1'000, .kept_bytes = 0});
    for (const char* name : {"a", "b", "c"}) c.restart(name);
    c.on_event([&](const std::string& name, const leader_follower_cluster::event& e) {
        if (e.what == kind::snapshot_due) c.save_snapshot(name);
    });
    REQUIRE(c.lead("a", 2).has_value());
    c.run(seconds(3));
    CHECK(c.append("a", "y") == coterie::unexpected(leader_follower_errc::busy));
    write(c, "a", {"y"});
    CHECK(c.state("b").size() == 21);
}

TEST_CASE("a follower that cannot read its own snapshot gets the leader's state") {
    auto c = three_with({"x"});
    c.save_snapshot("b");
    c.set_loading("b", false);
    c.restart("b");
    write(c, "a", {"y"});
    CHECK(c["b"].log() == c["a"].log());
    CHECK(c["b"].status().unreadable_snapshots > 1);
    CHECK(c["a"].status().followers[0].needs_state);
    CHECK(c.events("a", kind::snapshot_wanted).size() > 1);
    c.set_loading("b", true);
    c.run(seconds(3));
    CHECK(c.state("b") == strings{"x", "y"});
}

TEST_CASE("a follower with a full log and no state lets a new synchronous leader commit") {
    constexpr auto synchronous = shipping_mode::synchronous;
    auto c = three_with({"x"}, {.mode = synchronous});
    c.save_snapshot("b");
    write(c, "a", strings(20, std::string(100, 'x')));
    c.set_options(
        {.mode = synchronous, .max_waiting_bytes = 250, .max_log_bytes = 1'000, .kept_bytes = 0});
    c.set_loading("b", false);
    c.restart("b");
    c.run(seconds(1));
    REQUIRE(c["b"].status().needs_state);

    // The leader sends no state until its first entry is committed, which needs b.
    REQUIRE(c.lead("a", 2).has_value());
    c.set_loading("b", true);
    c.run(seconds(30));
    CHECK(c.state("b").size() == 21);
    CHECK(c.faults().empty());
}

TEST_CASE("a state that is too large or unreadable is reported once, and retried with backoff") {
    const bool is_too_large = GENERATE(false, true);
    CAPTURE(is_too_large);
    auto c = three_with({"x"}, {.kept_bytes = 0, .max_snapshot_bytes = is_too_large ? 1U : 1'000U});
    c.save_snapshot("a");
    c.set_loading("c", false);
    c.lose_disk("c");
    c.run(seconds(200));
    REQUIRE(c.events("a", kind::snapshot_failed).size() == 1);
    CHECK(c.events("a", kind::snapshot_failed)[0].node == "c");
    // The wait doubles from 0.1 s to 64 s.
    const std::size_t attempts = c.events("a", kind::snapshot_wanted).size();
    CHECK(attempts <= 12);
    c.call("a", [](auto& n, steady_time now, auto& out) { n.met("c", now, out); });
    c.run(std::chrono::milliseconds(200));
    CHECK(c.events("a", kind::snapshot_wanted).size() == attempts + 1);
}

TEST_CASE("an empty state arrives although its first message is lost") {
    auto c = three_with({"x"}, {.kept_bytes = 0});
    c.save_snapshot("a");
    replication::leader_follower leader = c["a"];
    replication::leader_follower follower({.name = "c", .cluster = 7});
    replication::leader_follower::output sent;
    int states = 0;
    for (int beat = 0; beat < 5; ++beat) {
        const steady_time now = leader.next_deadline().value_or(steady_time());
        leader.tick(now, sent);
        const auto out = std::exchange(sent, {});
        for (const auto& e : out.events)
            if (e.event.what == kind::snapshot_wanted)
                REQUIRE(leader.send_snapshot({}, now, sent).has_value());
        replication::leader_follower::output responses;
        for (const auto& m : out.messages) {
            const bool is_state = m.message.kind == replication::shipping_kind::state;
            if (m.to != "c" || (is_state && ++states == 1)) continue;
            REQUIRE(follower.receive("a", m.message, now, responses).has_value());
        }
        follower.install_snapshot(responses, [](auto state) { return state.empty(); });
        for (const auto& m : responses.messages)
            REQUIRE(leader.receive("c", m.message, now, sent).has_value());
    }
    CHECK(follower.status().snapshots_installed == 1);
    CHECK_FALSE(leader.status().followers[1].needs_state);
}

TEST_CASE("a leader that cannot read its own snapshot sends no state") {
    auto c = three_with({"x"}, {.kept_bytes = 0});
    c.save_snapshot("a");
    c.set_loading("a", false);
    c.restart("a");
    c.lose_disk("c");
    REQUIRE(c.lead("a", 2).has_value());
    c.run(seconds(3));
    CHECK(c["c"].status().snapshots_installed == 0);
    CHECK(c["a"].status().needs_state);
    REQUIRE(c.fail_over(3, {"b", "a"}) == "b");
    c.set_loading("a", true);
    c.run(seconds(3));
    for (const char* name : {"a", "c"}) CHECK(c.state(name) == strings{"x"});
}

}  // namespace coterie::test
