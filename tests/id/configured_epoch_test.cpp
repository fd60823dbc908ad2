// SPDX-License-Identifier: BSL-1.0
#include <chrono>

#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layout.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/snowflake_generator.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"

using namespace coterie;
using std::chrono::milliseconds;

namespace {

struct orders : id::layouts::discord {
    static inline id::configured_epoch epoch;
};

struct moved_orders : id::layouts::discord {
    static inline id::configured_epoch epoch;
};

constexpr sys_milliseconds year_2015(milliseconds(1'420'070'400'000));

}  // namespace

// Source: the example in Discord's developer documentation, "Snowflakes": worker 1, process 0, increment 7.
TEST_CASE("a layout counts from its configured epoch") {
    REQUIRE(orders::epoch.set(year_2015).has_value());
    const sys_milliseconds created(milliseconds(1'462'015'105'796));
    const auto wanted = id::snowflake<orders>::constant(175928847299117063);
    CHECK(wanted.timestamp() == created);
    CHECK(id::snowflake<orders>::compose(created, 32, 7).value() == wanted);

    id::snowflake_generator ids(test_environment(1, created), orders(), id::static_lease(32));
    for (int i = 0; i < 7; ++i) CHECK(ids.next().value() < wanted);
    CHECK(ids.next().value() == wanted);

    id::snowflake_generator on_this_machine(orders{}, id::static_lease(32), no_mark());
    CHECK(wanted < on_this_machine.next().value());
}

TEST_CASE("a configured epoch is set once, before its use") {
    id::configured_epoch epoch;
    CHECK(epoch.set(sys_milliseconds(milliseconds(-1))).error() == id::id_errc::before_epoch);
    CHECK(epoch.set(std::chrono::sys_seconds::max()).error() == id::id_errc::time_exhausted);
    const auto read = [&]() -> sys_milliseconds { return epoch; };
    CHECK(test::has_substring(test::broken_precondition(read), "call epoch.set()"));

    CHECK(epoch.set(year_2015).has_value());
    CHECK(epoch.set(year_2015).has_value());
    CHECK(read() == year_2015);
    const auto change = [&] { epoch.set(year_2015 + milliseconds(1)).value(); };
    CHECK(test::has_substring(test::broken_precondition(change), "never changes"));
}

// This pins a documented limit: an id does not hold its epoch.
TEST_CASE("a later epoch repeats the ids of an earlier one") {
    REQUIRE(moved_orders::epoch.set(year_2015 + milliseconds(500)).has_value());
    const sys_milliseconds first_run = year_2015 + milliseconds(1000);
    id::snowflake_generator before(test_environment(1, first_run), id::layouts::discord(),
                                   id::static_lease(3));
    id::snowflake_generator after(test_environment(1, first_run + milliseconds(500)),
                                  moved_orders(), id::static_lease(3));
    CHECK(before.next().value().value() == after.next().value().value());
}
