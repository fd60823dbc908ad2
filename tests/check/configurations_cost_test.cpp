// SPDX-License-Identifier: BSL-1.0

// What it costs to ask whether a search has been somewhere, where many places differ in operations of unknown
// outcome alone.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/check/detail/configurations.hpp>
#include <coterie/check/detail/timeline.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;
using test::cost;

TEST_CASE("configurations of one group are not compared with all others") {
    const steady_time begin{}, end(std::chrono::nanoseconds(1));
    const std::vector<check::detail::interval> open(60, {begin, end, false});
    const check::detail::timeline line(open);
    for (const std::uint32_t taken : {3U, 10U, 30U}) {
        std::vector<cost> costs;
        for (const std::size_t n : {1'000U, 16'000U}) {
            check::detail::configurations known(line);
            rng random(1);
            costs.push_back({n, test::steps_of([&] {
                                 for (std::size_t i = 0; i < n; ++i) {
                                     // As many each, so that none stands for another.
                                     std::uint64_t slots = 0;
                                     for (std::uint32_t k = 0; k < taken;) {
                                         const auto bit = std::uint64_t{1}
                                                          << uniform_below(random, 60U);
                                         k += (slots & bit) == 0 ? 1 : 0;
                                         slots |= bit;
                                     }
                                     (void)known.insert(0, 0, std::vector{slots});
                                 }
                             })});
        }
        INFO(taken << " taken of 60");
        CHECK(test::exponent_of(costs) < 1.6);
    }
}
