// SPDX-License-Identifier: BSL-1.0

// The two layouts of a call_record with the version 0, and what an idempotency table does with a record of 6e15778.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/idempotency_wire.hpp>  // IWYU pragma: keep

#include "compat/stored_values.hpp"
#include "compat/value_text.hpp"
#include "core/bytes.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::stored;
using retry::claim_verdict;

namespace {

using record = retry::call_record<status_and_body>;
using store = retry::memory_call_store<int, status_and_body>;
using table = retry::idempotency_table<int, status_and_body>;

constexpr std::chrono::seconds lease(30);
constexpr retry::idempotency_options options{.lease = lease, .when_full = retry::when_full::refuse};

constexpr steady_time at_hour(int hour) { return steady_time(std::chrono::hours(hour)); }

/// A record of version 0 with the fingerprint 9, the token 5, and 24 hours as its first time. `rest` follows.
std::vector<std::byte> old_record(const std::string& rest) {
    return test::from_hex("00 0900000000000000 05 8080f89492a527" + rest);
}

store store_of_6e15778() {
    store s;
    s.put(1, decode<record>(old_record("01 00 00")).value());
    return s;
}

}  // namespace

TEST_CASE("a record that is valid in both old layouts is read as the finished call of 6e15778") {
    const steady_time minus_one(std::chrono::nanoseconds(-1));
    const auto first = decode_limits::of(wire_release::commit_6e15778);
    const auto second = decode_limits::of(wire_release::commit_ec43dc4);

    const auto in_flight_or_done = old_record("01 00 00");
    const record done{9, 5, steady_time::min(), at_hour(24), status_and_body{0, ""}};
    CHECK(decode<record>(in_flight_or_done) == done);
    CHECK(decode<record>(in_flight_or_done, first) == done);
    CHECK(decode<record>(in_flight_or_done, second) ==
          record{9, 5, at_hour(24), minus_one, std::nullopt});

    using two_bytes = retry::call_record<std::pair<bool, bool>>;
    const auto abandoned_or_done = old_record("01 00 01");
    CHECK(decode<two_bytes>(abandoned_or_done).value().result == std::pair(false, true));
    CHECK(decode<two_bytes>(abandoned_or_done, second).value().was_abandoned);

    // As a record of ec43dc4 this one is finished too, but would be forgotten at once.
    using list = retry::call_record<std::vector<std::pair<bool, bool>>>;
    const auto done_in_both = old_record("01 01 00 00");
    CHECK(decode<list>(done_in_both).value().until == at_hour(24));
    CHECK(decode<list>(done_in_both, second).value().until == minus_one);

    CHECK(decode<std::vector<record>>(test::from_hex("01" + test::to_hex(in_flight_or_done))) ==
          std::vector{done});
}

TEST_CASE(
    "a record that is valid only in the layout of ec43dc4 is read in it, whatever its times") {
    for (const int since : {-1, 0, 1}) {
        for (const int until : {-1, 0, 1}) {
            const record x{9, 5, steady_time(std::chrono::nanoseconds(since)),
                           steady_time(std::chrono::nanoseconds(until)),
                           status_and_body{200, "ok"}};
            auto bytes = encode(x);
            CHECK(bytes[0] == std::byte{1});
            CHECK(decode<record>(bytes) == x);
            bytes[0] = std::byte{0};
            CHECK(decode<record>(bytes) == x);
        }
    }
}

TEST_CASE("a reader that is used directly finds the layout of each record") {
    std::vector<value_row> rows;
    std::vector<std::byte> log;
    for (const auto& release : releases_with_values) {
        for (const value_row& row : value_rows(release.commit, "call_record<pair<int, string>>")) {
            rows.push_back(row);
            writer(log).raw(row.bytes);
        }
    }
    REQUIRE(rows.size() == 16 * std::size(releases_with_values));
    reader r(log);
    for (const value_row& row : rows) CHECK(value_text::of(r.value<record>()) == row.text);
    CHECK(r.finish());
}

TEST_CASE("the error of a damaged old record is that of the layout that gets further") {
    const auto error_of = [](const std::string& rest, const decode_limits& limits = {}) {
        const auto x = decode<record>(old_record(rest), limits);
        REQUIRE_FALSE(x.has_value());
        return x.error();
    };
    // The first time ends at byte 17. These records are of 6e15778.
    CHECK(error_of("01 9003 02 6f") == decode_error{decode_errc::truncated, 20});
    CHECK(error_of("01 9003 02 6f6b ff") == decode_error{decode_errc::trailing_bytes, 23});
    CHECK(error_of("01 9003 02 6f6b", decode_limits::of(wire_release::commit_ec43dc4)) ==
          decode_error{decode_errc::invalid_value, 18});
    // These are of ec43dc4.
    CHECK(error_of("64 01 9003 02 6f6b") == decode_error{decode_errc::truncated, 24});
    CHECK(error_of("64 01 9003 02 6f6b 01") == decode_error{decode_errc::invalid_value, 24});
    CHECK(error_of("64 00 00", decode_limits::of(wire_release::commit_6e15778)) ==
          decode_error{decode_errc::invalid_value, 17});
}

TEST_CASE("a finished call of each release is replayed, and one in flight is waited for") {
    std::size_t replayed = 0, awaited = 0;
    for (const auto& release : releases_with_values) {
        for (const value_row& row : value_rows(release.commit, "call_record<pair<int, string>>")) {
            CAPTURE(release.commit, row.line);
            const record x = decode<record>(row.bytes).value();
            store s;
            s.put(1, x);
            table calls(options, std::move(s));
            const auto claim = calls.begin(1, x.fingerprint, x.until - std::chrono::seconds(1));
            if (x.result) {
                REQUIRE(claim.verdict == claim_verdict::replay);
                CHECK(*claim.result == *x.result);
                ++replayed;
            } else if (!x.was_abandoned) {
                CHECK(claim.verdict == claim_verdict::wait);
                const auto next = calls.begin(1, x.fingerprint, x.until);
                CHECK(next.verdict == claim_verdict::run);
                CHECK(next.token > x.token);
                CHECK_FALSE(calls.complete(1, x.token, {}, x.until).has_value());
                ++awaited;
            }
        }
    }
    CHECK(replayed > 0);
    CHECK(awaited > 0);
}

TEST_CASE("a table over a store without a ledger gives tokens above all that were given") {
    store s = store_of_6e15778();
    s.put(2, record{9, 1'000'000'000, steady_time::min(), at_hour(25), status_and_body()});
    table calls(options, std::move(s));
    CHECK(calls.begin(3, 9, at_hour(2)).token == 5 + (std::uint64_t{1} << 48) + 1);
    CHECK(table(options, store_of_6e15778(), 70).begin(3, 9, at_hour(2)).token == 71);
    CHECK(table(options, store()).begin(3, 9, at_hour(2)).token == 1);
}

TEST_CASE("a call of 6e15778 that is forgotten is expired, and later calls run") {
    SECTION("at its end, although the table now remembers for longer") {
        table calls({.remember_for = std::chrono::hours(48),
                     .lease = lease,
                     .when_full = retry::when_full::refuse},
                    store_of_6e15778());
        CHECK(calls.begin(1, 9, at_hour(1), at_hour(0)).verdict == claim_verdict::replay);
        CHECK(calls.begin(1, 9, at_hour(24), at_hour(0)).verdict == claim_verdict::expired);
        CHECK(calls.begin(2, 9, at_hour(24), at_hour(2)).verdict == claim_verdict::run);
    }
    SECTION("before the table is first used") {
        table calls(options, store_of_6e15778());
        CHECK(calls.begin(1, 9, at_hour(30), at_hour(0)).verdict == claim_verdict::expired);
        CHECK(calls.horizon() == at_hour(24));
    }
    SECTION("early, for lack of room") {
        table calls({.lease = lease, .capacity = 1, .when_full = retry::when_full::evict},
                    store_of_6e15778());
        CHECK(calls.begin(1, 9, at_hour(1), at_hour(0)).verdict == claim_verdict::replay);
        CHECK(calls.begin(2, 9, at_hour(2), at_hour(2)).verdict == claim_verdict::run);
        CHECK(calls.begin(1, 9, at_hour(2), at_hour(0)).verdict == claim_verdict::expired);
    }
}
