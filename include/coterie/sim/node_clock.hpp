// SPDX-License-Identifier: BSL-1.0
#pragma once

// The two clocks of a simulated machine, as functions of the world's true time. The steady clock starts at any time,
// drifts, and can be frozen. The wall clock is the steady clock and an offset. Both are corrected as NTP does: small
// errors by a faster or slower rate, large ones by a step of the wall clock.
//
//   node_clock clock(start, 10h);
//   clock.set_drift(now, ppm(200));          // 0.2 ms too fast every second
//   clock.step(-2s);                         // the wall clock goes back, the steady one does not notice

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The error of a clock's rate, in nanoseconds a second. 1000 are one part per million.
struct drift {
    std::int64_t parts_per_billion = 0;

    friend constexpr auto operator<=>(const drift&, const drift&) = default;
};

/// Makes a drift from parts per million.
[[nodiscard]] constexpr drift ppm(std::int64_t parts) noexcept { return {parts * 1000}; }

/// The options of a clock correction. The defaults are those of ntpd.
struct ntp_discipline {
    /// The time between two corrections.
    std::chrono::nanoseconds interval = std::chrono::seconds(64);
    /// The largest error of the measured time, in both directions.
    std::chrono::nanoseconds precision = std::chrono::milliseconds(5);
    /// The error from which the wall clock is stepped, not slewed.
    std::chrono::nanoseconds step_above = std::chrono::milliseconds(128);
    /// The largest change of the clock's rate.
    drift max_slew = ppm(500);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(precision);
        COTERIE_DETAIL_REFUSE_OVERFLOW(step_above);
        if (interval < std::chrono::milliseconds(1)) return "interval: expected 1 ms or more";
        if (precision.count() < 0) return "precision: expected 0 or more";
        if (max_slew.parts_per_billion < 0) return "max_slew: expected 0 or more";
        return nullptr;
    }
};

namespace detail {

/// Returns the sum, or the nearest value that the type can hold. The sum can always be negated.
[[nodiscard]] constexpr std::chrono::nanoseconds clamped_sum(std::chrono::nanoseconds a,
                                                             std::chrono::nanoseconds b) noexcept {
    constexpr std::chrono::nanoseconds most = std::chrono::nanoseconds::max();
    if (b.count() >= 0) return a > most - b ? most : std::max(a + b, -most);
    return a < -most - b ? -most : a + b;
}

}  // namespace detail

/// The two clocks of a simulated machine, as functions of the true time.
///
/// Every `now` is the world's true time, and must not go back from call to call. No step takes the wall clock beyond
/// the range of `wall_time`, the years 1677 to 2262.
class node_clock {
public:
    /// Makes a right wall clock, and a steady clock that shows `steady` at true time zero.
    constexpr node_clock(wall_time wall, steady_time steady) noexcept
        : steady_(steady), wall_offset_(wall.time_since_epoch() - steady.time_since_epoch()) {}

    /// Returns the time of the steady clock.
    [[nodiscard]] constexpr steady_time steady(steady_time now) const noexcept {
        return steady_ + elapsed(now - since_);
    }

    /// Returns the time of the wall clock.
    [[nodiscard]] constexpr wall_time wall(steady_time now) const noexcept {
        return wall_time(detail::clamped_sum(steady(now).time_since_epoch(), wall_offset_));
    }

    /// Returns the first true time at which the steady clock shows `local` or more; the end of time if a frozen clock
    /// does not reach it.
    [[nodiscard]] constexpr steady_time true_time(steady_time local) const noexcept {
        if (local <= steady_) return since_;
        if (frozen_) return steady_time::max();
        const std::int64_t wanted = (local - steady_).count();
        const std::int64_t rate = billion + rate_.parts_per_billion;
        if (wanted / rate > (steady_time::max() - since_).count() / billion - 1)
            return steady_time::max();
        std::int64_t d = wanted / rate * billion + wanted % rate * billion / rate;
        while (elapsed(std::chrono::nanoseconds(d)).count() < wanted) ++d;
        while (d > 0 && elapsed(std::chrono::nanoseconds(d - 1)).count() >= wanted) --d;
        return since_ + std::chrono::nanoseconds(d);
    }

    /// Sets how much too fast both clocks run; negative: too slow. Requires: less than one in two.
    constexpr void set_drift(steady_time now, drift error) {
        hardware_ = error;
        set_rate(now, {hardware_.parts_per_billion + slew_.parts_per_billion});
    }

    /// Stops both clocks, as those of a suspended virtual machine.
    constexpr void freeze(steady_time now) {
        rebase(now);
        frozen_ = true;
    }

    /// Lets both clocks go on from where they stand.
    constexpr void unfreeze(steady_time now) {
        rebase(now);
        frozen_ = false;
    }

    /// Moves the wall clock forward or back.
    constexpr void step(std::chrono::nanoseconds by) noexcept {
        wall_offset_ = detail::clamped_sum(wall_offset_, by);
    }

    /// Sets the wall clock to a time.
    constexpr void set_wall(steady_time now, wall_time to) noexcept {
        wall_offset_ = detail::clamped_sum(to.time_since_epoch(), -steady(now).time_since_epoch());
    }

    /// Corrects the clocks once. `error` is how far the wall clock was found to be ahead.
    constexpr void correct(steady_time now, std::chrono::nanoseconds error,
                           const ntp_discipline& how) {
        if (error > how.step_above || -error > how.step_above) {
            step(-error);
            slew_ = {};
        } else {
            // A `step_above` of years lets an error through whose product would overflow.
            constexpr std::int64_t most = std::chrono::nanoseconds::max().count() / 1000;
            const std::int64_t wanted = std::clamp<std::int64_t>(-error.count(), -most, most) *
                                        1000 / (how.interval.count() / 1'000'000);
            slew_ = {std::clamp(wanted, -how.max_slew.parts_per_billion,
                                how.max_slew.parts_per_billion)};
        }
        set_rate(now, {hardware_.parts_per_billion + slew_.parts_per_billion});
    }

    /// Returns whether the clocks are stopped.
    [[nodiscard]] constexpr bool frozen() const noexcept { return frozen_; }

private:
    static constexpr std::int64_t billion = 1'000'000'000;

    constexpr void rebase(steady_time now) {
        steady_ = steady(now);
        since_ = now;
    }

    constexpr void set_rate(steady_time now, drift rate) {
        COTERIE_ASSERT(rate.parts_per_billion > -billion / 2 &&
                       rate.parts_per_billion < billion / 2);
        rebase(now);
        rate_ = rate;
    }

    // What the steady clock goes on by in so much true time. Never less for more; whole seconds and the
    // rest apart, so that nothing overflows.
    [[nodiscard]] constexpr std::chrono::nanoseconds elapsed(
        std::chrono::nanoseconds d) const noexcept {
        if (frozen_) return std::chrono::nanoseconds(0);
        const std::int64_t seconds = d.count() / billion;
        const std::int64_t rest = d.count() % billion;
        const std::int64_t error =
            seconds * rate_.parts_per_billion + rest * rate_.parts_per_billion / billion;
        return d + std::chrono::nanoseconds(error);
    }

    // At the true time `since_` the steady clock said `steady_`.
    steady_time since_;
    steady_time steady_;
    std::chrono::nanoseconds wall_offset_;
    drift hardware_;
    drift slew_;
    drift rate_;
    bool frozen_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
