// SPDX-License-Identifier: BSL-1.0

// A user's tests, compiled once for GoogleTest and once for Catch2. Most fail or crash on purpose.
// frameworks_test.py runs each as a process, and reads its output.

#include <signal.h>

#include <barrier>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>

#include <coterie/core/random.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/test.hpp>

// The framework comes after the library, which must still detect it. support/catch.hpp would replace Catch2's macros.
#ifdef WITH_GOOGLETEST
#include <gtest/gtest.h>
#define CASE(name) TEST(sim, name)
#define CHECK EXPECT_TRUE
#define REQUIRE ASSERT_TRUE
#else
#if __has_include(<catch2/catch_test_macros.hpp>)
#include <catch2/catch_test_macros.hpp>
#else
#include <catch2/catch.hpp>
#endif
#define CASE(name) TEST_CASE(#name)
#endif

namespace {

using namespace coterie;

void play_idle(sim::trial& run) {
    run.add_nodes([](sim::node&) {});
    run.play();
}

void fail_at_restart_from_seed_3(sim::trial& run) {
    std::cerr << "running seed " << run.world.seed() << '\n';
    int starts = 0;
    run.add_nodes([&](sim::node&) { ++starts; });
    run.play();
    run.expect(run.world.seed() < 3 || starts == 1, "restarted");
}

CASE(passes) {
    REQUIRE(sim::test({.nodes = 1, .seeds = {.count = 2}}, fail_at_restart_from_seed_3));
}
CASE(fails_check) { CHECK(sim::test({.nodes = 1}, fail_at_restart_from_seed_3)); }
CASE(fails_require) { REQUIRE(sim::test({.nodes = 1}, fail_at_restart_from_seed_3)); }

void check_seed(std::uint64_t seed) { CHECK(seed != 3); }
void require_seed(std::uint64_t seed) { REQUIRE(seed != 3); }

enum class place : std::uint8_t {
    body,
    handler
};

void assert_in(place where, void (*assertion)(std::uint64_t), unsigned threads = 1) {
    const auto body = [&](sim::trial& run) {
        if (where == place::body) assertion(run.world.seed());
        sim::network<int> net(run.world);
        run.add_nodes([&](sim::node& self) {
            net.on_message(self, [&](trace::node_id, int) {
                if (where == place::handler) assertion(run.world.seed());
            });
        });
        run.play([&](trace::node_id id, int number) { net.send(run.world.at(id), 0, number); });
    };
    CHECK(sim::test({.operations = 10, .seeds = {.count = 5}, .threads = threads}, body));
    std::cout << "after the simulation\n";
    const bool later_assertion = false;
    CHECK(later_assertion);
}

CASE(check_in_body) { assert_in(place::body, check_seed); }
CASE(check_in_handler) { assert_in(place::handler, check_seed); }
CASE(check_on_two_threads) { assert_in(place::handler, check_seed, 2); }
CASE(require_in_body) { assert_in(place::body, require_seed); }
CASE(require_in_handler) { assert_in(place::handler, require_seed); }

void hang() { std::this_thread::sleep_for(std::chrono::hours(24)); }
void segfault() {
    volatile int* volatile nowhere = nullptr;
    *nowhere = 1;
}
void overflow() {
    void (*volatile again)() = overflow;
    again();
    again();  // A single call would become a jump.
}

void crash_in_seed_3(void (*crash)()) {
    REQUIRE(sim::test({}, [&](sim::trial& run) {
        if (run.world.seed() == 3) run.world.after(std::chrono::seconds(1), crash);
        play_idle(run);
    }));
}

// During the run that crashes, the main thread ends one run and begins another.
void crash_on_second_thread(void (*crash)()) {
    const auto main_thread = std::this_thread::get_id();
    std::barrier both(2);
    REQUIRE(sim::test({.threads = 2}, [&](sim::trial& run) {
        both.arrive_and_wait();
        if (std::this_thread::get_id() == main_thread) return play_idle(run);
        both.arrive_and_wait();
        std::cerr << "running seed " << run.world.seed() << '\n';
        crash();
    }));
}

// Every run hangs, so a busy machine cannot make a healthy one exceed the timeout.
void hang_on(unsigned threads) {
    REQUIRE(sim::test(
        {.seeds = {.first = 3}, .threads = threads, .timeout = std::chrono::milliseconds(100)},
        [](sim::trial&) { hang(); }));
}

CASE(hang) { hang_on(1); }
CASE(hang_on_two_threads) { hang_on(2); }
CASE(abort) { crash_in_seed_3(std::abort); }
CASE(abort_on_two_threads) { crash_on_second_thread(std::abort); }
CASE(segfault) { crash_in_seed_3(segfault); }
CASE(segfault_on_two_threads) { crash_on_second_thread(segfault); }
CASE(overflow) { crash_in_seed_3(overflow); }
CASE(overflow_on_two_threads) { crash_on_second_thread(overflow); }

CASE(overflow_afterwards) {
    struct sigaction handlers[2]{};
    stack_t stacks[2]{};  // NOLINT(misc-include-cleaner): <signal.h> provides it
    ::sigaction(SIGSEGV, nullptr, &handlers[0]);
    ::sigaltstack(nullptr, &stacks[0]);
    REQUIRE(sim::test({.seeds = {.count = 5}, .threads = 2}, play_idle));
    ::sigaction(SIGSEGV, nullptr, &handlers[1]);
    ::sigaltstack(nullptr, &stacks[1]);
    REQUIRE(handlers[1].sa_handler == handlers[0].sa_handler);
    REQUIRE(stacks[1].ss_flags == stacks[0].ss_flags);
    REQUIRE((stacks[1].ss_flags == SS_DISABLE || stacks[1].ss_sp == stacks[0].ss_sp));
    overflow();
}

CASE(draw_script) {
    (void)sim::draw_script({}, sim::node_names(3), rng(1));
    (void)sim::draw_script({.minority_down = false}, sim::node_names(2), rng(1));
    std::cerr << "default profile, two nodes\n";
    (void)sim::draw_script({}, sim::node_names(2), rng(1));
    (void)sim::draw_script({}, sim::node_names(2), rng(2));
}

class opaque {
    std::string content_;
};

CASE(unreadable_message) {
    REQUIRE(sim::test({.seeds = {.count = 2}}, [](sim::trial& run) {
        sim::network<opaque> net(run.world);
        run.add_nodes([](sim::node&) {});
        run.play([&](trace::node_id id, int) { net.send(run.world.at(id), 0, opaque()); });
    }));
}

}  // namespace
