// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of counting events.

#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The reasons why an event cannot be counted or noted.
enum class causality_errc : std::uint8_t {
    /// The replica has counted to max_counter. To do: go on with a new replica id.
    counter_exhausted,
    /// The update is about a replica that is not a member. To do: add the member first.
    unknown_member,
    /// The replica was retired with another number of events. To do: check whether its id was used twice.
    retired_otherwise,
};

[[nodiscard]] constexpr const char* describe(causality_errc code) noexcept {
    switch (code) {
        case causality_errc::counter_exhausted: return "counter of the replica is exhausted";
        case causality_errc::unknown_member: return "not a member";
        case causality_errc::retired_otherwise:
            return "replica already retired with a different event count";
    }
    return "unknown causality error";
}

/// The largest counter of an event: 2^63 - 1. With an event each nanosecond that takes 292 years. A peer that lies can
/// reach it at once.
inline constexpr std::uint64_t max_counter = ~std::uint64_t{0} >> 1;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
