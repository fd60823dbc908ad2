// SPDX-License-Identifier: BSL-1.0
//
// The clustered map under drawn actions of an operator. operated_map.hpp has the scenario and its model.

#include "replication/operated_map.hpp"
#include "replication/operator_runs.hpp"
#include "support/catch.hpp"

TEST_CASE("a map keeps its writes under an operator's actions", "[slow]") {
    coterie::test::operator_runs::check_seeds<coterie::test::operated_map>(1, 15);
}

TEST_CASE("a map keeps its writes under an operator's actions, in many seeds", "[.sweep]") {
    coterie::test::operator_runs::check_seeds<coterie::test::operated_map>(1, 1000);
}
