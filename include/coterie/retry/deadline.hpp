// SPDX-License-Identifier: BSL-1.0
#pragma once

// The time until which somebody waits for a call. On one machine it is a steady time. Steady clocks of two machines
// have nothing in common, so send the time that remains.
//
//   const auto end = retry::deadline::in(2s, now);
//   request.timeout = end.remaining(now);                             // to the next machine
//   const auto there = retry::deadline::in(request.timeout, now);     // and on it; less the time on the way

#include <chrono>
#include <compare>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The time by which a call must have ended.
///
/// A default deadline is none. Thread safety: only concurrent reads are safe.
class deadline {
public:
    constexpr deadline() = default;
    explicit constexpr deadline(steady_time at) noexcept : at_(at) {}

    /// Returns the deadline that is `d` after `now`. The longest durations mean no deadline.
    [[nodiscard]] static constexpr deadline in(saturated_nanoseconds d, steady_time now) noexcept {
        return deadline(saturating_add(now, d));
    }

    /// Returns the time of the deadline; the last time of all if there is none.
    [[nodiscard]] constexpr steady_time at() const noexcept { return at_; }

    /// Returns whether there is a deadline.
    [[nodiscard]] constexpr bool exists() const noexcept { return at_ != steady_time::max(); }

    /// Returns the time that is left: zero after the deadline, the longest duration if there is none.
    [[nodiscard]] constexpr std::chrono::nanoseconds remaining(steady_time now) const noexcept {
        if (!exists()) return std::chrono::nanoseconds::max();
        if (at_ <= now) return std::chrono::nanoseconds::zero();
        const bool is_far =
            now.time_since_epoch().count() < 0 && at_ > now + std::chrono::nanoseconds::max();
        return is_far ? std::chrono::nanoseconds::max() : at_ - now;
    }

    /// Returns whether something that starts at `start` and takes `d` ends in time.
    [[nodiscard]] constexpr bool allows(steady_time start,
                                        std::chrono::nanoseconds d) const noexcept {
        return !exists() || (start < at_ && d <= remaining(start));
    }

    /// Returns the earlier one of two deadlines. Use it for a timeout of one attempt within that of the call.
    [[nodiscard]] constexpr deadline or_earlier(deadline other) const noexcept {
        return other.at_ < at_ ? other : *this;
    }

    friend constexpr auto operator<=>(const deadline&, const deadline&) = default;

private:
    steady_time at_ = steady_time::max();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
