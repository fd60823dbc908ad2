// SPDX-License-Identifier: BSL-1.0
// The suite of calls (support/call_suite.hpp), in the simulated world.
#include "sim/world_cluster.hpp"
#include "support/call_subjects.hpp"
#include "support/call_suite.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

template <class Subject>
void check_simulated_calls() {
    for (const auto& [name, check] : test::call_suite::all_checks()) {
        INFO(name);
        test::world_cluster nodes(test::seed(), {.max_calls = test::suite_max_calls});
        test::call_suite suite(nodes, Subject::run, test::calls_on_host<Subject>(nodes));
        (suite.*check)();
    }
}

}  // namespace

TEST_CASE("simulated calls of Raft complete exactly once") {
    check_simulated_calls<test::raft_subject>();
}

TEST_CASE("simulated calls of a replicated map complete exactly once") {
    check_simulated_calls<test::map_subject>();
}

TEST_CASE("simulated calls of leader_follower complete exactly once") {
    check_simulated_calls<test::leader_follower_subject>();
}

TEST_CASE("simulated calls of a coordination client complete exactly once") {
    check_simulated_calls<test::coordination_subject>();
}
