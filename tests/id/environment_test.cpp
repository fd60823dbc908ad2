// SPDX-License-Identifier: BSL-1.0

// Each generator in a test_environment, also within an any_environment.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/generate_at.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours, std::chrono::seconds;

namespace {

constexpr id::clock_policy patient{.regression = id::on_regression::wait, .max_wait = hours(2)};

void check_waits_out_a_step(const test_environment& env, auto& ids) {
    env.advance(seconds(1));
    const auto before = ids.next().value();
    CHECK((before.timestamp() == env.wall_clock().now()));
    const auto stepped_at = env.now();
    env.step_wall_clock(-hours(1));
    CHECK(before < ids.next().value());
    CHECK(env.now() - stepped_at == hours(1));
}

std::vector<std::string> two_of_each_kind(const environment auto& env) {
    std::vector<std::string> texts;
    for (int i = 0; i < 2; ++i) {
        texts.push_back(id::ulid_generator(env).next().value().to_string());
        texts.push_back(id::uuid_v7_generator(env).next().value().to_string());
        texts.push_back(id::generate_uuid_v4(env).value().to_string());
        texts.push_back(id::generate_ulid_at(env, env.wall_clock().now()).value().to_string());
        texts.push_back(id::generate_uuid_v7_at(env, env.wall_clock().now()).value().to_string());
    }
    return texts;
}

/// A class that is no template.
struct id_service {
    any_environment env;
    id::ulid_generator<any_environment> ulids{env, {.clock = patient}};
    id::uuid_v7_generator<any_environment> uuids{env, {.clock = patient}};
    id::snowflake_generator<id::layouts::twitter, any_environment> snowflakes{
        env, id::layouts::twitter(), id::static_lease(3), no_mark(), {.clock = patient}};
};

struct reseeded_environment : system_environment {
    std::shared_ptr<int> reseeds = std::make_shared<int>(0);
    void reseed() const { ++*reseeds; }
};

}  // namespace

TEST_CASE("generators read the clock of an environment, and wait in its time") {
    const test_environment env(1);
    id::ulid_generator ulids(env, {.clock = patient});
    check_waits_out_a_step(env, ulids);
    id::uuid_v7_generator uuids(env, {.clock = patient});
    check_waits_out_a_step(env, uuids);
    id::snowflake_generator snowflakes(env, id::layouts::twitter(), id::static_lease(3), no_mark(),
                                       {.clock = patient});
    check_waits_out_a_step(env, snowflakes);
}

TEST_CASE("the ids of one environment differ, and its seed repeats them") {
    const auto texts = two_of_each_kind(test_environment(1));
    CHECK(texts == two_of_each_kind(test_environment(1)));
    std::set<std::string> distinct(texts.begin(), texts.end());
    for (const auto& text : two_of_each_kind(test_environment(2))) distinct.insert(text);
    CHECK(distinct.size() == 20);
}

TEST_CASE("a restarted generator in an environment finds the mark of the last one") {
    const test_environment env(1);
    memory_mark mark;
    const auto run = [&] {
        id::snowflake_generator ids(env, id::layouts::twitter(), id::static_lease(3), mark);
        return ids.next().value();
    };
    const auto first = run();
    CHECK(first < run());
}

TEST_CASE("the members of a plain class run on a test's time, and give the ids of its seed") {
    const test_environment env(1);
    id_service service{env};
    check_waits_out_a_step(env, service.ulids);
    check_waits_out_a_step(env, service.uuids);
    check_waits_out_a_step(env, service.snowflakes);
    CHECK(two_of_each_kind(any_environment(test_environment(1))) ==
          two_of_each_kind(test_environment(1)));
}

TEST_CASE("the same members run on the machine by default") {
    id_service service{};
    const auto is_of_now = [](auto& ids) {
        const std::optional<sys_milliseconds> made = ids.next().value().timestamp();
        return std::chrono::abs(made.value() - system_clock::now()) < hours(1);
    };
    CHECK(is_of_now(service.ulids));
    CHECK(is_of_now(service.uuids));
    CHECK(is_of_now(service.snowflakes));
    CHECK(two_of_each_kind(service.env) != two_of_each_kind(service.env));
}

TEST_CASE("the reseed of a generator reaches the environment within an any_environment") {
    const reseeded_environment env;
    id_service service{env};
    service.ulids.reseed();
    service.uuids.reseed();
    CHECK(*env.reseeds == 2);
}

TEST_CASE("generators on a filter take their entropy and their waits from its environment") {
    using filter = filtered_clock<any_environment>;
    const auto first_ids = [](std::uint64_t seed) {
        filter clock{test_environment(seed)};
        const auto ulid = id::ulid_generator<filter&>({}, clock).next().value();
        return std::pair(ulid, id::uuid_v7_generator<filter&>({}, clock).next().value());
    };
    CHECK(first_ids(1) == first_ids(1));
    CHECK(first_ids(1) != first_ids(2));

    const test_environment env(1);
    filter clock(env);
    id::snowflake_generator<id::layouts::twitter, filter&> ids(id::static_lease(3), {}, clock,
                                                               no_mark());
    for (int i = 0; i <= 4096; ++i) REQUIRE(ids.next().has_value());
    CHECK(env.elapsed() == std::chrono::milliseconds(1));
}

TEST_CASE("a generator whose clock is behind makes no id before its lease begins") {
    const auto check_with = [](auto&& mark) {
        test_environment env(1);
        const wall_time begin = env.wall_clock().now() + seconds(3) + std::chrono::microseconds(1);
        id::renewable_lease lease({.worker = 3, .fencing_token = 1, .from = begin});
        id::snowflake_generator ids(env, id::layouts::twitter{}, lease, mark);
        const auto first = ids.next().value();
        CHECK((first.timestamp() == std::chrono::ceil<std::chrono::milliseconds>(begin)));

        lease.replace({.worker = 3, .fencing_token = 2, .from = begin + hours(1)});
        ids.adopt().value();
        CHECK(ids.next().error().code == id::id_errc::clock_regressed);
        env.advance(hours(1));
        const auto second = ids.next().value();
        CHECK((second.timestamp() >= begin + hours(1)));
        return second;
    };
    check_with(no_mark());
    memory_mark mark;
    const auto last = check_with(mark);
    CHECK((mark.load().value() > last.timestamp()));
}
