// SPDX-License-Identifier: BSL-1.0
#pragma once

// A steady clock that goes on while the machine is suspended. So a lease or a timeout has run out when a laptop or a
// virtual machine wakes up. With `steady_clock` it would still have all its time.

#include <time.h>  // IWYU pragma: keep

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A steady clock that counts the time while the machine is suspended.
///
/// It is CLOCK_BOOTTIME on Linux. Elsewhere it is the steady clock, which on macOS also counts that time. Complexity:
/// one clock_gettime, without a system call. Thread safety: any number of threads.
struct boottime_clock {
    [[nodiscard]] static steady_time now() noexcept {
#if COTERIE_DETAIL_LINUX
        // NOLINTNEXTLINE(misc-include-cleaner): <time.h> brings CLOCK_BOOTTIME.
        return steady_time(coterie::detail::read_clock(CLOCK_BOOTTIME));
#else
        return steady_clock::now();
#endif
    }
};

static_assert(monotonic_clock<boottime_clock>);

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
