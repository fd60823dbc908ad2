// SPDX-License-Identifier: BSL-1.0

// The constructor of snowflake_generator that deduces its template arguments from a layout, a lease and a mark.

#include <chrono>
#include <type_traits>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>

#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

// Generators of one layout share their sequence, so no other test file may use this one.
struct deduced_layout : id::layouts::twitter {};

template <class Lease, class Mark>
using generator_of = id::snowflake_generator<deduced_layout, system_clock, Lease, Mark>;

template <class Mark>
constexpr bool is_made_by_braces = requires(void (*take)(Mark)) { take({}); };

}  // namespace

TEST_CASE("a deduced generator starts after its file mark, and writes the next one") {
    const test::temporary_folder folder;
    const auto mark = adapt::file_mark::create((folder.path() / "3.mark").string()).value();
    const auto earlier_run = std::chrono::floor<std::chrono::milliseconds>(
        system_clock::now() + std::chrono::minutes(10));
    REQUIRE(mark.store(earlier_run).has_value());

    const id::static_lease lease(3);
    id::snowflake_generator ids(deduced_layout{}, lease, mark,
                                {.clock = {.tolerance = std::chrono::hours(1)}});
    STATIC_REQUIRE(std::is_same_v<decltype(ids), generator_of<id::static_lease, adapt::file_mark>>);
    const auto first = ids.next().value();
    CHECK(first.node() == 3);
    CHECK(first.timestamp() >= earlier_run);
    CHECK(mark.load().value() > first.timestamp());
}

TEST_CASE("a deduced generator makes no ids if its file mark is missing") {
    const test::temporary_folder folder;
    id::snowflake_generator ids(deduced_layout{}, id::static_lease(4),
                                adapt::file_mark((folder.path() / "4.mark").string()));
    STATIC_REQUIRE(std::is_same_v<decltype(ids), generator_of<id::static_lease, adapt::file_mark>>);
    const auto made = ids.next();
    REQUIRE(!made.has_value());
    CHECK(made.error().code == id::id_errc::mark_failed);
}

TEST_CASE("a deduced generator shares a lease and a mark that hold state") {
    id::renewable_lease lease({.worker = 5, .expires = wall_time()});
    memory_mark mark;
    id::snowflake_generator ids(deduced_layout{}, lease, mark);
    STATIC_REQUIRE(std::is_same_v<decltype(ids), generator_of<id::renewable_lease&, memory_mark&>>);
    const auto expired = ids.next();
    REQUIRE(!expired.has_value());
    CHECK(expired.error().code == id::id_errc::lease_expired);

    lease.renew(system_clock::now() + std::chrono::hours(1));
    const auto made = ids.next().value();
    CHECK(made.node() == 5);
    CHECK(mark.load().value() > made.timestamp());
}

TEST_CASE("a clock before the layout is owned if it is a temporary, and shared otherwise") {
    filtered_clock named;
    const id::snowflake_generator sharing(named, deduced_layout{}, id::static_lease(5),
                                          memory_mark());
    const id::snowflake_generator owning(filtered_clock{}, deduced_layout{}, id::static_lease(6),
                                         memory_mark());
    STATIC_REQUIRE(std::is_same_v<decltype(sharing),
                                  const id::snowflake_generator<deduced_layout, filtered_clock<>&,
                                                                id::static_lease, memory_mark>>);
    STATIC_REQUIRE(std::is_same_v<decltype(owning),
                                  const id::snowflake_generator<deduced_layout, filtered_clock<>,
                                                                id::static_lease, memory_mark>>);
    STATIC_REQUIRE_FALSE(is_made_by_braces<no_mark>);
    STATIC_REQUIRE(is_made_by_braces<memory_mark>);
}

TEST_CASE("a filter keeps one wrong reading out of the mark") {
    test_environment env(1);
    memory_mark plain_mark;
    memory_mark filtered_mark;
    id::snowflake_generator plain(env, deduced_layout{}, id::static_lease(1), plain_mark);
    id::snowflake_generator filtered(filtered_clock{env}, deduced_layout{}, id::static_lease(2),
                                     filtered_mark);
    constexpr std::chrono::hours year(365 * 24);
    env.step_wall_clock(year);
    REQUIRE(plain.next().has_value());
    REQUIRE(filtered.next().has_value());
    env.step_wall_clock(-year);

    CHECK(plain_mark.load().value() > env.wall_now() + year);
    CHECK(plain.next().error().code == id::id_errc::clock_regressed);
    CHECK(filtered_mark.load().value() < env.wall_now() + std::chrono::seconds(2));
    CHECK(filtered.next().has_value());
}
