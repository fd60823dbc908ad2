// SPDX-License-Identifier: BSL-1.0

// The drawn actions of an operator (operators_run.hpp) find these mutants without a script.

#include <cstdint>
#include <string>

#include "consensus/operators_run.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

namespace coterie::test::raft_operators {

namespace {

void check_found(mutant fault, trouble kind, std::uint64_t first, std::uint64_t seeds,
                 const std::string& violation) {
    tally counts;
    const auto sweep = [&] { return first_failure(kind, first, seeds, counts); };
    const std::string failure = with_mutant(fault, sweep);
    CAPTURE(fault, failure);
    CHECK(failure.find(violation) != std::string::npos);
    CHECK(sweep().empty());
}

}  // namespace

TEST_CASE("drawn actions find the faults of restores, stops and readiness", "[slow]") {
    check_found("restored_leader_by_majority", trouble::restores, 1, 100, "lost: ");
    check_found("stop_keeps_leadership", trouble::only_stops, 1, 3, "election timeout");
    check_found("ready_without_read", trouble::any, 1, 5, "is ready without");
}

}  // namespace coterie::test::raft_operators
