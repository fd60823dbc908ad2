// SPDX-License-Identifier: BSL-1.0
#pragma once

// A sleeper whose wait another thread can end, for code that runs under std::jthread or has a std::stop_token. It fits
// wherever the library takes a sleeper.
//
//   adapt::stop_token_sleeper sleeper(token);
//   if (!sleeper.sleep_until(steady_clock::now() + 5s)) return;   // stop was requested

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <utility>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Sleeps until a time has come or a std::stop_token requests a stop.
///
/// A wait for wall time looks at the wall clock at least once a second, and so follows its steps. Thread safety: any
/// number of threads; each waits by itself.
class stop_token_sleeper {
public:
    /// Says that this sleeper waits in real time: see `sleeper_fits`.
    static constexpr bool is_blocking = true;

    explicit stop_token_sleeper(std::stop_token token) noexcept : token_(std::move(token)) {}

    /// Sleeps until `t`. Returns: true when it is time; false as soon as a stop is requested, also if that was before.
    bool sleep_until(steady_time t) const { return wait<steady_clock>(t); }
    /// \copydoc sleep_until(steady_time)
    bool sleep_until(wall_time t) const { return wait<system_clock>(t); }
    /// Sleeps for `d`. Returns: as for sleep_until.
    bool sleep_for(saturated_nanoseconds d) const {
        return sleep_until(saturating_add(steady_clock::now(), d));
    }

private:
    template <class Clock, class TimePoint>
    bool wait(TimePoint t) const {
        constexpr std::chrono::nanoseconds longest = std::chrono::seconds(1);
        std::mutex mutex;
        std::condition_variable_any wake;
        std::unique_lock lock(mutex);
        for (auto now = Clock::now(); now < t; now = Clock::now()) {
            const auto step = t - now < longest ? t - now : longest;
            wake.wait_for(lock, token_, step, [] { return false; });
            if (token_.stop_requested()) return false;
        }
        return !token_.stop_requested();
    }

    std::stop_token token_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
