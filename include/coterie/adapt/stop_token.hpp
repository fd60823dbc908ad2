// SPDX-License-Identifier: BSL-1.0
#pragma once

// Waits that another thread can end, for code that runs under std::jthread or has a std::stop_token. The environment fits
// wherever the library takes one, as a retried call does, and the sleeper wherever it takes a sleeper.
//
//   const auto error = adapt::with_retry(adapt::stop_token_environment(token), policy, connect);
//
//   adapt::stop_token_sleeper sleeper(token);
//   if (!sleeper.sleep_until(steady_clock::now() + 5s)) return;   // stop was requested

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <stop_token>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/system_environment.hpp>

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

/// Another environment, by default the machine, whose waits end as soon as a std::stop_token requests a stop.
///
/// Thread safety: that of the other environment.
template <waiting_environment Environment = system_environment>
class stop_token_environment {
public:
    using result_type = std::uint64_t;

    /// `sleeper_fits` reads these three.
    static constexpr bool is_manual = coterie::detail::manual<Environment>;
    static constexpr bool is_blocking = coterie::detail::blocking<Environment>;
    static constexpr bool shares_time_with_copies = true;

    explicit stop_token_environment(std::stop_token token, Environment env = {})
        : token_(std::move(token)), env_(std::move(env)) {}

    /// Sleep. Returns: true when it is time; false as soon as a stop is requested, also if that was before.
    bool sleep_until(steady_time t) const {
        if (!env_.is_simulated()) return stop_token_sleeper(token_).sleep_until(t);
        return !token_.stop_requested() && env_.sleep_until(t) && !token_.stop_requested();
    }
    bool sleep_for(saturated_nanoseconds d) const { return sleep_until(saturating_add(now(), d)); }

    /// The clocks and the randomness of the other environment.
    [[nodiscard]] steady_time now() const noexcept { return env_.now(); }
    [[nodiscard]] wall_time wall_now() const noexcept { return env_.wall_now(); }
    [[nodiscard]] bool is_simulated() const noexcept { return env_.is_simulated(); }
    [[nodiscard]] expected<void, entropy_errc> fill(std::span<std::byte> out) const noexcept {
        return env_.fill(out);
    }
    void reseed() const noexcept {
        if constexpr (requires { env_.reseed(); }) env_.reseed();
    }
    result_type operator()() const noexcept { return env_(); }
    [[nodiscard]] static constexpr result_type min() noexcept { return Environment::min(); }
    [[nodiscard]] static constexpr result_type max() noexcept { return Environment::max(); }

private:
    std::stop_token token_;
    Environment env_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
