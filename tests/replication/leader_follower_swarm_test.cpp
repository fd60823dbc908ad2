// SPDX-License-Identifier: BSL-1.0

// Swarm testing of log shipping. Each seed draws the size of the cluster, the mode and the kinds of fault. Each start
// of a node draws its options, the rate of its clock and its boot number. See replication/shipping_storm.hpp.

#include <cstdint>
#include <cstdio>
#include <string>

#include "replication/leader_follower_cluster.hpp"
#include "replication/shipping_storm.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test {

namespace {

shipping_storm::tally run_swarm(std::uint64_t first, std::uint64_t count) {
    shipping_storm::tally tally;
    for (std::uint64_t seed = first; seed - first < count; ++seed) {
        shipping_storm storm(seed, &tally);
        const std::string fault = storm.run();
        if (!fault.empty()) FAIL_CHECK("seed " << seed << ": " << fault << '\n' << storm.setup());
    }
    return tally;
}

}  // namespace

TEST_CASE("log shipping is safe and live in a swarm", "[slow]") {
    auto tally = run_swarm(1, 200);
    CHECK(tally.troubles.size() == shipping_storm::trouble_kinds);
    using enum leader_follower_cluster::kind;
    CHECK(tally.events[acknowledged] > 1'000);
    for (const auto what : {unknown, fenced, discarded, state_lost, snapshot_due, snapshot_wanted,
                            in_sync, other_cluster, log_reverted}) {
        CAPTURE(what);
        CHECK(tally.events[what] > 0);
    }
}

TEST_CASE("log shipping is safe and live in a large swarm", "[.swarm][.sweep]") {
    const std::uint64_t first = variable_or("COTERIE_TEST_SEED", 1);
    const std::uint64_t count = seeds_or(10'000);
    auto tally = run_swarm(first, count);
    std::uint64_t faults = 0;
    for (const auto& [what, number] : tally.troubles) faults += number;
    const std::uint64_t acknowledgements =
        tally.events[leader_follower_cluster::kind::acknowledged];
    std::puts((std::to_string(count) + " seeds from " + std::to_string(first) + ": " +
               std::to_string(faults) + " faults, " + std::to_string(acknowledgements) +
               " acknowledgements")
                  .c_str());
    CHECK(acknowledgements >= count);
}

}  // namespace coterie::test
