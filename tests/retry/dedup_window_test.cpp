// SPDX-License-Identifier: BSL-1.0
#include <coterie/retry/dedup_window.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/dedup_wire.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using retry::dedup_snapshot;
using retry::dedup_verdict;
using retry::dedup_window;
using retry::when_full;

namespace {

constexpr steady_time start(1000s);

when_full either(rng& random) {
    return bernoulli(random, 0.5) ? when_full::refuse : when_full::evict;
}

}  // namespace

TEST_CASE("a key is new once, until it is forgotten") {
    dedup_window<std::string> seen(
        {.remember_for = 10s, .capacity = 100, .when_full = when_full::refuse});
    CHECK(seen.insert("a", start) == dedup_verdict::accepted);
    CHECK(seen.insert("a", start) == dedup_verdict::duplicate);
    CHECK(seen.insert("a", start + 10s - 1ns) ==
          dedup_verdict::duplicate);  // which makes it no younger
    CHECK(seen.insert("a", start + 10s) == dedup_verdict::accepted);
    CHECK(seen.size() == 1);
    CHECK(seen.forgotten_until() == steady_time::min());
}

TEST_CASE("where there is no room the oldest goes, and that is told") {
    dedup_window<int> seen({.remember_for = 1h, .capacity = 3, .when_full = when_full::evict});
    for (int i = 0; i < 5; ++i) CHECK(seen.insert(i, start + i * 1s) == dedup_verdict::accepted);
    CHECK(seen.size() == 3);
    CHECK(seen.forgotten_until() == start + 1s);
    for (int i = 2; i < 5; ++i) CHECK(seen.insert(i, start + 9s) == dedup_verdict::duplicate);
    CHECK(seen.insert(0, start + 9s) == dedup_verdict::accepted);
    CHECK(seen.forgotten_until() == start + 2s);
}

TEST_CASE("a window counts each key that it evicts early, and none that expires") {
    dedup_window<int> seen({.when_full = when_full::evict});
    int accepted = 0;
    for (int key = 0; key < 100'002; ++key)
        accepted += seen.insert(key, start) == dedup_verdict::accepted ? 1 : 0;
    CHECK(accepted == 100'002);
    CHECK(seen.insert(2, start) == dedup_verdict::duplicate);
    CHECK(seen.early_evictions() == 2);
    CHECK(seen.insert(0, start) == dedup_verdict::accepted);  // This duplicate passes.
    CHECK(seen.early_evictions() == 3);
    CHECK(seen.insert(5, start + 24h) == dedup_verdict::accepted);
    CHECK(seen.early_evictions() == 3);
    CHECK(seen.refusals() == 0);
}

TEST_CASE("a window that refuses forgets no key early, and takes a refused key once it has room") {
    dedup_window<int> seen({.remember_for = 10s, .capacity = 2, .when_full = when_full::refuse});
    CHECK(seen.insert(1, start) == dedup_verdict::accepted);
    CHECK(seen.insert(2, start + 1s) == dedup_verdict::accepted);
    CHECK(seen.insert(3, start + 2s) == dedup_verdict::full);
    CHECK(seen.insert(3, start + 10s - 1ns) == dedup_verdict::full);
    CHECK(seen.insert(1, start + 10s - 1ns) == dedup_verdict::duplicate);
    CHECK(seen.refusals() == 2);
    CHECK(seen.early_evictions() == 0);
    CHECK(seen.forgotten_until() == steady_time::min());

    SECTION("when a key expires") {
        CHECK(seen.insert(3, start + 10s) == dedup_verdict::accepted);
        CHECK(seen.insert(2, start + 10s) == dedup_verdict::duplicate);
    }
    SECTION("with a larger capacity") {
        dedup_window<int> larger({.capacity = 3, .when_full = when_full::refuse},
                                 seen.snapshot(start + 9s), start);
        CHECK(larger.insert(3, start) == dedup_verdict::accepted);
        CHECK(larger.insert(1, start) == dedup_verdict::duplicate);
    }
}

TEST_CASE("a snapshot above the capacity loads whole") {
    const dedup_snapshot<int> stored{{{4s, 1}, {3s, 2}, {2s, 3}, {1s, 4}}, 10s};
    const when_full choice = GENERATE(when_full::refuse, when_full::evict);
    dedup_window<int> seen({.remember_for = 10s, .capacity = 2, .when_full = choice}, stored,
                           start);
    for (const auto& [age, key] : stored.seen)
        CHECK(seen.insert(key, start) == dedup_verdict::duplicate);
    CHECK(seen.snapshot(start) == stored);
    CHECK(seen.early_evictions() == 0);

    if (choice == when_full::refuse) {
        CHECK(seen.insert(5, start + 8s - 1ns) == dedup_verdict::full);
        CHECK(seen.insert(5, start + 8s) == dedup_verdict::accepted);
    } else {
        CHECK(seen.insert(5, start) == dedup_verdict::accepted);
        CHECK(seen.early_evictions() == 3);
        CHECK(seen.forgotten_until() == start - 2s);
    }
    CHECK(seen.size() == 2);
    CHECK(seen.insert(4, start + 8s) == dedup_verdict::duplicate);
}

TEST_CASE("a clock that steps back forgets nothing early") {
    dedup_window<int> seen({.remember_for = 10s, .capacity = 100, .when_full = when_full::refuse});
    CHECK(seen.insert(1, start) == dedup_verdict::accepted);
    CHECK(seen.insert(2, start - 1h) == dedup_verdict::accepted);  // as if at `start`
    CHECK(seen.insert(2, start + 9s) == dedup_verdict::duplicate);
    CHECK(seen.insert(1, steady_time::min()) == dedup_verdict::duplicate);
    CHECK(seen.insert(2, start + 10s) == dedup_verdict::accepted);
}

TEST_CASE("a window does what a list of keys and times does") {
    rng random(test::seed(), "dedup");
    const auto random_options = [&]() -> retry::dedup_options {
        return {.remember_for = 100ms,
                .capacity = uniform_between(random, std::size_t{1}, std::size_t{12}),
                .when_full = either(random)};
    };
    std::uint64_t refusals = 0, evictions = 0, above_capacity = 0;
    for (int run = 0; run < 100; ++run) {
        auto options = random_options();
        dedup_window<int> seen(options);
        std::vector<std::pair<int, steady_time>> expected;
        steady_time now = start, latest = start;
        REQUIRE(seen.insert(0, start) == dedup_verdict::accepted);
        expected.emplace_back(0, start);
        for (int i = 0; i < 500; ++i) {
            if (bernoulli(random, 0.03)) {
                options = random_options();
                seen = dedup_window<int>(options, seen.snapshot(latest), latest);
                above_capacity += seen.size() > options.capacity ? 1U : 0U;
            }
            now += std::chrono::milliseconds(uniform_between(random, -5, 20));
            latest = std::max(latest, now);
            const int key = uniform_between(random, 0, 20);
            std::erase_if(expected, [&](const auto& e) { return latest - e.second >= 100ms; });
            auto verdict = dedup_verdict::accepted;
            if (std::ranges::any_of(expected, [&](const auto& e) { return e.first == key; })) {
                verdict = dedup_verdict::duplicate;
            } else if (options.when_full == when_full::refuse &&
                       expected.size() >= options.capacity) {
                verdict = dedup_verdict::full;
                ++refusals;
            } else {
                expected.emplace_back(key, latest);
                for (; expected.size() > options.capacity; ++evictions)
                    expected.erase(expected.begin());
            }
            REQUIRE(seen.insert(key, now) == verdict);
            REQUIRE(seen.size() == expected.size());
        }
    }
    CHECK(refusals > 100);
    CHECK(evictions > 100);
    CHECK(above_capacity > 100);
}

TEST_CASE("a window that is restored from its bytes goes on as the other would have") {
    rng random(test::seed(), "restored");
    // The new process has a clock of its own, which shows less, or more.
    const steady_time elsewhere[] = {steady_time{}, start - 900s, start + 1h};
    for (int run = 0; run < 60; ++run) {
        const auto capacity = uniform_between(random, std::size_t{1}, std::size_t{12});
        const retry::dedup_options options{
            .remember_for = 100ms, .capacity = capacity, .when_full = either(random)};
        dedup_window<int> first(options);
        steady_time now = start;
        for (int i = uniform_between(random, 0, 60); i > 0; --i) {
            now += std::chrono::milliseconds(uniform_between(random, -5, 20));
            (void)first.insert(uniform_between(random, 0, 20), now);
        }
        now = start + 2s;  // after every time so far
        now -= std::chrono::milliseconds(uniform_between(random, 0, 2000));
        const auto bytes = encode(first.snapshot(now));
        const auto snapshot = decode<dedup_snapshot<int>>(bytes).value();
        CHECK(snapshot == first.snapshot(now));
        const bool is_refusing =
            options.when_full == when_full::refuse && snapshot.seen.size() == capacity;
        for (const steady_time then : elsewhere) {
            dedup_window<int> copy(options, snapshot, then);
            CHECK(copy.snapshot(then) == snapshot);
            CHECK(copy.size() == snapshot.seen.size());
            for (int key = 0; key <= 20; ++key) {
                const bool is_known = std::any_of(snapshot.seen.begin(), snapshot.seen.end(),
                                                  [&](const auto& e) { return e.key == key; });
                dedup_window<int> asked(options, snapshot, then);
                const auto if_new = is_refusing ? dedup_verdict::full : dedup_verdict::accepted;
                CHECK(asked.insert(key, then) == (is_known ? dedup_verdict::duplicate : if_new));
            }
        }
    }
}

TEST_CASE("ages go on in the new process, and what was forgotten stays so") {
    const retry::dedup_options options{
        .remember_for = 10s, .capacity = 3, .when_full = when_full::evict};
    dedup_window<std::string> seen(options);
    for (const char* key : {"a", "b", "c", "d"})
        CHECK(seen.insert(key, start) == dedup_verdict::accepted);
    const auto snapshot = seen.snapshot(start + 4s);
    CHECK(snapshot.forgotten_for == 4s);
    CHECK(snapshot.seen.size() == 3);
    CHECK(snapshot.seen.front() == dedup_snapshot<std::string>::entry{4s, "b"});

    dedup_window<std::string> again(options, snapshot, steady_time(1s));
    CHECK(again.forgotten_until() == steady_time(-3s));
    CHECK(again.insert("b", steady_time(7s - 1ns)) == dedup_verdict::duplicate);
    CHECK(again.insert("b", steady_time(7s)) == dedup_verdict::accepted);

    CHECK(seen.snapshot(start + 10s) == dedup_snapshot<std::string>{{}, 10s});
    // Less time
    const dedup_window<std::string> brief(
        {.remember_for = 4s, .capacity = 3, .when_full = when_full::evict}, snapshot, start);
    CHECK((brief.size() == 0 && brief.forgotten_until() == steady_time::min()));
    // The times of both ends: no overflow.
    const dedup_snapshot<std::string> oldest{{{std::chrono::nanoseconds::max(), "x"}},
                                             std::chrono::nanoseconds::max()};
    for (const auto now : {steady_time::min(), steady_time::max()}) {
        const dedup_window<std::string> w({.remember_for = std::chrono::nanoseconds::max(),
                                           .capacity = 3,
                                           .when_full = when_full::evict},
                                          oldest, now);
        CHECK(w.size() == 0);
    }
}

TEST_CASE(
    "whatever restarts with whatever options, what is taken for new is new or said to be "
    "forgotten") {
    rng random(test::seed(), "dedup model");
    int forgotten = 0;
    for (int run = 0; run < 300; ++run) {
        const auto random_options = [&]() -> retry::dedup_options {
            return {.remember_for = std::chrono::milliseconds(uniform_between(random, 1, 200)),
                    .capacity = uniform_between(random, std::size_t{1}, std::size_t{12}),
                    .when_full = either(random)};
        };
        auto options = random_options();
        std::optional<dedup_window<int>> window(std::in_place, options);
        std::map<int, steady_time> seen;  // by a memory without bounds
        steady_time now = start;
        for (int i = 0; i < 100; ++i) {
            now += std::chrono::milliseconds(uniform_between(random, 0, 10));
            if (bernoulli(random, 0.1)) {
                if (bernoulli(random, 0.7)) options = random_options();
                const auto bytes = encode(window->snapshot(now));
                window.emplace(options, decode<dedup_snapshot<int>>(bytes).value(), now);
                continue;
            }
            const int key = uniform_between(random, 0, 20);
            const dedup_verdict verdict = window->insert(key, now);
            if (options.when_full == when_full::refuse) REQUIRE(window->early_evictions() == 0);
            if (verdict == dedup_verdict::full) {
                REQUIRE(options.when_full == when_full::refuse);
                REQUIRE(window->size() >= options.capacity);
                continue;
            }
            const auto [at, is_first] = seen.try_emplace(key, now);
            if (verdict == dedup_verdict::duplicate) {
                REQUIRE(!is_first);
            } else if (!is_first) {
                const bool has_expired = at->second <= now - options.remember_for;
                REQUIRE((has_expired || at->second <= window->forgotten_until()));
                forgotten += has_expired ? 0 : 1;
                at->second = now;
            }
        }
    }
    CHECK(forgotten > 100);
}

TEST_CASE("the bytes of a snapshot, and what is not one") {
    const dedup_snapshot<std::string> snapshot{{{300ns, "a"}, {300ns, "b"}, {0ns, "c"}}, 301ns};
    const auto bytes = encode(snapshot);
    const unsigned char golden[] = {0,    1, 0xad, 2,   3,  // version, forgotten, 301; three keys
                                    0xac, 2, 1,    'a',     // 300
                                    0xac, 2, 1,    'b',     //
                                    0,    1, 'c'};
    CHECK(std::equal(bytes.begin(), bytes.end(), std::as_bytes(std::span(golden)).begin(),
                     std::as_bytes(std::span(golden)).end()));
    CHECK(decode<dedup_snapshot<std::string>>(bytes) == snapshot);
    for (std::size_t cut = 0; cut < bytes.size(); ++cut)
        CHECK(!decode<dedup_snapshot<std::string>>(std::span(bytes).first(cut)).has_value());

    const auto fails = [](const dedup_snapshot<std::string>& x) {
        return decode<dedup_snapshot<std::string>>(encode(x)).error().code;
    };
    CHECK(fails({{{1ns, "a"}, {2ns, "b"}}, {}}) == decode_errc::invalid_value);
    CHECK(fails({{{-1ns, "a"}}, {}}) == decode_errc::out_of_range);
    CHECK(fails({{}, -1ns}) == decode_errc::out_of_range);
    // A window never has a key twice, wherever the two are.
    CHECK(fails({{{3ns, "a"}, {2ns, "b"}, {1ns, "a"}}, {}}) == decode_errc::invalid_value);
    CHECK(fails({{{1ns, ""}, {1ns, ""}}, {}}) == decode_errc::invalid_value);
    // Made by hand, a key that comes twice is one key.
    const dedup_window<std::string> twice({.when_full = when_full::refuse},
                                          {{{2ns, "a"}, {1ns, "a"}}, {}}, start);
    CHECK(twice.size() == 1);
}

TEST_CASE("a window that was moved keeps its keys and their order") {
    dedup_window<std::string> first({.capacity = 2, .when_full = when_full::evict});
    for (const char* key : {"a", "b", "c"})
        CHECK(first.insert(key, start) == dedup_verdict::accepted);
    dedup_window<std::string> second = std::move(first);
    CHECK(second.insert("b", start) == dedup_verdict::duplicate);
    CHECK(second.insert("d", start) == dedup_verdict::accepted);
    first = std::move(second);
    CHECK(first.insert("c", start) == dedup_verdict::duplicate);
    CHECK(first.insert("b", start) == dedup_verdict::accepted);
}

TEST_CASE("the verdicts of a window have texts") {
    CHECK(to_string(dedup_verdict::accepted) == "accepted");
    CHECK(to_string(dedup_verdict::duplicate) == "duplicate");
    CHECK(to_string(dedup_verdict::full) == "window full");
    CHECK(to_string(static_cast<dedup_verdict>(9)) == "not a dedup verdict");
}
