// SPDX-License-Identifier: BSL-1.0

#include "causality/scenarios/hybrid_clocks.hpp"

#include <chrono>
#include <cstdint>
#include <vector>

#include <coterie/causality/hybrid_logical_clock.hpp>

#include "support/catch.hpp"
#include "support/scenarios/planted.hpp"
#include "support/scenarios/sweep.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using test::hybrid_clocks;

namespace {

std::vector<test::planted> mistakes() {
    using enum hybrid_clocks::mistakes;
    const auto with = [](hybrid_clocks::mistakes m, const char* what, std::uint64_t seed) {
        return test::planted{what, hybrid_clocks{.mistake = m}, hybrid_clocks{}, seed};
    };
    return {
        with(no_bound, "a hybrid clock without a bound", 1),
        with(remote_ignored, "a hybrid clock that ignores what it is sent", 1),
        with(mark_not_kept, "a hybrid clock that keeps no mark", 25),
        with(refusal_counted, "a refused timestamp that moves the clock", 1),
    };
}

}  // namespace

TEST_CASE("hybrid clocks stay near the true time, though one of them does not") {
    test::check_holds(hybrid_clocks{}, 75);
    test::check_holds(hybrid_clocks{.is_stray_wild = true}, 75);
}

TEST_CASE("hybrid clocks with default options stay near the true time") {
    // Two clock errors and the default mark_ahead of 250 ms are within the default max_offset of 500 ms.
    hybrid_clocks scenario{.clock_error = std::chrono::milliseconds(100),
                           .mark_ahead = causality::hybrid_clock_options().mark_ahead};
    test::check_holds(scenario, 40);
    scenario.has_stray = false;
    test::check_holds(scenario, 40);
}

TEST_CASE("hybrid clocks within their bound refuse nothing") {
    test::check_holds(hybrid_clocks{.has_stray = false}, 100);
}

TEST_CASE("mistakes with hybrid clocks are found") { test::check_caught(mistakes()); }

TEST_CASE("mistakes with hybrid clocks: a sweep", "[.sweep]") { test::check_sweep(mistakes()); }
