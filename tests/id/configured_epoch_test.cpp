// SPDX-License-Identifier: BSL-1.0
#include <chrono>

#include <coterie/core/clock.hpp>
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

    id::snowflake_generator<orders> on_this_machine(id::static_lease(32));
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
