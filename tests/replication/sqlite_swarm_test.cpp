// SPDX-License-Identifier: BSL-1.0

// The swarm test of `replicated_map` (map_swarm.hpp) on `adapt::sqlite_store`, whose disks have faults.

#include <cstdint>
#include <string>

#include "replication/map_cluster.hpp"
#include "replication/map_swarm.hpp"
#include "replication/sqlite_map_disk.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/sanitized.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;

TEST_CASE("a replicated map on SQLite survives the faults of its disks") {
    // Some seeds draw no fault of a kind, so the runs go on until each kind has occurred. That would take
    // too long under a sanitizer.
    test::fault_counts counts;
    const auto has_all = [&counts] {
        for (const char* fault : test::sqlite_map_disk<test::text>::faults)
            if (counts[fault] == 0) return false;
        return counts["lost data"] > 0 && counts["refused disks"] > 0 &&
               counts["atomic requests"] > 0;
    };
    const std::uint64_t least = test::is_sanitized ? 4 : 30;
    for (std::uint64_t i = 0; i < least || (!test::is_sanitized && !has_all()); ++i) {
        REQUIRE(i < 500);
        test::run_map_swarm<test::sqlite_map_disk>(test::seed() + i, counts);
    }
}

TEST_CASE("the swarm finds that the store of a replicated map does not sync") {
    const auto finds_loss = [](std::uint64_t seed) {
        test::fault_counts counts;
        test::map_swarm<test::text, test::sqlite_map_disk<test::text>> swarm(seed, counts);
        for (auto* disk : swarm.disks()) disk->device().drop_syncs();
        try {
            swarm.run();
        } catch (const test::map_violation&) {
            return true;
        }
        return false;
    };
    for (std::uint64_t i = 0; !finds_loss(test::seed() + i); ++i) REQUIRE(i < 500);
    SUCCEED();
}

TEST_CASE("a replicated map on SQLite survives a swarm of 10,000 seeds", "[.sweep]") {
    const std::uint64_t seeds = test::seeds_or(10'000);
    test::fault_counts counts;
    for (std::uint64_t i = 0; i < seeds; ++i)
        test::run_map_swarm<test::sqlite_map_disk>(test::seed() + i, counts);
    test::print_counts(std::to_string(seeds) + " seeds from " + std::to_string(test::seed()),
                       counts);
    CHECK(counts["writes"] >= seeds);
}
