// SPDX-License-Identifier: BSL-1.0
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <thread>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/test_environment.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours, std::chrono::seconds;

static_assert(monotonic_clock<test_environment> && entropy_source<test_environment>);
static_assert(sleeper<test_environment> && sleeper<test_environment, wall_time>);
static_assert(random_bit_generator<test_environment> &&
              wall_clock<environment_clock<test_environment>>);
static_assert(sleeper_fits<test_environment, environment_clock<test_environment>>);
static_assert(!sleeper_fits<blocking_sleeper, test_environment>);

TEST_CASE("an environment advances both clocks, and steps the wall clock alone") {
    const wall_time start(hours(1000));
    const test_environment env(1, start);
    const auto wall = env.wall_clock();

    env.advance(seconds(10));
    CHECK(wall.now() == start + seconds(10));
    env.step_wall_clock(seconds(-30));
    CHECK(wall.now() == start - seconds(20));
    env.step_wall_clock(seconds(5));
    CHECK(env.elapsed() == seconds(10));

    CHECK(env.sleep_until(start));
    CHECK(env.elapsed() == seconds(25));
    CHECK(env.sleep_until(steady_time(seconds(26))));
    CHECK(env.sleep_for(seconds(2)));
    CHECK(env.sleep_until(steady_time::min()));
    CHECK(env.sleep_for(seconds(-2)));
    CHECK(env.elapsed() == seconds(28));
    CHECK(wall.now() == start + seconds(3));
    CHECK(test::broken_precondition([&] {
              env.advance(seconds(-2));
          }).ends_with("step_wall_clock\""));
}

TEST_CASE("the clocks of an environment never wrap") {
    const test_environment env(1);
    env.step_wall_clock(hours::min());
    env.step_wall_clock(hours::min());
    CHECK(env.wall_clock().now() == wall_time::min());
    CHECK(env.sleep_until(wall_time::max()));
    env.advance(hours::max());
    CHECK(env.wall_clock().now() == wall_time::max());
    CHECK(env.now() == steady_time::max());
}

TEST_CASE("a clock outlives its environment") {
    const auto wall = test_environment(1).wall_clock();
    CHECK(wall.now() == wall_time(seconds(1'767'225'600)));
}

TEST_CASE("a filtered clock reads both clocks of an environment") {
    const test_environment env(1);
    filtered_clock clock(env, {.patience = seconds(5)});
    const wall_time start = clock.now();
    env.step_wall_clock(hours(1));
    CHECK(clock.now() == start);
    env.advance(seconds(5));
    CHECK(clock.now() == start + hours(1) + seconds(5));
}

TEST_CASE("threads with copies of an environment share its time and its streams", "[concurrent]") {
    constexpr int rounds = 2000;
    const test_environment env(7);
    const wall_time start = env.wall_clock().now();
    struct draws {
        std::multiset<std::uint64_t> numbers;
        std::multiset<std::array<std::byte, 8>> words;
    };
    const auto draw = [](draws& into, auto& random, auto& entropy) {
        into.numbers.insert(random());
        std::array<std::byte, 8> word{};
        if (entropy.fill(word).has_value()) into.words.insert(word);
    };
    const auto work = [env, draw](draws& into) {
        for (int i = 0; i < rounds; ++i) {
            draw(into, env, env);
            env.advance(seconds(3));
            env.step_wall_clock(seconds(-1));
            env.sleep_until(env.now());
        }
    };
    draws mine;
    draws theirs;
    std::thread other([work, &theirs] { work(theirs); });
    work(mine);
    other.join();
    mine.numbers.merge(theirs.numbers);
    mine.words.merge(theirs.words);

    draws wanted;
    rng random(7);
    seeded_entropy entropy(7);
    for (int i = 0; i < 2 * rounds; ++i) draw(wanted, random, entropy);
    CHECK((mine.numbers == wanted.numbers));
    CHECK((mine.words == wanted.words));
    CHECK(env.elapsed() == 2 * rounds * seconds(3));
    CHECK(env.wall_clock().now() == start + 2 * rounds * seconds(2));
}
