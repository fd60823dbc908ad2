// SPDX-License-Identifier: BSL-1.0
#pragma once

// One call with its retries and its gates, as steps that never wait. It makes every decision of the other forms of a
// retried call, which are loops around it. An event loop takes the same steps from its callbacks:
//
//   auto call = gates.start(policy, options);                      // see pipeline.hpp
//   if (call.begin_attempt()) send(call.current());                // at first, and when the timer fires
//   if (const auto at = call.on_error(error, classify(error))) timer.start(*at);    // or call.on_success()
//
// If the call fails, ask may_be_done() before you report an error: the last one does not tell of the earlier attempts.
//
// An attempt that is cancelled after its `remaining` is a timeout: the gates count it, and an idempotent call goes on.
// An earlier cancellation ends the call. It counts only as a slow call of a breaker, and only if it took `slow_after`.
// cancel() always ends the call.
//
// A call_state cannot be moved. Give your request a member of type `decltype(gates.start(...))`, and initialise it with
// that call.

#include <chrono>
#include <cstdint>
#include <exception>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/retry/attempt.hpp>  // IWYU pragma: export
#include <coterie/retry/detail/passage.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/gate_outcome.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

/// Passes an error to the observer. The library's wrappers specialise this to pass on the error that they hold.
template <class E>
struct error_hook {
    static constexpr void tell(auto& observer, const E& error, const failed_attempt& a) {
        if constexpr (requires { observer.on_error(error, a); }) observer.on_error(error, a);
    }
};

template <class Result, class Environment, class Policy, class Options>
class retried_call;

}  // namespace detail

/// Decides for one call whether an attempt may start, and tells the gates, the budget and the observer its result.
///
/// Callbacks race with a cancellation. So each step does nothing once the call has ended, or if it was taken already.
///
/// `Environment`, `Policy` and `Gates`, which is a tuple, are each held as a value or as a reference. The budget, the
/// observer, the report and the protections behind the gates must outlive the call. Thread safety: none.
template <class Environment, class Policy, class Gates, budget Budget, observer Observer>
class call_state {
public:
    /// Begins the call, with all retry_options but their gates; see pipeline::start. Requires: a valid policy.
    constexpr call_state(Environment env, Policy policy, Gates gates, const auto& options)
        : env_(std::forward<Environment>(env)),
          policy_(std::forward<Policy>(policy)),
          observer_(&options.observer),
          report_(options.report),
          retries_(policy_, env_.now(), options.until, options.budget, options.observer),
          gates_(std::forward<Gates>(gates)) {
        count_exceptions();
    }

    call_state(const call_state&) = delete;
    call_state& operator=(const call_state&) = delete;

    /// Ends the call. An attempt in flight has failed if an exception unwinds the stack, and is cancelled otherwise.
    constexpr ~call_state() {
        if (report_ != nullptr) write(*report_);
        if constexpr (watches_destruction) {
            if (!has_ended()) end_unfinished();
        }
    }

    /// Asks the deadline and the gates for an attempt. Returns: whether to make one now.
    ///
    /// Requires: the call is new, or the time that on_error() returned has come.
    [[nodiscard]] constexpr bool begin_attempt() {
        if (has_ended() || is_in_flight_) return false;
        if (has_gates || retries_.remaining() != no_limit) {
            const steady_time now = env_.now();
            if (!keep_reason(retries_.on_wake(now, true, last_class_))) return false;
            if (!enter_gates(now)) return false;
        }
        admit();
        return true;
    }

    /// Returns the number, the deadline and the remaining time of the attempt.
    [[nodiscard]] constexpr attempt current() const noexcept {
        return {retries_.attempts(), retries_.until(), retries_.remaining()};
    }

    /// Reports that the attempt succeeded. The call has ended.
    constexpr void on_success() {
        if (has_ended()) return;
        const steady_time now = env_.now();
        is_in_flight_ = false;
        gates_.leave(now, gate_outcome::answered);
        has_succeeded_ = true;
        retries_.on_success(now);
    }

    /// Reports that the attempt failed. Returns: when to call begin_attempt(), or why the call has ended.
    template <class E>
    [[nodiscard]] constexpr expected<steady_time, stop_reason> on_error(const E& error,
                                                                        const failure& f) {
        if (has_ended() || is_waiting()) return next_step();
        const steady_time now = env_.now();
        failed_attempt failed{retries_.attempts(), retries_.class_at(now, f.what), std::nullopt};
        retry_after_ = f.retry_after;
        end_attempt(now, {failed.what, f.retry_after});
        if (!has_ended()) failed.delay = retry_at_ - now;
        detail::error_hook<E>::tell(*observer_, error, failed);
        return next_step();
    }

    /// Cancels the whole call: the attempt in flight, or the wait for the next one.
    constexpr void cancel() {
        if (has_ended()) return;
        const steady_time now = env_.now();
        if (is_in_flight_) {
            leave_gates(now, error_class::cancelled);
            retry_after_.reset();
            reason_ = stop_reason::cancelled;
            retries_.on_cancel();
        } else {
            keep_reason(retries_.on_wake(now, false, last_class_));
        }
    }

    /// Returns whether the call has succeeded, or has a reason().
    [[nodiscard]] constexpr bool has_ended() const noexcept {
        return has_succeeded_ || reason_.has_value();
    }

    /// Returns why the call has ended without success, if it has.
    [[nodiscard]] constexpr std::optional<stop_reason> reason() const noexcept { return reason_; }

    /// Returns the gate that refused the last attempt, or `refused_by_deadline` if there was no time for the first.
    [[nodiscard]] constexpr std::optional<gate_kind> refused_by() const noexcept {
        // Comparing the optional itself would ask whether a stop_reason is an error code, before error_code.hpp says so.
        const bool is_too_late =
            retries_.attempts() == 0 && reason_ && *reason_ == stop_reason::deadline;
        return is_too_late ? refused_by_deadline : refused_by_;
    }

    /// Returns whether a failed attempt may have taken effect; see `call_report::may_be_done`.
    [[nodiscard]] constexpr bool may_be_done() const noexcept {
        return !knows_outcome_ && (may_be_done_ || retries_.may_be_done());
    }

private:
    template <class, class, class, class>
    friend class detail::retried_call;

    static constexpr bool has_gates = detail::passage<Gates>::has_gates;
    static constexpr bool has_hook =
        requires(Observer& watcher) { watcher.on_destroyed(1U, stop_reason::cancelled); };
    static constexpr bool watches_destruction = has_gates || has_hook;

    [[nodiscard]] constexpr bool is_waiting() const noexcept {
        return !is_in_flight_ && retries_.attempts() > 1;
    }

    // A coroutine may resume on another thread, or inside a handler, so each attempt counts anew.
    constexpr void count_exceptions() noexcept {
        if (watches_destruction || report_ != nullptr)
            exceptions_before_ = std::uncaught_exceptions();
    }

    constexpr void admit() noexcept {
        count_exceptions();
        is_in_flight_ = true;
        knows_outcome_ = false;
    }

    [[nodiscard]] bool has_thrown() const noexcept {
        return std::uncaught_exceptions() > exceptions_before_;
    }

    [[nodiscard]] stop_reason unfinished_reason() const noexcept {
        return has_thrown() ? stop_reason::permanent_error : stop_reason::cancelled;
    }

    [[nodiscard]] constexpr std::uint32_t attempts_begun() const noexcept {
        return retries_.attempts() - (!has_ended() && is_waiting() ? 1 : 0);
    }

    void write(call_report& report) const noexcept {
        // An attempt that a gate refused has a number, but the operation did not run.
        report.attempts = attempts_begun() - (refused_by_ ? 1 : 0);
        report.reason = has_ended() ? reason_ : unfinished_reason();
        const bool was_cut_off = !has_ended() && !is_waiting();
        report.may_be_done = may_be_done() || was_cut_off;
        report.retry_after = retry_after_;
        report.refused_by = refused_by();
    }

    void end_unfinished() {
        [[maybe_unused]] const std::uint32_t attempts = attempts_begun();
        if (!is_in_flight_) {
            // If a user's gate has thrown, other gates still wait for their permits.
            gates_.leave(env_.now(), gate_outcome::nothing);
        } else if (has_thrown()) {
            gates_.leave(env_.now(), gate_outcome::failed);
        } else {
            leave_gates(env_.now(), error_class::cancelled);
        }
        if constexpr (has_hook) observer_->on_destroyed(attempts, unfinished_reason());
    }

    /// Returns whether the call goes on.
    constexpr bool keep_reason(const expected<steady_time, stop_reason>& next) noexcept {
        if (!next.has_value()) reason_ = next.error();
        return next.has_value();
    }

    constexpr bool enter_gates([[maybe_unused]] steady_time now) {
        if constexpr (has_gates) {
            refused_by_ = gates_.try_enter(now, std::as_const(env_));
            if (refused_by_) end_attempt(now, error_class::refused);
        }
        return !refused_by_;
    }

    [[nodiscard]] constexpr expected<steady_time, stop_reason> next_step() const noexcept {
        if (has_ended()) return unexpected(reason_.value_or(stop_reason::cancelled));
        return retry_at_;
    }

    constexpr void end_attempt(steady_time now, const failure& f) {
        leave_gates(now, f.what);
        last_class_ = f.what;
        const auto next = retries_.on_failure(now, f.what, f.retry_after, std::as_const(env_));
        if (keep_reason(next)) retry_at_ = *next;
    }

    constexpr void leave_gates(steady_time now, error_class e) {
        is_in_flight_ = false;
        // A timer that is raced against the whole call cancels a hung attempt, which the gates must count.
        e = retries_.class_at(now, e);
        if (e == error_class::cancelled) {
            gates_.cancel(now);
        } else {
            gates_.leave(now, outcome_of(e));
        }
    }

    Environment env_;
    Policy policy_;
    Observer* observer_;
    call_report* report_;
    retry_state<decltype(policy_.backoff), Budget, Observer> retries_;
    detail::passage<Gates> gates_;
    error_class last_class_ = error_class::refused;
    steady_time retry_at_;
    std::optional<std::chrono::nanoseconds> retry_after_;
    std::optional<stop_reason> reason_;
    std::optional<gate_kind> refused_by_;
    int exceptions_before_ = 0;  // in flight when the last attempt began
    bool is_in_flight_ = false;
    bool has_succeeded_ = false;
    bool may_be_done_ = false;    // by an attempt whose class does not show it
    bool knows_outcome_ = false;  // from the last attempt, for all of them
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
