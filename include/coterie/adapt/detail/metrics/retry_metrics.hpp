// SPDX-License-Identifier: BSL-1.0
#pragma once

// The Prometheus metrics (adapt/prometheus_retry.hpp) of breakers, budgets, retries and deduplication. Dashboards
// depend on these names and labels.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/metrics/metric_families.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/retry_counters.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

// describe() is wording for people and may change, so the labels have their own spelling.
inline constexpr std::pair<retry::breaker_state, std::string_view> breaker_state_labels[] = {
    {retry::breaker_state::closed, "closed"},
    {retry::breaker_state::open, "open"},
    {retry::breaker_state::half_open, "half_open"},
};

inline constexpr std::pair<retry::error_class, std::string_view> retryable_class_labels[] = {
    {retry::error_class::transient, "transient"},
    {retry::error_class::throttled, "throttled"},
    {retry::error_class::ambiguous, "ambiguous"},
};

inline constexpr std::pair<retry::stop_reason, std::string_view> stop_reason_labels[] = {
    {retry::stop_reason::attempts_exhausted, "attempts_exhausted"},
    {retry::stop_reason::deadline, "deadline"},
    {retry::stop_reason::budget, "budget"},
    {retry::stop_reason::permanent_error, "permanent_error"},
    {retry::stop_reason::not_idempotent, "not_idempotent"},
    {retry::stop_reason::pushback, "pushback"},
    {retry::stop_reason::refused, "refused"},
    {retry::stop_reason::cancelled, "cancelled"},
};

/// Returns millionths / 10^6 in decimal. std::to_string(double) would use the comma of some locales.
inline std::string decimal_of_millionths(std::uint64_t millionths) {
    constexpr std::uint64_t one = 1'000'000;
    std::string whole = std::to_string(millionths / one);
    const std::string fraction = std::to_string(one + millionths % one).substr(1);
    const std::size_t last_digit = fraction.find_last_not_of('0');
    if (last_digit == fraction.npos) return whole;
    return whole + '.' + fraction.substr(0, last_digit + 1);
}

template <class Window, class Sharing, class Changes>
void add_retry_metrics(metric_families& all, std::string_view name,
                       retry::detail::basic_circuit_breaker<Window, Sharing, Changes>& breaker,
                       steady_time now) {
    const std::string labels = all.distinct_labels("breaker", metric_label("name", name));
    const retry::breaker_state present = breaker.state(now);
    for (const auto& [state, label] : breaker_state_labels) {
        all.add(
            {"breaker", "state", "1 for the state of the circuit breaker, and 0 for the others."},
            labels + ',' + metric_label("state", label), state == present ? "1" : "0");
    }
    const retry::call_tally tally = breaker.tally(now);
    all.add({"breaker", "window_calls", "Calls in the window of the breaker."}, labels,
            std::to_string(tally.calls));
    all.add({"breaker", "window_failed_calls", "Failed calls in the window of the breaker."},
            labels, std::to_string(tally.failures));
    all.add({"breaker", "window_slow_calls", "Slow calls in the window of the breaker."}, labels,
            std::to_string(tally.slow));
}

inline std::string budget_labels(metric_families& all, std::string_view name,
                                 std::string_view kind) {
    return all.distinct_labels("budget",
                               metric_label("name", name) + ',' + metric_label("kind", kind));
}

inline void add_budget_tokens(metric_families& all, const std::string& labels, double tokens) {
    // Budgets keep three decimals. The added half undoes the rounding of their division.
    const auto thousandths = static_cast<std::uint64_t>(tokens * 2000 + 1) / 2;
    all.add({"budget", "tokens", "Tokens that are left in the budget."}, labels,
            decimal_of_millionths(thousandths * 1000));
}

inline void add_retry_metrics(metric_families& all, std::string_view name,
                              const retry::token_budget& budget, steady_time /*now*/) {
    add_budget_tokens(all, budget_labels(all, name, "token"), budget.tokens());
}

inline void add_retry_metrics(metric_families& all, std::string_view name,
                              const retry::quota_budget& budget, steady_time /*now*/) {
    add_budget_tokens(all, budget_labels(all, name, "quota"), budget.tokens());
}

inline void add_retry_metrics(metric_families& all, std::string_view name,
                              const retry::hedge_budget& budget, steady_time /*now*/) {
    add_budget_tokens(all, budget_labels(all, name, "hedge"), budget.tokens());
}

inline void add_retry_metrics(metric_families& all, std::string_view name,
                              retry::ratio_budget& budget, steady_time now) {
    all.add({"budget", "available_retries", "Retries that the budget allows now."},
            budget_labels(all, name, "ratio"), std::to_string(budget.retries(now)));
}

inline void add_retry_metrics(metric_families& all, std::string_view name,
                              const retry::concurrency_budget& budget, steady_time /*now*/) {
    const std::string labels = budget_labels(all, name, "concurrency");
    all.add({"budget", "calls_in_flight", "Calls in flight."}, labels,
            std::to_string(budget.calls()));
    all.add({"budget", "retries_in_flight", "Calls in flight that have been retried."}, labels,
            std::to_string(budget.retries()));
}

inline void add_retry_metrics(metric_families& all, std::string_view name,
                              const retry::retry_counters& counters, steady_time /*now*/) {
    const std::string labels = all.distinct_labels("retry", metric_label("name", name));
    constexpr metric calls{"retry", "calls_total", "Calls that have ended, by result."};
    all.add(calls, labels + R"(,result="success")", std::to_string(counters.successes()));
    all.add(calls, labels + R"(,result="failure")", std::to_string(counters.failures()));
    all.add({"retry", "attempts_total", "Attempts of the calls that have ended."}, labels,
            std::to_string(counters.attempts()));
    for (const auto& [error, label] : retryable_class_labels) {
        all.add({"retry", "retries_total", "Scheduled retries, by the class of the failure."},
                labels + ',' + metric_label("class", label),
                std::to_string(counters.retries(error)));
    }
    for (const auto& [reason, label] : stop_reason_labels) {
        all.add({"retry", "stops_total", "Failed calls, by the reason for not retrying."},
                labels + ',' + metric_label("reason", label),
                std::to_string(counters.stops(reason)));
    }
    all.add({"retry", "backoff_seconds_total", "Sum of the delays of scheduled retries."}, labels,
            decimal_of_millionths(static_cast<std::uint64_t>(counters.backoff().count())));
}

template <class Key>
void add_retry_metrics(metric_families& all, std::string_view name,
                       const retry::dedup_window<Key>& window, steady_time /*now*/) {
    const std::string labels = all.distinct_labels("dedup", metric_label("name", name));
    all.add({"dedup", "entries", "Ids that the window holds."}, labels,
            std::to_string(window.size()));
    all.add({"dedup", "early_evictions_total", "Ids that were evicted for lack of room."}, labels,
            std::to_string(window.early_evictions()));
    all.add({"dedup", "refusals_total", "Events that were refused for lack of room."}, labels,
            std::to_string(window.refusals()));
}

template <class Key, class Result, class Store>
void add_retry_metrics(metric_families& all, std::string_view name,
                       const retry::idempotency_table<Key, Result, Store>& table,
                       steady_time /*now*/) {
    const std::string labels = all.distinct_labels("idempotency", metric_label("name", name));
    all.add({"idempotency", "entries", "Requests that the table holds."}, labels,
            std::to_string(table.size()));
    all.add(
        {"idempotency", "early_evictions_total", "Requests that were evicted for lack of room."},
        labels, std::to_string(table.early_evictions()));
    all.add({"idempotency", "refusals_total", "Requests that were refused for lack of room."},
            labels, std::to_string(table.refusals()));
    all.add({"idempotency", "reruns_total", "Requests that ran again after their lease had ended."},
            labels, std::to_string(table.reruns()));
}

template <class T>
concept has_retry_metrics = requires(metric_families& all, T& source, steady_time now) {
    detail::add_retry_metrics(all, "", source, now);
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
