// SPDX-License-Identifier: BSL-1.0

// Mistakes that log shipping invites, each a patch of replication/mutants.txt. Each one
// stands with the seed that finds it. `replication_slow_mutant_tests "[.sweep]"` finds these seeds again.

#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/assert.hpp>

#include "core/child.hpp"
#include "replication/leader_follower_cluster.hpp"
#include "replication/leader_follower_operators.hpp"
#include "replication/shipping_storm.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"
#include "support/scenarios/planted.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test {

namespace {

std::string run_storm(std::uint64_t seed, mutant mistake) {
    return with_mutant(mistake, [seed] { return shipping_storm(seed).run(); });
}

/// A mutant may also break an assertion of the library, which ends the process. So the seed runs in a child process.
bool finds(std::uint64_t seed, mutant mistake) {
    const auto must_pass = [=] {
        const std::string failure = run_storm(seed, mistake);
        COTERIE_ASSERT(failure.empty());
    };
    return !broken_precondition(must_pass).starts_with("(not aborted)");
}

struct planted_here {
    mutant name;
    std::uint64_t seed;  // the first that finds it
};

std::vector<planted_here> shipping_mistakes() {
    return {
        {"epoch_not_durable", 235},
        {"old_epoch_accepted", 25},
        {"unknown_not_told", 6},
        {"own_append_not_durable", 20},
        {"append_not_durable", 105},
        {"follower_counted_twice", 105},
        {"leader_counts_as_follower", 30},
        {"acknowledges_old_epoch", 1851},
        {"diverged_log_kept", 6},
        {"previous_not_checked", 6},
        {"discarded_stays_applied", 18},
        {"snapshot_covers_too_much", 20},
        {"parts_mixed", 34},
    };
}

}  // namespace

TEST_CASE("log shipping loses nothing that was acknowledged, through storms") {
    const std::uint64_t count = seeds_or(100);
    for (std::uint64_t seed = 1; seed <= count; ++seed) {
        CAPTURE(seed);
        REQUIRE(run_storm(seed, nullptr).empty());
    }
}

TEST_CASE("each mistake in log shipping is found by its seed, and by nothing but the mistake") {
    for (const planted_here& p : shipping_mistakes()) {
        CAPTURE(p.name, p.seed);
        CHECK(run_storm(p.seed, nullptr).empty());
        CHECK_FALSE(run_storm(p.seed, p.name).empty());
    }
}

TEST_CASE("drawn actions of operators find the mistakes in founding and stopping") {
    const mutant mistake =
        GENERATE(as<mutant>(), "empty_nodes_found_cluster", "restarted_node_yields",
                 "stop_does_not_ship", "only_copy_not_reported");
    CAPTURE(mistake);
    std::uint64_t seed = 1;
    const auto loses_write = [&] { return operated_shipping(seed).run().starts_with("lost"); };
    while (seed <= 500 && !with_mutant(mistake, loses_write)) ++seed;
    CAPTURE(seed);
    CHECK(seed <= 500);
    CHECK_FALSE(loses_write());
}

TEST_CASE("each mistake in log shipping is found by a sweep of 10,000 seeds", "[.sweep]") {
    for (const planted_here& p : shipping_mistakes())
        check_first_seed(p.name, p.seed, [&p](std::uint64_t seed) { return finds(seed, p.name); });
}

}  // namespace coterie::test
