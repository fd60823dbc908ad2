// SPDX-License-Identifier: BSL-1.0
#pragma once

// Notices that this process itself stood still: it was stopped or swapped out, or its machine slept. To a process that
// wakes up, all others seem to have been silent. So ask this detector before you accuse others. It needs a tick at
// regular intervals. A long gap between two ticks is a pause.
//
//   membership::pause_detector pauses;                    // a tick every 100 ms; a pause is when 10 are missed
//   if (pauses.tick(now)) ...                             // accuse nobody of what was before `now`
//   if (pauses.notice(now)) ...                           // the same, before each message that is read
//
// Use a clock that goes on while the machine sleeps: adapt/boottime_clock.hpp. Otherwise the detector does not notice
// the sleep.

#include <chrono>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// How often a process ticks, and how many missing ticks make a pause.
struct pause_detector_options {
    std::chrono::nanoseconds tick_interval = std::chrono::milliseconds(100);  ///< above 0
    /// A gap that is longer than so many intervals is a pause; above 0.
    std::uint32_t missed_ticks = 10;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(tick_interval);
        if (tick_interval.count() <= 0) return "tick_interval: expected more than 0";
        if (missed_ticks == 0) return "missed_ticks: expected more than 0";
        return nullptr;
    }

    friend bool operator==(const pause_detector_options&, const pause_detector_options&) = default;
};

/// Notices from the gaps between ticks that this process stood still. A regular type.
class pause_detector {
public:
    explicit constexpr pause_detector(const pause_detector_options& options = {}) noexcept;

    /// Takes note of a tick. Returns: whether it came after a pause. The first tick never does.
    constexpr bool tick(steady_time now) noexcept;

    /// Returns whether there was a pause until now. Call it for events between two ticks. Each pause is reported once,
    /// by `tick` or by `notice`.
    constexpr bool notice(steady_time now) noexcept;

    /// Returns whether a tick has come since the last pause, at least one interval after its end. By then the process
    /// has read the messages that came during the pause.
    [[nodiscard]] constexpr bool is_settled() const noexcept { return is_settled_; }

    /// Returns the tick interval, and the time of the next tick.
    [[nodiscard]] constexpr std::chrono::nanoseconds tick_interval() const noexcept {
        return tick_interval_;
    }
    [[nodiscard]] constexpr steady_time next_tick() const noexcept {
        return saturating_add(last_tick_, tick_interval_);
    }

    friend constexpr bool operator==(const pause_detector&, const pause_detector&) = default;

private:
    std::chrono::nanoseconds tick_interval_;
    std::chrono::nanoseconds longest_gap_;
    steady_time last_tick_ = steady_time::max();  // none yet
    steady_time resumed_;
    bool is_settled_ = true;
};

// --- details ---------------------------------------------------------------------------------------

constexpr pause_detector::pause_detector(const pause_detector_options& options) noexcept
    : tick_interval_(options.tick_interval), longest_gap_(std::chrono::nanoseconds::max()) {
    COTERIE_DETAIL_REQUIRE_VALID(options);
    if (tick_interval_ <= longest_gap_ / options.missed_ticks)
        longest_gap_ = tick_interval_ * options.missed_ticks;
}

constexpr bool pause_detector::notice(steady_time now) noexcept {
    if (now <= saturating_add(last_tick_, longest_gap_)) return false;
    last_tick_ = now;
    resumed_ = now;
    is_settled_ = false;
    return true;
}

constexpr bool pause_detector::tick(steady_time now) noexcept {
    if (notice(now)) return true;
    last_tick_ = now;
    if (now >= saturating_add(resumed_, tick_interval_)) is_settled_ = true;
    return false;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
