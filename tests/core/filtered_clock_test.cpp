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
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

namespace {

constexpr hours decade(10 * 365 * 24);

/// The clocks of a machine, and the true time.
struct filtered_machine {
    explicit filtered_machine(const filtered_clock_options& options = {})
        : filter(options, wall, steady) {}

    void pass(nanoseconds d) {
        truth += d;
        wall.advance(d);
        steady.advance(d);
    }
    void set_error(nanoseconds error) { wall.set(truth + error); }
    [[nodiscard]] nanoseconds filtered_error() { return filter.now() - truth; }

    wall_time truth = std::chrono::sys_days(std::chrono::year(2026) / 1 / 1);
    manual_clock wall{truth};
    manual_steady_clock steady{steady_time(hours(5))};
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
    const nanoseconds error = GENERATE(as<nanoseconds>(), seconds(2), hours(1), decade, -seconds(2),
                                       -hours(1), -5 * decade);
    filtered_machine m;
    remembering_users users(m.filter);
    for (int second = 0; second < 120; ++second) {
        m.pass(seconds(1));
        m.set_error(second < 59 ? error : seconds(0));
        REQUIRE(users.count_working(m.truth) == 3);
    }
}

TEST_CASE("ids and hybrid timestamps recover from a clock that was behind, without a filter") {
    filtered_machine m;
    const bool boots_wrong = GENERATE(false, true);
    if (boots_wrong) m.wall.set(wall_time());
    remembering_users users(m.wall);
    CHECK(users.count_working(m.truth) == (boots_wrong ? 0 : 3));
    m.pass(seconds(1));
    m.wall.set(wall_time(seconds(1)));
    CHECK(users.count_working(m.truth) == 0);
    m.set_error(seconds(0));
    CHECK(users.count_working(m.truth) == 3);
}

TEST_CASE("after a reading far ahead, reseed and a new worker id bring ids back") {
    filtered_machine m;
    remembering_users users(m.wall);
    m.set_error(decade);
    CHECK(users.count_working(m.truth + decade) == 3);
    m.set_error(seconds(0));
    CHECK(users.ulids.try_next().error().code == id::id_errc::clock_regressed);
    CHECK(users.snowflakes.try_next().error().code == id::id_errc::clock_regressed);

    users.ulids.reseed();
    CHECK(users.ulids.try_next().value().timestamp() == m.truth);
    decltype(users.snowflakes) other(id::static_lease(2), {}, m.wall);
    CHECK(other.try_next().value().timestamp() == m.truth);
}

TEST_CASE("a filtered clock follows small steps at once, and a large one that has lasted") {
    const hours step = GENERATE(as<hours>(), decade, -decade);
    filtered_machine m;
    for (const milliseconds error : {milliseconds(200), milliseconds(400), milliseconds(201),
                                     milliseconds(1), milliseconds(0)}) {
        m.set_error(error);
        CHECK(m.filtered_error() == error);
    }
    m.set_error(step);
    CHECK(m.filtered_error() == seconds(0));
    m.pass(minutes(1) - nanoseconds(1));
    CHECK(m.filtered_error() == seconds(0));
    m.pass(nanoseconds(1));
    CHECK(m.filtered_error() == step);
    m.pass(seconds(1));
    CHECK(m.filtered_error() == step);
}

TEST_CASE("a filtered clock does not add up separate glitches") {
    const hours between = GENERATE(hours(0), hours(1));
    filtered_machine m;
    for (int i = 0; i < 10; ++i) {
        m.set_error(i % 2 == 0 ? decade : between);
        CHECK(m.filtered_error() == seconds(0));
        m.pass(minutes(2));
    }
}

TEST_CASE("a filtered clock takes the extreme times, and accepts a step when it is told to") {
    filtered_machine m({.patience = nanoseconds::max()});
    for (const wall_time extreme : {wall_time::min(), wall_time::max()}) {
        m.wall.set(extreme);
        CHECK(m.filtered_error() == seconds(0));
    }
    m.set_error(hours(1));
    CHECK(m.filtered_error() == seconds(0));
    m.pass(decade);
    CHECK(m.filtered_error() == seconds(0));
    m.filter.accept();
    CHECK(m.filtered_error() == hours(1));
}

TEST_CASE("options of a filtered clock") {
    test::option_rows<filtered_clock_options> good, bad;
    SET_ALONE(good, max_step) = milliseconds(1);
    SET_ALONE(good, max_step) = test::no_time_limit;
    SET_ALONE(good, patience) = seconds(0);
    SET_ALONE(good, patience) = no_limit;
    const auto follows_in_the_end = [](const filtered_clock_options& o) {
        filtered_machine m(o);
        m.set_error(hours(1));
        CHECK(m.filtered_error() == (o.max_step >= hours(1) ? hours(1) : hours(0)));
        m.pass(o.patience == no_limit ? decade : o.patience);
        CHECK(m.filtered_error() == (o.patience == no_limit ? hours(0) : hours(1)));
    };
    test::check_good(good, follows_in_the_end);
    SET_ALONE(bad, max_step) = seconds(0);
    SET_ALONE(bad, patience) = -seconds(2);
    test::check_aborts(bad, follows_in_the_end);
}
