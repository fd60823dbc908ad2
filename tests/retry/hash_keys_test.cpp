// SPDX-License-Identifier: BSL-1.0

// The tables of this room hash under a secret key. Nothing that a user sees depends on it: the same calls are made
// under several keys, and all answers and bytes are compared.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/dedup_wire.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// Some names, again and again, at times that go on.
template <class F>
void for_each_call(F f) {
    rng random(test::seed());
    steady_time now(1h);
    for (int i = 0; i < 2'000; ++i) {
        now += std::chrono::milliseconds(uniform_below(random, 100));
        f(std::to_string(uniform_below(random, 200)), uniform_below(random, 4), now);
    }
}

using answers = std::vector<std::uint64_t>;

answers of_dedup_window(const hash_key& key) {
    answers all;
    const retry::dedup_options options{
        .remember_for = 5s, .capacity = 60, .when_full = retry::when_full::evict};
    retry::dedup_window<std::string> seen(options, key);
    steady_time last;
    for_each_call([&](const std::string& name, std::uint64_t, steady_time now) {
        all.push_back(static_cast<std::uint64_t>(seen.insert(name, now)));
        all.push_back(seen.size());
        last = now;
    });
    const auto snapshot = seen.snapshot(last);
    for (const std::byte b : encode(snapshot)) all.push_back(std::to_integer<std::uint64_t>(b));
    const retry::dedup_window<std::string> next(options, snapshot, last, key);
    for (const std::byte b : encode(next.snapshot(last)))
        all.push_back(std::to_integer<std::uint64_t>(b));
    return all;
}

answers of_idempotency_table(const hash_key& key) {
    answers all;
    using store = retry::memory_call_store<std::string, int>;
    retry::idempotency_table<std::string, int> calls(
        {.remember_for = 5s, .lease = 1s, .capacity = 60, .when_full = retry::when_full::evict},
        store(key));
    for_each_call([&](const std::string& name, std::uint64_t what, steady_time now) {
        const auto claim = calls.begin(name, 0, now, now - 1s);
        all.push_back(static_cast<std::uint64_t>(claim.verdict));
        all.push_back(claim.token);
        if (what == 1) all.push_back(calls.abandon(name, claim.token).has_value() ? 1 : 0);
        if (what > 1) all.push_back(calls.complete(name, claim.token, 1, now).has_value() ? 1 : 0);
        all.push_back(calls.size());
    });
    return all;
}

/// The limiter has room for all names. Beyond that, the hash key decides which names share their debt.
answers of_rate_limiter(const hash_key& key) {
    answers all;
    retry::keyed_rate_limiter<std::string> limiter({.rate = {.per_second = 0.1}, .capacity = 200},
                                                   key);
    for_each_call([&](const std::string& name, std::uint64_t, steady_time now) {
        const auto admitted = limiter.try_take(name, now);
        all.push_back(admitted ? 0 : static_cast<std::uint64_t>(admitted.error().wait.count()));
        all.push_back(limiter.size());
    });
    return all;
}

retry::producer_sequencer<std::string> sequencer(const hash_key& key) {
    retry::producer_sequencer<std::string> numbers(1, key);
    for_each_call([&](const std::string& name, std::uint64_t, steady_time) {
        REQUIRE(numbers.next(name).has_value());
    });
    return numbers;
}

}  // namespace

TEST_CASE("what the tables of retry/ say does not depend on their hash key") {
    const hash_key first{.k0 = 1, .k1 = 2};
    for (const hash_key& key : {hash_key{}, hash_key{.k0 = 7, .k1 = 7}, process_hash_key()}) {
        CHECK(of_dedup_window(key) == of_dedup_window(first));
        CHECK(of_idempotency_table(key) == of_idempotency_table(first));
        CHECK(of_rate_limiter(key) == of_rate_limiter(first));
        CHECK(sequencer(key) == sequencer(first));
        CHECK(encode(sequencer(key)) == encode(sequencer(first)));
    }
}

TEST_CASE("sequencers of different hash keys differ by what they have numbered") {
    using sequencer = retry::producer_sequencer<std::string>;
    sequencer a(1, {.k0 = 1, .k1 = 2}), b(1, {.k0 = 3, .k1 = 4});
    REQUIRE(a.next("x").has_value());
    CHECK(a != b);
    REQUIRE(b.next("y").has_value());
    CHECK(a != b);
    REQUIRE(a.next("y").has_value());
    REQUIRE(b.next("x").has_value());
    CHECK(a == b);
    REQUIRE(b.next("x").has_value());
    CHECK(a != b);
    CHECK(sequencer(1) != sequencer(2));
}
