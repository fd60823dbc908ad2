// SPDX-License-Identifier: BSL-1.0
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_message.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

// What others have got wrong when members change. Where a mistake can be planted, the same story must end badly with it.

using namespace coterie;
using namespace coterie::consensus;
using namespace std::chrono_literals;
using coterie::test::letter_to;
using coterie::test::mutant;
using coterie::test::plain_elections;
using coterie::test::raft_cluster;
using coterie::test::with_mutant;

using letter = raft_cluster<>::letter;

namespace {

constexpr auto voter = change_kind::add_voter;
constexpr auto learner = change_kind::add_learner;
constexpr auto removed = change_kind::remove;

bool is_append(const letter& l) { return l.what.kind == raft_kind::append; }

/// How many configurations a node has in its log.
std::size_t configurations(const raft_cluster<>& c, const char* node) {
    const auto& marks = c[node].log().marks();
    return static_cast<std::size_t>(std::count_if(
        marks.begin(), marks.end(), [](const auto& m) { return m.kind == entry_kind::members; }));
}

}  // namespace

TEST_CASE(
    "no change begins before the new leader has committed, or two majorities could miss each "
    "other") {
    const auto goes_wrong = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
            REQUIRE(c.elect("a"));
            // "a" begins to remove "e". Only "c" gets to know, and leads next.
            for (const char* node : {"b", "d", "e"}) c.cut("a", node);
            c.lose_if([](const letter& l) { return l.to == "a"; });
            CHECK(c.change("a", {{removed, "e"}}).has_value());
            c.settle();
            CHECK(configurations(c, "c") == 2);
            c.crash("a");
            c.heal();
            c.lose_if(is_append);
            CHECK(c.elect("c"));
            c.run(150ms);  // It hears who responds.
            const auto second = c.change("c", {{removed, "d"}});
            if (!second.has_value()) {
                CHECK(second.error() == raft_errc::change_pending);
                c.lose_if({});
                c.run(500ms);
                CHECK(c.change("c", {{removed, "d"}}).has_value());
                c.run(500ms);
                CHECK(to_string(c["b"].members()) == "voters=(a b c)");
                return false;
            }
            // "a" gets both changes. The others know of none.
            c.start("a");
            c.lose_if([](const letter& l) { return is_append(l) && l.to != "a"; });
            c.run(500ms);
            CHECK(configurations(c, "a") == 3);
            c.lose_if({});
            for (const char* one : {"a", "c"})
                for (const char* other : {"b", "d", "e"}) c.cut(one, other);
            for (int tries = 0; tries < 5 && c["b"].role() != raft_role::leader; ++tries)
                (void)c.elect("b");
            (void)c.propose("b", 1);
            c.settle();
            for (int tries = 0; tries < 5 && c["a"].role() != raft_role::leader; ++tries)
                (void)c.elect("a");
            (void)c.propose("a", 2);
            c.settle();
            return !c.faults().empty();
        });
    };
    CHECK(!goes_wrong({}));
    CHECK(goes_wrong("change_before_commit"));
}

// The old leader commits by {a, b, c} and the new one would commit by {b, c, d}. Then {a, c} and {b, d} are both
// majorities, although each change removes only one voter.
TEST_CASE("a new leader whose whole log is applied still refuses a change until it has committed") {
    raft_cluster c({"a", "b", "c", "d"});
    REQUIRE(c.elect("a"));
    c.run(500ms);
    c.isolate("a");
    REQUIRE(c.change("a", {{removed, "d"}}).has_value());
    // The leases run out, and "b" wins the next election. Its first entry reaches nobody.
    c.wait(2s);
    c.lose_if(is_append);
    REQUIRE(c.elect("b"));
    REQUIRE(c["b"].applied() + 2 == c["b"].log().next());
    c.heal();
    for (const char* one : {"a", "c"})
        for (const char* other : {"b", "d"}) c.cut(one, other);
    c.lose_if({});

    const auto early = c.change("b", {{removed, "a"}});
    CHECK((!early.has_value() && early.error() == raft_errc::change_pending));
    c.run(20s);
    (void)c.propose("a", 1);
    (void)c.propose("b", 2);
    c.run(1s);
    CHECK(c.state("a") == std::vector<std::int64_t>{1});
    CHECK(c.state("b").empty());
    c.heal();
    c.run(10s);
    CHECK(c.state("b") == std::vector<std::int64_t>{1});
    CHECK(c.faults().empty());
}

TEST_CASE("the first leader of a cluster accepts a change once its first entry is committed") {
    raft_cluster c({"a", "b", "c"});
    c.lose_if(is_append);
    REQUIRE(c.elect("a"));
    const auto early = c.change("a", {{removed, "c"}});
    CHECK((!early.has_value() && early.error() == raft_errc::change_pending));
    c.lose_if({});
    c.run(500ms);
    CHECK(c.change("a", {{removed, "c"}}).has_value());
    c.run(500ms);
    CHECK(to_string(c["b"].members()) == "voters=(a b)");
}

TEST_CASE("a node that starts again knows the members on which its entries build") {
    raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
    REQUIRE(c.elect("c"));
    c.isolate("e");
    // "b" has the first change, and hears that it is committed together with the second one.
    c.lose_if([](const letter& l) { return l.to == "b" && l.what.commit > 1; });
    CHECK(c.change("c", {{removed, "e"}}).has_value());
    c.settle();
    CHECK(to_string(c["c"].members()) == "voters=(a b c d)");
    CHECK(to_string(c["b"].members()) == "voters=(a b c d e)");
    c.isolate("d");
    const std::uint64_t second = c["c"].log().next();
    c.lose_if([&](const letter& l) { return l.to == "b" && c["b"].log().next() > second; });
    CHECK(c.change("c", {{removed, "d"}}).value() == second);
    c.settle();
    CHECK(c["b"].log().next() == second + 1);
    c.lose_if({});
    c.isolate("b");
    CHECK(to_string(c["c"].members()) == "voters=(a b c)");
    CHECK(c.propose("c", 1).has_value());
    c.settle();
    CHECK(c.state("c").size() == 1);
    c.restart("b");
    c.heal();
    for (const char* node : {"a", "c"}) c.isolate(node);
    for (int tries = 0; tries < 5; ++tries) (void)c.elect("b");
    CHECK(c.faults().empty());
}

TEST_CASE("a joint state is left once") {
    const auto leaves = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c"}, plain_elections());
            REQUIRE(c.elect("a"));
            c.add("d");
            const std::size_t before = configurations(c, "a");
            const std::uint64_t joint = c.change("a", {{voter, "d"}}, change_path::joint).value();
            // Nobody gets the entry that ends it, for a while. The one before it lets "d" count.
            c.lose_if(
                [&](const letter& l) { return is_append(l) && l.what.entries.next() > joint + 2; });
            c.run(1s);
            CHECK(to_string(c["a"].members()) == "voters=(a b c d)&&(a b c) autoleave");
            const std::size_t ends = configurations(c, "a") - before - 2;
            c.lose_if({});
            c.run(1s);
            for (const char* node : {"a", "b", "c", "d"})
                CHECK(to_string(c[node].members()) == "voters=(a b c d)");
            CHECK(c.faults().empty());
            return ends;
        });
    };
    CHECK(leaves({}) == 1);
    CHECK(leaves("joint_left_twice") > 1);
}

TEST_CASE("a node that was removed while it was away does not disturb the others") {
    const auto is_disturbed = [](const raft_options& options) {
        raft_cluster c({"a", "b", "c"}, options);
        REQUIRE(c.elect("a"));
        c.run(500ms);
        c.isolate("c");
        CHECK(c.change("a", {{removed, "c"}}).has_value());
        c.run(10s);
        const std::uint64_t term = c["a"].term();
        CHECK(to_string(c["b"].members()) == "voters=(a b)");
        CHECK(to_string(c["c"].members()) == "voters=(a b c)");
        c.heal();
        // A node of 0.3.0 reads no notice, and goes on to campaign.
        c.lose_if(
            [](const auto& l) { return l.what.kind == coterie::consensus::raft_kind::notice; });
        c.run(60s);
        CHECK(c["c"].role() != raft_role::leader);
        CHECK(c["c"].status().elections > 10);
        CHECK(c.faults().empty());
        return c["a"].role() != raft_role::leader || c["a"].term() != term;
    };
    CHECK(!is_disturbed({}));
    CHECK(is_disturbed(plain_elections()));
}

TEST_CASE("a learner does not ask to be elected, and votes when it is asked") {
    raft_cluster c({"a", "b"}, plain_elections());
    REQUIRE(c.elect("a"));
    c.add("d");
    CHECK(c.change("a", {{learner, "d"}}).has_value());
    c.run(500ms);
    c.isolate("d");
    const std::uint64_t term = c["d"].term();
    c.run(30s);
    CHECK(c["d"].role() == raft_role::follower);
    CHECK(c["d"].term() == term);
    CHECK(c["d"].status().elections == 0);
    // It becomes a voter, and the leader dies at once.
    c.heal();
    c.run(500ms);
    const char* const leader = c["a"].role() == raft_role::leader ? "a" : "b";
    const char* const other = c["a"].role() == raft_role::leader ? "b" : "a";
    CHECK(c.change(leader, {{voter, "d"}}).has_value());
    c.run(200ms);
    CHECK(c["d"].members().counts("d"));
    c.crash(leader);
    CHECK(c.elect(other));
}

// Four voters, of which two can commit. So three have to elect, and each three have one of any two.
TEST_CASE("a new voter that loses its disk at once takes no answered command with it") {
    const auto goes_wrong = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b"}, plain_elections());
            REQUIRE(c.elect("a"));
            c.add("c");
            // "b" hears of the change, and of nothing after it.
            CHECK(c.change("a", {{voter, "c"}}).has_value());
            c.settle();
            c.run(50ms);
            c.cut("a", "b");
            CHECK(c.propose("a", 1).has_value());
            c.settle();
            c.crash("a");
            c.lose_disk("c");
            (void)c.elect("b");
            if (c["b"].role() == raft_role::leader) (void)c.propose("b", 2);
            c.settle();
            return !c.faults().empty();
        });
    };
    CHECK_FALSE(goes_wrong({}));
    CHECK(goes_wrong("unknown_disk_counts"));
}

TEST_CASE("a member that was away follows one whose disk was replaced meanwhile, and elects it") {
    raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
    REQUIRE(c.elect("a"));
    c.crash("c");
    c.lose_disk("b");
    CHECK(c.change("a", {{removed, "b"}}).has_value());
    c.run(500ms);
    CHECK(c.change("a", {{voter, "b"}}).has_value());
    c.run(500ms);
    CHECK(c.propose("a", 1).has_value());
    c.run(500ms);
    CHECK(c.state("b") == std::vector<std::int64_t>{1});
    // Three of five are left. "c" knows "b" with its old disk, and its vote is needed.
    c.crash("a");
    c.crash("d");
    c.start("c");
    c.isolate("c");
    CHECK_FALSE(c.elect("b"));
    c.heal();
    CHECK(c.elect("b"));
    CHECK(c.propose("b", 2).has_value());
    c.run(500ms);
    CHECK(c.state("c") == std::vector<std::int64_t>{1, 2});
    CHECK(c.faults().empty());
}

TEST_CASE("who is left of a lost majority can go on when it is told to, and others join it") {
    for (const raft_options& options : {raft_options(), plain_elections()}) {
        raft_cluster c({"a", "b", "c"}, options);
        REQUIRE(c.elect("a"));
        CHECK(c.propose("a", 1).has_value());
        c.run(500ms);
        for (const char* lost : {"a", "b"}) {
            c.crash(lost);
            c.set_disk(lost, {});
        }
        c.run(10s);
        CHECK(c["c"].role() != raft_role::leader);
        const auto force = [&c](std::vector<std::string> voters) {
            return c.call("c", [&](auto& n, steady_time now, auto& out) {
                return n.force_members(std::move(voters), now, out);
            });
        };
        CHECK(force({"a"}).error() == raft_errc::unknown_member);
        CHECK(force({"c"}).has_value());
        CHECK(c.count("c", raft_event::kind::majority_forced) == 1);
        c.run(5s);
        REQUIRE(c["c"].role() == raft_role::leader);
        CHECK(c.propose("c", 2).has_value());
        for (const char* node : {"a", "b"}) {
            c.add(node);
            CHECK(c.change("c", {{voter, node}}).has_value());
            c.run(1s);
        }
        c.crash("c");
        c.run(10s);
        CHECK((c.elect("a") || c.elect("b")));
        CHECK(c.state("a") == std::vector<std::int64_t>{1, 2});
        CHECK(c.state("b") == std::vector<std::int64_t>{1, 2});
        CHECK(c.faults().empty());
    }
}

TEST_CASE(
    "who is left alone by an entry that may not be committed waits for the end of the lease") {
    raft_cluster c({"a", "b"});
    REQUIRE(c.elect("b"));
    c.run(500ms);
    c.lose_if([](const letter& l) { return l.to == "b"; });
    CHECK(c.change("b", {{removed, "b"}}).has_value());
    c.settle();
    CHECK(configurations(c, "a") == 2);
    c.restart("a");
    c.run(1ms);
    CHECK(c["a"].role() == raft_role::follower);
    c.run(5s);
    CHECK(c["a"].role() == raft_role::leader);
}

TEST_CASE("two of four can commit where three have to elect") {
    raft_cluster c({"a", "b", "c", "d"}, plain_elections(), "choose(2, a, b, c, d)");
    REQUIRE(c.elect("a"));
    for (const char* lonely : {"c", "d"})
        for (const char* other : {"a", "b"}) c.cut(lonely, other);
    CHECK(c.propose("a", 1).has_value());
    c.settle();
    CHECK(c.state("a") == std::vector<std::int64_t>{1});
    CHECK_FALSE(c.elect("c"));
    c.heal();
    c.crash("a");
    c.run(10s);
    CHECK(c.state("c") == std::vector<std::int64_t>{1});
    CHECK(c.state("d") == std::vector<std::int64_t>{1});
    CHECK(c.faults().empty());
}

TEST_CASE("no change begins while another one is in flight") {
    const auto goes_wrong = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
            REQUIRE(c.elect("a"));
            for (const char* one : {"a", "b"})
                for (const char* other : {"c", "d", "e"}) c.cut(one, other);
            CHECK(c.change("a", {{removed, "e"}}).has_value());
            const bool is_accepted = c.change("a", {{removed, "d"}}).has_value();
            c.settle();
            CHECK(c.elect("b") == is_accepted);
            CHECK(c.elect("c"));
            return !c.faults().empty();
        });
    };
    CHECK(!goes_wrong({}));
    CHECK(goes_wrong("second_change_allowed"));
}
