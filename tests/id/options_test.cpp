// SPDX-License-Identifier: BSL-1.0

// The default options, and each option set alone, where the clock steps back or a unit of time is full.

#include <chrono>
#include <cstdint>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/monotonic_options.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/clocks.hpp"

using namespace coterie;
using coterie::id::id_errc;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

using moving_sleeper = manual_sleeper<manual_clock>;
using ulids = id::ulid_generator<manual_clock&, os_entropy, moving_sleeper>;
using uuids = id::uuid_v7_generator<manual_clock&, os_entropy, moving_sleeper>;
using snowflakes =
    id::snowflake_generator<id::layouts::js_safe53, manual_clock&, const id::renewable_lease&,
                            memory_mark&, moving_sleeper>;

/// Returns a letter for the next id after steps back by 0.5 s, 5 s and an hour: y for an id, r for clock_regressed.
template <class Generator>
std::string after_steps(Generator& ids, manual_clock& clock) {
    std::string outcomes;
    for (const int step : {500, 5'000, 3'600'000}) {
        clock.advance(seconds(1));
        const auto last = ids.next().value();
        clock.step_back(milliseconds(step));
        auto made = ids.next();
        outcomes += made.has_value() ? 'y' : 'r';
        if (!made.has_value()) {
            REQUIRE(made.error().code == id_errc::clock_regressed);
            clock.advance(made.error().retry_after);
            made = ids.next();
        }
        CHECK(last < made.value());
        clock.advance(milliseconds(step));
    }
    return outcomes;
}

template <class Generator, class Options>
std::string stepped(const Options& options) {
    CHECK(options.find_bad() == nullptr);
    manual_clock clock(test::some_day);
    Generator ids(options, clock, {}, moving_sleeper(clock));
    return after_steps(ids, clock);
}

/// Adds to `after_steps`: y if 300 ids come at once, else x; then y if a restart gives an id, else r.
std::string troubled(const id::snowflake_options& options) {
    CHECK(options.find_bad() == nullptr);
    manual_clock clock(test::some_day);
    const id::renewable_lease lease({.worker = 3, .expires = clock.now() + std::chrono::hours(24)});
    memory_mark mark;
    snowflakes ids(lease, options, clock, mark, moving_sleeper(clock));
    std::string outcomes = after_steps(ids, clock);

    auto made = ids.next();
    for (int i = 0; i < 300 && made.has_value(); ++i) made = ids.next();
    outcomes += made.has_value()                                   ? 'y'
                : made.error().code == id_errc::sequence_exhausted ? 'x'
                                                                   : '?';

    made = snowflakes(lease, options, clock, mark, moving_sleeper(clock)).next();
    outcomes += made.has_value() ? 'y' : made.error().code == id_errc::clock_regressed ? 'r' : '?';

    clock.set(lease.current().expires);
    CHECK(ids.next().error().code == id_errc::lease_expired);
    return outcomes;
}

template <class Enum>
constexpr Enum unknown() {
    return static_cast<Enum>(std::uint8_t{9});
}

}  // namespace

TEST_CASE("each member of a clock policy works alone, in each generator") {
    const auto check = [](const id::clock_policy& policy, const std::string& wanted) {
        CHECK(stepped<ulids>(id::ulid_options{.clock = policy}) == wanted.substr(0, 3));
        CHECK(stepped<uuids>(id::uuid_v7_options{.clock = policy}) == wanted.substr(0, 3));
        CHECK(troubled({.clock = policy}) == wanted);
    };
    check({}, "yyryy");
    check({.regression = id::on_regression::wait}, "yrryy");
    check({.regression = id::on_regression::fail}, "rrryr");
    check({.tolerance = seconds(2)}, "yrryy");
    check({.tolerance = no_limit}, "yyyyy");
    check({.tolerance = seconds(-2)}, "rrryr");
    check({.exhaustion = id::on_exhaustion::fail}, "yyrxy");
    check({.exhaustion = id::on_exhaustion::borrow}, "yyryy");
    check({.max_borrow = seconds(1)}, "yyryy");
    check({.max_borrow = seconds(-2)}, "yyryy");
    check({.exhaustion = id::on_exhaustion::borrow, .max_borrow = no_limit}, "yyyyy");
    check({.regression = id::on_regression::wait, .max_wait = no_limit}, "yyyyy");
    check({.max_wait = {}}, "yyrxy");
    check({.max_wait = seconds(-2)}, "yyrxy");
}

TEST_CASE("each other option of a generator works alone") {
    constexpr auto one = id::tail_increment::one;
    CHECK(stepped<ulids>(id::ulid_options{.increment = one}) == "yyr");
    CHECK(stepped<ulids>(id::ulid_options{.headroom = false}) == "yyr");
    CHECK(stepped<uuids>(id::uuid_v7_options{.increment = one}) == "yyr");
    CHECK(stepped<uuids>(id::uuid_v7_options{.headroom = false}) == "yyr");
    for (const auto method :
         {id::uuid_v7_method::fixed_length_counter, id::uuid_v7_method::increased_clock_precision})
        CHECK(stepped<uuids>(id::uuid_v7_options{.method = method}) == "yyr");
    CHECK(troubled({.start = id::sequence_start::carry_over}) == "yyryy");
    CHECK(troubled({.start = id::sequence_start::random}) == "yyryy");
    CHECK(troubled({.start_key = 7}) == "yyryy");
    CHECK(troubled({.lease_margin = {}}) == "yyryy");
    CHECK(troubled({.lease_margin = seconds(-2)}) == "yyryy");
    CHECK(troubled({.mark_ahead = {}}) == "yyryy");
    CHECK(troubled({.mark_ahead = seconds(-2)}) == "yyryy");
    CHECK(troubled({.mark_ahead = seconds(60)}) == "yyryr");
}

TEST_CASE("a generator refuses a bad option by its name, before the first id") {
    manual_clock clock(test::some_day);
    const auto of_ulids = [&clock](const id::ulid_options& options) {
        return test::broken_precondition(
            [&] { const ulids ids(options, clock, {}, moving_sleeper(clock)); });
    };
    const auto of_uuids = [&clock](const id::uuid_v7_options& options) {
        return test::broken_precondition(
            [&] { const uuids ids(options, clock, {}, moving_sleeper(clock)); });
    };
    const auto of_snowflakes = [&clock](const id::snowflake_options& options) {
        const id::renewable_lease lease({});
        memory_mark mark;
        return test::broken_precondition(
            [&] { const snowflakes ids(lease, options, clock, mark, moving_sleeper(clock)); });
    };
    const auto check = [&](const id::clock_policy& policy, const char* name) {
        const std::string message = policy.find_bad();
        CHECK(message.starts_with(name));
        CHECK(of_ulids({.clock = policy}) == message);
        CHECK(of_uuids({.clock = policy}) == message);
        CHECK(of_snowflakes({.clock = policy}) == message);
    };
    check({.regression = unknown<id::on_regression>()}, "regression: expected");
    check({.exhaustion = unknown<id::on_exhaustion>()}, "exhaustion: expected");
    CHECK(of_ulids({.increment = unknown<id::tail_increment>()}).starts_with("increment: "));
    CHECK(of_uuids({.increment = unknown<id::tail_increment>()}).starts_with("increment: "));
    CHECK(of_uuids({.method = unknown<id::uuid_v7_method>()}).starts_with("method: "));
    CHECK(of_snowflakes({.start = unknown<id::sequence_start>()}).starts_with("start: "));
    CHECK(
        of_snowflakes({.mark_ahead = no_limit}).starts_with("mark_ahead: expected a finite time"));
}

TEST_CASE("only a lease without an end leaves a margin without a limit") {
    manual_clock clock(test::some_day);
    id::renewable_lease lease({.expires = clock.now() + std::chrono::hours(24)});
    memory_mark mark;
    snowflakes ids(lease, {.lease_margin = no_limit}, clock, mark, moving_sleeper(clock));
    CHECK(ids.next().error().code == id_errc::lease_expired);
    lease.renew(no_limit);
    CHECK(ids.next().has_value());
}

TEST_CASE("a lease refuses an overflowed end") {
    const id::worker_lease overflowed{.expires = wall_time(seconds(-1))};
    id::renewable_lease lease({});
    CHECK(test::broken_precondition([&] { lease.replace(overflowed); }) == overflowed.find_bad());
    CHECK(test::broken_precondition([&] { lease.renew(overflowed.expires); }) ==
          overflowed.find_bad());
}
