// SPDX-License-Identifier: BSL-1.0

// An idempotency table goes on from a user's store as 6e15778 left it: without a ledger, and without `since` in its records.

#include <chrono>
#include <cstddef>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/idempotency_table.hpp>

#include "support/catch.hpp"

namespace {

using namespace coterie;
using std::chrono::hours;
using std::chrono::seconds;

/// A store without a ledger, which keeps only the four members that a record had.
struct store_without_ledger {
    retry::memory_call_store<int, int> records;

    [[nodiscard]] const retry::call_record<int>* find(int key) const { return records.find(key); }
    void put(int key, retry::call_record<int> r) {
        records.put(key, {r.fingerprint, r.token, {}, r.until, r.result});
    }
    void erase(int key) { records.erase(key); }
    [[nodiscard]] std::size_t size() const { return records.size(); }
    [[nodiscard]] auto front(bool is_done) const { return records.front(is_done); }
};

}  // namespace

TEST_CASE("a store without a ledger does not run an evicted call again that had no time limit") {
    retry::idempotency_table<int, int, store_without_ledger> calls(
        {.remember_for = no_limit,
         .lease = seconds(30),
         .capacity = 1,
         .when_full = retry::when_full::evict});
    const steady_time issued(seconds(100));
    for (const int key : {1, 2})
        REQUIRE(calls.complete(key, calls.begin(key, 7, issued).token, 42, issued).has_value());
    CHECK(calls.begin(1, 7, issued + seconds(1), issued).verdict == retry::claim_verdict::expired);
}

TEST_CASE("an idempotency table runs on a store without a ledger") {
    using retry::claim_verdict;
    retry::idempotency_table<int, int, store_without_ledger> table(
        {.remember_for = hours(1), .lease = seconds(30), .when_full = retry::when_full::refuse}, {},
        41);
    const steady_time issued{hours(5)};
    const auto first = table.begin(1, 7, issued, issued);
    CHECK(first.token == 42);
    REQUIRE(table.abandon(1, first.token).has_value());

    const auto second = table.begin(1, 7, issued, issued);
    REQUIRE(second.verdict == claim_verdict::run);
    REQUIRE(table.complete(1, second.token, 200, issued + seconds(1)).has_value());
    CHECK(table.begin(1, 7, issued + seconds(2), issued).verdict == claim_verdict::replay);
    CHECK(table.begin(1, 7, issued + hours(2), issued).verdict == claim_verdict::expired);
    CHECK(table.horizon() == issued + seconds(1));
}

TEST_CASE("a record that was made without `since` does not run again once it is forgotten") {
    const steady_time issued{hours(5)};
    retry::memory_call_store<int, int> store;
    store.put(1, {.fingerprint = 7, .token = 1, .until = issued + hours(1), .result = 200});
    retry::idempotency_table<int, int> table(
        {.lease = seconds(30), .when_full = retry::when_full::refuse}, std::move(store), 1);
    CHECK(table.begin(1, 7, issued + hours(2), issued).verdict == retry::claim_verdict::expired);
}

TEST_CASE("a last token never lowers the one in a ledger") {
    for (const auto& [given, next] : {std::pair{3U, 11U}, std::pair{20U, 21U}}) {
        retry::memory_call_store<int, int> store;
        store.set_ledger({.last_token = 10});
        retry::idempotency_table<int, int> table(
            {.lease = seconds(30), .when_full = retry::when_full::refuse}, std::move(store), given);
        CHECK(table.begin(1, 7, steady_time()).token == next);
    }
}
