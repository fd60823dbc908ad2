// SPDX-License-Identifier: BSL-1.0
#pragma once

// A mistake planted in a scenario, and the seed by which it was found. Tests replay the seed; those that are tagged
// [.sweep] find it again.

#include <cstdint>
#include <functional>
#include <vector>

#include "support/scenarios/any_scenario.hpp"

namespace coterie::test {

struct planted {
    const char* what;
    any_scenario wrong;
    /// The same without the mistake.
    any_scenario right;
    /// The first that finds it.
    std::uint64_t seed;
};

/// Each mistake is caught with its seed, and nothing is wrong with that seed without the mistake.
void check_caught(const std::vector<planted>& mistakes);

/// Checks that `expected` is the first of 10,000 seeds that catches a mistake. Also prints how many of the first 100 seeds
/// catch it, or of as many as COTERIE_TEST_SEEDS says. Skips a mistake whose text lacks the word in COTERIE_TEST_MISTAKE.
void check_first_seed(const char* what, std::uint64_t expected,
                      const std::function<bool(std::uint64_t)>& catches);

/// Calls `check_first_seed` for each mistake.
void check_sweep(const std::vector<planted>& mistakes);

}  // namespace coterie::test
