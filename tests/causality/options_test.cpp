// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <chrono>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/clock.hpp>

#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;

TEST_CASE("options of hybrid clocks") {
    using options = causality::hybrid_clock_options;
    test::option_rows<options> good, bad;
    SET_ALONE(good, max_offset) = milliseconds(0);
    SET_ALONE(good, max_offset) = hours(1);
    SET_ALONE(good, max_offset) = no_limit;
    SET_ALONE(good, mark_ahead) = milliseconds(0);
    SET_ALONE(good, mark_ahead) = hours(1);
    SET_ALONE(good, max_wait) = nanoseconds(0);
    SET_ALONE(good, max_wait) = no_limit;
    test::check_good(good, [](const options& o) {
        manual_clock wall(wall_time(hours(1000)));
        causality::hybrid_logical_clock<manual_clock&> clock(o, wall);
        causality::hybrid_logical_clock<manual_clock> ahead(o,
                                                            manual_clock(wall_time(hours(1002))));
        const auto first = clock.now().value();
        CHECK(clock.receive(ahead.now().value()).has_value() == (o.max_offset == no_limit));
        wall.step_back(hours(2));
        CHECK(clock.now().value() > first);
    });

    SET_ALONE(bad, max_offset) = milliseconds(-1);
    SET_ALONE(bad, mark_ahead) = milliseconds(-1);
    SET_ALONE(bad, mark_ahead) = no_limit;
    SET_ALONE(bad, mark_ahead) = std::chrono::duration_cast<milliseconds>(nanoseconds(no_limit));
    SET_ALONE(bad, max_wait) = nanoseconds(-1);
    test::check_aborts(bad, [](const options& o) { (void)causality::hybrid_logical_clock<>(o); });
    test::check_aborts(bad,
                       [](const options& o) { (void)causality::atomic_hybrid_logical_clock<>(o); });
}

TEST_CASE("options of a bounded clock") {
    using options = causality::bounded_clock_options;
    using causality::clock_status;
    test::option_rows<options> good, bad;
    SET_ALONE(good, cache_for) = seconds(0);
    SET_ALONE(good, cache_for) = minutes(1);
    SET_ALONE(good, cache_for) = no_limit;
    test::check_good(good, [](const options& o) {
        manual_clock wall(wall_time(hours(1000)));
        manual_steady_clock steady;
        causality::manual_clock_error error(
            {.status = clock_status::synchronised, .max_error = milliseconds(1)});
        causality::bounded_clock<manual_clock&, causality::manual_clock_error&,
                                 manual_steady_clock&>
            clock(o, wall, error, steady);
        CHECK(clock.now().status == clock_status::synchronised);
        error.set({.status = clock_status::not_synchronised});
        const bool is_kept = o.cache_for == no_limit;
        wall.advance(is_kept ? hours(1000) : o.cache_for);
        steady.advance(is_kept ? hours(1000) : o.cache_for);
        CHECK(clock.now().status ==
              (is_kept ? clock_status::synchronised : clock_status::not_synchronised));
    });

    SET_ALONE(bad, cache_for) = nanoseconds(-1);
    test::check_aborts(bad, [](const options& o) { (void)causality::bounded_clock<>(o); });
}

TEST_CASE("options of the kernel's clock error") {
    using options = causality::kernel_clock_options;
    test::option_rows<options> good, bad;
    SET_ALONE(good, rule) = causality::kernel_clock_rule::max_error;
    SET_ALONE(good, additional_error) = seconds(0);
    SET_ALONE(good, additional_error) = seconds(1);
    SET_ALONE(good, additional_error) = test::no_time_limit;
    test::check_good(good, [](const options& o) {
        const auto bound = causality::kernel_clock_error(o).read();
        CHECK((bound.status == causality::clock_status::unknown ||
               bound.max_error >= o.additional_error.value_or(seconds(0))));
    });

    SET_ALONE(bad, additional_error) = nanoseconds(-1);
    test::check_aborts(bad, [](const options& o) { (void)causality::kernel_clock_error(o); });
}
