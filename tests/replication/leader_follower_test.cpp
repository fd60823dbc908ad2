// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/leader_follower.hpp>

#include "replication/leader_follower_cluster.hpp"
#include "support/catch.hpp"

using namespace std::chrono_literals;

namespace coterie::test {

namespace {

using replication::leader_follower_errc;
using replication::leader_follower_options;
using replication::log_position;
using replication::shipping_mode;
using kind = leader_follower_cluster::kind;
using strings = std::vector<std::string>;

static_assert(persistent_protocol<replication::leader_follower>);
static_assert(stream_protocol<replication::leader_follower>);
static_assert(hostable_protocol<replication::leader_follower>);

const strings three = {"a", "b", "c"};

void check_equal(const leader_follower_cluster& c, const strings& expected) {
    for (const std::string& name : c.members()) {
        CAPTURE(name);
        CHECK(c.state(name) == expected);
    }
    CHECK(c.faults().empty());
}

/// Parts of a few bytes, and a log that keeps nothing after a snapshot.
leader_follower_options small_parts(shipping_mode mode) {
    return {.mode = mode, .kept_bytes = 0, .snapshot_part_bytes = 7};
}

}  // namespace

TEST_CASE("a leader ships its log, and all nodes apply it in order") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    CHECK(c.append("a", "x") == 2);  // the first entry begins the epoch
    CHECK(c.append("a", "y") == 3);
    c.run(200ms);
    check_equal(c, {"x", "y"});
    CHECK(c.acknowledged("a") == 3);
    CHECK(c["b"].leader() == "a");
    CHECK(c["b"].position() == log_position{1, 3});
    CHECK(c.append("b", "z").error() == leader_follower_errc::not_leader);
}

TEST_CASE("an append is acknowledged when it is where the mode wants it") {
    const auto mode = GENERATE(shipping_mode::asynchronous, shipping_mode::semi_synchronous,
                               shipping_mode::synchronous);
    CAPTURE(describe(mode));
    leader_follower_cluster c(three, {.mode = mode});
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    for (const std::string& name : three) c.set_writing(name, false);
    const std::uint64_t index = c.append("a", "x").value();
    c.settle();
    CHECK(c.acknowledged("a") == 0);
    // Two followers on disk are not enough without the leader's own.
    c.finish_writes("b");
    c.finish_writes("c");
    c.settle();
    CHECK(c.acknowledged("a") == 0);
    c.finish_writes("a");
    CHECK(c.acknowledged("a") == index);

    const std::uint64_t next = c.append("a", "y").value();
    c.settle();
    c.finish_writes("a");
    CHECK((c.acknowledged("a") == next) == (mode == shipping_mode::asynchronous));
    c.finish_writes("b");
    c.settle();
    CHECK((c.acknowledged("a") == next) == (mode != shipping_mode::synchronous));
    c.finish_writes("c");
    c.settle();
    CHECK(c.acknowledged("a") == next);
}

TEST_CASE("an asynchronous leader may acknowledge before anything is written") {
    leader_follower_cluster c(three,
                              {.mode = shipping_mode::asynchronous, .acknowledges_at_once = true});
    REQUIRE(c.lead("a", 1).has_value());
    c.set_writing("a", false);
    const std::uint64_t index = c.append("a", "x").value();
    CHECK(c.acknowledged("a") == index);
}

TEST_CASE("semi-synchronous leaders count k followers, and others do not matter") {
    leader_follower_cluster c({"a", "b", "c", "d", "e"}, {.acknowledging_followers = 2});
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.isolate("b");
    c.isolate("c");
    const std::uint64_t index = c.append("a", "x").value();
    c.settle();
    CHECK(c.acknowledged("a") == index);
    c.isolate("d");
    (void)c.append("a", "y");
    c.run(3s);
    CHECK(c.acknowledged("a") == index);
    c.heal();
    c.run(3s);
    check_equal(c, {"x", "y"});
}

TEST_CASE("a leader that was cut off is fenced, and what it had alone is discarded") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    (void)c.append("a", "x");
    c.run(200ms);
    c.isolate("a");
    const std::uint64_t lost = c.append("a", "lost").value();
    c.settle();
    CHECK(c.fail_over(2, {"b", "c"}) == "b");
    (void)c.append("b", "y");
    c.run(200ms);
    CHECK(c["a"].is_leader());  // it does not know
    CHECK(c.acknowledged("a") < lost);

    c.heal();
    c.run(300ms);
    CHECK_FALSE(c["a"].is_leader());
    CHECK(c.events("a", kind::fenced).size() == 1);
    const auto unknown = c.events("a", kind::unknown);
    REQUIRE(unknown.size() == 1);
    CHECK(std::pair(unknown[0].first, unknown[0].index) == std::pair(lost, lost));
    const auto discarded = c.events("a", kind::discarded);
    REQUIRE(discarded.size() == 1);
    CHECK(std::pair(discarded[0].first, discarded[0].index) == std::pair(lost, lost));
    check_equal(c, {"x", "y"});
}

TEST_CASE("a leader that slept learns of its successor by its first message") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    CHECK(c.fail_over(2, {"b", "c"}) == "b");
    c.mail().clear();  // nobody tells it
    const std::uint64_t late = c.append("a", "late").value();
    c.settle();
    CHECK(c.acknowledged("a") < late);
    CHECK(c.events("a", kind::unknown).size() == 1);
    CHECK(c["a"].epoch() == 2);
    CHECK(c["b"].status().refused_messages > 0);
    c.run(2s);
    check_equal(c, {});
}

TEST_CASE("an epoch has one leader, and never the same one twice") {
    leader_follower_cluster c(three);
    CHECK(c.lead("a", 0).error() == leader_follower_errc::outdated);
    REQUIRE(c.lead("a", 5).has_value());
    c.settle();
    CHECK(c.lead("a", 5).error() == leader_follower_errc::taken);
    CHECK(c.lead("b", 5).error() == leader_follower_errc::taken);
    CHECK(c.lead("b", 4).error() == leader_follower_errc::outdated);
    CHECK(c.follow("b", 4).error() == leader_follower_errc::outdated);
    CHECK(c.follow("b", 5, "c").error() == leader_follower_errc::taken);
    CHECK(c.follow("a", 5).error() == leader_follower_errc::taken);
    CHECK(c.follow("b", 5, "a").has_value());
    // It may have sent entries that it has lost.
    c.restart("a");
    CHECK_FALSE(c["a"].is_leader());
    CHECK(c.lead("a", 5).error() == leader_follower_errc::taken);
    CHECK(c.lead("a", 6).has_value());
}

TEST_CASE("nothing leaves in an epoch that is not on the disk") {
    leader_follower_cluster c(three);
    c.set_writing("a", false);
    REQUIRE(c.lead("a", 1).has_value());
    (void)c.append("a", "x");
    CHECK(c.mail().empty());
    c.crash("a");
    c.start("a");
    CHECK(c["a"].epoch() == 0);
    c.set_writing("b", false);
    REQUIRE(c.follow("b", 3).has_value());
    CHECK_FALSE(c.has_joined("b", 3));
    c.finish_writes("b");
    CHECK(c.has_joined("b", 3));
    c.restart("b");
    CHECK(c["b"].epoch() == 3);
}

TEST_CASE("a follower that has applied what is discarded gets the new leader's state") {
    leader_follower_cluster c(three, {.mode = shipping_mode::asynchronous});
    REQUIRE(c.lead("a", 1).has_value());
    (void)c.append("a", "x");
    c.run(200ms);
    c.isolate("c");
    (void)c.append("a", "lost 1");
    (void)c.append("a", "lost 2");
    c.run(200ms);
    CHECK(c.state("b") == strings{"x", "lost 1", "lost 2"});
    c.isolate("a");
    CHECK(c.fail_over(2, {"c"}) == "c");  // an asynchronous failover that asks too few
    c.heal();
    c.isolate("a");
    (void)c.append("c", "y");
    c.run(500ms);
    const auto discarded = c.events("b", kind::discarded);
    REQUIRE(discarded.size() == 1);
    CHECK(discarded[0].first == 3);
    CHECK(discarded[0].index == 4);
    CHECK(c.events("b", kind::state_lost).size() == 1);
    CHECK(c["b"].status().snapshots_installed == 1);
    c.heal();
    c.run(1s);
    check_equal(c, {"x", "y"});
    c.restart("b");
    c.run(500ms);
    check_equal(c, {"x", "y"});
}

TEST_CASE("an application that has undone discarded entries needs no other state") {
    leader_follower_cluster c(three, {.mode = shipping_mode::asynchronous});
    REQUIRE(c.lead("a", 1).has_value());
    (void)c.append("a", "x");
    c.run(200ms);
    c.isolate("a");
    (void)c.append("a", "lost");
    CHECK(c.state("a") == strings{"x", "lost"});
    CHECK(c.fail_over(2, {"b", "c"}) == "b");
    c.settle();
    c.on_event([&](const std::string& name, const leader_follower_cluster::event& e) {
        if (e.what != kind::state_lost) return;
        CHECK(e.index == 2);
        c.undo_after(name, e.index);
        c.call(name, [&](auto& n, steady_time, auto&) {
            CHECK_FALSE(n.rewound(e.index + 1));
            CHECK(n.rewound(e.index));
            CHECK_FALSE(n.rewound(e.index));
        });
    });
    c.heal();
    (void)c.append("b", "y");
    c.run(1s);
    CHECK(c["a"].status().snapshots_installed == 0);
    check_equal(c, {"x", "y"});
}

TEST_CASE("a node whose snapshot holds discarded entries replaces it") {
    leader_follower_cluster c(three, small_parts(shipping_mode::asynchronous));
    REQUIRE(c.lead("a", 1).has_value());
    (void)c.append("a", "x");
    c.run(200ms);
    c.isolate("a");
    for (int i = 0; i < 5; ++i) (void)c.append("a", "lost");
    c.save_snapshot("a");
    CHECK(c.fail_over(2, {"b", "c"}) == "b");
    (void)c.append("b", "y");
    c.heal();
    c.run(1s);
    const auto discarded = c.events("a", kind::discarded);
    REQUIRE(discarded.size() == 1);
    CHECK(discarded[0].first == 3);
    CHECK(discarded[0].index == 7);
    check_equal(c, {"x", "y"});
    c.restart("a");
    (void)c.append("b", "z");
    c.run(1s);
    check_equal(c, {"x", "y", "z"});
}

TEST_CASE("a follower catches up by the log, or by a snapshot where that is gone") {
    const bool is_saved = GENERATE(false, true);
    CAPTURE(is_saved);
    leader_follower_cluster c(three, small_parts(shipping_mode::semi_synchronous));
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.crash("c");
    strings all;
    for (int i = 0; i < 20; ++i) {
        all.push_back("entry " + std::to_string(i));
        (void)c.append("a", all.back());
    }
    c.run(200ms);
    if (is_saved) c.save_snapshot("a");
    CHECK(c["a"].log().empty() == is_saved);
    c.start("c");
    c.run(3s);
    CHECK(c["c"].status().snapshots_installed == (is_saved ? 1 : 0));
    CHECK(c.events("c", kind::discarded).empty());
    all.emplace_back("last");
    (void)c.append("a", "last");
    c.run(200ms);
    check_equal(c, all);
    for (const std::string& name : three) c.restart(name);
    CHECK(c.fail_over(2, {"b", "c"}) != "");
    c.run(1s);
    check_equal(c, all);
}

TEST_CASE("a snapshot survives lost parts, and a leader that changes") {
    leader_follower_cluster c(three, small_parts(shipping_mode::semi_synchronous));
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.isolate("c");
    strings all;
    for (int i = 0; i < 20; ++i) {
        all.push_back("entry " + std::to_string(i));
        (void)c.append("a", all.back());
    }
    c.run(200ms);
    c.save_snapshot("a");
    c.save_snapshot("b");
    c.heal();
    int sent = 0;
    const auto lose_some = [&] {
        for (int step = 0; step < 400; ++step) {
            c.wait(50ms);
            c.tick();
            while (!c.mail().empty()) {
                const auto letter = std::move(c.mail().front());
                c.mail().pop_front();
                if (++sent % 7 != 0) (void)c.deliver(letter);
            }
        }
    };
    for (int i = 0; i < 30; ++i) {
        c.wait(50ms);
        c.tick();
        if (!c.mail().empty()) {
            (void)c.deliver(std::move(c.mail().front()));
            c.mail().pop_front();
        }
    }
    CHECK(c["c"].status().snapshots_installed == 0);
    CHECK(c.fail_over(2, {"b", "c"}) == "b");
    lose_some();
    CHECK(c["c"].status().snapshots_installed > 0);
    c.run(2s);
    check_equal(c, all);
}

TEST_CASE("a crash loses what was not written, and nothing that was acknowledged") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    (void)c.append("a", "x");
    c.run(200ms);
    c.set_writing("b", false);
    c.set_writing("c", false);
    (void)c.append("a", "y");
    c.settle();
    CHECK(c.acknowledged("a") == 2);
    c.restart("b");
    c.restart("c");
    CHECK(c["b"].position() == log_position{1, 2});
    c.set_writing("b", true);
    c.set_writing("c", true);
    c.run(2s);  // the leader is still there
    CHECK(c.acknowledged("a") == 3);
    check_equal(c, {"x", "y"});
}

TEST_CASE("a synchronous leader waits for all, until the outside drops one") {
    leader_follower_cluster c(three, {.mode = shipping_mode::synchronous});
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.isolate("c");
    const std::uint64_t index = c.append("a", "x").value();
    c.run(5s);
    CHECK(c.acknowledged("a") == 0);
    const auto on_leader = [&](auto f) {
        return c.call("a", [&](auto& n, steady_time now, auto& out) { return f(n, now, out); });
    };
    CHECK(on_leader([](auto& n, auto now, auto& out) { return n.drop("z", now, out); }).error() ==
          leader_follower_errc::unknown_node);
    REQUIRE(on_leader([](auto& n, auto now, auto& out) { return n.drop("c", now, out); }));
    CHECK(c.acknowledged("a") == index);

    c.heal();
    REQUIRE(on_leader([](auto& n, auto now, auto& out) { return n.admit("c", now, out); }));
    CHECK(c.events("a", kind::in_sync).empty());
    c.run(2s);
    REQUIRE(c.events("a", kind::in_sync).size() == 1);
    CHECK(c.events("a", kind::in_sync)[0].node == "c");
    c.isolate("c");
    (void)c.append("a", "y");
    c.run(2s);
    CHECK(c.acknowledged("a") == index);
    c.heal();
    c.run(2s);
    check_equal(c, {"x", "y"});
}

TEST_CASE("a new node gets everything when it is admitted") {
    leader_follower_cluster c(three, small_parts(shipping_mode::semi_synchronous));
    REQUIRE(c.lead("a", 1).has_value());
    for (const char* word : {"x", "y", "z"}) (void)c.append("a", word);
    c.run(200ms);
    c.save_snapshot("a");
    c.add("d");
    REQUIRE(
        c.call("a", [](auto& n, steady_time now, auto& out) { return n.admit("d", now, out); }));
    c.run(2s);
    CHECK(c.events("a", kind::in_sync).size() == 1);
    check_equal(c, {"x", "y", "z"});
}

TEST_CASE("a follower that has lost its disk starts from nothing") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    for (const char* word : {"x", "y", "z"}) (void)c.append("a", word);
    c.run(200ms);
    c.lose_disk("b");
    c.run(1s);
    check_equal(c, {"x", "y", "z"});
}

TEST_CASE("the greatest position among n - k nodes has every acknowledged entry") {
    leader_follower_cluster c({"a", "b", "c", "d", "e"}, {.acknowledging_followers = 2});
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.isolate("b");
    c.isolate("c");
    (void)c.append("a", "x");
    c.run(200ms);
    CHECK(c.acknowledged("a") == 2);
    c.heal();
    c.isolate("a");
    c.mail().clear();
    // Two of five are not enough to know, and three are.
    CHECK(c["b"].position() == c["c"].position());
    CHECK(c["b"].position() < c["d"].position());
    CHECK(c.fail_over(2, {"b", "c", "d"}) == "d");
    c.heal();
    c.run(1s);
    check_equal(c, {"x"});
}

TEST_CASE("an entry of an earlier epoch is safe when one of the new epoch is") {
    // As in figure 8 of the paper on Raft.
    leader_follower_cluster c(three, {.max_message_bytes = 1});
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.isolate("a");
    (void)c.append("a", "first");
    CHECK(c.fail_over(2, {"b", "c"}) == "b");
    c.mail().clear();
    c.isolate("b");
    (void)c.append("b", "second");
    c.settle();
    c.heal();
    c.isolate("b");
    CHECK(c.fail_over(3, {"a", "c"}) == "a");
    while (c["c"].position().index < 2 && !c.mail().empty()) {
        const auto letter = std::move(c.mail().front());
        c.mail().pop_front();
        (void)c.deliver(letter);
    }
    // "first" is on two disks, and its leader knows it. It still loses against "second".
    const auto answer = std::move(c.mail().front());
    c.mail().clear();
    CHECK(c.deliver(answer));
    c.mail().clear();
    CHECK(c["a"].status().followers[1].matched == 2);
    CHECK(c["a"].committed() < 2);
    c.crash("a");
    c.heal();
    CHECK(c["b"].position() > c["c"].position());
    CHECK(c.fail_over(4, {"b", "c"}) == "b");
    c.start("a");
    c.run(2s);
    check_equal(c, {"second"});
}

TEST_CASE("what is appended together travels together") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    c.set_writing("a", false);
    c.call("a", [](auto& n, steady_time now, auto& out) {
        for (int i = 0; i < 10; ++i) CHECK(n.append({}, now, out).has_value());
        CHECK(out.records.size() == 1);
        CHECK(out.messages.size() == 2);
    });
}

TEST_CASE("what waits and what is under way is bounded") {
    const leader_follower_options options{.max_command_bytes = 100,
                                          .max_message_bytes = 200,
                                          .max_in_flight_bytes = 400,
                                          .max_waiting_bytes = 1'000,
                                          .max_log_bytes = 4'000,
                                          .kept_bytes = 0};
    leader_follower_cluster c(three, options);
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    CHECK(c.append("a", std::string(101, 'x')).error() == leader_follower_errc::too_large);
    const std::string command(84, 'x');  // 100 with its overhead
    int taken = 0;
    while (taken < 100 && c.append("a", command).has_value()) ++taken;
    CHECK(taken == 10);
    CHECK(c.append("a", command).error() == leader_follower_errc::busy);
    std::size_t under_way = 0;
    for (const auto& letter : c.mail())
        if (letter.to == "b") under_way += letter.what.entries.last() - letter.what.entries.base();
    CHECK(under_way == 4);
    c.run(200ms);
    CHECK(c.acknowledged("a") == 11);
    for (int i = 0; i < 100; ++i) {
        (void)c.append("a", command);
        c.run(50ms);
    }
    CHECK(c.append("a", command).error() == leader_follower_errc::busy);
    CHECK(c.events("a", kind::snapshot_due).size() == 1);
    CHECK(c.events("b", kind::snapshot_due).size() == 1);
    for (const std::string& name : three) c.save_snapshot(name);
    CHECK(c.append("a", command).has_value());
    c.run(2s);
    CHECK(c.state("b") == c.state("a"));
    CHECK(c.state("c") == c.state("a"));
}

TEST_CASE("a stream that is full or breaks loses nothing") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    const auto change = [&](stream_state state) {
        c.call("a", [&](auto& n, steady_time now, auto& out) {
            n.stream_changed("b", state, now, out);
        });
    };
    change(stream_state::full);
    (void)c.append("a", "x");
    for (const auto& letter : c.mail()) CHECK(letter.to == "c");
    c.settle();
    change(stream_state::ready);
    c.settle();
    CHECK(c["b"].position().index == 2);
    (void)c.append("a", "y");
    c.mail().clear();
    change(stream_state::broken);
    change(stream_state::broken);
    c.run(200ms);
    CHECK(c.state("b") == strings{"x", "y"});
}

TEST_CASE("messages that no correct node sends are refused") {
    leader_follower_cluster c(three);
    REQUIRE(c.lead("a", 1).has_value());
    c.run(200ms);
    using replication::shipping_kind;
    const leader_follower_cluster::message good{
        .kind = shipping_kind::taken, .cluster = 7, .epoch = 1, .index = 1};
    CHECK(c.deliver({"b", "a", good}));
    auto bad = good;
    bad.cluster = 8;
    CHECK_FALSE(c.deliver({"b", "a", bad}));
    bad = good;
    bad.index = 2;  // there is no such entry
    CHECK_FALSE(c.deliver({"b", "a", bad}));
    CHECK_FALSE(c.deliver({"z", "a", good}));
    CHECK_FALSE(c.deliver({"a", "a", good}));
    bad = {.kind = shipping_kind::append, .cluster = 7, .epoch = 1};
    CHECK_FALSE(c.deliver({"b", "a", bad}));  // a second leader of the epoch
    CHECK(c["a"].status().refused_messages == 5);
    std::string word;
    c["a"].status().append_to(word);
    CHECK_THAT(word,
               Catch::Matchers::ContainsSubstring("role=leader epoch=1 leader=a committed=1"));
}

}  // namespace coterie::test
