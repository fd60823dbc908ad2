// SPDX-License-Identifier: BSL-1.0

// The swarm test of Raft. Each seed draws a cluster, its options and the kinds of fault (swarm_setup.hpp). Safety is
// checked after each call of a node (swarm_clients.hpp), and liveness after healing (swarm_run.hpp).
//
//   COTERIE_TEST_SEED=1 consensus_fault_tests "[.swarm]"                          # 100,000 seeds
//   COTERIE_TEST_SEED=42 COTERIE_TEST_SEEDS=1 consensus_fault_tests "[.swarm]"    # one seed again

#include <cstdint>
#include <cstdio>
#include <string>

#include "consensus/swarm_clients.hpp"
#include "consensus/swarm_run.hpp"
#include "consensus/swarm_setup.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

namespace {

namespace swarm = coterie::test::swarm;

swarm::tally check_seeds(std::uint64_t first, std::uint64_t count) {
    swarm::tally counts;
    for (std::uint64_t i = 0; i < count; ++i) {
        const swarm::setup setup(first + i);
        INFO(setup.text());
        const std::string failure = swarm::run_seed(setup, counts);
        if (failure.empty()) continue;
        std::string story;
        CHECK(swarm::run_seed(setup, counts, &story) == failure);
        FAIL(story << failure);
    }
    return counts;
}

}  // namespace

TEST_CASE("Raft is safe and recovers, whatever the cluster, the options and the faults", "[slow]") {
    constexpr std::uint64_t seeds = 300;
    swarm::tally counts = check_seeds(1, seeds);
    const auto check_often = [&counts](const std::string& what, std::uint64_t least) {
        INFO(what);
        CHECK(counts[what] >= least);
    };
    for (const char* fault : swarm::fault_names) check_often(fault, 10);
    for (const char* moment : swarm::moment_names)
        check_often(std::string("faults when ") + moment, 10);
    for (const char* work : {"acknowledged commands", "reads", "lease reads", "stale reads"})
        check_often(work, 20 * seeds);
    check_often("runs of raft", seeds / 10);
    check_often("leaders that stay down", 5);
    check_often("leaders whose appends never arrive", 5);
    CHECK(counts["runs outside of Raft's promise"] < seeds / 20);
}

TEST_CASE("a leader whose stream breaks after a lost acknowledgement is replaced", "[slow]") {
    swarm::tally counts = check_seeds(731'203'524, 1);
    CHECK(counts["leaders whose appends never arrive"] == 1);
}

TEST_CASE("without PreVote, a slow voter is elected by a fast one that does not know it",
          "[slow]") {
    CHECK(check_seeds(731'228'103, 1)["runs outside of Raft's promise"] == 0);
}

TEST_CASE("Raft is safe and recovers in 100,000 swarm runs", "[.swarm][.sweep]") {
    const std::uint64_t first = coterie::test::seed();
    const std::uint64_t count = coterie::test::seeds_or(100'000);
    std::string text = std::to_string(count) + " seeds from " + std::to_string(first) + " pass:\n";
    for (const auto& [what, times] : check_seeds(first, count))
        text += "  " + what + ": " + std::to_string(times) + '\n';
    std::fputs(text.c_str(), stdout);
}
