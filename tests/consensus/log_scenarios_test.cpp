// SPDX-License-Identifier: BSL-1.0
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <coterie/consensus/raft.hpp>
#include <coterie/core/random.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"
#include "support/seed.hpp"

// What others have got wrong when entries are appended, committed and dropped. Where a mistake can be planted, the same story
// must end badly with it.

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

/// Figure 8 of the paper, up to (c): "s1" has led, died and come back. Its entry 2 is of the first term, and is on four of five
/// nodes. "s5" has another entry 2, of a later term.
class old_entry_on_majority : public raft_cluster<> {
public:
    old_entry_on_majority() : raft_cluster({"s1", "s2", "s3", "s4", "s5"}, one_entry_each()) {
        raft_cluster& c = *this;
        REQUIRE(c.elect("s1"));
        for (const char* other : {"s3", "s4", "s5"}) c.cut("s1", other);
        CHECK(c.propose("s1", 1).value() == 2);
        c.settle();
        c.crash("s1");
        c.heal();

        c.lose_if([](const letter& l) { return l.what.kind == raft_kind::append; });
        CHECK(c.elect("s5"));
        CHECK(c["s5"].log().next() == 3);
        c.crash("s5");

        c.start("s1");
        // Nobody gets the first entry of the new term after the old one.
        c.lose_if([&c](const letter& l) {
            return l.what.kind == raft_kind::append && !l.what.entries.empty() &&
                   l.what.entries.next() > 3 && c.is_running(l.to) && c[l.to].log().next() > 2;
        });
        CHECK(c.elect("s1"));
        for (const char* node : {"s1", "s2", "s3", "s4"}) CHECK(c[node].term_of(2) == 1);
        for (const char* node : {"s2", "s3", "s4"}) CHECK(c[node].log().next() == 3);
    }

private:
    static raft_options one_entry_each() {
        raft_options options = plain_elections();
        options.max_message_bytes = sizeof(std::int64_t);
        return options;
    }
};

}  // namespace

TEST_CASE("an entry of an earlier term is not committed because a majority has it") {
    const auto story = [](mutant planted) {
        return with_mutant(planted, [] {
            old_entry_on_majority c;
            const bool is_committed = c["s1"].committed() > 1;
            c.lose_if({});
            c.crash("s1");
            c.start("s5");
            for (int tries = 0; tries < 5 && c["s5"].role() != raft_role::leader; ++tries)
                (void)c.elect("s5");
            // Its own entry takes the place of the old one.
            CHECK(c["s2"].term_of(2) == 2);
            CHECK(c["s5"].committed() > 1);
            CHECK(is_committed == !c.faults().empty());
            return is_committed;
        });
    };
    CHECK(!story({}));
    CHECK(story("commits_old_term"));
}

TEST_CASE("an entry of an earlier term is committed with the next one") {
    old_entry_on_majority c;
    c.lose_if({});
    std::set<std::uint64_t> commits;
    for (int i = 0; i < 10; ++i) {
        c.run(30ms);
        commits.insert(c["s1"].committed());
    }
    CHECK(commits == std::set<std::uint64_t>{1, 3});
    c.crash("s1");
    c.start("s5");
    for (int tries = 0; tries < 5; ++tries) CHECK(!c.elect("s5"));
    CHECK(c.elect("s2"));
    CHECK(c.state("s5") == std::vector<std::int64_t>{1});
    CHECK(c.faults().empty());
}

namespace {

// Adds the number of acknowledged commands to `all_answered`.
// Returns: whether something was lost, or contradicts something else.
bool goes_wrong_under_crashes(std::uint64_t seed, std::size_t& all_answered) {
    rng random(seed);
    const std::vector<std::string> nodes{"a", "b", "c"};
    raft_cluster c(nodes, plain_elections());
    std::set<std::int64_t> answered;
    std::int64_t last = 0;
    const auto runs = [&c](const std::string& node) { return c.is_running(node); };
    for (int step = 0; step < 400; ++step) {
        const std::string& node = nodes[uniform_below(random, 3U)];
        const std::uint64_t what = uniform_below(random, 20U);
        if (!c.is_running(node)) {
            if (what < 10) c.start(node);
        } else if (what == 0) {
            c.crash(node);
        } else if (what < 5) {
            c.set_writing(node, what < 4);
        } else if (what < 8) {
            c.finish_writes(node, 1);
        } else if (what < 16) {
            (void)c.propose(node, ++last);
        } else {
            c.run(what == 19 ? 1500ms : 150ms);
        }
        for (const std::string& n : nodes)
            if (runs(n) && c[n].role() == raft_role::leader)
                for (const std::int64_t command : c.state(n)) answered.insert(command);
    }
    for (const std::string& node : nodes) {
        if (!runs(node)) c.start(node);
        c.set_writing(node, true);
    }
    c.run(20s);
    all_answered += answered.size();
    if (!c.faults().empty()) return true;
    return std::any_of(nodes.begin(), nodes.end(), [&](const std::string& node) {
        const auto state = c.state(node);
        const std::set<std::int64_t> there(state.begin(), state.end());
        return there.size() != state.size() ||
               !std::includes(there.begin(), there.end(), answered.begin(), answered.end());
    });
}

}  // namespace

TEST_CASE("what was answered is there after nodes were killed again and again") {
    std::size_t all_answered = 0;
    const std::uint64_t seed = test::seed();
    for (std::uint64_t i = 0; i < 30; ++i) {
        CAPTURE(i);
        CHECK(!goes_wrong_under_crashes(seed + i, all_answered));
    }
    CHECK(all_answered > 200);
}

TEST_CASE("repeated crashes reveal an append that is not durable", "[slow]") {
    std::size_t all_answered = 0;
    const std::uint64_t seed = test::seed();
    for (const mutant m : {"append_not_durable", "own_append_not_durable"}) {
        std::uint64_t tries = 0;
        const auto goes_wrong = [&] {
            return goes_wrong_under_crashes(seed + tries, all_answered);
        };
        while (tries < 1000 && !with_mutant(m, goes_wrong)) ++tries;
        CHECK(tries < 1000);
    }
}

TEST_CASE("an entry that takes the place of a written one is written before it counts") {
    const auto is_committed_early = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
            REQUIRE(c.elect("c"));
            for (const char* other : {"b", "d", "e"}) c.cut("c", other);
            CHECK(c.propose("c", 1).value() == 2);
            c.settle();
            // "b" has another entry 2. So has "d", and "a" is to get it.
            c.heal();
            c.isolate("c");
            c.isolate("a");
            c.lose_if(
                [](const letter& l) { return l.to == "e" && l.what.kind == raft_kind::append; });
            CHECK(c.elect("b"));
            c.set_writing("a", false);
            c.heal();
            c.isolate("c");
            c.run(150ms);
            c.finish_writes("a", 1);  // the new term
            c.settle();
            CHECK(c["a"].term_of(2) == 2);
            const bool is_committed = c["b"].committed() > 1;
            for (const char* node : {"a", "b", "d"}) c.crash(node);
            c.start("a");
            c.set_writing("a", true);
            c.heal();
            c.lose_if({});
            CHECK((c.elect("a") || c.elect("a")));
            CHECK(is_committed == !c.faults().empty());
            return is_committed;
        });
    };
    CHECK(!is_committed_early({}));
    CHECK(is_committed_early("overwritten_append_counts"));
}

TEST_CASE("a leader that nobody answers refuses commands at a limit, and then steps down") {
    raft_options options;
    options.max_uncommitted_bytes = 10 * sizeof(std::int64_t);
    raft_cluster c({"a", "b", "c"}, options);
    REQUIRE(c.elect("a"));
    c.isolate("a");
    int taken = 0;
    while (taken < 100 && c.propose("a", taken).has_value()) ++taken;
    CHECK(taken == 10);
    CHECK(c.propose("a", 1).error() == raft_errc::busy);
    CHECK(c["a"].status().uncommitted_bytes == options.max_uncommitted_bytes);
    c.run(1100ms);
    CHECK(c["a"].role() != raft_role::leader);
    CHECK(c.propose("a", 1).error() == raft_errc::not_leader);
    c.heal();
    c.run(10s);
    CHECK(c["a"].status().uncommitted_bytes == 0);
}

TEST_CASE("appends that come again after a snapshot change nothing") {
    const auto is_changed = [](mutant planted, std::uint64_t kept) {
        return with_mutant(planted, [planted, kept] {
            raft_options options;
            options.kept_entries = kept;
            raft_cluster c({"a", "b", "c"}, options);
            // What was applied stays, even with the mistake.
            if (planted != nullptr) c.set_applying("b", false);
            std::vector<letter> appends;
            c.lose_if([&appends](const letter& l) {
                if (l.to == "b" && l.what.kind == raft_kind::append) appends.push_back(l);
                return false;
            });
            REQUIRE(c.elect("a"));
            for (int i = 0; i < 20; ++i) {
                CHECK(c.propose("a", i).has_value());
                c.settle();
            }
            if (planted == nullptr) c.save_snapshot("b");
            CHECK(c["b"].log().size() == std::min<std::uint64_t>(kept, 21));
            const auto log = c["b"].log();
            const std::uint64_t committed = c["b"].committed();
            bool has_changed = false;
            for (const letter& l : std::vector(appends)) {
                CHECK(c.deliver(l));
                has_changed = has_changed || c["b"].log() != log;
            }
            CHECK((planted != nullptr || c["b"].committed() == committed));
            return has_changed;
        });
    };
    CHECK(!is_changed({}, 0));
    CHECK(!is_changed({}, 4'096));
    CHECK(is_changed("truncates_always", 4'096));
}

TEST_CASE("a snapshot that comes late does not take back what was committed since") {
    const auto is_taken_back = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_options options;
            options.kept_entries = 0;
            raft_cluster c({"a", "b", "c"}, options);
            REQUIRE(c.elect("a"));
            c.run(200ms);
            // "b" is sent entries, and a state as well since nobody knows that they have arrived.
            CHECK(c.propose("a", 1).has_value());
            const auto appends = c.take([](const letter& l) { return l.to == "b"; });
            c.settle();
            c.save_snapshot("a");
            c.call("a", [](auto& n, steady_time now, auto& out) {
                n.stream_changed("b", stream_state::broken, now, out);
            });
            std::vector<letter> snapshots;
            c.lose_if([&snapshots](const letter& l) {
                if (l.what.kind != raft_kind::snapshot) return false;
                snapshots.push_back(l);
                return true;
            });
            c.run(150ms);
            const auto state_of_b = [&c] { return c["a"].status().followers.at(0).state; };
            CHECK(state_of_b() == progress_state::snapshot);
            REQUIRE(!snapshots.empty());
            for (const letter& l : appends) CHECK(c.deliver(l));
            c.settle();
            CHECK(state_of_b() == progress_state::replicate);
            for (int i = 2; i < 10; ++i) CHECK(c.propose("a", i).has_value());
            c.run(200ms);
            c.save_snapshot("b");
            const std::uint64_t committed = c["b"].committed();
            const auto state = c.state("b");
            CHECK(state.size() == 9);
            (void)c.deliver(snapshots.front());
            const auto answer = c.take([](const letter& l) { return l.from == "b"; });
            if (c.state("b") != state || c["b"].committed() != committed) return true;
            REQUIRE(answer.size() == 1);
            CHECK(answer[0].what.yes);
            CHECK(answer[0].what.index == committed);
            return false;
        });
    };
    CHECK(!is_taken_back({}));
    CHECK(is_taken_back("old_snapshot_installed"));
}

TEST_CASE("a leader that is elected again goes on to send the state that it was sending") {
    raft_options options = test::plain_elections();
    options.snapshot_part_bytes = 20;
    options.kept_entries = 0;
    raft_cluster c({"a", "b", "c"}, options);
    REQUIRE(c.elect("a"));
    c.isolate("b");
    for (int i = 0; i < 20; ++i) REQUIRE(c.propose("a", i).has_value());
    c.run(200ms);
    c.save_snapshot("a");
    c.heal();
    // Three parts arrive.
    c.lose_if(
        [](const letter& l) { return l.what.kind == raft_kind::snapshot && l.what.offset > 40; });
    c.run(500ms);
    const auto asked = [&c] { return c.count("a", raft_event::kind::snapshot_wanted); };
    REQUIRE(asked() == 1);
    c.cut("b", "c");
    REQUIRE(c.elect("c"));
    REQUIRE(c["b"].committed() < 20);
    REQUIRE(c.elect("a"));
    std::size_t repeated = 0;
    c.lose_if([&repeated](const letter& l) {
        repeated += l.what.kind == raft_kind::snapshot && l.what.offset > 0 && l.what.offset <= 40;
        return false;
    });
    c.run(500ms);
    CHECK(asked() == 1);
    CHECK(repeated == 0);
    CHECK(c["b"].committed() == c["a"].committed());
}

TEST_CASE("an application that applies in its own time hears of what was committed meanwhile") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.set_applying("a", false);
    const std::uint64_t first = c.propose("a", 1).value();
    c.settle();
    CHECK(c.propose("a", 2).has_value());
    c.settle();
    const std::size_t told = c.count("a", raft_event::committed);
    c.call("a", [&](auto& n, steady_time now, auto& out) { n.set_applied(first, now, out); });
    CHECK(c.count("a", raft_event::committed) == told + 1);
}

TEST_CASE("a leader whose appends never arrive sends few of them, and steps down") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    int appends = 0;
    c.lose_if([&](const auto& l) {
        return l.from == "a" && l.what.kind == raft_kind::append && ++appends > 0;
    });
    CHECK(c.propose("a", 1).has_value());
    c.run(10s);
    CHECK(appends < 30);
    REQUIRE((c.leader() == "b" || c.leader() == "c"));
    CHECK(c.propose(c.leader(), 2).has_value());
    c.run(1s);
    CHECK(c.state("a") == std::vector<std::int64_t>{2});
}

TEST_CASE("a follower with a lower limit takes all that a new leader has inherited") {
    raft_cluster c({"a", "b"});
    REQUIRE(c.elect("a"));
    c.set_options("b", {.max_uncommitted_bytes = 100});
    c.crash("b");
    for (int i = 0; i < 20'000; ++i) REQUIRE(c.propose("a", i).has_value());
    c.run(5s);
    c.start("b");
    c.run(10s);
    CHECK(c.state("b").size() == 20'000);
}

TEST_CASE("a leader whose followers have slow disks does not step down") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    for (const char* name : {"b", "c"}) c.set_writing(name, false);
    CHECK(c.propose("a", 1).has_value());
    c.run(30s);
    CHECK(c.leader() == "a");
}

TEST_CASE("an acknowledgement of an earlier term does not count for the entry in its place") {
    const auto goes_wrong = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c", "d", "e"}, plain_elections());
            REQUIRE(c.elect("a"));
            std::vector<raft_cluster<>::letter> late;
            c.lose_if([&](const auto& l) {
                if (l.to == "a") late.push_back(l);
                return l.to != "b";
            });
            for (const std::int64_t command : {1, 2, 3}) CHECK(c.propose("a", command).has_value());
            c.settle();
            c.lose_if({});
            c.isolate("b");
            REQUIRE(c.elect("c"));
            // Only "d" gets the first entry of this term, and two of five are no majority.
            c.lose_if(
                [](const auto& l) { return l.what.kind == raft_kind::append && l.to != "d"; });
            REQUIRE(c.elect("a"));
            for (const auto& l : late) (void)c.deliver(l);
            return c["a"].committed() + 1 == c["a"].log().next();
        });
    };
    CHECK(!goes_wrong({}));
    CHECK(goes_wrong("late_answer_counts"));
}
