// SPDX-License-Identifier: BSL-1.0

// Clients choose the keys of their calls, and producers the names of their partitions. No choice makes a table slow.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "support/catch.hpp"
#include "support/chosen_keys.hpp"
#include "support/steps.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using test::cost;

namespace {

constexpr steady_time now(1h);

template <class Key>
void remember(const std::vector<Key>& keys) {
    retry::dedup_window<Key> seen(
        {.remember_for = 1h, .capacity = keys.size(), .when_full = retry::when_full::evict});
    std::size_t fresh = 0;
    for (int time = 0; time < 2; ++time)
        for (const Key& k : keys)
            fresh += seen.insert(k, now) == retry::dedup_verdict::accepted ? 1U : 0U;
    REQUIRE(fresh == keys.size());
}

template <class Key>
void call(const std::vector<Key>& keys) {
    retry::idempotency_table<Key, int> calls(
        {.lease = no_limit, .capacity = keys.size(), .when_full = retry::when_full::refuse});
    for (const Key& k : keys) {
        const auto claim = calls.begin(k, 0, now);
        REQUIRE(calls.complete(k, claim.token, 7, now).has_value());
    }
    for (const Key& k : keys)
        REQUIRE(calls.begin(k, 0, now).verdict == retry::claim_verdict::replay);
}

template <class Key>
void number(const std::vector<Key>& keys) {
    retry::producer_sequencer<Key> numbers(1);
    for (const Key& k : keys) REQUIRE(numbers.next(k)->sequence == 0);
    for (const Key& k : keys) REQUIRE(numbers.next(k)->sequence == 1);
}

template <class Key>
void limit(const std::vector<Key>& keys) {
    retry::keyed_rate_limiter<Key> limiter({.capacity = keys.size()});
    for (const Key& k : keys) REQUIRE(limiter.try_take(k, now).has_value());
    for (const Key& k : keys) REQUIRE(!limiter.try_take(k, now).has_value());
}

template <class Keys, class Use>
double exponent(Keys keys_of, Use use) {
    std::vector<cost> costs;
    for (const std::size_t n : {500U, 8'000U}) {
        const auto keys = keys_of(n);
        costs.push_back({n, test::steps_of([&] { use(keys); })});
    }
    return test::exponent_of(costs);
}

}  // namespace

TEST_CASE("texts that std::hash takes for one make no table of retry/ slow") {
    const auto texts = test::chosen_texts(100);
    REQUIRE(std::hash<std::string>()(texts[0]) == std::hash<std::string>()(texts[99]));
    CHECK(exponent(test::chosen_texts, remember<std::string>) < 1.2);
    CHECK(exponent(test::chosen_texts, call<std::string>) < 1.2);
    CHECK(exponent(test::chosen_texts, number<std::string>) < 1.2);
    CHECK(exponent(test::chosen_texts, limit<std::string>) < 1.2);
}

TEST_CASE("numbers that std::hash puts into one bucket make no table of retry/ slow") {
    const auto growing = [](std::size_t n) { return test::chosen_numbers(n); };
    const auto reserved = [](std::size_t n) { return test::chosen_numbers(n, n); };
    CHECK(exponent(reserved, remember<std::uint64_t>) < 1.2);
    CHECK(exponent(growing, call<std::uint64_t>) < 1.2);
    CHECK(exponent(growing, number<std::uint64_t>) < 1.2);
    CHECK(exponent(reserved, limit<std::uint64_t>) < 1.2);
}
