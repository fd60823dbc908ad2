// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

// What others have got wrong when a client repeats a command.

using namespace coterie;
using namespace coterie::consensus;
using namespace std::chrono_literals;
using coterie::test::mutant;
using coterie::test::raft_cluster;
using coterie::test::with_mutant;

namespace {

/// All numbers that were added. The answer is how many there are.
struct collection {
    using command = std::int64_t;
    using answer = std::uint64_t;
    std::vector<command> all;

    answer apply(command c) {
        all.push_back(c);
        return all.size();
    }
};

}  // namespace

template <>
struct coterie::codec<collection> {
    static void encode(writer& w, const collection& x) {
        codec<std::vector<std::int64_t>>::encode(w, x.all);
    }
    static coterie::expected<collection, decode_error> decode(reader& r) {
        return r.result(collection{r.value<std::vector<std::int64_t>>()});
    }
};

TEST_CASE("a command is applied once though its client sends it again to the next leader") {
    using node = basic_replicated<collection>;
    const auto goes_wrong = [](mutant mistake) {
        return with_mutant(mistake, [] {
            replicated_options options;
            options.snapshot_after_bytes = 1;
            options.raft.kept_entries = 0;
            raft_cluster<node, replicated_options> c({"a", "b", "c"}, options);
            c.run(5s);
            const std::string leader = c["a"].log().leader();
            REQUIRE(!leader.empty());
            std::vector<std::string> others{"a", "b", "c"};
            std::erase(others, leader);
            const std::string client = others[0], third = others[1];
            const auto submit = [&](std::int64_t command) {
                return c.call(client, [&](node& n, steady_time now, auto& out) {
                    return n.submit(command, now, out);
                });
            };
            const auto answers = [&](std::size_t after) {
                std::vector<std::uint64_t> given;
                for (std::size_t i = after; i < c.events(client).size(); ++i)
                    if (c.events(client)[i].what == node::event::kind::answered)
                        given.push_back(c.events(client)[i].answer);
                return given;
            };
            CHECK(submit(1).has_value());
            c.run(1s);
            CHECK(answers(0) == std::vector<std::uint64_t>{1});
            const std::size_t told = c.events(client).size();

            // The leader has applied the next one, and dies before others hear of it.
            const std::uint64_t committed = c[leader].log().committed();
            c.lose_if([&](const auto& l) { return l.what.commit > committed; });
            CHECK(submit(2).has_value());
            c.settle();
            CHECK(c[leader].machine().all == std::vector<std::int64_t>{1, 2});
            CHECK(answers(told).empty());
            c.crash(leader);
            c.lose_if({});
            c.restart(third);
            c.run(10s);
            const auto given = answers(told);
            CHECK(submit(3).has_value());
            c.run(5s);
            CHECK(c.faults().empty());
            const std::vector<std::int64_t> once{1, 2, 3};
            return given != std::vector<std::uint64_t>{2} || c[client].machine().all != once ||
                   c[third].machine().all != once;
        });
    };
    CHECK(!goes_wrong({}));
    CHECK(goes_wrong("command_applied_twice"));
    CHECK(goes_wrong("sessions_not_saved"));
}

namespace {

/// Its decoder refuses what its encoder writes for a negative value.
struct natural {
    std::int64_t value = 0;
};

/// The sum of all commands, less 10 for each.
struct balance {
    using command = natural;
    using answer = std::int64_t;
    natural sum;

    answer apply(const command& c) { return sum.value += c.value - 10; }
};

}  // namespace

template <>
struct coterie::codec<natural> {
    static void encode(writer& w, const natural& x) { w.svarint(x.value); }
    static coterie::expected<natural, decode_error> decode(reader& r) {
        const natural x{r.svarint()};
        if (x.value < 0) return r.fail(decode_errc::invalid_value);
        return r.result(x);
    }
};

template <>
struct coterie::codec<balance> {
    static void encode(writer& w, const balance& x) { codec<natural>::encode(w, x.sum); }
    static coterie::expected<balance, decode_error> decode(reader& r) {
        return r.result(balance{r.value<natural>()});
    }
};

namespace {

template <class Machine>
struct three_nodes : raft_cluster<replicated<Machine>, replicated_options> {
    explicit three_nodes(replicated_options options = {})
        : raft_cluster<replicated<Machine>, replicated_options>({"a", "b", "c"}, options) {
        this->run(5s);
    }
    auto submit(const std::string& name, const typename Machine::command& command) {
        return this->call(
            name, [&](auto& n, steady_time now, auto& out) { return n.submit(command, now, out); });
    }
    void restart_all(replicated_options options) {
        for (const char* name : {"a", "b", "c"}) {
            this->set_options(name, options);
            this->restart(name);
        }
        this->run(10s);
    }
    [[nodiscard]] std::string follower() const { return this->leader() == "a" ? "b" : "a"; }
};

}  // namespace

TEST_CASE("the state after a restart does not depend on the options") {
    const replicated_options tight{.max_under_way = 2, .max_sessions = 1, .session_timeout = 8s};
    for (const bool begins_tight : {false, true}) {
        three_nodes<collection> c(begins_tight ? tight : replicated_options());
        std::vector<std::int64_t> accepted;
        std::int64_t next = 0;
        for (const char* name : {"a", "b", "a", "c", "c", "a"}) {
            for (int i = 0; i < 5; ++i)
                if (c.submit(name, ++next).has_value()) accepted.push_back(next);
            c.run(next == 20 ? 20s : 2s);
        }
        REQUIRE(c["a"].machine().all == accepted);
        c.restart_all(begins_tight ? replicated_options() : tight);
        for (const char* name : {"a", "b", "c"}) CHECK(c[name].machine().all == accepted);
    }
}

TEST_CASE("entries of ec43dc4 are applied by the options, and a snapshot then keeps the result") {
    replicated<collection>::record r{.disk = 1, .term = 1, .vote = "a", .commit = 4, .entries = {}};
    r.entries.push(1, {.sequence = 9});
    r.entries.push(1, {.client = 1, .sequence = 1, .command = 5});
    r.entries.push(1, {.acknowledged = 61'000'000'000});
    r.entries.push(1, {.client = 1, .sequence = 2, .command = 6});
    replicated<collection> upgraded({.name = "a", .boot = 1}, {.session_timeout = 1min});
    replicated<collection>::output out;
    upgraded.replay(1, r);
    upgraded.start({}, out);
    CHECK(upgraded.machine().all == std::vector<std::int64_t>{5});
    REQUIRE(out.snapshot.has_value());
    CHECK(out.snapshot->snapshot.index == 4);
}

TEST_CASE("a leader takes a forwarded command that is above its own limit") {
    three_nodes<collection> c({.raft = {.max_command_bytes = 1}});
    const std::string client = c.follower();
    c.set_options(client, {});
    c.restart(client);
    CHECK(c.submit(client, 1).has_value());
    c.run(5s);
    CHECK(c["c"].machine().all == std::vector<std::int64_t>{1});
}

TEST_CASE("a command after a restart is applied, whatever boot is") {
    for (const std::uint64_t boot : {0U, 5U}) {
        three_nodes<collection> c;
        c.set_boot(boot);
        c.restart_all({});
        const std::string client = c.follower();
        for (const std::int64_t command : {1, 2}) {
            CHECK(c.submit(client, command).has_value());
            c.run(1s);
            c.restart(client);
        }
        c.run(5s);
        CHECK(c["c"].machine().all == std::vector<std::int64_t>{1, 2});
    }
}

TEST_CASE("a command that its codec does not decode is refused") {
    three_nodes<balance> c;
    for (const char* name : {"a", "b", "c"}) {
        CHECK(c.submit(name, {-1}) == coterie::unexpected(raft_errc::unreadable));
        CHECK(c.submit(name, {11}).has_value());
    }
    c.run(1s);
    CHECK(c["a"].machine().sum.value == 3);

    raft<natural> alone({.name = "a", .boot = 1, .first_voters = {"a"}});
    raft<natural>::output out;
    alone.start({}, out);
    alone.tick({}, out);
    const persist_token written = out.records.back().token;
    out.clear();
    alone.persisted(written, {}, out);
    CHECK(alone.propose(natural{-1}, {}, out) == coterie::unexpected(raft_errc::unreadable));
    CHECK(alone.propose(natural{1}, {}, out).has_value());
}

TEST_CASE("a state that its codec does not decode replaces no entries") {
    three_nodes<balance> c({.raft = {.kept_entries = 0}, .snapshot_after_bytes = 1});
    CHECK(c.submit("a", {3}).has_value());
    c.run(1s);
    CHECK(c["a"].status().unreadable_snapshots == 1);
    c.restart_all({});
    CHECK(c["a"].machine().sum.value == -7);
}

TEST_CASE("a follower gets the state once its codec decodes it again") {
    three_nodes<balance> c({.raft = {.kept_entries = 0}, .snapshot_after_bytes = 1});
    const std::string leader = c.leader(), late = c.follower();
    c.crash(late);
    for (const std::int64_t command : {11, 0}) {
        CHECK(c.submit(leader, {command}).has_value());
        c.run(1s);
    }
    c.start(late);
    c.run(1s);
    CHECK(c.submit(leader, {30}).has_value());
    c.run(1s);
    CHECK(c[late].machine().sum.value == 11);
    CHECK(c[late].status().unreadable_snapshots == 0);
}

TEST_CASE("a node whose stored state cannot be decoded takes no part") {
    replicated<balance> node({.name = "a", .boot = 1, .first_voters = {"a"}});
    replicated<balance>::output out;
    node.restore(1, {.vote = {}, .index = 1, .members = {.voters = {"a"}}, .state = {}});
    node.start({}, out);
    node.tick(steady_time(1h), out);
    CHECK(node.submit(natural{1}, steady_time(1h), out) ==
          coterie::unexpected(raft_errc::unreadable));
    CHECK(node.read(steady_time(1h), out) == coterie::unexpected(raft_errc::unreadable));
    CHECK(node.status().unreadable_snapshots == 1);
    CHECK(out.empty());
}
