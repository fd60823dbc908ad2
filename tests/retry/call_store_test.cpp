// SPDX-License-Identifier: BSL-1.0

// Stores of users, whose writes fail and say so in different ways.

#include <coterie/core/expected.hpp>
#include <coterie/retry/call_store.hpp>

#include <chrono>
#include <cstdint>
#include <system_error>

#include <coterie/core/clock.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/idempotency_table.hpp>

#include "support/catch.hpp"

using namespace coterie;
using retry::claim_verdict;
using retry::idempotency_errc;
using std::chrono::seconds;

namespace {

constexpr steady_time start(seconds(1000));

// Each of these has the result of a write that succeeds or fails, and recognises the error of the table.
struct by_expected {
    static coterie::expected<void, int> result(bool is_done) {
        if (is_done) return {};
        return coterie::unexpected(28);
    }
    static bool is_cause(int error) { return error == 28; }
};
struct by_error_code {
    static std::error_code result(bool is_done) {
        return is_done ? std::error_code() : std::make_error_code(std::errc::io_error);
    }
    static bool is_cause(std::error_code error) { return error == std::errc::io_error; }
};
struct by_status {
    struct status {
        bool is_done;
        [[nodiscard]] bool ok() const { return is_done; }
    };
    static status result(bool is_done) { return {is_done}; }
    static bool is_cause(status error) { return !error.ok(); }
};
struct by_number {
    static int result(bool is_done) { return is_done ? 101 : 13; }
    static bool is_cause(int error) { return error == 13; }
};
struct by_nothing_but_false {  // Its bool means something else, such as "was new".
    static bool result(bool /*is_done*/) { return false; }
    static bool is_cause(bool error) { return !error; }
};

struct faults {
    bool put = false;
    bool erase = false;
    bool ledger = false;
};

template <class Report>
struct failing_store : retry::memory_call_store<int, int> {
    explicit failing_store(const faults& f) : fails(&f) {}

    auto put(int key, retry::call_record<int> record) {
        if (!fails->put) memory_call_store::put(key, record);
        return Report::result(!fails->put);
    }
    auto erase(int key) {
        if (!fails->erase) memory_call_store::erase(key);
        return Report::result(!fails->erase);
    }
    auto set_ledger(const retry::call_ledger& l) {
        if (!fails->ledger) memory_call_store::set_ledger(l);
        return Report::result(!fails->ledger);
    }

    const faults* fails;
};

}  // namespace

TEMPLATE_TEST_CASE("there is no run and no success without a stored record", "", by_expected,
                   by_error_code, by_status, by_number, by_nothing_but_false) {
    faults fails;
    retry::idempotency_table<int, int, failing_store<TestType>> table(
        {.remember_for = seconds(100),
         .lease = seconds(30),
         .capacity = 2,
         .when_full = retry::when_full::evict},
        failing_store<TestType>(fails));
    const auto is_refused = [&](int key, steady_time now) {
        const auto claim = table.begin(key, 7, now);
        return claim.verdict == claim_verdict::full && claim.has_store_failed;
    };
    const std::uint64_t token = table.begin(1, 7, start).token;
    CHECK(!table.store_error().has_value());

    SECTION("a claim") {
        fails.put = true;
        CHECK(is_refused(2, start));
        CHECK(is_refused(1, start + seconds(31)));  // after the lease
    }
    SECTION("the ledger") {
        fails.ledger = true;
        CHECK(is_refused(2, start));
    }
    SECTION("the end of a call") {
        fails.put = true;
        CHECK(table.complete(1, token, 201, start).error() == idempotency_errc::store_failed);
        CHECK(table.renew(1, token, start + seconds(5)).error() == idempotency_errc::store_failed);
        CHECK(table.abandon(1, token).error() == idempotency_errc::store_failed);
        CHECK(table.begin(1, 7, start).verdict == claim_verdict::wait);
        fails.put = false;
        CHECK(table.complete(1, token, 201, start).has_value());
    }
    SECTION("an eviction") {
        REQUIRE(table.complete(1, token, 201, start).has_value());
        REQUIRE(table.complete(2, table.begin(2, 7, start).token, 202, start).has_value());
        fails.erase = true;
        CHECK(is_refused(3, start));
        CHECK(table.begin(2, 7, start + seconds(200)).verdict == claim_verdict::replay);
    }
    SECTION("the horizon, which must move before a record is erased") {
        REQUIRE(table.complete(1, token, 201, start).has_value());
        fails.ledger = true;
        CHECK(table.begin(1, 7, start + seconds(200), start).verdict == claim_verdict::replay);
    }
    CHECK(TestType::is_cause(table.store_error().value()));
    fails = {};
    CHECK(table.begin(4, 7, start + seconds(200)).verdict == claim_verdict::run);
}
