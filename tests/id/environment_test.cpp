// SPDX-License-Identifier: BSL-1.0

// Each generator in a test_environment.

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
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

std::vector<std::string> two_of_each_kind(const test_environment& env) {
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
