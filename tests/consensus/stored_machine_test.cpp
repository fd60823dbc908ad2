// SPDX-License-Identifier: BSL-1.0

// A state machine on disk, in the simulation: checkpoints, transfers, imports, and restored backups.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <system_error>

#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/links.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"

namespace {

using namespace coterie;
using consensus::replicated_options;
using consensus::simulated_state;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using event_kind = consensus::replicated_event_kind;

/// With these, a few commands make a checkpoint, and a follower that misses them needs the rows.
constexpr replicated_options small_limits{
    .raft = {.snapshot_part_bytes = 300, .kept_entries = 0, .max_catch_up_bytes = 0},
    .snapshot_after_bytes = 1'000};

struct simulated_disks {
    std::map<std::string, simulated_state::disk> disks;
    std::set<std::string> without_store;
};

struct stored_cluster : simulated_disks, test::ledger_cluster<simulated_state> {
    explicit stored_cluster(std::uint64_t seed = 1,
                            const replicated_options& options = small_limits,
                            const std::set<std::string>& in_memory_nodes = {})
        : simulated_disks{{}, in_memory_nodes},
          ledger_cluster(seed, options, [this](host& node) -> std::optional<simulated_state> {
              if (without_store.contains(node.name())) return std::nullopt;
              return simulated_state(disks[node.name()], node.random()());
          }) {
        first = leader();
        late = (first + 1) % 3;
        write(first, 1, 1, 1);
    }
    void restart(trace::node_id id) {
        if (world.at(id).state() != sim::node_state::down) world.crash(id);
        world.restart(id);
        world.run_for(nanoseconds(1));
    }
    const std::string& name(trace::node_id id) { return world.at(id).name(); }

    trace::node_id first = 0;  ///< the first leader
    trace::node_id late = 0;   ///< one of its followers
};

}  // namespace

TEST_CASE("a transfer under writes takes the time of the state and the writes, and keeps no log") {
    constexpr std::uint64_t rate = 1'000'000;
    stored_cluster c(1, {.raft = {.kept_entries = 0, .max_catch_up_bytes = 400'000},
                         .snapshot_after_bytes = 100'000});
    c.world.crash(c.late);
    c.write(c.first, 500, 10'000, 10'000);  // Each value is in two rows, which makes 8 MB.
    c.world.links().set_profile(c.first, c.late, {.bytes_per_second = rate});
    c.restart(c.late);
    std::uint64_t longest_log = 0;
    for (int step = 0; step < 120; ++step) {
        c.submit(c.first, c.next_command(10'000, 10'000));
        c.world.run_for(milliseconds(100));
        longest_log = std::max(longest_log, c.status(c.first).last + 1 - c.status(c.first).first);
    }
    CHECK(c.status(c.late).snapshots_installed == 1);
    CHECK(longest_log < 60);
    c.check_converges(seconds(2));
}

TEST_CASE("a follower takes rows in frames that fit a small max_snapshot_bytes") {
    stored_cluster c(
        1, {.raft = {.max_snapshot_bytes = 100'000, .kept_entries = 0, .max_catch_up_bytes = 0},
            .snapshot_after_bytes = 100'000});
    c.world.crash(c.late);
    c.write(c.first, 500, 10'000, 1'000);
    c.restart(c.late);
    c.check_converges();
    CHECK(c.status(c.late).snapshots_installed == 1);
}

TEST_CASE("a follower that was down briefly gets entries, not rows") {
    stored_cluster c(1, {.raft = {.kept_entries = 0}, .snapshot_after_bytes = 1'000});
    c.world.run_for(seconds(1));
    c.world.crash(c.late);
    c.write(c.first, 100, 50, 100);
    c.restart(c.late);
    c.check_converges();
    CHECK(c.status(c.late).snapshots_installed == 0);
}

TEST_CASE("a cluster moves its state from memory to disk, one node after another") {
    stored_cluster c(1, small_limits, {"a", "b", "c"});
    for (trace::node_id id = 0; id < 3; ++id) {
        c.write(c.leader(), 30, 20, 100);
        c.without_store.erase(c.name(id));
        c.restart(id);
        c.restart(id);  // It had no time for a checkpoint.
        c.check_converges();
    }
    c.write(c.leader(), 30, 20, 100);
    c.world.run_for(seconds(1));
    c.without_store = {"a"};
    c.restart(0);
    CHECK(c.errors["a"].starts_with("cannot decode what is stored: state in the snapshot"));
}

TEST_CASE("a follower on disk takes the snapshot of a leader in memory") {
    stored_cluster c(1, small_limits, {"a", "b", "c"});
    c.write(c.first, 30, 20, 100);
    c.without_store.erase(c.name(c.late));
    c.restart(c.late);
    c.check_converges();
    c.world.crash(c.late);
    c.write(c.first, 60, 20, 100);
    c.restart(c.late);
    c.check_converges();
    CHECK(c.status(c.late).snapshots_installed == 1);
    c.restart(c.late);
    c.check_converges();
}

TEST_CASE("a node does not start if it fails to import its own snapshot") {
    stored_cluster c(1, small_limits, {"a", "b", "c"});
    c.write(c.first, 30, 20, 100);
    c.world.run_for(seconds(1));
    c.without_store.erase(c.name(c.late));
    c.faults.import_state = true;
    c.restart(c.late);
    CHECK(c.errors[c.name(c.late)] ==
          "cannot read what is stored: import_state failed: an old row is invalid");
    c.faults = {};
    c.restart(c.late);
    c.check_converges();
}

TEST_CASE("a follower stops if it fails to import the snapshot of its leader") {
    stored_cluster c(1, small_limits, {"a", "b", "c"});
    c.world.crash(c.late);
    c.write(c.first, 60, 20, 100);
    c.without_store.erase(c.name(c.late));
    c.faults.import_state = true;
    c.restart(c.late);
    c.world.run_for(seconds(10));
    CHECK(c.events[event_kind::storage_failed] == 1);
    CHECK(c.status(c.late).snapshots_installed == 0);
    c.faults = {};
    c.restart(c.late);
    c.check_converges();
}

TEST_CASE("a node stops if it fails to reload its cache") {
    stored_cluster c;
    c.write(c.first, 30, 20, 100);
    c.faults.reload = true;
    c.restart(c.late);
    c.world.run_for(seconds(1));
    CHECK(c.events[event_kind::storage_failed] == 1);
    const auto failure = [](auto& h) -> std::string {
        if constexpr (requires { h.protocol().machine().rows.failure(); })
            return h.protocol().machine().rows.failure();
        return {};
    };
    CHECK(c.with(c.late, failure) ==
          "reload failed: " + std::make_error_code(std::errc::bad_message).message());
    c.faults = {};
    c.restart(c.late);
    c.check_converges();
}

TEST_CASE("a leader on disk reports once that a follower in memory cannot take its rows") {
    stored_cluster c;
    c.world.crash(c.late);
    c.write(c.first, 60, 20, 100);
    c.without_store.insert(c.name(c.late));
    c.restart(c.late);
    c.world.run_for(seconds(300));
    CHECK(c.events[event_kind::snapshot_failed] == 1);
    c.without_store.clear();
    c.restart(c.late);
    c.check_converges(seconds(5));
}

TEST_CASE("a store that does not fit its log is refused, and left as it is") {
    stored_cluster c;
    c.write(c.first, 30, 20, 100);
    c.world.run_for(seconds(1));
    const simulated_state::disk backup = c.disks[c.name(c.late)];
    c.write(c.first, 30, 20, 100);
    c.world.run_for(seconds(1));
    c.world.crash(c.late);
    simulated_state::disk& disk = c.disks[c.name(c.late)];
    const simulated_state::disk own = disk;
    simulated_state::disk newer = own;
    newer.header.front() = std::byte{2};
    const auto refusal = [&](const simulated_state::disk& other) {
        disk = other;
        c.restart(c.late);
        c.world.run_for(seconds(1));
        CHECK((disk.rows == other.rows));
        return c.errors[c.name(c.late)];
    };
    CHECK(refusal(backup).contains("the state store ends at entry"));
    CHECK(refusal({}).contains("the state store ends at entry 0"));
    CHECK(refusal({}).contains("or delete both and replace the node"));
    CHECK(refusal(c.disks[c.name(c.first)]).contains("belongs to another Raft log"));
    CHECK(refusal(newer).contains("a later program"));
    disk = own;
    c.restart(c.late);
    c.check_converges();
}

TEST_CASE("a node whose store fails gives no result and stops, and the others go on") {
    stored_cluster c;
    c.disks[c.name(c.first)].is_failing = true;
    std::string results;
    for (int i = 0; i < 2; ++i) {
        c.with(c.first, [&](auto& ledger) {
            ledger.submit({"key", std::to_string(i)}, [&](auto number) {
                results += number.has_value() ? "done" : describe(number.error());
                results += '\n';
            });
        });
        c.world.run_for(seconds(1));
    }
    CHECK(results == "the command may or may not have been applied\nthe state store has failed\n");
    CHECK(c.events[event_kind::storage_failed] == 1);
    c.write(c.late, 5, 5, 10);
    c.disks[c.name(c.first)].is_failing = false;
    c.restart(c.first);
    c.check_converges();
}
