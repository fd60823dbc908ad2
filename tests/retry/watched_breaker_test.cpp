// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/watched_breaker.hpp>

#include "support/catch.hpp"
#include "support/check_all_tried.hpp"
#include "support/has_substring.hpp"
#include "support/interleave.hpp"

using namespace coterie;
using retry::breaker_state;
using std::chrono::hours;
using std::chrono::seconds;

namespace {

constexpr steady_time start(seconds(1000));

/// Writes one letter for each new state, and '!' if a change does not follow from the one before.
struct state_log {
    auto writer() {
        return [this](breaker_state from, breaker_state to) {
            if (from != last || from == to) letters += '!';
            letters += describe(to)[0];
            last = to;
        };
    }
    std::string letters;
    breaker_state last = breaker_state::closed;
};

constexpr retry::breaker_options<> touchy{
    .minimum_calls = 1, .open_for = seconds(5), .half_open_calls = 1};

}  // namespace

TEST_CASE("a watched breaker reports each change of state once") {
    state_log log;
    retry::watched_breaker<> breaker(touchy, log.writer());
    breaker.on_failure(breaker.try_acquire(start).value(), start);
    CHECK(!breaker.try_acquire(start + seconds(4)));
    CHECK(breaker.state(start + seconds(5)) == breaker_state::half_open);
    CHECK(log.letters == "o");
    breaker.on_failure(breaker.try_acquire(start + seconds(5)).value(), start + seconds(5));
    breaker.on_success(breaker.try_acquire(start + seconds(10)).value(), start + seconds(10));
    CHECK(log.letters == "ohohc");
    breaker.reset();
    breaker.force_open();
    breaker.force_open();
    breaker.reset();
    CHECK(log.letters == "ohohcoc");
}

TEST_CASE("a breaker that is forced open stays open, whatever the calls in flight report") {
    retry::circuit_breaker<> breaker(touchy);
    const auto call = breaker.try_acquire(start).value();
    breaker.on_failure(breaker.try_acquire(start).value(), start);
    const auto probe = breaker.try_acquire(start + seconds(5)).value();
    breaker.force_open();
    breaker.on_failure(call, start + seconds(5));
    SECTION("the probe succeeds") { breaker.on_success(probe, start + seconds(5)); }
    SECTION("the probe fails") { breaker.on_failure(probe, start + seconds(5)); }
    SECTION("the probe is released") { breaker.release(probe); }
    CHECK(breaker.state(start + hours(10'000)) == breaker_state::open);
    CHECK(breaker.try_acquire(start + hours(10'000)).error() == retry::breaker_errc::open);

    breaker.reset();
    breaker.on_failure(breaker.try_acquire(start + seconds(6)).value(), start + seconds(6));
    CHECK(breaker.state(start + seconds(10)) == breaker_state::open);
    CHECK(breaker.state(start + seconds(11)) == breaker_state::half_open);
}

TEMPLATE_TEST_CASE("a reset forgets the window and the calls in flight", "", retry::count_window,
                   retry::time_window) {
    retry::atomic_circuit_breaker<TestType> breaker({.minimum_calls = 2});
    const auto in_flight = breaker.try_acquire(start).value();
    breaker.on_failure(breaker.try_acquire(start).value(), start);
    breaker.reset();
    breaker.on_failure(in_flight, start);
    CHECK(breaker.tally(start) == retry::call_tally{});
    breaker.on_failure(breaker.try_acquire(start).value(), start);
    CHECK(breaker.tally(start) == retry::call_tally{1, 1, 0});
    CHECK(breaker.state(start) == breaker_state::closed);
}

TEST_CASE("the callback may steer its breaker, and a full queue keeps the last state") {
    struct steered {
        int changes;
        state_log log;
        retry::atomic_watched_breaker<> breaker{
            touchy, [this](breaker_state from, breaker_state to) {
                for (; changes > 0; --changes) {
                    const bool is_open = breaker.state(start) == breaker_state::open;
                    is_open ? breaker.reset() : breaker.force_open();
                }
                log.writer()(from, to);
            }};
    };
    for (const int changes : {3, 32, 101, 102}) {
        steered s{changes, {}};
        s.breaker.force_open();
        std::string expected = "o";
        const int reported = changes <= 32 ? changes : 32 - changes % 2;
        for (int i = 0; i < reported; ++i) expected += i % 2 == 0 ? 'c' : 'o';
        CHECK(s.log.letters == expected);
        CHECK(s.log.last == s.breaker.state(start));
    }
}

TEST_CASE("threads report the changes of a breaker in order, one at a time", "[concurrent]") {
    state_log log;
    retry::atomic_watched_breaker<> breaker(touchy, log.writer());
    std::vector<std::thread> threads;
    threads.reserve(3);
    for (int t = 0; t < 3; ++t) {
        threads.emplace_back([&] {
            for (int i = 0; i < 2000; ++i) {
                if (const auto permit = breaker.try_acquire(start))
                    breaker.on_failure(*permit, start);
                i % 3 == 0 ? breaker.force_open() : breaker.reset();
            }
        });
    }
    for (auto& thread : threads) thread.join();
    CHECK(log.letters.starts_with("oc"));
    CHECK(!test::has_substring(log.letters, "!"));
    CHECK(log.last == breaker.state(start));
}

TEST_CASE("in any order of threads a forced breaker stays open, and a reset one closed",
          "[interleaved]") {
    for (const bool is_forced : {true, false}) {
        const auto found =
            test::interleave({.preemptions = 3}, [&](test::interleaved_threads& run) {
                struct state {
                    state_log log;
                    retry::detail::basic_circuit_breaker<retry::count_window, test::interleaved,
                                                         retry::detail::breaker_changes>
                        breaker{touchy, log.writer()};
                };
                const auto s = std::make_shared<state>();
                const auto permit = s->breaker.try_acquire(start).value();
                run.add([s, permit] {
                    s->breaker.on_failure(permit, start);
                    const auto probe = s->breaker.try_acquire(start + seconds(5));
                    if (probe) s->breaker.on_success(*probe, start + seconds(5));
                });
                run.add(
                    [s, is_forced] { is_forced ? s->breaker.force_open() : s->breaker.reset(); });
                run.at_end([s, is_forced] {
                    const auto wanted = is_forced ? breaker_state::open : breaker_state::closed;
                    test::require(s->breaker.state(start + hours(1)) == wanted,
                                  "the operator decides");
                    test::require(s->log.last == wanted, "the last report is the state");
                    test::require(!test::has_substring(s->log.letters, "!"),
                                  "the reports are in order");
                });
            });
        test::check_all_tried(found, 100);
    }
}
