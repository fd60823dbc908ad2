// SPDX-License-Identifier: BSL-1.0

// Several generators of one worker id in one process. Each case has a layout of its own, because the process remembers
// the last id of each layout.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ratio>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layout.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/clocks.hpp"

using namespace coterie;
using coterie::id::id_errc;
using coterie::id::snowflake_generator;
using coterie::id::static_lease;

namespace {

/// A layout whose present unit of time lasts for a century, so that no case depends on how fast it runs.
template <int Case, unsigned NodeBits = 10>
struct century {
    static constexpr std::string_view name = "century";
    using unit = std::chrono::duration<std::int64_t, std::ratio<3'155'695'200>>;
    static constexpr sys_milliseconds epoch{};
    static constexpr std::array fields{id::field::timestamp(8), id::field::node("worker", NodeBits),
                                       id::field::sequence(16)};
};

/// A layout whose unit of time lasts for many starts of a process.
struct twentieths : id::layouts::sonyflake_v2 {
    using unit = std::chrono::duration<std::int64_t, std::ratio<1, 20>>;
};

/// Returns the first id of worker 3 in a new process, as text.
template <class Generator, class... Clock>
std::string first_id_in_child(Clock&... clock) {
    const auto child = test::in_child([&](int descriptor) {
        const auto made = Generator(static_lease(3), {}, {clock...}, no_mark()).try_next();
        const std::string text = made.has_value() ? made->to_string() : "";
        test::write_all(descriptor, text.data(), text.size());
    });
    REQUIRE_FALSE(child.output.empty());
    return child.output;
}

template <int Case>
struct twitter_of : id::layouts::twitter {};

template <class Id>
bool all_grow(const std::vector<Id>& made) {
    return std::ranges::is_sorted(made) && std::ranges::adjacent_find(made) == made.end();
}

static_assert(!std::is_copy_constructible_v<snowflake_generator<id::layouts::twitter>> &&
              !std::is_move_constructible_v<snowflake_generator<id::layouts::twitter>> &&
              !std::is_move_assignable_v<snowflake_generator<id::layouts::twitter>>);

}  // namespace

TEST_CASE("a Snowflake generator for each request goes on where the last one stopped") {
    using layout = twitter_of<1>;
    for (const auto start :
         {id::sequence_start::zero, id::sequence_start::carry_over, id::sequence_start::random}) {
        std::vector<id::snowflake<layout>> made;
        made.reserve(1000);
        for (int i = 0; i < 1000; ++i)
            made.push_back(
                snowflake_generator<layout>(static_lease(3), {.start = start}, {}, no_mark())
                    .next()
                    .value());
        CHECK(all_grow(made));
    }
}

TEST_CASE("live generators of one worker share a sequence, on each clock of the machine") {
    using layout = century<1>;
    system_clock lent;
    snowflake_generator<layout> plain(static_lease(3), {}, {}, no_mark()),
        other_worker(static_lease(4), {}, {}, no_mark());
    snowflake_generator<layout, coarse_clock> coarse(static_lease(3), {}, {}, no_mark());
    snowflake_generator<layout, std::chrono::system_clock> standard(static_lease(3), {}, {},
                                                                    no_mark());
    snowflake_generator<layout, system_clock&> borrowed(static_lease(3), {}, lent, no_mark());
    CHECK(plain.try_next().value().sequence() == 0);
    CHECK(coarse.try_next().value().sequence() == 1);
    CHECK(standard.try_next().value().sequence() == 2);
    auto block = plain.reserve(10).value();
    CHECK(borrowed.try_next().value().sequence() == 13);
    CHECK(block.next()->sequence() == 3);
    CHECK(other_worker.try_next().value().sequence() == 0);
    REQUIRE(other_worker.adopt(static_lease(3)).has_value());
    CHECK(other_worker.try_next().value().sequence() == 14);
    CHECK(plain.try_next().value().sequence() == 15);
}

TEST_CASE("a filtered_clock over the machine's clock shares the sequence too") {
    using layout = century<7>;
    filtered_clock lent;
    filtered_clock<coarse_clock> coarse_lent;
    snowflake_generator<layout> plain(static_lease(3), {}, {}, no_mark());
    snowflake_generator<layout, filtered_clock<>&> borrowed(static_lease(3), {}, lent, no_mark());
    snowflake_generator<layout, filtered_clock<coarse_clock>&> coarse(static_lease(3), {},
                                                                      coarse_lent, no_mark());
    CHECK(plain.try_next().value().sequence() == 0);
    CHECK(borrowed.try_next().value().sequence() == 1);
    CHECK(coarse.try_next().value().sequence() == 2);

    manual_clock wall(system_clock::now());
    filtered_clock<manual_clock&> of_test({}, wall);
    snowflake_generator<layout, filtered_clock<manual_clock&>&> alone(static_lease(3), {}, of_test,
                                                                      no_mark());
    CHECK(alone.try_next().value().sequence() == 0);

    manual_steady_clock steady;
    using movable_filter = filtered_clock<system_clock, manual_steady_clock&>;
    movable_filter movable({}, {}, steady);
    snowflake_generator<layout, movable_filter&> also_alone(static_lease(3), {}, movable,
                                                            no_mark());
    CHECK(also_alone.try_next().value().sequence() == 0);
}

TEST_CASE("generators share the sequence through the machine's environment, and not a test's") {
    using layout = century<8>;
    using erased_filter = filtered_clock<any_environment>;
    const auto first_in = [](const auto& env) {
        return snowflake_generator(env, layout(), static_lease(3), no_mark())
            .try_next()
            .value()
            .sequence();
    };
    const auto first_filtered_in = [](const any_environment& env) {
        erased_filter clock(env);
        snowflake_generator<layout, erased_filter&> ids(static_lease(3), {}, clock, no_mark());
        return ids.try_next().value().sequence();
    };
    struct own_environment : system_environment {};

    CHECK(snowflake_generator<layout>(static_lease(3), {}, {}, no_mark())
              .try_next()
              .value()
              .sequence() == 0);
    CHECK(first_in(system_environment()) == 1);
    CHECK(first_in(any_environment()) == 2);
    CHECK(first_in(any_environment(own_environment())) == 3);
    CHECK(first_filtered_in({}) == 4);
    snowflake_generator<layout, environment_clock<any_environment>> on_its_clock(
        static_lease(3), {}, any_environment().wall_clock(), no_mark());
    CHECK(on_its_clock.try_next().value().sequence() == 5);

    const test_environment simulated(1);
    CHECK(first_in(simulated) == 0);
    CHECK(first_in(any_environment(simulated)) == 0);
    CHECK(first_filtered_in(simulated) == 0);
}

TEST_CASE("a generator in an any_environment stops in a child, and outwaits an earlier process") {
    const any_environment env;
    snowflake_generator inherited(env, twentieths(), static_lease(4), no_mark());
    const auto child = test::in_child([&](int descriptor) {
        test::write_all(descriptor, inherited.next().error().code == id_errc::forked ? "y" : "n",
                        1);
    });
    CHECK(child.output == "y");

    using erased_filter = filtered_clock<any_environment>;
    erased_filter filtered(env);
    std::set<std::string> made;
    for (int start = 0; start < 2; ++start) {
        made.insert(first_id_in_child<snowflake_generator<twentieths, any_environment>>(env));
        made.insert(first_id_in_child<snowflake_generator<twentieths, erased_filter&>>(filtered));
    }
    CHECK(made.size() == 4);
}

TEST_CASE("each worker id has a sequence of its own, and a wide one repeats no id") {
    for (std::uint64_t worker = 0; worker < 1024; ++worker)
        REQUIRE(snowflake_generator<century<2>>(static_lease(worker), {}, {}, no_mark())
                    .next()
                    ->sequence() == 0);
    using wide = century<2, 40>;
    std::set<id::snowflake<wide>> made;
    for (std::uint64_t i = 0; i < 200; ++i)
        made.insert(snowflake_generator<wide>(static_lease(i % 100 << 32), {}, {}, no_mark())
                        .next()
                        .value());
    CHECK(made.size() == 200);
}

TEST_CASE("a generator checks its own lease and mark in a unit that another one began") {
    using layout = century<3>;
    snowflake_generator<layout> first(static_lease(3), {}, {}, no_mark());
    REQUIRE(first.next().has_value());

    const id::renewable_lease ended({.worker = 3, .expires = system_clock::now()});
    snowflake_generator<layout, system_clock, const id::renewable_lease&> late(ended, {}, {},
                                                                               no_mark());
    CHECK(late.next().error().code == id_errc::lease_expired);

    memory_mark mark;
    snowflake_generator<layout, system_clock, static_lease, memory_mark&> marked(static_lease(3),
                                                                                 {}, {}, mark);
    const auto made = marked.next().value();
    CHECK(made.timestamp() < mark.load().value());
}

TEST_CASE("a new generator follows one that ran ahead of the clock, as its policy allows") {
    using layout = twitter_of<2>;
    const auto ahead_by = [](std::chrono::hours ahead, const id::clock_policy& policy) {
        memory_mark mark;
        const auto now =
            std::chrono::time_point_cast<std::chrono::milliseconds>(system_clock::now());
        REQUIRE(mark.store(now + ahead).has_value());
        return snowflake_generator<layout, system_clock, static_lease, memory_mark&>(
                   static_lease(3), {.clock = policy}, {}, mark)
            .next();
    };
    // A mark that allowed no id stops no other generator.
    CHECK(ahead_by(std::chrono::hours(5), {}).error().code == id_errc::clock_regressed);
    CHECK(snowflake_generator<layout>(static_lease(3), {}, {}, no_mark()).next().has_value());

    const id::clock_policy patient{.tolerance = std::chrono::hours(2)};
    const auto last = ahead_by(std::chrono::hours(1), patient).value();
    CHECK(snowflake_generator<layout>(static_lease(3), {.clock = patient}, {}, no_mark())
              .next()
              ->value() == last.value() + 1);
    CHECK(snowflake_generator<layout>(static_lease(3), {}, {}, no_mark()).next().error().code ==
          id_errc::clock_regressed);
}

TEST_CASE("a new generator in a child process goes on after the ids from before the fork") {
    using generator = snowflake_generator<century<4>>;
    REQUIRE(generator(static_lease(3), {}, {}, no_mark()).next().value().sequence() == 0);
    const auto child = test::in_child([](int descriptor) {
        test::write_all(
            descriptor,
            generator(static_lease(3), {}, {}, no_mark()).next()->sequence() == 1 ? "y" : "n", 1);
    });
    CHECK(child.output == "y");
}

TEST_CASE("a process that restarts within one time unit repeats no id, also without a mark") {
    // A child inherits the state of a parent that has had a generator of this layout.
    REQUIRE(
        snowflake_generator<twentieths>(static_lease(4), {}, {}, no_mark()).try_next().has_value());
    std::set<std::string> made;
    filtered_clock filtered;
    for (int start = 0; start < 3; ++start) {
        made.insert(first_id_in_child<snowflake_generator<twentieths>>());
        made.insert(first_id_in_child<snowflake_generator<twentieths, coarse_clock>>());
        made.insert(
            first_id_in_child<snowflake_generator<twentieths, filtered_clock<>&>>(filtered));
    }
    CHECK(made.size() == 9);
}

// This pins a documented limit: neither process can see the other.
TEST_CASE("a parent and a child that take the same worker id after the fork repeat ids") {
    using generator = snowflake_generator<century<6>>;
    const std::string of_child = first_id_in_child<generator>();
    CHECK(generator(static_lease(3), {}, {}, no_mark()).next().value().to_string() == of_child);
}

TEST_CASE("generators on an injected clock are independent of all others") {
    using layout = century<5>;
    snowflake_generator<layout> real(static_lease(3), {}, {}, no_mark());
    REQUIRE(real.next().value().sequence() == 0);
    manual_clock clock(system_clock::now());
    snowflake_generator<layout, manual_clock&> a(static_lease(3), {}, clock, no_mark());
    snowflake_generator<layout, manual_clock&> b(static_lease(3), {}, clock, no_mark());
    CHECK(a.next().value().sequence() == 0);
    CHECK(a.next().value().sequence() == 1);
    CHECK(b.next().value().sequence() == 0);
    CHECK(real.next().value().sequence() == 1);
}

TEST_CASE("threads with generators of one worker repeat no id", "[concurrent]") {
    using layout = twitter_of<3>;
    constexpr std::size_t threads = 4, requests = 200, each = 20;
    std::vector<std::vector<id::snowflake<layout>>> made(threads);
    {
        std::vector<std::jthread> running;
        running.reserve(threads);
        for (auto& mine : made) {
            running.emplace_back([&mine] {
                snowflake_generator<layout> kept(static_lease(3), {}, {}, no_mark());
                for (std::size_t i = 0; i < requests; ++i) {
                    snowflake_generator<layout> brief(static_lease(3), {}, {}, no_mark());
                    for (std::size_t n = 0; n < each; ++n)
                        mine.push_back((n % 2 == 0 ? brief : kept).next().value());
                }
            });
        }
    }
    std::set<id::snowflake<layout>> all;
    for (const auto& mine : made) {
        CHECK(all_grow(mine));
        all.insert(mine.begin(), mine.end());
    }
    CHECK(all.size() == threads * requests * each);
}

TEST_CASE("ULID and UUID generators for each request, and moved ones, repeat no id") {
    manual_clock frozen(test::some_day);
    std::set<id::ulid> ulids;
    std::set<id::uuid> uuids;
    for (int i = 0; i < 200; ++i) {
        id::ulid_generator<manual_clock&> first({}, frozen);
        ulids.insert(first.next().value());
        auto second = std::move(first);
        ulids.insert(second.next().value());
        uuids.insert(id::uuid_v7_generator<manual_clock&>({}, frozen).next().value());
    }
    CHECK(ulids.size() == 400);
    CHECK(uuids.size() == 200);
}
