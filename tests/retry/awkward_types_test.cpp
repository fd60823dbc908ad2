// SPDX-License-Identifier: BSL-1.0

// Each awkward type as a key of each table of this module.

#include <chrono>
#include <cstdint>
#include <limits>

#include <coterie/core/clock.hpp>
#include <coterie/core/codec.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/retry/dedup_snapshot.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/dedup_wire.hpp>  // IWYU pragma: keep
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "support/awkward_types.hpp"
#include "support/catch.hpp"

using namespace coterie;
using retry::claim_verdict;
using test::awkward;
using test::despite_failed_copies;

namespace {

constexpr int keys = 40;
constexpr steady_time start{};

/// It has neither a codec nor an order, so only its hash tells two values with a NaN apart.
struct sample {
    int sensor = 0;
    double value = 0;

    bool operator==(const sample&) const = default;
    [[nodiscard]] std::uint64_t hash(const hash_key& key) const { return hash_of(key, sensor); }
};

}  // namespace

TEMPLATE_LIST_TEST_CASE("a dedup window recognises an awkward key", "", test::awkward_types) {
    using T = TestType;
    const retry::dedup_options options{.capacity = keys, .when_full = retry::when_full::evict};
    retry::dedup_window<T> seen(options);
    for (int n = 0; n < keys; ++n) {
        const T key = awkward<T>::make(n, 0);
        bool is_new = false;
        despite_failed_copies(
            [&] { is_new = seen.insert(key, start) == retry::dedup_verdict::accepted; }, [] {});
        REQUIRE(is_new);
    }
    const auto stored = decode<retry::dedup_snapshot<T>>(encode(seen.snapshot(start)));
    retry::dedup_window<T> restored(options, stored.value(), start);
    for (int n = 0; n < keys; ++n) {
        REQUIRE(seen.insert(awkward<T>::make(n, 1), start) == retry::dedup_verdict::duplicate);
        REQUIRE(restored.insert(awkward<T>::make(n, 1), start) == retry::dedup_verdict::duplicate);
    }
    // To forget a key, the window must find it.
    for (int n = keys; n < 2 * keys; ++n)
        REQUIRE(seen.insert(awkward<T>::make(n, 0), start) == retry::dedup_verdict::accepted);
    CHECK(seen.size() == keys);
    CHECK(seen.insert(awkward<T>::make(0, 0), start) == retry::dedup_verdict::accepted);
}

TEMPLATE_LIST_TEST_CASE("an idempotency table replays an awkward result for an awkward key", "",
                        test::awkward_types) {
    using T = TestType;
    retry::idempotency_table<T, T> table(
        {.lease = no_limit, .when_full = retry::when_full::refuse});
    for (int n = 0; n < keys; ++n) {
        const T key = awkward<T>::make(n, 0);
        typename decltype(table)::claim claim{};
        despite_failed_copies([&] { claim = table.begin(key, 1, start); }, [] {});
        REQUIRE(claim.verdict == claim_verdict::run);
        bool is_stored = false;
        despite_failed_copies(
            [&] { is_stored = table.complete(key, claim.token, key, start).has_value(); },
            [&] { REQUIRE(table.begin(key, 1, start).verdict == claim_verdict::wait); });
        REQUIRE(is_stored);
    }
    for (int n = 0; n < keys; ++n) {
        const auto claim = table.begin(awkward<T>::make(n, 1), 1, start);
        REQUIRE(claim.verdict == claim_verdict::replay);
        REQUIRE(awkward<T>::number(*claim.result) == n);
    }
    const steady_time later = start + std::chrono::hours(25);
    CHECK(table.begin(awkward<T>::make(0, 0), 1, later).verdict == claim_verdict::run);
    CHECK(table.size() == 1);
}

TEMPLATE_LIST_TEST_CASE("a rate limiter has one bucket for an awkward key", "",
                        test::awkward_types) {
    using T = TestType;
    retry::shared_keyed_rate_limiter<T> limiter({.capacity = keys});
    const auto is_admitted = [&](int n, int form) {
        const T key = awkward<T>::make(n, form);
        const auto size = limiter.size();
        bool has_token = false;
        despite_failed_copies([&] { has_token = limiter.try_take(key, start).has_value(); },
                              [&] { REQUIRE(limiter.size() == size); });
        return has_token;
    };
    for (int n = 0; n < keys; ++n) REQUIRE(is_admitted(n, 0));
    for (int n = 0; n < keys; ++n) REQUIRE_FALSE(is_admitted(n, 1));
    // An evicted key finds its debt again in either form.
    for (int n = keys; n < 2 * keys; ++n) is_admitted(n, 0);
    for (int n = 0; n < keys; ++n) REQUIRE_FALSE(is_admitted(n, n % 2));
    CHECK(limiter.size() == keys);
}

TEMPLATE_LIST_TEST_CASE("a producer numbers an awkward partition", "", test::awkward_types) {
    using T = TestType;
    retry::producer_sequencer<T> numbers(1);
    for (int n = 0; n < keys; ++n) REQUIRE(numbers.next(awkward<T>::make(n, 0))->sequence == 0);
    auto restored = decode<retry::producer_sequencer<T>>(encode(numbers)).value();
    CHECK(restored == numbers);
    for (int n = 0; n < keys; ++n) REQUIRE(restored.next(awkward<T>::make(n, 1))->sequence == 1);
}

TEST_CASE("keys with a NaN and without a codec are told apart") {
    constexpr double nan = std::numeric_limits<double>::quiet_NaN();
    retry::dedup_window<sample> seen({.capacity = keys, .when_full = retry::when_full::evict});
    for (int n = 0; n < keys; ++n)
        REQUIRE(seen.insert({n, nan}, start) == retry::dedup_verdict::accepted);
    for (int n = 0; n < keys; ++n)
        REQUIRE(seen.insert({n, nan}, start) == retry::dedup_verdict::duplicate);
    for (int n = 0; n < keys; ++n)
        REQUIRE(seen.insert({n, 1}, start) == retry::dedup_verdict::accepted);
}
