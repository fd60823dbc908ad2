// SPDX-License-Identifier: BSL-1.0

// `replicated` under the actions of an operator (operators_run.hpp). COTERIE_FIRST_SEED and COTERIE_TEST_SEEDS choose
// the seeds of the sweep.

#include <cstdint>
#include <initializer_list>
#include <string>

#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/sim/fault_kind.hpp>

#include "consensus/operators_run.hpp"
#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test::raft_operators {

namespace {

template <class Machine>
void check_trouble(trouble kind, std::uint64_t first, std::uint64_t seeds,
                   std::initializer_list<sim::fault_kind> actions) {
    CAPTURE(kind, consensus::stored_machine<Machine>);
    tally counts;
    const std::string failure = first_failure<Machine>(kind, first, seeds, counts);
    if (!failure.empty()) FAIL(failure);
    CHECK(counts.acknowledged > 100 * seeds);
    CHECK(counts.ready > 10 * seeds);
    for (const sim::fault_kind action : actions) {
        CAPTURE(action);
        CHECK(counts.completed[action] > seeds / 10);
    }
    if (kind != trouble::any) return;
    CHECK(counts.raised > seeds / 10);
    CHECK(counts.refused_raises > seeds / 10);
    CHECK(counts.refused_commands > seeds / 10);
    CHECK(counts.old_programs >= seeds / 100);
    CHECK(counts.forwarded_changes > seeds / 10);
    CHECK(counts.removals_learned > seeds / 10);
    CHECK(counts.cancelled_backups > seeds);
}

template <class Machine>
void check_permanent_faults(std::uint64_t first, std::uint64_t seeds) {
    using enum sim::fault_kind;
    tally counts;
    const std::string failure = first_failure<Machine>(trouble::permanent, first, seeds, counts);
    if (!failure.empty()) FAIL(failure);
    CHECK(counts.acknowledged > 50 * seeds);
    for (const sim::fault_kind kind :
         {keep_down, keep_isolated, keep_deaf, stop, scale_up, replace}) {
        CAPTURE(kind);
        CHECK(counts.completed[kind] > seeds / 10);
    }
    CHECK(counts.refused_lost_disks > seeds / 100);
    CHECK(counts.ended_waits[wait_cause::founder] > seeds / 100);
    CHECK(counts.ended_waits[wait_cause::lost_disk] > seeds / 100);
}

template <class Machine>
void check_all_trouble(std::uint64_t first, std::uint64_t seeds) {
    using enum sim::fault_kind;
    check_trouble<Machine>(
        trouble::any, first, seeds,
        {stop, leave, upgrade, downgrade, disk_empty, replace, scale_up, scale_down, restore});
    check_trouble<Machine>(trouble::only_stops, first, 1 + seeds / 4,
                           {stop, leave, upgrade, downgrade});
    check_trouble<Machine>(trouble::restores, first, 1 + seeds / 4, {restore, disk_empty});
    check_trouble<Machine>(trouble::older_copies, first, 1 + seeds / 20, {disk_revert});
}

}  // namespace

TEST_CASE("operators lose no acknowledged command", "[slow]") {
    check_all_trouble<memory_ledger>(1, 30);
    check_all_trouble<stored_ledger<consensus::simulated_state>>(31, 15);
}

TEST_CASE("operators lose no acknowledged command in 2,000 seeds", "[.sweep]") {
    check_all_trouble<memory_ledger>(first_seed(), seeds_or(2'000));
    check_all_trouble<stored_ledger<consensus::simulated_state>>(first_seed(), seeds_or(500));
}

TEST_CASE("each working member serves while a minority never recovers", "[slow]") {
    check_permanent_faults<memory_ledger>(1, 40);
}

TEST_CASE("an emptied voter that has joined the cluster before a restore is emptied again",
          "[slow]") {
    tally counts;
    CHECK(first_failure(trouble::permanent, 731'151'257, 1, counts).empty());
}

TEST_CASE("a late response from a lost disk does not let add_voter succeed", "[slow]") {
    tally counts;
    CHECK(first_failure(trouble::permanent, 731'151'772, 1, counts).empty());
    CHECK(counts.refused_lost_disks > 0);
}

TEST_CASE("each working member serves while a minority never recovers, in 2,000 seeds",
          "[.sweep]") {
    check_permanent_faults<memory_ledger>(first_seed(), seeds_or(2'000));
    check_permanent_faults<stored_ledger<consensus::simulated_state>>(first_seed(), seeds_or(500));
}

}  // namespace coterie::test::raft_operators
