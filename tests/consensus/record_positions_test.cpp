// SPDX-License-Identifier: BSL-1.0
#include <coterie/consensus/detail/record_positions.hpp>

#include <cstdint>

#include "support/catch.hpp"

TEST_CASE("a snapshot covers nearly all of its records, however many have followed it") {
    const std::uint64_t records = GENERATE(1'000U, 1'025U, 20'000U, 100'000U);
    constexpr std::uint64_t entries_in_record = 3;
    coterie::consensus::detail::record_positions positions;
    for (std::uint64_t token = 1; token <= records; ++token)
        positions.add(token, token * entries_in_record);
    for (const std::uint64_t exact : {records / 10, records / 2, records}) {
        const std::uint64_t covered = positions.cover(exact * entries_in_record + 1);
        CHECK(covered <= exact);
        CHECK(covered + records / 256 >= exact);
    }
}
