// SPDX-License-Identifier: BSL-1.0

// Each clock in a test_environment.

#include <chrono>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>

#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours, std::chrono::seconds;

TEST_CASE("hybrid clocks follow an environment, and share a mark across a restart") {
    const test_environment env(1);
    memory_mark mark;
    causality::hybrid_logical_clock plain(env, {}, mark);
    causality::atomic_hybrid_logical_clock shared(env);
    env.advance(hours(1));
    const auto last = plain.now().value();
    CHECK(last.physical() == env.wall_clock().now());
    CHECK(shared.now().value().physical() == env.wall_clock().now());

    causality::hybrid_logical_clock restarted(env, {}, mark);
    CHECK(last < restarted.now().value());
}

TEST_CASE("a bounded clock in an environment has the error that the test sets") {
    const test_environment env(1);
    causality::bounded_clock exact(env);
    causality::manual_clock_error error;
    causality::bounded_clock unsure(env, {}, error);
    constexpr auto synchronised = causality::clock_status::synchronised;
    error.set({.status = synchronised, .max_error = seconds(2)});
    env.advance(hours(1));
    const auto now = env.wall_clock().now();
    CHECK(exact.now() == causality::clock_interval{now, now, synchronised});
    CHECK(unsure.now() ==
          causality::clock_interval{now - seconds(2), now + seconds(2), synchronised});
}
