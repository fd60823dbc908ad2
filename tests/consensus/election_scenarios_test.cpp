// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/raft.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

// What others have got wrong when a leader is elected. Where a mistake can be planted, the same story must end badly with it.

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

/// What a node answers when it is asked for a vote.
bool grants(raft_cluster<>& c, const letter& request) {
    (void)c.take([](const letter&) { return true; });
    CHECK(c.deliver(request));
    const auto answers =
        c.take([](const letter& l) { return l.what.kind == raft_kind::vote_answer; });
    return !answers.empty() && answers.back().what.yes;
}

letter vote_request(const char* from, const char* to, std::uint64_t term) {
    return letter_to(from, to, {.kind = raft_kind::vote, .term = term});
}

}  // namespace

TEST_CASE("a node that steps down within a term remembers its vote") {
    const auto votes_again = [](mutant planted, bool leader_is_heard) {
        return with_mutant(planted, [&] {
            raft_cluster c({"a", "b", "c"});
            CHECK(grants(c, vote_request("b", "a", 3)));
            CHECK(c.campaign("a").has_value());
            CHECK(c["a"].role() == raft_role::pre_candidate);
            if (leader_is_heard) {
                // The entry before is one that "a" does not have.
                CHECK(c.deliver(letter_to(
                    "b", "a", {.kind = raft_kind::append, .term = 3, .index = 5, .log_term = 3})));
            } else {
                for (const char* other : {"b", "c"})
                    CHECK(c.deliver(
                        letter_to(other, "a", {.kind = raft_kind::pre_vote_answer, .term = 3})));
            }
            CHECK(c["a"].role() == raft_role::follower);
            CHECK(c["a"].term() == 3);
            return grants(c, vote_request("c", "a", 3));
        });
    };
    CHECK(!votes_again({}, false));
    CHECK(!votes_again({}, true));
    CHECK(votes_again("vote_cleared_in_term", false));
}

TEST_CASE("a vote that is asked for twice is given twice, and counts once") {
    const auto leads_by_two = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
            REQUIRE(c.elect("e"));
            CHECK(c.campaign("a").has_value());
            const auto requests = c.take([](const letter& l) { return l.to == "b"; });
            REQUIRE(requests.size() == 1);
            CHECK(grants(c, requests.front()));
            CHECK(grants(c, requests.front()));
            const letter answer = letter_to(
                "b", "a", {.kind = raft_kind::vote_answer, .yes = true, .term = c["a"].term()});
            CHECK(c.deliver(answer));
            CHECK(c.deliver(answer));
            return c["a"].role() == raft_role::leader;
        });
    };
    CHECK(!leads_by_two({}));
    CHECK(leads_by_two("votes_counted_twice"));
}

TEST_CASE("a late vote and a repeated pre-vote make no leader") {
    const auto leads = [](mutant which, mutant planted) {
        return with_mutant(planted, [which] {
            raft_options options = plain_elections();
            options.pre_vote = std::string(which) == "pre_vote_is_vote";
            raft_cluster c({"a", "b", "c"}, options);
            REQUIRE(c.elect("c"));
            const std::uint64_t term = c["a"].term() + 1;
            CHECK(c.campaign("a").has_value());
            if (options.pre_vote) {
                CHECK(c.deliver(letter_to(
                    "b", "a", {.kind = raft_kind::pre_vote_answer, .yes = true, .term = term})));
            } else {
                CHECK(c.campaign("a").has_value());
                (void)c.deliver(letter_to(
                    "b", "a", {.kind = raft_kind::vote_answer, .yes = true, .term = term}));
            }
            return c["a"].role() == raft_role::leader;
        });
    };
    for (const mutant m : {"late_vote_counts", "pre_vote_is_vote"}) {
        CHECK(!leads(m, {}));
        CHECK(leads(m, m));
    }
}

TEST_CASE("a new cluster goes on where it stopped, whenever that was") {
    const std::vector<std::string> nodes{"a", "b", "c"};
    for (int steps = 0; steps < 30; ++steps) {
        CAPTURE(steps);
        raft_cluster c(nodes);
        CHECK(c.campaign("a").has_value());
        for (int i = 0; i < steps && !c.mail().empty(); ++i) {
            const letter next = c.mail().front();
            bool is_first = true;
            (void)c.take([&is_first](const letter&) { return std::exchange(is_first, false); });
            (void)c.deliver(next);
        }
        (void)c.take([](const letter&) { return true; });
        for (const std::string& node : nodes) c.crash(node);
        for (const std::string& node : nodes) c.start(node);
        c.run(20s);
        CHECK(c["a"].committed() > 0);
        CHECK(c.faults().empty());
    }
}

TEST_CASE("a cluster of one node leads at once, also after a restart") {
    raft_cluster c({"a"});
    for (int lives = 0; lives < 3; ++lives) {
        c.run(1ms);
        CHECK(c["a"].role() == raft_role::leader);
        CHECK(c.propose("a", lives).has_value());
        c.restart("a");
    }
    CHECK(c.state("a") == std::vector<std::int64_t>{0, 1});
    c.run(1ms);
    CHECK(c.state("a") == std::vector<std::int64_t>{0, 1, 2});
}

TEST_CASE("a vote is on the disk before anybody hears of it") {
    const auto two_lead = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c"}, plain_elections());
            REQUIRE(c.elect("c"));
            c.set_writing("c", false);
            c.cut("a", "b");
            const bool leads = c.elect("b");
            c.restart("c");
            c.set_writing("c", true);
            c.isolate("b");
            CHECK(c.campaign("a").has_value());
            c.settle();
            CHECK(c["a"].term() == c["b"].term());
            return leads && !c.faults().empty();
        });
    };
    CHECK(!two_lead({}));
    CHECK(two_lead("vote_not_durable"));
}

TEST_CASE("a candidate has written what it asks to be elected for") {
    const auto loses_entry = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c"}, plain_elections());
            REQUIRE(c.elect("c"));
            c.set_writing("a", false);
            CHECK(c.propose("c", 1).has_value());
            c.settle();
            CHECK(c["c"].committed() == 2);
            c.crash("c");
            CHECK(c.campaign("a").has_value());
            for (const letter& l : c.take([](const letter& to_b) { return to_b.to == "b"; }))
                CHECK(c.deliver(l));
            const auto votes = c.take([](const letter& l) { return l.from == "b"; });
            // It forgets the entry and its candidacy, and is a candidate of that term again.
            c.restart("a");
            c.set_writing("a", true);
            CHECK(c["a"].log().next() == 2);
            // After a late heartbeat it skips no terms.
            CHECK(c.deliver(letter_to("c", "a", {.kind = raft_kind::heartbeat, .term = 1})));
            CHECK(c.campaign("a").has_value());
            (void)c.take([](const letter&) { return true; });
            for (const letter& l : votes) CHECK(c.deliver(l));
            // It would lead without the committed entry of term 1.
            return c["a"].role() == raft_role::leader && c["a"].term_of(2) != 1;
        });
    };
    CHECK(!loses_entry({}));
    CHECK(loses_entry("campaign_not_durable"));
}

TEST_CASE("who elects itself leads once its vote is on the disk") {
    const auto states_differ = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a"}, plain_elections());
            c.add("b");
            c.run(1s);
            CHECK(c.change("a", {{change_kind::add_learner, "b"}}).has_value());
            c.run(1s);
            c.set_boot(5);  // Both starts then skip the same number of terms.
            c.restart("a");
            for (int life = 1; life <= 2; ++life) {
                c.set_writing("a", life == 2);
                (void)c.elect("a");
                (void)c.propose("a", life);
                c.settle();
                if (life == 1) c.restart("a");
            }
            c.run(1s);
            CHECK(c.state("a") == std::vector<std::int64_t>{2});
            return c.state("b") != c.state("a");
        });
    };
    CHECK(!states_differ({}));
    CHECK(states_differ("own_vote_not_durable"));
}

TEST_CASE("a node with a later term and a shorter log does not keep the other one from leading") {
    raft_options with_pre_vote;
    raft_options without = with_pre_vote;
    without.pre_vote = false;
    raft_cluster c({"x", "y"}, with_pre_vote);
    c.crash("x");
    c.set_options("x", without);
    c.start("x");
    c.run(5s);
    if (c["y"].role() != raft_role::leader) {
        REQUIRE(c.call("x", [](auto& n, steady_time now, auto& out) {
                     return n.transfer_to("y", now, out);
                 }).has_value());
        c.settle();
    }
    REQUIRE(c["y"].role() == raft_role::leader);
    c.isolate("x");
    CHECK(c.propose("y", 1).has_value());
    c.run(20s);
    CHECK(c["x"].term() > c["y"].term() + 3);
    CHECK(c["x"].log().next() < c["y"].log().next());
    // Now "x" asks beforehand as well. It would not be elected, and "y" has to learn of its term.
    c.crash("x");
    c.set_options("x", with_pre_vote);
    c.start("x");
    c.heal();
    c.run(10s);
    CHECK(c["y"].role() == raft_role::leader);
    CHECK(c.state("x") == std::vector<std::int64_t>{1});
    CHECK(c.faults().empty());
}

TEST_CASE("a leader that has lost its office is elected by whom it has led, and others are not") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.run(500ms);
    c.crash("c");
    const std::uint64_t term = c["a"].term();
    CHECK(c.deliver(letter_to("b", "a", {.kind = raft_kind::heartbeat_answer, .term = term + 1})));
    CHECK(c["a"].role() == raft_role::follower);
    CHECK(c["b"].leader() == "a");
    CHECK(!grants(
        c, letter_to("c", "b",
                     {.kind = raft_kind::vote, .term = term + 2, .index = 9, .log_term = 1})));
    CHECK(c.elect("a"));
}

TEST_CASE("who is handed the lead wins at once, whatever was promised to the old leader") {
    raft_cluster c({"a", "b", "c", "d", "e"});
    REQUIRE(c.elect("a"));
    c.run(500ms);
    const std::uint64_t term = c["a"].term();
    CHECK(c.campaign("b").error() == raft_errc::leader_is_there);
    const auto transfer = [](auto& n, steady_time now, auto& out) {
        return n.transfer_to("b", now, out);
    };
    CHECK(c.call("a", transfer).has_value());
    CHECK(c.propose("a", 1).error() == raft_errc::handing_over);
    // Heartbeats of the old leader come right after its request.
    c.wait(100ms);
    c.call("a", [](auto& n, steady_time now, auto& out) { n.tick(now, out); });
    CHECK(c.mail().size() > 4);
    c.settle();
    CHECK(c["b"].role() == raft_role::leader);
    CHECK(c["b"].term() == term + 1);
    CHECK(c["b"].status().elections == 1);
    c.run(5s);
    CHECK(c["b"].term() == term + 1);
    CHECK(c.faults().empty());
}
