// SPDX-License-Identifier: BSL-1.0
#pragma once

// A wall clock that ignores glitches. It compares each reading with the steady clock. After a large step it goes on at
// the old time, and follows the step only once that has lasted.
//
//   filtered_clock clock;
//   causality::hybrid_logical_clock<filtered_clock<>&> timestamps({}, clock);
//
// Use it for hybrid clocks and id generators. Their times never go back, so one reading that is a year ahead would
// stay with them for a year. The filter has nothing to compare its first reading with. Start the program after the
// machine's clock is synchronized.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/sleeper.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The options of a `filtered_clock`.
struct filtered_clock_options {
    /// The largest step that is followed at once. Keep it below the `max_offset` of a hybrid clock.
    std::chrono::nanoseconds max_step = std::chrono::milliseconds(200);
    /// How long a larger step must last before it is followed. With `no_limit` only `accept` follows it.
    std::chrono::nanoseconds patience = std::chrono::minutes(1);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_step);
        COTERIE_DETAIL_REFUSE_OVERFLOW(patience);
        if (max_step < std::chrono::milliseconds(1)) return "max_step: expected 1 ms or more";
        if (patience.count() < 0) return "patience: expected 0 or more";
        return nullptr;
    }
};

/// A wall clock that follows a large step, forward or back, only after two readings `patience` apart have shown it.
///
/// `Clock` may be an environment, which then gives both clocks. Both may be reference types: then the filter shares them.
/// A suspend of the machine looks like a step, unless the steady clock counts it, as adapt::boottime_clock does.
/// Complexity: one read of each clock. Thread safety: any number of threads, if the two clocks allow it.
template <clock_or_environment Clock = system_clock,
          monotonic_clock SteadyClock = detail::environment_or<Clock, steady_clock>>
class filtered_clock {
public:
    /// Reads both clocks, and trusts that reading. Requires: options.find_bad() == nullptr.
    explicit filtered_clock(const filtered_clock_options& options = {},
                            Clock clock = detail::default_clock<Clock>(),
                            SteadyClock steady = detail::default_clock<SteadyClock>()) noexcept
        : options_(options),
          clock_(std::forward<Clock>(clock)),
          steady_(std::forward<SteadyClock>(steady)) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
        accept();
    }

    /// Reads both clocks of an environment.
    template <detail::gives_environment_for<Clock> Environment>
    explicit filtered_clock(Environment&& env, const filtered_clock_options& options = {}) noexcept
        : filtered_clock(options, detail::environment_in(env), detail::environment_in(env)) {}

    /// Lets a generator own the filter. Requires: no other thread uses `other`.
    filtered_clock(filtered_clock&& other) noexcept
        : options_(other.options_),
          clock_(std::forward<detail::wall_clock_of<Clock>>(other.clock_)),
          steady_(std::forward<SteadyClock>(other.steady_)),
          trusted_(other.trusted_.load()),
          stepped_to_(other.stepped_to_.load()),
          stepped_at_(other.stepped_at_.load()) {}

    /// Returns the wall time, without a step that has not lasted yet.
    [[nodiscard]] wall_time now() noexcept {
        const reading r = read();
        const std::uint64_t trusted = trusted_.load(std::memory_order_relaxed);
        if (is_near(r.offset, trusted, options_.max_step) || has_lasted(r)) {
            // Threads would contend for the words if every jitter between the two clocks were written.
            if (!is_near(r.offset, trusted, std::chrono::microseconds(100)))
                trusted_.store(r.offset, std::memory_order_relaxed);
            if (stepped_at_.load(std::memory_order_relaxed) != never)
                stepped_at_.store(never, std::memory_order_relaxed);
            return r.wall;
        }
        const auto steady = static_cast<std::uint64_t>(r.steady.time_since_epoch().count());
        return wall_time(std::chrono::nanoseconds(static_cast<std::int64_t>(steady + trusted)));
    }

    /// Trusts the wall clock as it is now. Call it when you know that the clock was corrected.
    void accept() noexcept { trusted_.store(read().offset, std::memory_order_relaxed); }

    /// Returns whether it filters the machine's time. Snowflake generators then share their sequence.
    [[nodiscard]] bool shows_machine_time() const noexcept {
        // A test can move the filter's time anywhere through a manual steady clock.
        return detail::shows_machine_time(clock_) && !detail::manual<SteadyClock>;
    }

    /// Returns the environment whose clock it filters. A generator on the filter takes its entropy and its waits from there.
    [[nodiscard]] const auto& source() const noexcept
        requires detail::clock_of_environment<Clock>
    {
        return clock_.source();
    }

private:
    struct reading {
        wall_time wall;
        steady_time steady;
        std::uint64_t offset;  // from steady to wall time, modulo 2^64, so that no step overflows
    };
    static constexpr steady_time::rep never = steady_time::max().time_since_epoch().count();

    [[nodiscard]] reading read() noexcept {
        const wall_time wall = clock_.now();
        const steady_time steady = steady_.now();
        return {.wall = wall,
                .steady = steady,
                .offset = static_cast<std::uint64_t>(wall.time_since_epoch().count()) -
                          static_cast<std::uint64_t>(steady.time_since_epoch().count())};
    }

    [[nodiscard]] static bool is_near(std::uint64_t a, std::uint64_t b,
                                      std::chrono::nanoseconds most) noexcept {
        return std::min(a - b, b - a) <= static_cast<std::uint64_t>(most.count());
    }

    /// Returns whether a reading shows the step that an earlier one showed `patience` ago. Another step starts anew.
    [[nodiscard]] bool has_lasted(const reading& r) noexcept {
        // The time is written before the offset and read after it, so no thread pairs a new step with an old time.
        const std::uint64_t stepped_to = stepped_to_.load(std::memory_order_acquire);
        const steady_time::rep since = stepped_at_.load(std::memory_order_relaxed);
        if (since != never && is_near(r.offset, stepped_to, options_.max_step))
            return r.steady - steady_time(std::chrono::nanoseconds(since)) >= options_.patience;
        stepped_at_.store(r.steady.time_since_epoch().count(), std::memory_order_relaxed);
        stepped_to_.store(r.offset, std::memory_order_release);
        return false;
    }

    filtered_clock_options options_;
    [[no_unique_address]] detail::wall_clock_of<Clock> clock_;
    [[no_unique_address]] SteadyClock steady_;
    std::atomic<std::uint64_t> trusted_{0};
    std::atomic<std::uint64_t> stepped_to_{0};
    std::atomic<steady_time::rep> stepped_at_{never};
};

// --- details ---------------------------------------------------------------------------------------

template <detail::gives_environment Environment>
filtered_clock(Environment&&, const filtered_clock_options& = {})
    -> filtered_clock<detail::environment_type<Environment>>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI
