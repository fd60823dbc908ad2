// SPDX-License-Identifier: BSL-1.0
#pragma once

// Decides whether to try a call again, and when. It does not call, wait or read a clock. Each form of a retried
// call is a loop around it. An event loop of your own needs no more than this.
//
//   constexpr retry::retry_policy policy{.backoff = retry::exponential_backoff{.base = 50ms, .cap = 5s}};
//   retry::retry_state call(policy, now, retry::deadline::in(2s, now));
//   if (!call.on_start(now)) return;                                  // too late for the first attempt
//   const auto again = call.on_failure(now, retry::error_class::transient, std::nullopt, random);
//   if (again) timer.start(*again); else log(describe(again.error()));
//
// An ambiguous failure, such as a timeout, is tried again only if the policy says that the call is idempotent. An
// attempt that is cancelled after its own time is a timeout too. To cancel the whole call, use on_cancel().

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <optional>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/spread.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_policy.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The `retry_after` of a server that forbids a retry.
///
/// Every negative duration means the same. So do not give `date - now`, which is negative for a date that has passed.
/// If the server's wish cannot be read, give no `retry_after`. See retry_after.hpp.
inline constexpr std::chrono::nanoseconds no_retry{-1};

/// Allows all retries. A budget of your own has the same hooks.
///
/// `on_unsent` may be missing in a budget of your own. See retry_budget.hpp.
struct no_budget {
    /// A call begins.
    static constexpr void on_call(steady_time) noexcept {}
    /// An attempt failed in a way that could be tried again.
    static constexpr void on_failure(steady_time, error_class) noexcept {}
    /// Takes the cost of one retry, after attempt number `attempt`, from 1.
    ///
    /// Returns: false if there is not enough; then it takes nothing.
    static constexpr bool try_retry(steady_time, error_class, std::uint32_t /*attempt*/) noexcept {
        return true;
    }
    /// A call succeeded.
    ///
    /// `cause` is the failure before the retry that succeeded, as try_retry() was told. It is empty if the first
    /// attempt succeeded.
    static constexpr void on_success(steady_time, std::optional<error_class> /*cause*/) noexcept {}
    /// A call has ended, after so many attempts.
    static constexpr void on_end(std::uint32_t /*attempts*/) noexcept {}
    /// The last attempt was not sent: this side refused it, or the wait for it was cancelled or took too long.
    ///
    /// `cause` is the failure before the retry. It is empty for a first attempt.
    static constexpr void on_unsent(steady_time, std::optional<error_class> /*cause*/) noexcept {}
};

/// A type with the hooks of `no_budget`.
template <class B>
concept budget = requires(B& b, steady_time now, error_class e) {
    b.on_call(now);
    b.on_failure(now, e);
    { b.try_retry(now, e, std::uint32_t{}) } -> std::same_as<bool>;
    b.on_success(now, std::optional(e));
    b.on_end(std::uint32_t{});
};

/// Observes nothing. An observer of your own has the same hooks, for metrics.
///
/// To see the errors themselves, add the hook `on_error(error, failed_attempt)` of attempt.hpp. A call that an exception
/// or its destruction ends reaches neither `on_stop` nor `on_success`. To see it, add `on_destroyed(attempts, reason)`,
/// which must not throw. The reason is `permanent_error` for an exception, and `cancelled` otherwise.
struct no_observer {
    /// Attempt number `attempt`, from 1, failed. The next one begins after `delay`.
    static constexpr void on_retry(std::uint32_t /*attempt*/, error_class,
                                   std::chrono::nanoseconds /*delay*/) noexcept {}
    /// Attempt number `attempt` failed, and is the last. Number 0, `refused`, means that there was no time for any.
    static constexpr void on_stop(std::uint32_t /*attempt*/, error_class, stop_reason) noexcept {}
    /// Attempt number `attempt` succeeded.
    static constexpr void on_success(std::uint32_t /*attempt*/) noexcept {}
};

/// A type with the hooks of `no_observer`.
template <class O>
concept observer = requires(O& o, error_class e, stop_reason r, std::chrono::nanoseconds d) {
    o.on_retry(std::uint32_t{}, e, d);
    o.on_stop(std::uint32_t{}, e, r);
    o.on_success(std::uint32_t{});
};

namespace detail {

inline constinit no_budget endless_budget;
inline constinit no_observer nobody;

}  // namespace detail

/// Decides for one call whether to try again, and when.
///
/// Policy, budget and observer must outlive it. Complexity: constant; at most 64 bytes with the backoffs of this
/// library. Thread safety: none. Calls may share budget and observer as far as these allow.
template <backoff_policy Backoff, budget Budget = no_budget, observer Observer = no_observer>
class retry_state {
public:
    /// Begins the call. Requires: a valid policy.
    explicit constexpr retry_state(const retry_policy<Backoff>& policy, steady_time now,
                                   deadline until = {}, Budget& budget = detail::endless_budget,
                                   Observer& observer = detail::nobody)
        : policy_(&policy),
          budget_(&budget),
          observer_(&observer),
          deadline_(until),
          attempt_at_(now) {
        COTERIE_DETAIL_REQUIRE_VALID(policy);
        if (policy.total_time != no_limit)
            deadline_ = until.or_earlier(deadline::in(policy.total_time, now));
        budget_->on_call(now);
    }

    retry_state(const retry_state&) = delete;
    retry_state& operator=(const retry_state&) = delete;

    /// Ends the call, if it has not ended before.
    constexpr ~retry_state() { end(); }

    /// Asks whether the first attempt may start. Returns: `now`; or `deadline`, and then the call has ended.
    [[nodiscard]] constexpr expected<steady_time, stop_reason> on_start(steady_time now) {
        return on_wake(now, true, error_class::refused);
    }

    /// Reports that an attempt failed. Returns: when to try again, or why not.
    ///
    /// `retry_after` is the time that the server asked to wait; no retry comes earlier. A negative one means that the
    /// server forbids a retry. For a date that has passed give zero, as retry_after.hpp does. Draws at most one
    /// delay and one spread. The spread never moves a retry beyond the deadline. See also `retry_policy::total_time`.
    template <random_bit_generator G>
    [[nodiscard]] constexpr expected<steady_time, stop_reason> on_failure(
        steady_time now, error_class e, std::optional<std::chrono::nanoseconds> retry_after,
        G&& random);

    /// Reports that the caller has cancelled the whole call while an attempt was in flight. The call has ended.
    constexpr void on_cancel() {
        may_be_done_ = true;
        stop(error_class::cancelled, stop_reason::cancelled);
    }

    /// Reports that the last attempt succeeded.
    constexpr void on_success(steady_time now) {
        budget_->on_success(now, cause());
        observer_->on_success(attempts_);
        end();
    }

    /// Reports that the wait for a retry has ended, because it is time or because the wait was cancelled.
    ///
    /// `e` is the class of the failure before the wait. Returns: `now`; or why there is no retry after all, also if
    /// the wait took too long.
    [[nodiscard]] constexpr expected<steady_time, stop_reason> on_wake(steady_time now,
                                                                       bool is_time, error_class e);

    /// Returns the number of attempts, the present one included.
    [[nodiscard]] constexpr std::uint32_t attempts() const noexcept { return attempts_; }

    /// Returns whether a failed attempt may have been done after all: one was `ambiguous` or cancelled.
    [[nodiscard]] constexpr bool may_be_done() const noexcept { return may_be_done_; }

    /// Returns the deadline of the call, which respects the `total_time` of the policy.
    [[nodiscard]] constexpr deadline until() const noexcept { return deadline_; }

    /// Returns the time from the start of the present attempt to the deadline, at most `attempt_timeout`.
    [[nodiscard]] constexpr std::chrono::nanoseconds remaining() const noexcept {
        return std::min(deadline_.remaining(attempt_at_), policy_->attempt_timeout);
    }

    /// Returns the class that on_failure() gives to `e`: a cancellation after `remaining()` is `ambiguous`.
    ///
    /// A timer usually ends a request by cancelling its socket, so the error alone does not show the timeout.
    [[nodiscard]] constexpr error_class class_at(steady_time now, error_class e) const noexcept {
        if (e != error_class::cancelled) return e;
        return now >= saturating_add(attempt_at_, remaining()) ? error_class::ambiguous : e;
    }

private:
    constexpr std::optional<stop_reason> reason_to_stop(
        error_class e, std::optional<std::chrono::nanoseconds> retry_after) const;
    constexpr bool was_healthy(steady_time now) const noexcept;
    template <class G>
    constexpr expected<std::chrono::nanoseconds, stop_reason> next_delay(
        steady_time now, error_class e, std::optional<std::chrono::nanoseconds> retry_after,
        G& random);
    template <class G>
    constexpr std::chrono::nanoseconds shortened(steady_time now, std::chrono::nanoseconds delay,
                                                 G& random);
    constexpr unexpected<stop_reason> stop(error_class e, stop_reason reason);
    constexpr std::optional<error_class> cause() const noexcept {
        return attempts_ > 1 ? std::optional(cause_) : std::nullopt;
    }
    constexpr void tell_unsent(steady_time now) {
        if constexpr (requires { budget_->on_unsent(now, cause()); }) {
            budget_->on_unsent(now, cause());
        }
    }
    constexpr void end() {
        if (!has_ended_) budget_->on_end(attempts_);
        has_ended_ = true;
    }

    const retry_policy<Backoff>* policy_;
    Budget* budget_;
    Observer* observer_;
    deadline deadline_;
    steady_time attempt_at_;  // when the present attempt began, or is to begin
    [[no_unique_address]] Backoff::state_type backoff_{};
    std::uint32_t attempts_ = 1;
    error_class cause_{};  // of the last retry, if there was one
    bool may_be_done_ = false;
    bool has_shortened_ = false;
    bool has_ended_ = false;
};

// --- details ---------------------------------------------------------------------------------------

template <backoff_policy Backoff, budget Budget, observer Observer>
template <random_bit_generator G>
constexpr expected<steady_time, stop_reason> retry_state<Backoff, Budget, Observer>::on_failure(
    steady_time now, error_class e, std::optional<std::chrono::nanoseconds> retry_after,
    G&& random) {
    e = class_at(now, e);
    if (is_retryable(e)) budget_->on_failure(now, e);
    if (detail::has_unknown_outcome(e)) may_be_done_ = true;
    if (e == error_class::refused) tell_unsent(now);
    if (const auto reason = reason_to_stop(e, retry_after)) return stop(e, *reason);

    if (was_healthy(now)) backoff_ = {};
    const auto delay = next_delay(now, e, retry_after, random);
    if (!delay.has_value()) return stop(e, delay.error());
    const auto at = saturating_add(now, *delay);
    if (!deadline_.allows(at, policy_->min_attempt_time)) return stop(e, stop_reason::deadline);
    if (!budget_->try_retry(now, e, attempts_)) return stop(e, stop_reason::budget);
    observer_->on_retry(attempts_, e, *delay);
    // The count stops short of unlimited_attempts, so that it neither wraps nor ends such a call.
    if (attempts_ < unlimited_attempts - 1) ++attempts_;
    attempt_at_ = at;
    cause_ = e;
    return at;
}

template <backoff_policy Backoff, budget Budget, observer Observer>
constexpr std::optional<stop_reason> retry_state<Backoff, Budget, Observer>::reason_to_stop(
    error_class e, std::optional<std::chrono::nanoseconds> retry_after) const {
    if (e == error_class::cancelled) return stop_reason::cancelled;
    if (e == error_class::refused) return stop_reason::refused;
    if (!is_retryable(e)) return stop_reason::permanent_error;
    if (e == error_class::ambiguous && !policy_->is_idempotent) return stop_reason::not_idempotent;
    if (retry_after && retry_after->count() < 0) return stop_reason::pushback;
    if (attempts_ >= policy_->max_attempts) return stop_reason::attempts_exhausted;
    return std::nullopt;
}

template <backoff_policy Backoff, budget Budget, observer Observer>
constexpr bool retry_state<Backoff, Budget, Observer>::was_healthy(steady_time now) const noexcept {
    auto period = policy_->healthy_after;
    if (period == automatic) {
        // Outside a reconnect loop, a long attempt is as likely a slow failure.
        if (policy_->max_attempts != unlimited_attempts) return false;
        // A connect() that times out takes over two minutes on Linux, and must not count.
        period = std::chrono::minutes(10);
    }
    return now >= saturating_add(attempt_at_, period);
}

template <backoff_policy Backoff, budget Budget, observer Observer>
template <class G>
constexpr expected<std::chrono::nanoseconds, stop_reason>
retry_state<Backoff, Budget, Observer>::next_delay(
    steady_time now, error_class e, std::optional<std::chrono::nanoseconds> retry_after,
    G& random) {
    const bool is_throttled = e == error_class::throttled;
    const Backoff& backoff = is_throttled ? detail::throttled_backoff(*policy_) : policy_->backoff;
    const auto drawn = backoff.next(backoff_, random);
    // A server that has asked for a pause gets all of it.
    if (!retry_after) return is_throttled ? drawn : shortened(now, drawn, random);
    if (policy_->retry_after_resets) backoff_ = {};
    const auto limited = [&](std::chrono::nanoseconds wait) {
        if (wait <= drawn) return drawn;
        const auto most = policy_->max_retry_after_excess;
        return wait - drawn < most ? wait : drawn + most;
    };
    // The range is limited before the draw. A limit on the result would make clients meet at that limit.
    const auto earliest = limited(*retry_after);
    const auto latest =
        limited(*retry_after + detail::spread_of(*retry_after, policy_->retry_after_spread));
    auto slack = deadline_.remaining(saturating_add(now, earliest));
    if (policy_->min_attempt_time.count() > 0) slack -= policy_->min_attempt_time;
    // A wait beyond the deadline ends the call for that reason.
    const bool is_too_long = earliest > drawn && earliest > policy_->max_retry_after;
    if (is_too_long && deadline_.allows(saturating_add(now, earliest), policy_->min_attempt_time))
        return unexpected(stop_reason::pushback);
    return earliest + detail::draw_spread(latest - earliest, slack, random);
}

// With unlimited attempts, the caller has asked to try until the deadline. A long delay would give up with much of that
// time left, or leave the attempt too little of it. Only one delay is shortened, or attempts would crowd at the end.
template <backoff_policy Backoff, budget Budget, observer Observer>
template <class G>
constexpr std::chrono::nanoseconds retry_state<Backoff, Budget, Observer>::shortened(
    steady_time now, std::chrono::nanoseconds delay, G& random) {
    if (policy_->max_attempts != unlimited_attempts || !deadline_.exists() || has_shortened_)
        return delay;
    const auto spare = deadline_.remaining(now) - std::chrono::seconds(1);
    const auto needed = std::max(policy_->min_attempt_time, std::chrono::nanoseconds::zero());
    if (spare <= needed || delay <= spare - needed) return delay;
    has_shortened_ = true;
    // Clients that began together have one deadline, so they must not all wait as long as they can.
    const auto longest = (spare - needed).count();
    return std::chrono::nanoseconds(uniform_between(random, longest - longest / 10, longest));
}

template <backoff_policy Backoff, budget Budget, observer Observer>
constexpr expected<steady_time, stop_reason> retry_state<Backoff, Budget, Observer>::on_wake(
    steady_time now, bool is_time, error_class e) {
    attempt_at_ = now;
    if (is_time && deadline_.allows(now, policy_->min_attempt_time)) return now;
    tell_unsent(now);
    end();  // as long as the retry counts: the budget has seen it
    --attempts_;
    return stop(e, is_time ? stop_reason::deadline : stop_reason::cancelled);
}

template <backoff_policy Backoff, budget Budget, observer Observer>
constexpr unexpected<stop_reason> retry_state<Backoff, Budget, Observer>::stop(error_class e,
                                                                               stop_reason reason) {
    observer_->on_stop(attempts_, e, reason);
    end();
    return unexpected(reason);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
