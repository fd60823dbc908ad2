// SPDX-License-Identifier: BSL-1.0

// Simulation tests that would pass, although a check or an operation was dropped.

#if COTERIE_MUST_FAIL
#include <coterie/sim/test.hpp>

using namespace coterie;

sim::task<> operate(trace::node_id id, int number);

// clang-format off
void dropped_results(sim::trial& run) {
    run.play(operate);  // error: For a coroutine use add_clients
    (void)sim::test({}, [](sim::trial&) { return false; });  // error: The result of the body would be ignored
}
#endif
