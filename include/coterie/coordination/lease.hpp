// SPDX-License-Identifier: BSL-1.0
#pragma once

// The holder's side of a lease: how long it may act. A store ends a lease after it has not heard of the holder for the
// whole time. The holder must have stopped by then, even if its clock is slow or an answer took long. So it counts from
// the time before its last request, and subtracts the possible error of both clocks.
//
//   lease l({.ttl = 10s, .stop_time = 1s});
//   l.grant(number, ttl, asked_at);               // asked_at: before the request was sent
//   l.renew(ttl, asked_at);                       // as soon as l.renew_at() has come
//   if (!l.is_held(now)) stop();                  // from l.lost_at() on; another may have it stop_time later
//
// Source: Gray and Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency",
// 1989.

#include <chrono>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// How long a lease lasts, and how much time its holder needs to stop.
struct lease_options {
    /// After this time without a renewal the lease ends. `no_limit` asks for the longest lease that the store grants.
    std::chrono::nanoseconds ttl = std::chrono::seconds(10);
    /// The time that the holder needs to stop. The holder is told this long before another one can have the lease. At
    /// most a third of `ttl`.
    std::chrono::nanoseconds stop_time{0};
    /// How much faster or slower than true time any steady clock may run, in parts per million. Below 100,000.
    std::uint32_t max_drift_ppm = 10'000;

    /// Returns the name of the first option that makes no sense and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(ttl);
        COTERIE_DETAIL_REFUSE_NO_LIMIT(stop_time, "it must be a part of ttl");
        if (ttl <= std::chrono::nanoseconds(0)) return "ttl: expected more than 0";
        if (stop_time < std::chrono::nanoseconds(0) || stop_time > ttl / 3)
            return "stop_time: expected 0 to a third of ttl";
        if (max_drift_ppm >= 100'000) return "max_drift_ppm: expected less than 100000";
        return nullptr;
    }
};

/// A lease as its holder sees it. Thread safety: none.
class lease {
public:
    /// Requires: a valid `stop_time` and `max_drift_ppm`. The ttl comes with each grant, so `options.ttl` is not used.
    explicit constexpr lease(const lease_options& options) noexcept : options_(options) {
        options_.ttl = no_limit;
        COTERIE_DETAIL_REQUIRE_VALID(options_);
    }

    /// Begins a lease that the store has granted for `ttl`. `asked_at` is the time before the request was sent.
    constexpr void grant(std::uint64_t number, std::chrono::nanoseconds ttl,
                         steady_time asked_at) noexcept {
        number_ = number;
        asked_at_ = steady_time::min();
        renew(ttl, asked_at);
    }
    /// Renews the lease. Ignores an answer to an earlier request than the last one.
    constexpr void renew(std::chrono::nanoseconds ttl, steady_time asked_at) noexcept {
        if (asked_at < asked_at_) return;
        asked_at_ = asked_at;
        lost_at_ = saturating_add(asked_at, shortened(ttl) - options_.stop_time);
        renew_at_ = saturating_add(asked_at, ttl / 3);
    }
    /// Ends the lease.
    constexpr void end() noexcept { number_ = 0; }

    /// Returns the number of the lease in the store; 0: there is none.
    [[nodiscard]] constexpr std::uint64_t number() const noexcept { return number_; }
    /// Returns whether the holder may still act on the lease.
    [[nodiscard]] constexpr bool is_held(steady_time now) const noexcept {
        return number_ != 0 && now < lost_at_;
    }
    /// Returns when the holder must stop. Requires: there is a lease.
    [[nodiscard]] constexpr steady_time lost_at() const noexcept { return lost_at_; }
    /// Returns when to renew the lease. Requires: there is a lease.
    [[nodiscard]] constexpr steady_time renew_at() const noexcept { return renew_at_; }

private:
    /// The store's clock may be as fast as the holder's is slow.
    [[nodiscard]] constexpr std::chrono::nanoseconds shortened(
        std::chrono::nanoseconds ttl) const noexcept {
        const std::int64_t drift = options_.max_drift_ppm;
        return ttl / (1'000'000 + drift) * (1'000'000 - drift);
    }

    lease_options options_;
    std::uint64_t number_ = 0;
    steady_time asked_at_;
    steady_time lost_at_;
    steady_time renew_at_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
