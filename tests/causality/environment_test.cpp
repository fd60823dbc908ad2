// SPDX-License-Identifier: BSL-1.0

// Each clock in a test_environment, and in an any_environment.

#include <chrono>
#include <utility>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/any_environment.hpp>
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

TEST_CASE("hybrid clocks of one type run on a test's time and on the machine's") {
    const test_environment env(1);
    causality::hybrid_logical_clock<any_environment> first(env);
    causality::hybrid_logical_clock<any_environment> plain(std::move(first));
    causality::atomic_hybrid_logical_clock<any_environment> shared(env);
    env.advance(hours(1));
    CHECK(plain.now().value().physical() == env.wall_now());
    CHECK(shared.now().value().physical() == env.wall_now());

    causality::hybrid_logical_clock<any_environment> real{system_environment()};
    CHECK(std::chrono::abs(real.now().value().physical() - system_clock::now()) < hours(1));
}

TEST_CASE("a bounded clock on the machine's time has the kernel's error, and is never exact") {
    const auto check_is_kernels = [](auto clock) {
        const causality::clock_interval now = clock.now();
        CHECK(now.status == causality::kernel_clock_error().read().status);
        CHECK(now.earliest < now.latest);
    };
    check_is_kernels(causality::bounded_clock(system_environment()));
    check_is_kernels(causality::bounded_clock(any_environment()));

    const test_environment env(1);
    causality::bounded_clock<any_environment> simulated(env);
    CHECK(simulated.now() == causality::clock_interval{env.wall_now(), env.wall_now(),
                                                       causality::clock_status::synchronised});
}
