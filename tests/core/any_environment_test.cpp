// SPDX-License-Identifier: BSL-1.0

// The machine's environment, and the type that holds any.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/event_loop_environment.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/test_environment.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours, std::chrono::milliseconds;

namespace {

struct some_node;
using environment_of_node = event_loop_environment<some_node>;

static_assert(waiting_environment<system_environment> && waiting_environment<test_environment> &&
              waiting_environment<any_environment>);
static_assert(environment<environment_of_node> && !waiting_environment<environment_of_node>);
static_assert(!std::is_constructible_v<any_environment, environment_of_node>);
static_assert(!environment<steady_clock> && !environment<environment_clock<test_environment>>);
static_assert(std::is_empty_v<system_environment>);

/// The machine, with waits that are cancelled and a count of its reseeds.
struct own_environment : system_environment {
    std::shared_ptr<int> reseeds = std::make_shared<int>(0);

    static bool sleep_for(std::chrono::nanoseconds /*d*/) { return false; }
    static bool sleep_until(steady_time /*t*/) { return false; }
    void reseed() const { ++*reseeds; }
};

std::string bytes_of(const environment auto& env) {
    std::array<std::byte, 16> bytes{};
    env.fill(bytes).value();
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace

TEST_CASE("an any_environment is the machine by default") {
    for (const any_environment& env : {any_environment(), any_environment(system_environment())}) {
        CHECK_FALSE(env.is_simulated());
        const wall_time wall_before = system_clock::now();
        const steady_time before = steady_clock::now();
        CHECK(env.sleep_for(milliseconds(1)));
        CHECK(env.sleep_until(env.now() + milliseconds(1)));
        const steady_time after = env.now();
        CHECK(after >= before + milliseconds(2));
        CHECK(after <= steady_clock::now());
        CHECK(std::chrono::abs(env.wall_clock().now() - wall_before) < hours(1));
        CHECK(bytes_of(env) != bytes_of(env));
        CHECK(env() != env());
    }
}

TEST_CASE("an any_environment gives what its test_environment would, also after a move") {
    const test_environment twin(7);
    const test_environment held(7);
    any_environment first = held;
    // NOLINTBEGIN(bugprone-use-after-move,performance-move-const-arg): the move is the subject.
    const any_environment second = std::move(first);
    for (const any_environment& env : {first, second}) {
        CHECK(env.is_simulated());
        CHECK(bytes_of(env) == bytes_of(twin));
        CHECK(env() == twin());
        CHECK(env.sleep_for(hours(1)));
        CHECK(env.sleep_until(env.now() + hours(2)));
        twin.advance(hours(3));
        CHECK(env.now() == twin.now());
        CHECK(env.wall_now() == twin.wall_now());
    }
    // NOLINTEND(bugprone-use-after-move,performance-move-const-arg)
    CHECK(held.elapsed() == hours(6));
}

TEST_CASE("an any_environment forwards reseed and a cancelled wait") {
    const own_environment own;
    const any_environment env = own;
    env.reseed();
    CHECK(*own.reseeds == 1);
    CHECK_FALSE(env.sleep_for(hours(1)));
    CHECK_FALSE(env.sleep_until(steady_time::max()));
    CHECK_FALSE(env.is_simulated());
}

TEST_CASE("a filtered_clock takes both clocks from an any_environment") {
    const test_environment env(1);
    filtered_clock<any_environment> clock(env);
    const wall_time start = env.wall_now();
    env.step_wall_clock(hours(5));
    CHECK(clock.now() == start);
    env.advance(hours(1));
    CHECK(clock.now() == start + hours(6));
}

TEST_CASE("a child of fork shares no bytes and no jitter with its parent") {
    const any_environment env;
    (void)bytes_of(env);  // The parent has bytes ready.
    const auto draw = [&] {
        const std::string bytes = bytes_of(env);
        return bytes + std::to_string(env());
    };
    const auto child = test::in_child([&](int descriptor) {
        const std::string drawn = draw();
        test::write_all(descriptor, drawn.data(), drawn.size());
    });
    const std::string of_parent = draw();
    REQUIRE(child.output.size() > 16);
    CHECK(child.output.substr(0, 16) != of_parent.substr(0, 16));
    CHECK(child.output.substr(16) != of_parent.substr(16));
}

TEST_CASE("threads share the machine's environment while one reseeds it", "[concurrent]") {
    const any_environment env;
    std::array<std::vector<std::uint64_t>, 3> drawn;
    std::vector<std::thread> threads;
    threads.reserve(drawn.size());
    for (auto& mine : drawn) {
        threads.emplace_back([&env, &mine] {
            for (int i = 0; i < 1000; ++i) {
                mine.push_back(env());
                if (i % 100 == 0) env.reseed();
            }
        });
    }
    for (auto& thread : threads) thread.join();
    std::set<std::uint64_t> distinct;
    for (const auto& mine : drawn) distinct.insert(mine.begin(), mine.end());
    CHECK(distinct.size() == 3000);
}
