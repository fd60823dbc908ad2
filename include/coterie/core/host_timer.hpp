// SPDX-License-Identifier: BSL-1.0
#pragma once

// Names a timer of a host (core/host.hpp).

#include <compare>
#include <cstdint>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Names a timer, for `host::cancel_timer`. A default one names none. Timers fire in the order of these values.
struct host_timer {
    steady_time when{};        ///< when it is due
    std::uint64_t serial = 0;  ///< counts the timers of the host, from 1

    friend auto operator<=>(const host_timer&, const host_timer&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
