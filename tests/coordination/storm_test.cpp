// SPDX-License-Identifier: BSL-1.0

#include <cstdint>

#include "coordination/storm.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

using namespace coterie::test;

namespace {

void check_storms(std::uint64_t count) {
    for (std::uint64_t seed = first_seed(); seed < first_seed() + count; ++seed) {
        const coordination_storm s;
        const auto result = s.run(s.setup(seed), nullptr);
        INFO("seed " << seed << ": " << result.failure);
        CHECK(result.passed);
    }
}

}  // namespace

TEST_CASE("Locks keep their promises in a few fault-injection runs") { check_storms(2); }

TEST_CASE("Clients keep their promises in any storm", "[slow]") { check_storms(seeds_or(60)); }
