// SPDX-License-Identifier: BSL-1.0

// The swarm test of `replicated_map`: see map_swarm.hpp.

#include "replication/map_swarm.hpp"

#include <cstdint>
#include <cstdio>
#include <string>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

test::map_tally run_map_swarm(std::uint64_t seeds) {
    test::map_tally counts;
    for (std::uint64_t i = 0; i < seeds; ++i) {
        const std::uint64_t seed = test::seed() + i;
        if (seed % 2 == 0)
            test::map_swarm<test::text>(seed, counts).run();
        else
            test::map_swarm<test::texts>(seed, counts).run();
    }
    return counts;
}

}  // namespace

TEST_CASE("a replicated map survives a swarm of setups and faults", "[slow]") {
    test::map_tally counts = run_map_swarm(200);
    for (const char* fault : test::map_faults) {
        INFO(fault);
        CHECK(counts[fault] >= 20);
    }
    CHECK(counts["ended ring changes"] >= 20);
    CHECK(counts["reads"] >= 2000);
    CHECK(counts["writes"] >= 2000);
}

TEST_CASE("a replicated map survives a swarm of 10,000 seeds", "[.swarm][.sweep]") {
    const std::uint64_t seeds = test::seeds_or(10'000);
    test::map_tally counts = run_map_swarm(seeds);
    std::string line = std::to_string(seeds) + " seeds from " + std::to_string(test::seed());
    for (const auto& [what, count] : counts) line += ", " + what + ' ' + std::to_string(count);
    std::puts(line.c_str());
    CHECK(counts["writes"] >= seeds);
}
