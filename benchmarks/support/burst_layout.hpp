// SPDX-License-Identifier: BSL-1.0
#pragma once

// Twitter's layout holds 4,096 ids in a millisecond, so a loop would measure the wait for the next millisecond.

#include <array>
#include <chrono>
#include <string_view>

#include <coterie/id/layout.hpp>

namespace bench {

/// A Snowflake layout with so many ids in a millisecond that a generator never waits.
struct burst_layout {
    static constexpr std::string_view name = "burst";
    using unit = std::chrono::milliseconds;
    static constexpr std::chrono::sys_time<unit> epoch{
        std::chrono::sys_days{std::chrono::year{2025} / 1 / 1}};
    static constexpr std::array fields{coterie::id::field::timestamp(39),
                                       coterie::id::field::node("worker", 1),
                                       coterie::id::field::sequence(24)};
};

}  // namespace bench
