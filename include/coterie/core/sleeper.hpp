// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sleepers: objects that wait. A function that must wait takes one. `sleep_until(t)` and `sleep_for(d)` return true
// when the time has come, and false when the wait was cancelled.
//
// - `blocking_sleeper` blocks the thread. It is the default in production.
// - `adapt::stop_token_sleeper` (adapt/stop_token.hpp) also ends when a std::stop_token says stop.
// - `manual_sleeper` moves a manual clock instead of waiting, so a test of an hour takes no time.

#include <chrono>
#include <concepts>
#include <cstdint>
#include <type_traits>

#ifdef _WIN32
extern "C" __declspec(dllimport) void __stdcall Sleep(unsigned long milliseconds);
#else
#include <time.h>
#endif

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// A type that can wait until a time, or for a duration.
template <class S, class TimePoint = steady_time>
concept sleeper =
    requires(std::remove_reference_t<S>& s, TimePoint t, std::chrono::nanoseconds while_) {
        { s.sleep_until(t) } -> std::same_as<bool>;
        { s.sleep_for(while_) } -> std::same_as<bool>;
    };

/// Waits by blocking the calling thread. Signals do not shorten the wait.
///
/// A wait for wall time ends when the wall clock shows that time, also if the clock is stepped.
/// Thread safety: any number of threads.
struct blocking_sleeper {
    /// Marks a sleeper that waits in real time. `sleeper_fits` reads it.
    static constexpr bool is_blocking = true;

    /// Returns: true, always. A time that has passed returns at once.
    bool sleep_until(steady_time t) noexcept;
    /// \copydoc sleep_until(steady_time)
    bool sleep_until(wall_time t) noexcept;
    /// Returns: true, always. Steps of the wall clock do not change how long it takes.
    bool sleep_for(saturated_nanoseconds d) noexcept;
};

/// Waits by moving a manual clock, without any real time.
///
/// It counts its waits, so a test can see whether there were any. Thread safety: none.
template <class Clock>
class manual_sleeper {
public:
    explicit constexpr manual_sleeper(Clock& clock) noexcept : clock_(&clock) {}

    /// Moves the clock forward to `t`, unless it is later. Returns: true, or false once cancelled.
    constexpr bool sleep_until(typename Clock::time_point t) noexcept {
        if (cancelled_) return false;
        ++sleeps_;
        clock_->advance_to(t);
        return true;
    }

    /// Moves the clock forward by `d`, rounded up to the unit of the clock. Returns: true, or false once cancelled.
    /// Requires: a result that the clock's time point can hold.
    constexpr bool sleep_for(std::chrono::nanoseconds d) noexcept {
        if (cancelled_) return false;
        ++sleeps_;
        if (d.count() > 0) clock_->advance(std::chrono::ceil<typename Clock::duration>(d));
        return true;
    }

    /// Makes every later wait return false at once and leave the clock alone.
    constexpr void cancel() noexcept { cancelled_ = true; }

    /// Returns the number of waits without the cancelled ones.
    [[nodiscard]] constexpr std::uint64_t sleeps() const noexcept { return sleeps_; }

private:
    Clock* clock_;
    std::uint64_t sleeps_ = 0;
    bool cancelled_ = false;
};

namespace detail {

template <class Clock>
concept manual = requires { requires std::remove_reference_t<Clock>::is_manual; };

template <class Clock>
concept shares_time_with_copies = Clock::shares_time_with_copies;

template <class Sleeper>
concept blocking = requires { requires std::remove_reference_t<Sleeper>::is_blocking; };

}  // namespace detail

/// True if a clock goes on while a sleeper waits.
///
/// A manual clock stands still unless a sleeper moves it. A clock says that it is one with
/// `static constexpr bool is_manual = true`. It does not fit a sleeper with `static constexpr bool is_blocking = true`,
/// which waits in real time. Nor does it fit any sleeper if `Clock` is not a reference: the sleeper would move another
/// copy, unless it is a clock of a test_environment. A clock without that member fits every sleeper.
template <class Sleeper, class Clock>
inline constexpr bool sleeper_fits =
    !detail::manual<Clock> ||
    ((std::is_reference_v<Clock> || detail::shares_time_with_copies<Clock>) &&
     !detail::blocking<Sleeper>);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Sleeps about `d`, perhaps less: the caller looks at its clock again.
inline void sleep_about(std::chrono::nanoseconds d) noexcept {
#ifdef _WIN32
    const auto whole = std::chrono::ceil<std::chrono::milliseconds>(d).count();
    ::Sleep(static_cast<unsigned long>(whole < 60'000 ? whole : 60'000));
#else
    // Not the whole wait at once: what the wall clock does meanwhile must be noticed.
    constexpr std::chrono::nanoseconds longest = std::chrono::seconds(1);
    if (d > longest) d = longest;
    timespec t{};
    t.tv_sec = static_cast<decltype(t.tv_sec)>(d.count() / 1'000'000'000);
    t.tv_nsec = static_cast<decltype(t.tv_nsec)>(d.count() % 1'000'000'000);
    ::nanosleep(&t, nullptr);
#endif
}

template <class Clock, class TimePoint>
bool block_until(TimePoint t) noexcept {
    for (auto now = Clock::now(); now < t; now = Clock::now()) sleep_about(t - now);
    return true;
}

}  // namespace detail

inline bool blocking_sleeper::sleep_until(steady_time t) noexcept {
    return detail::block_until<steady_clock>(t);
}

inline bool blocking_sleeper::sleep_until(wall_time t) noexcept {
    return detail::block_until<system_clock>(t);
}

inline bool blocking_sleeper::sleep_for(saturated_nanoseconds d) noexcept {
    return sleep_until(saturating_add(steady_clock::now(), d));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
