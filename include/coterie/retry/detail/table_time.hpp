// SPDX-License-Identifier: BSL-1.0
#pragma once

// The time of an idempotency table. It never goes back, but it goes on while the caller's clock is behind it.
//
// Say that the clock reads 20:00 for one request, and is then corrected to 08:00. The table's time stays at 20:00, so no
// lease gets shorter. At 08:00:30 the table's time is 20:00:30, so no lease gets longer either. If the clock returns to
// 20:01, the table's time is 20:01, and twelve hours have not passed.

#include <chrono>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// Follows the caller's clock, and moves the table's time.
class table_time {
public:
    /// Threads read the clock before they take their lock, so their readings arrive out of order. A reading that is
    /// behind by less than a lease, or than a second, is therefore no step. The table's time waits for such a clock.
    constexpr table_time(steady_time latest, std::chrono::nanoseconds lease) noexcept
        : reading_(latest),
          tolerance_(lease > std::chrono::seconds(1) ? lease : std::chrono::seconds(1)) {}

    /// Takes a reading of the clock. Returns: the table's time, which was `latest`.
    constexpr steady_time advance(steady_time latest, steady_time now) noexcept {
        if (now <= reading_) {
            if (is_behind(now, reading_)) reading_ = now;
            return latest;
        }
        const steady_time before = reading_;
        reading_ = now;
        if (!is_behind(now, latest)) return now > latest ? now : latest;
        // A longer gap may be another step, so it ends the leases but forgets no results.
        return saturating_add(latest, is_behind(before, now) ? tolerance_ : now - before);
    }

    /// Returns the caller's clock, without its small steps back.
    [[nodiscard]] constexpr steady_time reading() const noexcept { return reading_; }

    /// Returns whether a clock that is still behind `latest` has run for a whole lease since it read `began`.
    ///
    /// The table's time cannot tell this if each process sees only one reading.
    [[nodiscard]] constexpr bool has_outlasted(steady_time began,
                                               steady_time latest) const noexcept {
        const bool is_known = began != steady_time::min();
        return is_known && is_behind(reading_, latest) &&
               saturating_add(began, tolerance_) <= reading_;
    }

    /// Returns what the caller's clock will read when the table's time, now `latest`, is `t`.
    [[nodiscard]] constexpr steady_time on_clock(steady_time t, steady_time latest) const noexcept {
        if (reading_ == latest) return t;
        if (t <= latest) return reading_;
        return t == steady_time::max() ? t : saturating_add(reading_, t - latest);
    }

private:
    [[nodiscard]] constexpr bool is_behind(steady_time a, steady_time b) const noexcept {
        return saturating_add(a, tolerance_) < b;
    }

    steady_time reading_;
    std::chrono::nanoseconds tolerance_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
