// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/raft.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

// What others have got wrong when a state is read. Where a mistake can be planted, the same story must end badly with it.

using namespace coterie;
using namespace coterie::consensus;
using namespace std::chrono_literals;
using coterie::test::mutant;
using coterie::test::plain_elections;
using coterie::test::raft_cluster;
using coterie::test::with_mutant;

using letter = raft_cluster<>::letter;
using commands = std::vector<std::int64_t>;

namespace {

constexpr auto readable = raft_event::kind::readable;

auto read(raft_cluster<>& c, const char* node) {
    return c.call(node, [](auto& n, steady_time now, auto& out) { return n.read(now, out); });
}

bool may_read_at_once(const raft_cluster<>& c, const char* node) {
    return c[node].read_by_lease(c.now()).has_value();
}

}  // namespace

TEST_CASE("a new leader allows no read before it has committed in its term") {
    const auto misses_write = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c"}, plain_elections());
            REQUIRE(c.elect("a"));
            // "a" answers for a write. That it is committed is not known to the others when "a" dies.
            c.lose_if([](const letter& l) { return l.from == "a" && l.what.commit > 1; });
            CHECK(c.propose("a", 1).has_value());
            c.settle();
            CHECK(c.state("a") == commands{1});
            c.crash("a");
            c.lose_if([](const letter& l) { return l.what.kind == raft_kind::append; });
            CHECK(c.elect("b"));
            CHECK(read(c, "b").has_value());
            c.run(500ms);
            if (c.count("b", readable) > 0) return c.state("b") != commands{1};
            c.lose_if({});
            c.run(500ms);
            CHECK(c.count("b", readable) == 1);
            return c.state("b") != commands{1};
        });
    };
    CHECK(!misses_write({}));
    CHECK(misses_write("read_before_commit"));
}

TEST_CASE("a leader has no lease any more once it hands over") {
    const auto reads_old_state = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c"});
            REQUIRE(c.elect("a"));
            c.run(500ms);
            CHECK(may_read_at_once(c, "a"));
            CHECK(c.call("a", [](auto& n, steady_time now, auto& out) {
                       return n.transfer_to("b", now, out);
                   }).has_value());
            CHECK(c.mail().back().what.kind == raft_kind::campaign_now);
            const bool has_lease = may_read_at_once(c, "a");
            // The new leader begins at once, and the old one does not hear of it.
            c.isolate("a");
            c.settle();
            CHECK(c["b"].role() == raft_role::leader);
            CHECK(c.propose("b", 1).has_value());
            c.settle();
            CHECK(c.state("b") == commands{1});
            CHECK(c["a"].role() == raft_role::leader);
            CHECK(may_read_at_once(c, "a") == has_lease);
            return has_lease;
        });
    };
    CHECK(!reads_old_state({}));
    CHECK(reads_old_state("lease_kept_in_transfer"));
}

TEST_CASE("a leader that was cut off allows no read, though it has applied all that it knows") {
    const auto reads_old_state = [](mutant planted) {
        return with_mutant(planted, [] {
            raft_cluster c({"a", "b", "c"}, plain_elections());
            REQUIRE(c.elect("a"));
            c.run(500ms);
            c.isolate("a");
            CHECK(c.elect("b"));
            CHECK(c.propose("b", 1).has_value());
            c.settle();
            CHECK(c["a"].role() == raft_role::leader);
            CHECK(c["a"].applied() == c["a"].committed());
            CHECK(read(c, "a").has_value());
            c.run(500ms);
            if (c.count("a", readable) > 0) return true;
            c.heal();
            c.run(500ms);
            CHECK(c.count("a", raft_event::kind::read_failed) == 1);
            CHECK(read(c, "a").has_value());
            c.run(500ms);
            CHECK(c.count("a", readable) == 1);
            CHECK(c.state("a") == commands{1});
            return false;
        });
    };
    CHECK(!reads_old_state({}));
    CHECK(reads_old_state("read_without_quorum"));
}

TEST_CASE("a node that is to lead soon waits until its promise to the leader has ended") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.isolate("c");  // it promises nothing any more
    c.run(3s);
    c.heal();
    c.isolate("a");
    c.call("b", [](auto& n, steady_time, auto&) { n.campaign_after(0ms); });
    for (int i = 0; i < 100; ++i) {
        c.run(20ms);
        if (c["b"].role() == raft_role::leader) (void)c.propose("b", 1);
        c.settle();
        CHECK(!(may_read_at_once(c, "a") && !c.state("b").empty()));
    }
    CHECK(!c.state("b").empty());
}

TEST_CASE("a promise holds also in a term that the follower has already heard of") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.run(500ms);
    const std::uint64_t term = c["a"].term() + 1;
    CHECK(c.deliver(test::letter_to("c", "b", {.kind = raft_kind::pre_vote_answer, .term = term})));
    REQUIRE(c["b"].term() == term);
    const auto request = test::letter_to(
        "c", "b", {.kind = raft_kind::vote, .term = term, .index = 9, .log_term = 1});
    CHECK(c.deliver(request));
    CHECK(c["b"].vote().empty());
    c.wait(1s);
    CHECK(c.deliver(request));
    CHECK(c["b"].vote() == "c");
}

TEST_CASE("a lease ends with the promises of the followers, whatever their options are") {
    const raft_options quick{.election_timeout = 200ms};
    for (const raft_options& others :
         {quick, raft_options{.election_timeout = 200ms, .leases = false}}) {
        for (const bool restarts_late : {false, true}) {
            raft_cluster c({"a", "b", "c"}, {.election_timeout = 5s});
            REQUIRE(c.elect("a"));
            c.run(1s);
            if (restarts_late) c.isolate("a");
            // The second restart must not shorten the wait that the first one has begun.
            for (const char* name : {"b", "c", "b", "c"}) {
                c.set_options(name, others);
                c.restart(name);
            }
            if (!restarts_late) c.run(10s);
            REQUIRE(c.leader() == "a");
            c.isolate("a");
            for (int i = 0; i < 1'000 && c.leader() != "b" && c.leader() != "c"; ++i) c.run(10ms);
            REQUIRE((c.leader() == "b" || c.leader() == "c"));
            CHECK(!c["a"].read_by_lease(c.now()).has_value());
        }
    }
}

TEST_CASE("the lease returns after a failed transfer, and the late order elects nobody") {
    raft_cluster c({"a", "b", "c"});
    REQUIRE(c.elect("a"));
    c.run(500ms);
    CHECK(c.call("a", [](auto& n, steady_time now, auto& out) {
               return n.transfer_to("b", now, out);
           }).has_value());
    const auto orders =
        c.take([](const auto& l) { return l.what.kind == raft_kind::campaign_now; });
    REQUIRE(orders.size() == 1);
    c.run(2s);
    CHECK(c["a"].read_by_lease(c.now()).has_value());
    CHECK(c.deliver(orders[0]));
    c.settle();
    CHECK(c.leader() == "a");
}

TEST_CASE("reads on a follower share their messages, and a lost request is repeated") {
    for (const int lost : {0, 1}) {
        raft_cluster c({"a", "b", "c"});
        REQUIRE(c.elect("a"));
        c.run(550ms);
        int messages = 0;
        c.lose_if([&](const auto&) { return ++messages <= lost; });
        for (int i = 0; i < 1'000; ++i)
            REQUIRE(c.call("b", [](auto& n, steady_time now, auto& out) {
                         return n.read(now, out);
                     }).has_value());
        c.settle();
        CHECK(messages <= 12);
        if (lost > 0) c.run(300ms);
        CHECK(c.count("b", raft_event::readable) == 1'000);
    }
}

TEST_CASE("a read at a leader that is cut off fails, also without check_quorum") {
    raft_cluster c({"a", "b", "c"}, test::plain_elections());
    REQUIRE(c.elect("a"));
    c.isolate("a");
    CHECK(c.call("a", [](auto& n, steady_time now, auto& out) {
               return n.read(now, out);
           }).has_value());
    c.run(2s);
    CHECK(c.count("a", raft_event::read_failed) == 1);
}
