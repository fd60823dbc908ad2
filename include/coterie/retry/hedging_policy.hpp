// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends a second copy of a call that is late, before the first has failed. The first answer wins. This helps against
// the slowest answers of a healthy service, and doubles the load of an unhealthy one, so there is a budget. Calls
// must be idempotent, and you must cancel the copies that lose.
//
//   retry::hedge_budget budget;                                       // one for each service
//   retry::hedge_state call({.delay = p95, .max_attempts = 2}, now, until, budget);
//   ... when it is *call.next_at():   if (call.try_send(now)) send a copy; else if (call.is_lost()) all is lost
//   ... when a copy fails:            if (!call.on_failure(now, error, retry_after, random)) all is lost
//   ... when a copy succeeds:         call.on_success(), and cancel the others
//
// Source: Dean and Barroso, "The Tail at Scale", CACM 56(2), 2013; gRPC proposal A6, "Hedging policy".

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/spread.hpp>
#include <coterie/retry/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Options of hedging: the delay before the next copy, and the most copies.
///
/// `max_attempts` includes the first copy. A delay at the 95th percentile of latency costs 5 % more calls. Requires:
/// delay >= 0, max_attempts >= 1, retry_after_spread >= 0.
struct hedging_policy {
    /// The time until the next copy is sent. The default sends all copies at once, as in gRPC.
    std::chrono::nanoseconds delay{};
    std::uint32_t max_attempts = 2;
    /// A copy comes at a random time after a wait that the server asked for, later by up to this part of the wait.
    double retry_after_spread = 0.2;
    /// The longest wait that a server can impose. Beyond it, no more copies are sent.
    std::chrono::nanoseconds max_retry_after = std::chrono::hours(1);

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(delay);
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_retry_after);
        if (delay.count() < 0) return "delay: expected 0 to coterie::no_limit";
        if (max_attempts == 0) return "max_attempts: expected at least 1";
        if (!(retry_after_spread >= 0)) return "retry_after_spread: expected at least 0";
        if (max_retry_after.count() < 0) return "max_retry_after: expected 0 to coterie::no_limit";
        return nullptr;
    }
};

namespace detail {

/// Limits the copies of all calls together. A copy takes a token, and a success earns a part of one.
///
/// So copies are at most per_success / (1 - per_success) of the successes, once the first tokens are spent.
/// Complexity: one atomic load where nothing changes, else one compare-exchange. Thread safety: any number.
template <class Sharing>
class basic_hedge_budget {
public:
    /// Both are kept to three decimals. Requires: 1 <= max_tokens <= 1000; a per_success that is 0, or at least
    /// 0.001, and at most 1.
    struct options {
        double max_tokens = 10;
        double per_success = 0.05;

        /// Returns a message that names an invalid option, or null.
        [[nodiscard]] constexpr const char* find_bad() const noexcept {
            using coterie::detail::thousandths;
            if (!(0 < max_tokens && max_tokens <= 1000) || thousandths(max_tokens) < 1000) {
                return "max_tokens: expected 1 to 1000";
            }
            if (per_success != 0 &&
                !(0 < per_success && per_success < 2 && thousandths(per_success) > 0 &&
                  thousandths(per_success) <= 1000)) {
                return "per_success: expected 0, or 0.001 to 1";
            }
            return nullptr;
        }
    };

    basic_hedge_budget() noexcept : basic_hedge_budget(options{}) {}
    explicit basic_hedge_budget(const options& o) noexcept
        : max_(coterie::detail::thousandths(coterie::detail::checked(o).max_tokens)),
          earned_(coterie::detail::thousandths(o.per_success)),
          tokens_(max_) {}

    basic_hedge_budget(const basic_hedge_budget&) = delete;
    basic_hedge_budget& operator=(const basic_hedge_budget&) = delete;

    /// Takes a token for a copy. Returns: false if there is none.
    [[nodiscard]] bool try_hedge() noexcept;
    /// Gives the token of a copy back that was not sent.
    void on_unsent() noexcept { give(1000); }
    /// Reports that a call succeeded.
    void on_success() noexcept { give(earned_); }

    /// Returns the number of tokens.
    [[nodiscard]] double tokens() const noexcept {
        return tokens_.load(std::memory_order_relaxed) / 1000.0;
    }

private:
    void give(std::int32_t thousandths) noexcept;

    std::int32_t max_;
    std::int32_t earned_;
    typename Sharing::template cell<std::int32_t> tokens_;
};

}  // namespace detail

/// Limits how many second copies all calls together may send.
///
/// Threads share it without a lock. Make one for each service.
using hedge_budget = detail::basic_hedge_budget<coterie::detail::shared_by_threads>;

/// Decides when to send further copies of one call.
///
/// Make it when the first copy is sent. It refers to the budget, which must outlive it. Complexity: constant. Thread
/// safety: none.
class hedge_state {
public:
    hedge_state(const hedging_policy& policy, steady_time now, deadline until,
                hedge_budget& budget) noexcept
        : policy_(policy), until_(until), budget_(&budget) {
        COTERIE_DETAIL_REQUIRE_VALID(policy);
        plan(saturating_add(now, policy.delay));
    }

    /// Returns when the next copy is due; nothing if none is planned before the deadline. A failure may plan one
    /// again.
    [[nodiscard]] std::optional<steady_time> next_at() const noexcept { return next_at_; }

    /// Returns whether to send a copy now.
    ///
    /// That is so if one is due, the deadline has not passed, and the budget has a token. Without a token there are
    /// no more copies; then ask is_lost().
    [[nodiscard]] bool try_send(steady_time now) noexcept;

    /// Reports that a copy failed. Returns: false if the call has failed; then cancel the copies in flight.
    ///
    /// If the failure can be tried again, the next copy is due at once, or at a random time after `retry_after`. No
    /// copy is due before a time that the server has asked for. A negative `retry_after` means that the server forbids
    /// more copies. For a date that has passed give zero, see retry_after.hpp. A copy of class `refused` was not sent:
    /// it gives its token back, and no more copies are sent.
    template <random_bit_generator G>
    [[nodiscard]] bool on_failure(steady_time now, error_class e,
                                  std::optional<std::chrono::nanoseconds> retry_after, G&& random);
    /// Does the same with `now` as the seed. Calls that fail at exactly the same `now` are not spread.
    [[nodiscard]] bool on_failure(
        steady_time now, error_class e,
        std::optional<std::chrono::nanoseconds> retry_after = std::nullopt) noexcept {
        const auto seed = static_cast<std::uint64_t>(now.time_since_epoch().count());
        return on_failure(now, e, retry_after, rng(seed));
    }

    /// Reports that a copy succeeded. Cancel the other copies.
    void on_success() noexcept {
        budget_->on_success();
        stop();
    }

    /// Returns whether the call has failed: no copy is in flight, and there will be none.
    [[nodiscard]] bool is_lost() const noexcept { return in_flight_ == 0 && !next_at_; }

    /// Returns how many copies were sent.
    [[nodiscard]] std::uint32_t attempts() const noexcept { return attempts_; }
    /// Returns how many copies were sent and have not failed.
    [[nodiscard]] std::uint32_t in_flight() const noexcept { return in_flight_; }

private:
    void plan(steady_time at) noexcept {
        next_at_.reset();
        if (attempts_ < policy_.max_attempts && until_.allows(at, {})) next_at_ = at;
    }
    void stop() noexcept {
        may_send_ = false;
        next_at_.reset();
    }

    hedging_policy policy_;
    deadline until_;
    hedge_budget* budget_;
    std::optional<steady_time> next_at_;
    steady_time not_before_ =
        steady_time::min();  // the latest time that the server asked for, with its spread
    std::uint32_t attempts_ = 1;
    std::uint32_t in_flight_ = 1;
    bool may_send_ = true;  // until somebody has said no, whatever is planned
};

// --- details ---------------------------------------------------------------------------------------

template <class Sharing>
inline bool detail::basic_hedge_budget<Sharing>::try_hedge() noexcept {
    std::int32_t tokens = tokens_.load(std::memory_order_relaxed);
    while (tokens >= 1000) {
        if (tokens_.compare_exchange_weak(tokens, tokens - 1000, std::memory_order_relaxed)) {
            return true;
        }
    }
    return false;
}

template <class Sharing>
inline void detail::basic_hedge_budget<Sharing>::give(std::int32_t thousandths) noexcept {
    std::int32_t tokens = tokens_.load(std::memory_order_relaxed);
    while (tokens < max_) {
        const std::int32_t more = tokens + thousandths < max_ ? tokens + thousandths : max_;
        if (tokens_.compare_exchange_weak(tokens, more, std::memory_order_relaxed)) return;
    }
}

inline bool hedge_state::try_send(steady_time now) noexcept {
    if (!next_at_ || now < *next_at_) return false;
    if (!until_.allows(now, {}) || !budget_->try_hedge()) {
        stop();
        return false;
    }
    ++attempts_;
    ++in_flight_;
    plan(saturating_add(now, policy_.delay));
    return true;
}

template <random_bit_generator G>
bool hedge_state::on_failure(steady_time now, error_class e,
                             std::optional<std::chrono::nanoseconds> retry_after, G&& random) {
    if (in_flight_ > 0) --in_flight_;
    if (e == error_class::refused) {
        if (attempts_ > 1) budget_->on_unsent();
        stop();
    } else if (!is_retryable(e)) {
        stop();
        return false;
    } else if (retry_after &&
               (retry_after->count() < 0 || *retry_after > policy_.max_retry_after)) {
        stop();
    } else if (may_send_) {
        const auto asked = retry_after.value_or(std::chrono::nanoseconds::zero());
        if (const auto earliest = saturating_add(now, asked); earliest > not_before_) {
            const auto range = detail::spread_of(asked, policy_.retry_after_spread);
            not_before_ = saturating_add(
                earliest, detail::draw_spread(range, until_.remaining(earliest), random));
        }
        plan(not_before_);
    }
    return !is_lost();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
