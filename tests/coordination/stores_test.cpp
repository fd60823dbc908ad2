// SPDX-License-Identifier: BSL-1.0
//
// The stores of this library do what every store must, in the simulated world.

#include <cstddef>

#include "support/catch.hpp"
#include "support/coordination_suite.hpp"

#include "coordination/world_bench.hpp"

using namespace coterie;

TEST_CASE("the stores of this library do what every store must") {
    const auto servers = GENERATE(std::size_t{1}, std::size_t{3});  // in memory, or replicated
    test::world_bench b(servers);
    SECTION("locks") { check_lock(b); }
    SECTION("lost holders") { check_lost_holder(b); }
    SECTION("transactions") { check_transactions(b); }
    test::foreign_client other = b.operator_client();
    SECTION("keys of another program") { check_foreign_writer(b, other); }
    SECTION("keys that an operator removes") { check_removed_keys(b, other); }
}
