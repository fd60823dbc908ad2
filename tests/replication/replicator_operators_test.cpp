// SPDX-License-Identifier: BSL-1.0
//
// The replicator under drawn actions of an operator. operated_replicators.hpp has the scenario and its model.

#include <string>

#include <coterie/sim/explore.hpp>

#include "replication/operated_replicators.hpp"
#include "replication/operator_runs.hpp"
#include "support/catch.hpp"

using namespace coterie;
using test::operated_replicators;

TEST_CASE("replicators keep their updates under an operator's actions", "[slow]") {
    test::operator_runs::check_seeds<operated_replicators>(1, 15);
}

TEST_CASE("replicators keep their updates under an operator's actions, in many seeds", "[.sweep]") {
    test::operator_runs::check_seeds<operated_replicators>(1, 158);
    // Seed 159 fails, as the open fault below shows.
    test::operator_runs::check_seeds<operated_replicators>(160, 400);
}

// n2 merges the empty state of n3. Then n3 gets the value from n1, and n1 loses it. Now n2 merges the empty state of n1,
// and is ready before n3 has relayed the value. A join needs a second round, as the map's ranges have.
TEST_CASE("OPEN FAULT: a replicator is ready too early if the value moves between its peers",
          "[slow]") {
    const std::string failure = "ready without the data: n2";
    CHECK(test::operator_runs::failure_of<operated_replicators>(159) == failure);
    const auto scenario = test::operator_runs::scenario_of<operated_replicators>(159);
    const auto shrunk = sim::replay(scenario, R"(
seed 159
nodes 4
operations 12
at 2s     disk n1 copy
at 2s     disk n1 revert
at 4s     links duplicate 5.5%
at 4280883us disk n1 empty
at 5s     scale down n4
at 4s     disk n2 copy
at 4s     disk n2 revert
at 5s     cut n1 -> n2
at 5130466us upgrade n3
at 5192057us disk n2 revert
at 5300ms release n1 -> n2
at 6100ms disk n1 revert
from 40s  calm
)");
    REQUIRE(shrunk.has_value());
    CHECK(shrunk->failure == failure);
}
