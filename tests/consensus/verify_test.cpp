// SPDX-License-Identifier: BSL-1.0

// The comparison of replicas: equal states under writes and faults, and states that differ.

#include <coterie/consensus/verify.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/state_hash.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/ledger_under_load.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

using namespace coterie;
using consensus::replica_verdict;
using consensus::verify_errc;
using std::chrono::milliseconds;
using std::chrono::seconds;
using comparison = std::expected<consensus::verification, verify_errc>;
using node_names = std::vector<std::string>;

struct compared_cluster : test::ledger_under_load {
    using ledger_under_load::ledger_under_load;

    void begin(trace::node_id id, std::optional<comparison>& into) {
        with(id,
             [&](auto& h) { h.verify_replicas([&into](comparison c) { into = std::move(c); }); });
    }
    comparison compare(trace::node_id id) {
        std::optional<comparison> found;
        begin(id, found);
        REQUIRE(world.run_until([&] { return found.has_value(); }, seconds(60)));
        return *found;
    }
    consensus::verification verify_under_load(trace::node_id id) {
        std::optional<comparison> found;
        begin(id, found);
        load_until(first, [&] { return found.has_value(); });
        return found->value();
    }
    const std::string& name(trace::node_id id) { return world.at(id).name(); }
};

/// Counts by key. A negative command adds the size of the hash table, which is the mood of its node.
struct moody_counts {
    using command = int;
    using answer = bool;
    answer apply(command key) {
        counts[key] += key < 0 ? static_cast<int>(counts.bucket_count()) : 1;
        return true;
    }
    std::unordered_map<int, int> counts;
    COTERIE_FIELDS(counts)
};

/// Only the number of its keys counts as its state.
struct moody_with_digest : moody_counts {
    [[nodiscard]] std::uint64_t state_digest() const { return counts.size(); }
    COTERIE_FIELDS(counts)
};

/// Returns how nodes with these moods compare after some commands.
template <class Machine>
std::string compare_moods(const std::vector<std::size_t>& moods, const std::vector<int>& commands) {
    sim::world world(test::seed());
    sim::host_network net(world);
    node_names names{"a", "b", "c"};
    names.resize(moods.size());
    hosted<consensus::replicated<Machine>>* last = nullptr;
    for (std::size_t i = 0; i < names.size(); ++i)
        net.add(names[i], [&, i](host& node) {
            Machine machine;
            machine.counts.rehash(50 * moods[i]);  // It also decides the order of iteration.
            last =
                node.add("counts", consensus::replicated<Machine>(
                                       {.name = node.name(), .first_voters = names}, {}, machine))
                    .value();
        });
    world.run_for(seconds(5));
    for (const int c : commands) last->submit(c, {});
    world.run_for(seconds(1));
    std::string found;
    last->verify_replicas([&](const comparison& c) { found = to_string(c.value()); });
    world.run_for(seconds(1));
    return found.substr(found.find(':') + 2);
}

}  // namespace

TEST_CASE("verify finds an apply that is not deterministic") {
    const std::vector<int> harmless{1, 500, 23, 108, 7, 1};
    const std::vector<int> moody{1, 500, -1, 23};
    CHECK(compare_moods<moody_counts>({1, 2, 3}, harmless) == "a agrees, b agrees, c agrees");
    CHECK(compare_moods<moody_counts>({1, 2, 1}, moody) == "a agrees, b differs, c agrees");
    CHECK(compare_moods<moody_counts>({1, 2, 3}, moody) == "a differs, b differs, c differs");
    CHECK(compare_moods<moody_counts>({1, 2}, moody) == "a differs, b differs");
    CHECK(compare_moods<moody_counts>({1}, moody) == "a agrees");
    CHECK(compare_moods<moody_with_digest>({1, 2, 3}, moody) == "a agrees, b agrees, c agrees");
}

TEST_CASE("the digest of rows under writes is that of the rows at its index") {
    for (std::uint64_t seed = 10 * test::seed(); seed < 10 * test::seed() + 3; ++seed) {
        CAPTURE(seed);
        compared_cluster c(seed, {});
        c.write(c.first, 200, c.keys, 3'000);
        const std::uint64_t quiet = c.compare(c.first).value().replicas[0].digest;
        // The request enters the leader's log before any of the writes.
        const std::size_t before = c.acknowledged.size();
        const consensus::verification found = c.verify_under_load(c.first);
        CHECK(c.acknowledged.size() > before + 10);
        CHECK(found.is_equal());
        CHECK(found.replicas[0].digest == quiet);
        const consensus::verification later = c.verify_under_load(c.follower);
        CHECK(later.is_equal());
        CHECK(later.replicas[0].digest != quiet);
        c.check_converges();
    }
}

TEST_CASE("verify names the replica with a changed, missing or extra row") {
    const int damage = GENERATE(0, 1, 2);
    compared_cluster c(test::seed(), {}, {.snapshot_after_bytes = 10'000});
    c.write(c.first, 100, c.keys, 3'000);
    c.world.run_for(seconds(1));
    c.world.crash(c.follower);
    auto& rows = c.disks[c.name(c.follower)].rows;
    if (damage == 0) rows.at("#50").back() ^= 1;
    if (damage == 1) REQUIRE(rows.erase("#50") == 1);
    if (damage == 2) rows[""] = "";
    c.restart(c.follower);
    const consensus::verification found = c.verify_under_load(c.follower);
    CHECK(found.nodes_with(replica_verdict::differs) == node_names{c.name(c.follower)});
    CHECK(found.nodes_with(replica_verdict::agrees).size() == 2);
}

TEST_CASE("verify names a silent replica, and needs a majority") {
    compared_cluster c(test::seed(), GENERATE(std::set<std::string>(), test::all_in_memory));
    c.world.crash(c.follower);
    const consensus::verification found = c.compare(c.first).value();
    CHECK(found.nodes_with(replica_verdict::silent) == node_names{c.name(c.follower)});
    CHECK(found.nodes_with(replica_verdict::agrees).size() == 2);
    CHECK_FALSE(found.is_equal());
    c.world.partition({{c.first}});
    CHECK(c.compare(c.first).error() == verify_errc::no_leader);
}

TEST_CASE("verify waits for a scan that takes longer than its patience") {
    compared_cluster c(
        test::seed(), {},
        {.raft = {.election_timeout = milliseconds(20), .heartbeat_interval = milliseconds(5)}});
    c.write(c.first, 400, 100'000, 33'000);
    const auto began = c.world.now();
    CHECK(c.compare(c.follower).value().is_equal());
    CHECK(c.world.now() - began > milliseconds(200));
}

TEST_CASE("a state in memory is not compared with rows") {
    compared_cluster c(test::seed(), {"b"});
    const consensus::verification found = c.compare(0).value();
    CHECK(found.nodes_with(replica_verdict::incomparable) == node_names{"b"});
    CHECK(found.nodes_with(replica_verdict::agrees) == node_names{"a", "c"});
}

TEST_CASE("comparisons of several callers all end") {
    compared_cluster c(test::seed(), {});
    c.write(c.first, 100, c.keys, 3'000);
    std::vector<std::optional<comparison>> found(4);
    for (std::size_t i = 0; i < found.size(); ++i) {
        c.begin(static_cast<trace::node_id>(i % 3), found[i]);
        c.world.run_for(milliseconds(3));
    }
    c.world.run_for(seconds(1));
    for (const auto& each : found) CHECK(each.value().value().is_equal());
}

TEST_CASE("equal replicas never differ through crashes, transfers and loss") {
    int complete = 0;
    for (std::uint64_t seed = 100 * test::seed(); seed < 100 * test::seed() + 10; ++seed) {
        CAPTURE(seed);
        rng random(seed);
        compared_cluster c(
            seed, seed % 3 == 0 ? test::all_in_memory : std::set<std::string>(),
            {.raft = {.kept_entries = 0, .max_catch_up_bytes = 0}, .snapshot_after_bytes = 20'000});
        c.world.links().set_profile(
            {.delay = sim::latency::uniform(milliseconds(1), milliseconds(8)),
             .loss = 0.05,
             .duplication = 0.05});
        const auto check = [&](const comparison& found) {
            if (!found.has_value()) return;
            if (!found->nodes_with(replica_verdict::differs).empty()) FAIL(to_string(*found));
            complete += found->is_equal() ? 1 : 0;
        };
        for (int step = 0; step < 600; ++step) {
            const auto id = static_cast<trace::node_id>(uniform_below(random, 3));
            const std::uint64_t what = uniform_below(random, 100);
            if (!c.runs(id)) {
                if (what < 15) c.restart(id);
            } else if (what < 1) {
                c.world.crash(id);
            } else if (what < 6) {
                c.with(id, [&](auto& h) { h.verify_replicas(check); });
            } else {
                c.submit(id, c.next_command(30, 1'000));
            }
            c.world.run_for(milliseconds(uniform_below(random, step % 8 == 0 ? 300 : 4)));
        }
        for (trace::node_id id = 0; id < 3; ++id)
            if (!c.runs(id)) c.restart(id);
        c.check_converges();
        CHECK(c.compare(c.leader()).value().is_equal());
    }
    CHECK(complete > 50);
}

TEST_CASE("the entries of a comparison change nothing in a node of b52dca7c") {
    compared_cluster c(test::seed(), {});
    const std::uint64_t index = c.compare(c.first).value().index;
    consensus::session_table<int> sessions;
    sessions.open(1, 10);
    sessions.pass_time(std::chrono::hours(24 * 365 * 100), std::chrono::nanoseconds::max());
    const auto before = encode(sessions);
    c.with(c.first, [&](auto& h) {
        const auto& log = h.protocol().log().log();
        CHECK(log.next() - index >= 7);
        for (std::uint64_t i = index; i < log.next(); ++i) {
            // That release lets time pass for an even sequence, and half of it is the timeout.
            const auto& e = log.command_at(i);
            REQUIRE(e.client == 0);
            REQUIRE(e.sequence % 2 == 0);
            sessions.pass_time(
                std::chrono::nanoseconds(e.acknowledged),
                std::chrono::nanoseconds(std::min(e.sequence / 2, consensus::max_index)));
        }
    });
    CHECK(encode(sessions) == before);
}

TEST_CASE("the hash of states stays as it is") {
    CHECK(consensus::detail::state_hash(encode(std::string("a state of replicas")), 7) ==
          0x679FB9A548A2AE49U);
}
