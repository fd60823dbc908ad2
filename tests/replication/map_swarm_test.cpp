// SPDX-License-Identifier: BSL-1.0

// The swarm test of `replicated_map`: see map_swarm.hpp.

#include "replication/map_swarm.hpp"

#include <cstdint>
#include <string>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

test::fault_counts run_map_swarm(std::uint64_t seeds) {
    test::fault_counts counts;
    for (std::uint64_t i = 0; i < seeds; ++i)
        test::run_map_swarm<test::memory_map_disk>(test::seed() + i, counts);
    return counts;
}

}  // namespace

TEST_CASE("a replicated map survives a swarm of setups and faults", "[slow]") {
    test::fault_counts counts = run_map_swarm(200);
    for (const char* fault : test::map_faults) {
        INFO(fault);
        CHECK(counts[fault] >= 20);
    }
    CHECK(counts["ended ring changes"] >= 20);
    CHECK(counts["atomic requests"] >= 200);
    CHECK(counts["reads"] >= 2000);
    CHECK(counts["writes"] >= 2000);
}

TEST_CASE("a replicated map survives a swarm of 10,000 seeds", "[.swarm][.sweep]") {
    const std::uint64_t seeds = test::seeds_or(10'000);
    test::fault_counts counts = run_map_swarm(seeds);
    test::print_counts(std::to_string(seeds) + " seeds from " + std::to_string(test::seed()),
                       counts);
    CHECK(counts["writes"] >= seeds);
}
