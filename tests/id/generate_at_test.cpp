// SPDX-License-Identifier: BSL-1.0

#include <coterie/id/generate_at.hpp>

#include <chrono>
#include <cstdint>

#include <coterie/core/clock.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/uuid.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

// This is the time of the version 7 vector in RFC 9562, appendix A.6.
constexpr sys_milliseconds rfc_time{std::chrono::milliseconds(0x017F'22E2'79B0)};

}  // namespace

TEST_CASE("an id for a given time holds that time, rounded down to milliseconds") {
    const auto t = rfc_time + std::chrono::nanoseconds(999'999);
    const id::uuid row = id::generate_uuid_v7_at(t).value();
    CHECK(row.to_string().substr(0, 15) == "017f22e2-79b0-7");
    CHECK(row.variant() == id::uuid_variant::rfc9562);
    CHECK(id::generate_ulid_at(t).value().timestamp() == rfc_time);

    const std::chrono::sys_days day = std::chrono::year{2020} / 2 / 29;
    CHECK(id::generate_ulid_at(day).value().timestamp() == day);
}

TEST_CASE("all other bits of an id for a given time are random") {
    const auto check_varying = [](auto make, std::uint64_t high_bits, std::uint64_t low_bits) {
        const auto first = make(rfc_time).value();
        std::uint64_t high = 0;
        std::uint64_t low = 0;
        for (int i = 0; i < 200; ++i) {
            const auto next = make(rfc_time).value();
            high |= next.high() ^ first.high();
            low |= next.low() ^ first.low();
        }
        CHECK(high == high_bits);
        CHECK(low == low_bits);
    };
    check_varying([](auto t) { return id::generate_ulid_at(t); }, 0xFFFF, 0xFFFF'FFFF'FFFF'FFFF);
    check_varying([](auto t) { return id::generate_uuid_v7_at(t); }, 0x0FFF, 0x3FFF'FFFF'FFFF'FFFF);
}

TEST_CASE("a given time outside the 48 bits of an id is an error") {
    const auto check_error = [](auto t, id::id_errc wanted) {
        const auto ulid = id::generate_ulid_at(t);
        const auto uuid = id::generate_uuid_v7_at(t);
        REQUIRE((!ulid && !uuid));
        CHECK(ulid.error().code == wanted);
        CHECK(uuid.error().code == wanted);
    };
    const sys_milliseconds last{std::chrono::milliseconds(0xFFFF'FFFF'FFFF)};
    CHECK(id::generate_ulid_at(wall_time()).value().timestamp() == sys_milliseconds());
    CHECK(id::generate_ulid_at(last).value().timestamp() == last);
    check_error(wall_time(std::chrono::nanoseconds(-1)), id::id_errc::before_epoch);
    check_error(std::chrono::sys_seconds::min(), id::id_errc::before_epoch);
    check_error(last + std::chrono::milliseconds(1), id::id_errc::time_exhausted);
    check_error(std::chrono::sys_seconds::max(), id::id_errc::time_exhausted);
}

TEST_CASE("an id for a future time does not move the thread's later ids") {
    const auto before = id::generate_ulid().value();
    const auto future = id::generate_ulid_at(before.timestamp() + std::chrono::hours(24)).value();
    const auto after = id::generate_ulid().value();
    CHECK(before < after);
    CHECK(after < future);
}
