// SPDX-License-Identifier: BSL-1.0

#include "adapt/json_state_suite.hpp"
#include "support/catch.hpp"

TEST_CASE("the JSON state of every or_map reads back, and is that of the golden file") {
    coterie::test::check_json_states<true>();
}
