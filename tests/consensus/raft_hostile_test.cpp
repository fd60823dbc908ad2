// SPDX-License-Identifier: BSL-1.0

// Peers that lie may stop a node of Raft. They never crash it, change what is committed, or fill its memory.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "consensus/hostile_peers.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::consensus;

namespace {

struct random_choices {
    rng random;
    std::uint64_t operator()(std::uint64_t bound) { return uniform_below(random, bound); }
};

template <class Node>
std::size_t memory_of([[maybe_unused]] const Node& node) {
#if COTERIE_COUNTS_ALLOCATIONS
    return static_cast<std::size_t>(test::allocations_of([&] { const Node copy = node; }).peak);
#else
    return 0;
#endif
}

template <class Command>
void besiege(int nodes, int steps) {
    for (int n = 0; n < nodes; ++n) {
        random_choices choices{rng(test::seed(), "hostile " + std::to_string(n))};
        test::hostile_peers<Command, random_choices> peers(choices);
        for (int i = 0; i < steps && peers.fault() == nullptr; ++i) peers.step();
        INFO("node " << n);
        REQUIRE(peers.fault() == nullptr);
        REQUIRE(memory_of(peers.node()) <= peers.most_memory);
    }
}

}  // namespace

TEST_CASE("a node goes on within its limits, whatever its peers say") {
    besiege<std::uint64_t>(400, 200);
    besiege<std::string>(200, 200);
}

// --- faults that there were ------------------------------------------------------------------------

namespace {

/// Node a, and what it asks for.
template <class C>
struct victim {
    using node_type = raft<C>;
    using message = typename node_type::message;

    explicit victim(raft_options options = {})
        : node({.name = "a", .cluster = 7, .boot = 1, .first_voters = {"a", "b", "c"}}, options) {
        node.start(now, out);
        disk = out.records[0].record.disk;
        persist();
    }

    void persist() {
        out.clear();
        node.persisted(1'000'000, now, out);
    }
    bool receive(const std::string& from, message m) {
        m.cluster = 7;
        if (m.disk == 0) m.disk = from == "b" ? 2 : 3;
        out.clear();
        return node.receive(from, m, now, out).has_value();
    }
    /// An append by the leader of a term after all that the node has.
    bool append(std::uint64_t term, const entry_run<C>& entries, std::uint64_t commit = 0) {
        const std::uint64_t last = node.log().next() - 1;
        return receive("b", {.kind = raft_kind::append,
                             .term = term,
                             .index = last,
                             .log_term = node.term_of(last),
                             .commit = commit,
                             .entries = entries});
    }
    /// A snapshot in one part, without a state.
    bool send_snapshot(std::uint64_t term, std::uint64_t index, std::size_t size = 0) {
        std::vector<std::byte> bytes = encode(configuration{.voters = {"a", "b", "c"}});
        bytes.resize(bytes.size() + size);
        return receive("b", {.kind = raft_kind::snapshot,
                             .term = term,
                             .index = index,
                             .log_term = 1,
                             .size = bytes.size(),
                             .sum = crc32c(bytes),
                             .part = bytes});
    }
    /// The others elect it.
    void lead() {
        REQUIRE(node.campaign(now, out).has_value());
        for (const char* from : {"b", "c"})
            receive(from, {.kind = raft_kind::pre_vote_answer,
                           .yes = true,
                           .term = node.term() + 1,
                           .number = disk});
        persist();
        for (const char* from : {"b", "c"})
            receive(
                from,
                {.kind = raft_kind::vote_answer, .yes = true, .term = node.term(), .number = disk});
        REQUIRE(node.role() == raft_role::leader);
        persist();
    }
    void answer(const std::string& from, std::uint64_t index) {
        receive(
            from,
            {.kind = raft_kind::append_answer, .yes = true, .term = node.term(), .index = index});
    }
    void beat() {
        now = *node.next_deadline();
        out.clear();
        node.tick(now, out);
    }

    steady_time now{std::chrono::hours(1)};
    std::uint64_t disk = 0;
    node_type node;
    typename node_type::output out;
};

/// Entries of one term.
entry_run<std::uint64_t> numbers(std::uint64_t first, std::uint64_t term, std::size_t count) {
    entry_run<std::uint64_t> run;
    run.begin_at(first);
    run.push_all(term, std::vector<std::uint64_t>(count, 5));
    return run;
}

}  // namespace

TEST_CASE("a refused message of a later term does not begin that term") {
    victim<std::uint64_t> a;
    CHECK_FALSE(a.append(9, numbers(5, 9, 1)));  // these do not follow
    CHECK_FALSE(a.receive("d", {.kind = raft_kind::vote_answer, .term = 9}));
    CHECK(a.node.term() == 0);
    CHECK(a.out.records.empty());
    CHECK(a.append(9, numbers(1, 9, 1)));
    CHECK(a.node.term() == 9);
}

TEST_CASE("a member with another disk is refused without an output, and becomes a learner later") {
    victim<std::uint64_t> a({.on_lost_disk = lost_disk::relearns});
    a.lead();
    a.answer("b", 1);
    a.node.apply(a.now, a.out, [](auto, auto) {});
    // Only the response to a later heartbeat cannot come from an earlier disk.
    CHECK_FALSE(a.receive("b", {.kind = raft_kind::read, .disk = 99, .term = a.node.term()}));
    CHECK(a.out.empty());
    a.beat();
    CHECK_FALSE(a.receive(
        "b",
        {.kind = raft_kind::heartbeat_answer, .disk = 99, .term = a.node.term(), .number = 1}));
    CHECK(a.out.records.empty());
    REQUIRE(a.out.events.size() == 1);
    CHECK(a.out.events[0].event.what == raft_event::kind::disk_lost);
    a.beat();
    REQUIRE(a.out.records.size() == 1);
    const auto& marks = a.out.records[0].record.entries.marks();
    REQUIRE(marks.size() == 1);
    CHECK(marks[0].members.learners == std::vector<std::string>{"b"});
}

TEST_CASE("a run of entries can be read again, wherever it was cut") {
    entry_run<std::uint64_t> all = numbers(1, 1, 3);
    all.push(2, 6);
    all.push_nothing(3);
    all.push(3, 7);
    for (std::uint64_t begin = 1; begin <= all.next(); ++begin) {
        entry_run<std::uint64_t> part;
        part.append(all, begin, all.next());
        entry_run<std::uint64_t> rest = all;
        rest.drop_before(begin);
        CHECK(decode<entry_run<std::uint64_t>>(encode(part)).has_value());
        CHECK(encode(part) == encode(rest));
    }
}

TEST_CASE("members in a message are checked, even if it has come by no wire") {
    victim<std::uint64_t> a;
    entry_run<std::uint64_t> run;
    run.push_members(1, {.voters = {"b", "a"}});
    CHECK_FALSE(a.append(1, run, 1));
    CHECK(a.node.committed() == 0);
}

TEST_CASE("entries without a command are counted by what they take") {
    victim<std::uint64_t> a({.max_uncommitted_bytes = 10'000});
    entry_run<std::uint64_t> run;
    for (int i = 0; i < 30; ++i) run.push_members(1, {.voters = {std::string(100, 'x')}});
    int taken = 0;
    while (taken < 100 && a.append(1, run)) {
        ++taken;
        entry_run<std::uint64_t> next;
        next.begin_at(a.node.log().next());
        for (const entry_mark& mark : run.marks()) next.push_members(1, mark.members);
        run = next;
    }
    CHECK(taken < 10);
}

TEST_CASE("marks count for the memory that a decoder may take") {
    entry_run<std::uint64_t> run;
    for (int i = 0; i < 1'000; ++i) run.push_nothing(1);
    const auto bytes = encode(run);
    CHECK(decode<entry_run<std::uint64_t>>(bytes).has_value());
    const auto decoded = decode<entry_run<std::uint64_t>>(bytes, {.max_memory = 50'000});
    REQUIRE_FALSE(decoded.has_value());
    CHECK(decoded.error().code == decode_errc::memory_exceeded);
}

TEST_CASE("nobody brings a log to where its indexes end") {
    victim<std::uint64_t> a;
    CHECK_FALSE(a.send_snapshot(1, max_index));
    CHECK_FALSE(a.node.has_arrived_state());
    CHECK(a.send_snapshot(1, 1'000));
    CHECK(a.node.has_arrived_state());
}

TEST_CASE("a snapshot that is loaded late takes no entry away that others count on") {
    victim<std::uint64_t> a;
    REQUIRE(a.send_snapshot(1, 5));
    REQUIRE(a.append(1, numbers(1, 1, 10), 3));
    a.node.install_snapshot(a.now, a.out);
    CHECK(a.node.log().next() == 11);
    CHECK(a.node.applied() == 5);
    CHECK(a.node.committed() == 5);
}

TEST_CASE("no snapshot takes the place of one that the application loads") {
    victim<std::uint64_t> a;
    REQUIRE(a.send_snapshot(1, 5, 3));
    REQUIRE(a.send_snapshot(2, 8, 4));
    CHECK(a.node.arrived_state().size() == 3);
    a.node.install_snapshot(a.now, a.out);
    CHECK(a.node.applied() == 5);
}

TEST_CASE("a read that waits for an entry that never comes fails with the term of its leader") {
    victim<std::uint64_t> a;
    REQUIRE(a.receive("b", {.kind = raft_kind::heartbeat, .term = 1}));
    const std::uint64_t number = a.node.read(a.now, a.out).value();
    const typename victim<std::uint64_t>::message answer{.kind = raft_kind::read_answer,
                                                         .yes = true,
                                                         .term = 1,
                                                         .index = max_index,
                                                         .number = number};
    CHECK_FALSE(a.receive("c", answer));  // it does not lead
    REQUIRE(a.receive("b", answer));
    REQUIRE(a.receive("c", {.kind = raft_kind::heartbeat, .term = 2}));
    REQUIRE_FALSE(a.out.events.empty());
    CHECK(a.out.events[0].event.what == raft_event::kind::read_failed);
    CHECK(a.out.events[0].event.index == number);
}

TEST_CASE("of large entries a snapshot keeps few") {
    victim<std::string> a({.max_in_flight_bytes = 10'000});
    entry_run<std::string> run;
    for (int i = 0; i < 100; ++i) run.push(1, std::string(1'000, 'x'));
    REQUIRE(a.append(1, run, 100));
    a.node.apply(a.now, a.out, [](auto, const auto&) {});
    a.node.save_snapshot({}, a.now, a.out);
    CHECK(a.node.log().size() == 9);
}

TEST_CASE("a follower that needs a second snapshot gets it from its beginning") {
    victim<std::uint64_t> a(
        {.snapshot_part_bytes = 100, .kept_entries = 0, .max_catch_up_bytes = 0});
    a.lead();
    const auto commit_more = [&] {
        REQUIRE(a.node.propose(5, a.now, a.out).has_value());
        a.persist();
        a.answer("b", a.node.log().next() - 1);
        a.node.apply(a.now, a.out, [](auto, auto) {});
        a.node.save_snapshot({}, a.now, a.out);
    };
    const auto beat = [&](const char* from, std::uint64_t has = 0) {
        a.beat();
        const std::uint64_t number = a.out.messages.back().message.number;
        a.receive(from, {.kind = raft_kind::heartbeat_answer,
                         .term = a.node.term(),
                         .index = has,
                         .number = number});
    };
    commit_more();
    beat("c");
    beat("c");
    REQUIRE(a.node.is_state_wanted());
    a.out.clear();
    REQUIRE(a.node.send_snapshot(std::vector<std::byte>(1'000), a.now, a.out).has_value());
    const auto& sent = a.out.messages.back().message;
    REQUIRE(sent.kind == raft_kind::snapshot);
    a.receive("c", {.kind = raft_kind::snapshot_answer,
                    .term = a.node.term(),
                    .index = sent.index,
                    .offset = 900,
                    .sum = sent.sum});
    REQUIRE(a.out.messages.back().message.offset == 900);
    const std::uint64_t first = a.node.applied();
    commit_more();
    a.answer("c", first);  // it has the first one, and needs another
    beat("c", first);
    REQUIRE(a.node.is_state_wanted());
    a.out.clear();
    REQUIRE(a.node.send_snapshot({}, a.now, a.out).has_value());
    REQUIRE(!a.out.messages.empty());
    CHECK(a.out.messages.back().message.offset == 0);
}

#if COTERIE_COUNTS_ALLOCATIONS
TEST_CASE("an output does not keep what a peer has made large once") {
    typename raft<std::uint64_t>::output out;
    const auto held = test::allocations_of([&] {
        for (int i = 0; i < 10; ++i) out.messages.add().message.entries = numbers(1, 1, 1'000'000);
        out.clear();
    });
    CHECK(held.live < 1'000'000);
}
#endif
