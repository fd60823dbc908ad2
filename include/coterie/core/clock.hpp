// SPDX-License-Identifier: BSL-1.0
#pragma once

// Clocks as objects. A function that needs the time takes `now` as an argument. An object that must ask has a clock as
// a template parameter. So the same code runs on the machine's clock, in a test that moves the clock, and in a
// simulated world.
//
//   template <wall_clock Clock = system_clock> class issuer { [[no_unique_address]] Clock clock_; ... };
//   issuer in_production;                        // the machine's clock
//   manual_clock clock;
//   issuer<manual_clock&> in_a_test(clock);      // a reference: the test moves the clock
//
// Wall time is the time of the calendar, and may step back. Steady time never steps back, and means nothing on another
// machine. They are different types, so the compiler finds a mix-up.

#include <chrono>
#include <concepts>
#include <cstdint>
#include <ratio>
#include <string_view>  // IWYU pragma: keep (a macro uses it)
#include <type_traits>
#include <utility>

#ifdef __linux__
#include <time.h>
#endif

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/atomic_value.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The time of the calendar: nanoseconds since 1970-01-01T00:00:00Z, without leap seconds.
using wall_time = std::chrono::sys_time<std::chrono::nanoseconds>;

/// Wall time in whole milliseconds, as in most ids and timestamps.
using sys_milliseconds = std::chrono::sys_time<std::chrono::milliseconds>;

/// Time that only goes forward: nanoseconds since an arbitrary start. Protocols use it.
using steady_time = std::chrono::time_point<std::chrono::steady_clock, std::chrono::nanoseconds>;

/// The type of `no_limit`.
struct no_limit_t {
    explicit no_limit_t() = default;

    // NOLINTBEGIN(google-explicit-constructor): to initialize an option
    /// Converts to the longest duration of any unit.
    template <class Rep, class Period>
    constexpr operator std::chrono::duration<Rep, Period>() const noexcept {
        return std::chrono::duration<Rep, Period>::max();
    }
    /// Converts to the last time of any clock.
    template <class Clock, class Duration>
    constexpr operator std::chrono::time_point<Clock, Duration>() const noexcept {
        return std::chrono::time_point<Clock, Duration>::max();
    }
    // NOLINTEND(google-explicit-constructor)

    /// Returns whether a duration or a time is the largest of its type.
    template <class Time>
        requires requires { typename Time::period; }
    friend constexpr bool operator==(const Time& t, no_limit_t) noexcept {
        return t == Time::max();
    }
};

/// Means "no limit", "never" or "for ever" in an option or a timeout: `{.max_wait = coterie::no_limit}`.
///
/// Hold it in nanoseconds. In a `seconds`, as after `timeout.value_or(no_limit)`, it is `seconds::max()`. That overflows
/// to -1 s as nanoseconds, so `find_bad()` refuses -1 of each unit that is coarser than the option's. A few options must
/// be finite, and their `find_bad()` says why.
inline constexpr no_limit_t no_limit{};

/// A parameter that takes a duration of any integral unit.
///
/// A duration that nanoseconds cannot hold becomes the longest or the shortest one. Without it milliseconds::max(),
/// meant as "no end", would wrap and end at once.
class saturated_nanoseconds {
public:
    /// Converts `d` to nanoseconds, or to the nearest value that they can hold.
    template <std::integral Rep, class Period>
        requires std::convertible_to<std::chrono::duration<Rep, Period>, std::chrono::nanoseconds>
    // NOLINTNEXTLINE(google-explicit-constructor): to be a parameter
    constexpr saturated_nanoseconds(const std::chrono::duration<Rep, Period>& d) noexcept {
        using nanoseconds = std::chrono::nanoseconds;
        using same_unit = std::chrono::duration<nanoseconds::rep, Period>;
        if (std::cmp_greater(d.count(),
                             std::chrono::duration_cast<same_unit>(nanoseconds::max()).count())) {
            value_ = nanoseconds::max();
        } else if (std::cmp_less(
                       d.count(),
                       std::chrono::duration_cast<same_unit>(nanoseconds::min()).count())) {
            value_ = nanoseconds::min();
        } else {
            value_ = d;
        }
    }
    /// Makes the longest duration.
    // NOLINTNEXTLINE(google-explicit-constructor)
    constexpr saturated_nanoseconds(no_limit_t) noexcept
        : value_(std::chrono::nanoseconds::max()) {}
    // NOLINTNEXTLINE(google-explicit-constructor)
    constexpr operator std::chrono::nanoseconds() const noexcept { return value_; }

private:
    std::chrono::nanoseconds value_;
};

/// Returns `t + d`, or the last possible time. It never returns a time before `t`.
template <class Clock>
[[nodiscard]] constexpr auto saturating_add(
    std::chrono::time_point<Clock, std::chrono::nanoseconds> t,
    saturated_nanoseconds duration) noexcept {
    const std::chrono::nanoseconds d = duration;
    if (d.count() <= 0) return t;
    if (t.time_since_epoch().count() <= 0) return t + d;
    return d < t.max() - t ? t + d : t.max();
}

/// A clock that returns wall time: `now()` gives a std::chrono::sys_time with an integral count.
///
/// A reference to a clock is a clock too, so several objects can share one.
template <class C>
concept wall_clock = requires(std::remove_reference_t<C>& clock) {
    requires std::same_as<decltype(clock.now()),
                          std::chrono::sys_time<typename decltype(clock.now())::duration>>;
    requires std::integral<typename decltype(clock.now())::rep>;
};

/// A clock that returns steady time: `now()` gives a `steady_time`.
template <class C>
concept monotonic_clock = requires(std::remove_reference_t<C>& clock) {
    { clock.now() } -> std::same_as<steady_time>;
};

/// The machine's wall clock, with full precision.
///
/// Complexity: one clock_gettime, or std::chrono::system_clock::now(). Thread safety: any number of threads.
struct system_clock {
    [[nodiscard]] static wall_time now() noexcept;
};

/// The machine's steady clock. It stands still while a Linux machine is suspended.
///
/// Complexity: one clock_gettime, or std::chrono::steady_clock::now(). Thread safety: any number of threads.
struct steady_clock {
    [[nodiscard]] static steady_time now() noexcept;
};

/// The machine's wall clock at the last timer tick, cheap and a little late.
///
/// It reads CLOCK_REALTIME_COARSE, or the precise clock where there is none. The true time is never earlier. It is
/// later by about one `resolution()` at most. Ticks may come late on a loaded virtual machine: 7.7 ms were seen at a
/// resolution of 4 ms.
/// Complexity: a fraction of a precise read. Thread safety: any number of threads.
struct coarse_clock {
    [[nodiscard]] static wall_time now() noexcept;

    /// Returns the time between two ticks.
    [[nodiscard]] static std::chrono::nanoseconds resolution() noexcept;

    /// Returns the precise time.
    [[nodiscard]] static wall_time precise_now() noexcept { return system_clock::now(); }
};

/// A wall clock that may be late by `resolution()`, and also gives the precise time.
template <class C>
concept coarse_wall_clock = wall_clock<C> && requires(std::remove_reference_t<C>& clock) {
    { clock.resolution() } -> std::convertible_to<std::chrono::nanoseconds>;
    { clock.precise_now() } -> std::same_as<decltype(clock.now())>;
};

/// A clock that stands still until a test moves it.
///
/// `manual_clock` is a wall clock and can step back. `manual_steady_clock` cannot. For times after the year 2262 take
/// basic_manual_clock<std::chrono::sys_time<std::chrono::milliseconds>>.
/// A wait needs a sleeper that moves the clock: see `manual_sleeper`. A `test_environment` has both clocks and a sleeper.
/// Thread safety: any number of threads.
template <class TimePoint>
class basic_manual_clock {
public:
    using time_point = TimePoint;
    using duration = typename TimePoint::duration;

    /// True if the time must never go back.
    static constexpr bool is_steady =
        std::is_same_v<typename TimePoint::clock, std::chrono::steady_clock>;

    /// Marks a clock that stands still while a thread sleeps. `sleeper_fits` reads it.
    static constexpr bool is_manual = true;

    basic_manual_clock() = default;
    explicit constexpr basic_manual_clock(TimePoint start) noexcept : now_(start) {}

    /// An object that was given a copy would ignore `advance`. For an intended copy, assign.
    // clang-format off: compilers quote this line in their error
    basic_manual_clock(const basic_manual_clock&) = delete;  // Use coterie::test_environment, or a reference (manual_clock&).
    // clang-format on
    basic_manual_clock(basic_manual_clock&&) noexcept = default;
    basic_manual_clock& operator=(const basic_manual_clock&) = default;
    basic_manual_clock& operator=(basic_manual_clock&&) noexcept = default;

    /// Returns the time. Then it moves the clock by the duration that `run` set, if any.
    [[nodiscard]] constexpr TimePoint now() noexcept {
        const duration d = per_read_.load();
        if (d == duration::zero()) return now_.load();
        return now_.update([d](TimePoint present) {
            return present > TimePoint::max() - d ? TimePoint::max() : present + d;
        });
    }

    /// Sets the clock to `t`. Requires, for a steady clock: `t` is not before the present time.
    constexpr void set(TimePoint t) noexcept {
        now_.update([t]([[maybe_unused]] TimePoint present) {
            if constexpr (is_steady) COTERIE_ASSERT(t >= present);
            return t;
        });
    }

    /// Moves the clock forward. Requires: d >= 0, and a result that the time point can hold.
    constexpr void advance(duration d) noexcept {
        COTERIE_ASSERT(d >= duration::zero());
        now_.update([d](TimePoint present) {
            COTERIE_ASSERT(present <= TimePoint::max() - d);
            return present + d;
        });
    }

    /// Moves the clock forward to `t`. Does nothing if the clock is there or later.
    constexpr void advance_to(TimePoint t) noexcept {
        now_.update([t](TimePoint present) { return present < t ? t : present; });
    }

    /// Steps the clock back, as a correction by NTP or an operator does.
    /// Requires: d >= 0, and a result that the time point can hold.
    constexpr void step_back(duration d) noexcept
        requires(!is_steady)
    {
        COTERIE_ASSERT(d >= duration::zero());
        now_.update([d](TimePoint present) {
            COTERIE_ASSERT(present >= TimePoint::min() + d);
            return present - d;
        });
    }

    /// Makes every later read move the clock forward by `per_read`. Requires: per_read >= 0.
    constexpr void run(duration per_read) noexcept {
        COTERIE_ASSERT(per_read >= duration::zero());
        per_read_.store(per_read);
    }

    /// Makes the clock stand still again.
    constexpr void freeze() noexcept { per_read_.store(duration::zero()); }

private:
    detail::atomic_value<TimePoint> now_;
    detail::atomic_value<duration> per_read_;
};

/// A wall clock for tests.
using manual_clock = basic_manual_clock<wall_time>;

/// A steady clock for tests.
using manual_steady_clock = basic_manual_clock<steady_time>;

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_LINUX

// The same clocks as the standard library's there, without the call into it.
// NOLINTBEGIN(misc-include-cleaner): <time.h> it is

namespace detail {

constexpr std::chrono::nanoseconds to_nanoseconds(const timespec& t) noexcept {
    return std::chrono::seconds(t.tv_sec) + std::chrono::nanoseconds(t.tv_nsec);
}

inline std::chrono::nanoseconds read_clock(clockid_t which) noexcept {
    timespec t{};
    ::clock_gettime(which, &t);
    return to_nanoseconds(t);
}

}  // namespace detail

inline wall_time system_clock::now() noexcept {
    return wall_time(detail::read_clock(CLOCK_REALTIME));
}

inline steady_time steady_clock::now() noexcept {
    return steady_time(detail::read_clock(CLOCK_MONOTONIC));
}

inline wall_time coarse_clock::now() noexcept {
    return wall_time(detail::read_clock(CLOCK_REALTIME_COARSE));
}

inline std::chrono::nanoseconds coarse_clock::resolution() noexcept {
    timespec t{};
    ::clock_getres(CLOCK_REALTIME_COARSE, &t);
    return detail::to_nanoseconds(t);
}

// NOLINTEND(misc-include-cleaner)

#else

inline wall_time system_clock::now() noexcept { return std::chrono::system_clock::now(); }

inline steady_time steady_clock::now() noexcept { return std::chrono::steady_clock::now(); }

inline wall_time coarse_clock::now() noexcept { return system_clock::now(); }

inline std::chrono::nanoseconds coarse_clock::resolution() noexcept {
    return std::chrono::nanoseconds(std::chrono::system_clock::duration(1));
}

#endif

namespace detail {

template <class Clock>
concept machine_clock = std::same_as<Clock, system_clock> || std::same_as<Clock, coarse_clock> ||
                        std::same_as<Clock, std::chrono::system_clock>;

/// A clock that stands for another one says what that shows, which may be known only at run time.
template <class Clock>
concept tells_its_source = requires(const Clock& clock) { clock.shows_machine_time(); };

template <class Clock>
concept may_show_machine_time =
    machine_clock<std::remove_cvref_t<Clock>> || tells_its_source<Clock>;

/// Returns whether a clock is known to show the machine's time. Any other may be a test's.
template <class Clock>
constexpr bool shows_machine_time([[maybe_unused]] const Clock& clock) noexcept {
    if constexpr (tells_its_source<Clock>) {
        return clock.shows_machine_time();
    } else {
        return machine_clock<Clock>;
    }
}

/// Returns whether the maximum of one of `Units` wraps to `d`. Standard libraries differ in the widths of the units.
template <class... Units, class Rep, class Period>
constexpr bool is_wrapped_maximum_of(std::chrono::duration<Rep, Period> d) noexcept {
    return ((static_cast<std::uint64_t>(Units::max().count()) *
                 std::uint64_t{std::ratio_divide<typename Units::period, Period>::num} ==
             static_cast<std::uint64_t>(d.count())) ||
            ...);
}

/// Returns whether `d` is the negative value that a duration such as seconds::max() has overflowed to.
template <class Rep, class Period>
constexpr bool is_overflowed(std::chrono::duration<Rep, Period> d) noexcept {
    if (d.count() >= 0) [[likely]]
        return false;
    // NOLINTBEGIN(misc-include-cleaner): <chrono> has the calendar's units
    return is_wrapped_maximum_of<std::chrono::microseconds, std::chrono::milliseconds,
                                 std::chrono::seconds, std::chrono::minutes, std::chrono::hours,
                                 std::chrono::days, std::chrono::weeks, std::chrono::months,
                                 std::chrono::years>(d);
    // NOLINTEND(misc-include-cleaner)
}

constexpr bool is_overflowed(wall_time t) noexcept { return is_overflowed(t.time_since_epoch()); }

/// Returns `a + b`, or the longest duration. Requires: b >= 0.
constexpr std::chrono::nanoseconds saturating_sum(std::chrono::nanoseconds a,
                                                  std::chrono::nanoseconds b) noexcept {
    return a > std::chrono::nanoseconds::max() - b ? std::chrono::nanoseconds::max() : a + b;
}

/// Returns `d * n`, or the longest duration. Requires: d >= 0, n >= 0.
constexpr std::chrono::nanoseconds saturating_product(std::chrono::nanoseconds d,
                                                      std::int64_t n) noexcept {
    constexpr auto most = std::chrono::nanoseconds::max();
    return n > 1 && d > most / n ? most : d * n;
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI

// The end of the message for a duration option that holds an overflowed maximum.
#define COTERIE_DETAIL_OVERFLOWED                                                       \
    ": expected a time, but coterie::no_limit or max() was held in a coarser unit and " \
    "overflowed; hold it in std::chrono::nanoseconds, or in the option's own type"

// In find_bad(), returns that message for such an option.
#define COTERIE_DETAIL_REFUSE_OVERFLOW(field) \
    if (::coterie::detail::is_overflowed(field)) return #field COTERIE_DETAIL_OVERFLOWED

// Does the same for a member with options of its own, whose find_bad() has returned `message`.
#define COTERIE_DETAIL_REFUSE_OVERFLOW_IN(member, message)                \
    if (::std::string_view(message).ends_with(COTERIE_DETAIL_OVERFLOWED)) \
    return #member COTERIE_DETAIL_OVERFLOWED

// Does the same for an option that must be finite, and also refuses no_limit.
#define COTERIE_DETAIL_REFUSE_NO_LIMIT(field, reason)                              \
    if ((field) == ::coterie::no_limit || ::coterie::detail::is_overflowed(field)) \
    return #field ": expected a finite time, not coterie::no_limit or max(), since " reason
