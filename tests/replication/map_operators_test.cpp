// SPDX-License-Identifier: BSL-1.0
//
// The clustered map under drawn actions of an operator. operated_map.hpp has the scenario and its model.

#include <cstdint>

#include "replication/operated_map.hpp"
#include "replication/operator_runs.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

TEST_CASE("a map keeps its writes under an operator's actions", "[slow]") {
    coterie::test::operator_runs::check_seeds<coterie::test::operated_map>(1, 15);
}

TEST_CASE("a map keeps its writes under an operator's actions, in many seeds", "[.sweep]") {
    coterie::test::operator_runs::check_seeds<coterie::test::operated_map>(1, 300);
}

TEST_CASE("drawn actions find the mutants that stall the replacement of a map's node", "[slow]") {
    using namespace coterie::test;
    const auto check = [](mutant name, std::uint64_t seed) {
        const auto run = [seed] { return operator_runs::failure_of<operated_map>(seed); };
        CHECK(run().empty());
        CHECK(with_mutant(name, run).starts_with("a procedure does not end"));
    };
    check("ready_with_blocked_keys", 177);
}
