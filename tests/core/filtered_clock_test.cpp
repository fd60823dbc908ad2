// SPDX-License-Identifier: BSL-1.0

#include <coterie/core/filtered_clock.hpp>

#include <chrono>

#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>

#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

constexpr std::chrono::hours decade(10 * 365 * 24);

/// The clocks of a machine, and the true time.
struct filtered_machine {
    explicit filtered_machine(const filtered_clock_options& options = {})
        : filter(options, wall, steady) {}

    void pass(std::chrono::nanoseconds d) {
        truth += d;
        wall.advance(d);
        steady.advance(d);
    }
    void set_error(std::chrono::nanoseconds error) { wall.set(truth + error); }
    [[nodiscard]] std::chrono::nanoseconds filtered_error() { return filter.now() - truth; }

    wall_time truth = std::chrono::sys_days(std::chrono::year(2026) / 1 / 1);
    manual_clock wall{truth};
    manual_steady_clock steady{steady_time(5h)};
    filtered_clock<manual_clock&, manual_steady_clock&> filter;
};

/// The users of a wall clock that remember their last reading.
template <class Clock>
struct remembering_users {
    explicit remembering_users(Clock& clock)
        : snowflakes(id::static_lease(1), {}, clock),
          ulids({}, clock, seeded_entropy(1)),
          stamps({}, clock) {}

    /// Returns the number of those that give an id or a timestamp of that time.
    int count_working(wall_time truth) {
        const auto snowflake = snowflakes.try_next();
        const auto ulid = ulids.try_next();
        const auto stamp = stamps.now();
        return int{snowflake.has_value() && snowflake->timestamp() == truth} +
               int{ulid.has_value() && ulid->timestamp() == truth} +
               int{stamp.has_value() && stamp->physical() == truth};
    }

    id::snowflake_generator<id::layouts::twitter, Clock&, id::static_lease, memory_mark> snowflakes;
    id::ulid_generator<Clock&, seeded_entropy> ulids;
    causality::hybrid_logical_clock<Clock&, memory_mark> stamps;
};

}  // namespace

TEST_CASE("ids and hybrid timestamps on a filtered clock do not notice a glitch") {
    const std::chrono::nanoseconds error =
        GENERATE(as<std::chrono::nanoseconds>(), 2s, 1h, decade, -2s, -1h, -5 * decade);
    filtered_machine m;
    remembering_users users(m.filter);
    for (int second = 0; second < 120; ++second) {
        m.pass(1s);
        m.set_error(second < 59 ? error : 0s);
        REQUIRE(users.count_working(m.truth) == 3);
    }
}

TEST_CASE("ids and hybrid timestamps recover from a clock that was behind, without a filter") {
    filtered_machine m;
    const bool boots_wrong = GENERATE(false, true);
    if (boots_wrong) m.wall.set(wall_time());
    remembering_users users(m.wall);
    CHECK(users.count_working(m.truth) == (boots_wrong ? 0 : 3));
    m.pass(1s);
    m.wall.set(wall_time(1s));
    CHECK(users.count_working(m.truth) == 0);
    m.set_error(0s);
    CHECK(users.count_working(m.truth) == 3);
}

TEST_CASE("after a reading far ahead, reseed and a new worker id bring ids back") {
    filtered_machine m;
    remembering_users users(m.wall);
    m.set_error(decade);
    CHECK(users.count_working(m.truth + decade) == 3);
    m.set_error(0s);
    CHECK(users.ulids.try_next().error().code == id::id_errc::clock_regressed);
    CHECK(users.snowflakes.try_next().error().code == id::id_errc::clock_regressed);

    users.ulids.reseed();
    CHECK(users.ulids.try_next().value().timestamp() == m.truth);
    decltype(users.snowflakes) other(id::static_lease(2), {}, m.wall);
    CHECK(other.try_next().value().timestamp() == m.truth);
}

TEST_CASE("a filtered clock follows small steps at once, and a large one that has lasted") {
    const std::chrono::hours step = GENERATE(as<std::chrono::hours>(), decade, -decade);
    filtered_machine m;
    for (const std::chrono::milliseconds error : {200ms, 400ms, 201ms, 1ms, 0ms}) {
        m.set_error(error);
        CHECK(m.filtered_error() == error);
    }
    m.set_error(step);
    CHECK(m.filtered_error() == 0s);
    m.pass(1min - 1ns);
    CHECK(m.filtered_error() == 0s);
    m.pass(1ns);
    CHECK(m.filtered_error() == step);
    m.pass(1s);
    CHECK(m.filtered_error() == step);
}

TEST_CASE("a filtered clock does not add up separate glitches") {
    const std::chrono::hours between = GENERATE(0h, 1h);
    filtered_machine m;
    for (int i = 0; i < 10; ++i) {
        m.set_error(i % 2 == 0 ? decade : between);
        CHECK(m.filtered_error() == 0s);
        m.pass(2min);
    }
}

TEST_CASE("a filtered clock takes the extreme times, and accepts a step when it is told to") {
    filtered_machine m({.patience = std::chrono::nanoseconds::max()});
    for (const wall_time extreme : {wall_time::min(), wall_time::max()}) {
        m.wall.set(extreme);
        CHECK(m.filtered_error() == 0s);
    }
    m.set_error(1h);
    CHECK(m.filtered_error() == 0s);
    m.pass(decade);
    CHECK(m.filtered_error() == 0s);
    m.filter.accept();
    CHECK(m.filtered_error() == 1h);
}

TEST_CASE("options of a filtered clock") {
    test::option_rows<filtered_clock_options> good, bad;
    SET_ALONE(good, max_step) = 1ms;
    SET_ALONE(good, max_step) = test::no_time_limit;
    SET_ALONE(good, patience) = 0s;
    const auto follows_in_the_end = [](const filtered_clock_options& o) {
        filtered_machine m(o);
        m.set_error(1h);
        CHECK(m.filtered_error() == (o.max_step >= 1h ? 1h : 0h));
        m.pass(o.patience);
        CHECK(m.filtered_error() == 1h);
    };
    test::check_good(good, follows_in_the_end);
    SET_ALONE(bad, max_step) = 0s;
    SET_ALONE(bad, patience) = -1s;
    test::check_aborts(bad, follows_in_the_end);
}
