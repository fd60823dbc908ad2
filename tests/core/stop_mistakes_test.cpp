// SPDX-License-Identifier: BSL-1.0
// The drawn stops of a Raft cluster find the mutants of the host's stop.
#include "consensus/operators_run.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

TEST_CASE("drawn stops find a host that only halts, or that receives nothing while it stops",
          "[slow]") {
    using namespace coterie::test;
    const auto passes = [] {
        raft_operators::tally counts;
        return first_failure(raft_operators::trouble::only_stops, 1, 3, counts).empty();
    };
    CHECK(passes());
    CHECK_FALSE(with_mutant("stop_only_halts", passes));
    CHECK_FALSE(with_mutant("stop_drops_messages", passes));
}
