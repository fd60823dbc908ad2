// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of the retry module as JSON objects. A key has the name of its field. Some defaults depend on earlier
// fields, so they are computed again after those fields are read.

#include <chrono>
#include <concepts>
#include <cstdint>

#include <coterie/adapt/detail/json/json_input.hpp>
#include <coterie/adapt/json_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/retry/token_bucket.hpp>
#include <coterie/retry/when_full.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A duration that may be retry::automatic.
struct automatic_duration {
    std::chrono::nanoseconds& value;
};

template <class Fields>
void automatic_option(Fields& field, const char* key, std::chrono::nanoseconds& value) {
    automatic_duration duration{value};
    field(key, duration);
}

/// A number of attempts that may be retry::unlimited_attempts.
struct attempt_count {
    std::uint32_t& value;
};

/// The kind of jitter is a part of the backoff's type. Only proportional_jitter has a value to configure.
template <class Fields, class Jitter>
void jitter_option(Fields& field, Jitter& jitter) {
    if constexpr (std::same_as<Jitter, retry::proportional_jitter>) field("jitter", jitter);
}

template <class Fields, class Jitter>
void list_options(Fields& field, retry::constant_backoff<Jitter>& o) {
    field("delay", o.delay);
    jitter_option(field, o.jitter);
}

template <class Fields, class Jitter>
void list_options(Fields& field, retry::linear_backoff<Jitter>& o) {
    field("base", o.base);
    field("step", o.step);
    automatic_option(field, "cap", o.cap);
    jitter_option(field, o.jitter);
}

template <class Fields, class Jitter>
void list_options(Fields& field, retry::exponential_backoff<Jitter>& o) {
    automatic_option(field, "base", o.base);
    automatic_option(field, "cap", o.cap);
    field("multiplier", o.multiplier);
    jitter_option(field, o.jitter);
}

template <class Fields>
void list_options(Fields& field, retry::decorrelated_jitter& o) {
    automatic_option(field, "base", o.base);
    automatic_option(field, "cap", o.cap);
    field("clamp", o.clamp);
}

template <class Fields, class Backoff>
void list_options(Fields& field, retry::retry_policy<Backoff>& o) {
    field("backoff", o.backoff);
    // What `throttled` omits, it takes from `backoff`.
    Backoff throttled = o.backoff;
    field("throttled", throttled);
    if (field.has("throttled")) o.throttled = throttled;
    attempt_count attempts{o.max_attempts};
    field("max_attempts", attempts);
    field("is_idempotent", o.is_idempotent);
    field("min_attempt_time", o.min_attempt_time);
    field("max_retry_after_excess", o.max_retry_after_excess);
    field("retry_after_resets", o.retry_after_resets);
    field("retry_after_spread", o.retry_after_spread);
    field("total_time", o.total_time);
    field("attempt_timeout", o.attempt_timeout);
    field("max_retry_after", o.max_retry_after);
    automatic_option(field, "healthy_after", o.healthy_after);
}

template <class Fields>
void list_options(Fields& field, retry::hedging_policy& o) {
    field("delay", o.delay);
    field("max_attempts", o.max_attempts);
    field("retry_after_spread", o.retry_after_spread);
    field("max_retry_after", o.max_retry_after);
}

template <class Fields>
void list_options(Fields& field, retry::count_window& o) {
    field("calls", o.calls);
}

template <class Fields>
void list_options(Fields& field, retry::time_window& o) {
    field("length", o.length);
}

template <class Fields, class Window>
void list_options(Fields& field, retry::breaker_options<Window>& o) {
    field("window", o.window);
    field("failure_rate", o.failure_rate);
    field("slow_rate", o.slow_rate);
    field("slow_after", o.slow_after);
    field("minimum_calls", o.minimum_calls);
    field("open_for", o.open_for);
    field("half_open_calls", o.half_open_calls);
    field("probe_lease", o.probe_lease);
}

template <class Fields>
void list_options(Fields& field, retry::token_budget::options& o) {
    field("max_tokens", o.max_tokens);
    field("token_ratio", o.token_ratio);
}

template <class Fields>
void list_options(Fields& field, retry::ratio_budget::options& o) {
    field("ttl", o.ttl);
    field("ratio", o.ratio);
    field("min_per_second", o.min_per_second);
}

template <class Fields>
void list_options(Fields& field, retry::concurrency_budget::options& o) {
    field("ratio", o.ratio);
    field("min_concurrency", o.min_concurrency);
}

template <class Fields>
void list_options(Fields& field, retry::quota_budget::options& o) {
    field("tokens", o.tokens);
    o = {.tokens = o.tokens};
    field("retry_cost", o.retry_cost);
    field("timeout_retry_cost", o.timeout_retry_cost);
    field("no_retry_increment", o.no_retry_increment);
}

template <class Fields>
void list_options(Fields& field, retry::throttle_options& o) {
    field("k", o.k);
    field("window", o.window);
}

template <class Fields>
void list_options(Fields& field, retry::cubic_options& o) {
    field("min_fill_rate", o.min_fill_rate);
    field("min_capacity", o.min_capacity);
    field("smooth", o.smooth);
    field("beta", o.beta);
    field("scale", o.scale);
}

template <class Fields>
void list_options(Fields& field, retry::concurrency_options& o) {
    field("initial", o.initial);
    field("min", o.min);
    o = {.initial = o.initial, .min = o.min};
    field("max", o.max);
    field("backoff_ratio", o.backoff_ratio);
}

template <class Fields>
void list_options(Fields& field, retry::token_rate& o) {
    field("per_second", o.per_second);
    field("burst", o.burst);
}

template <class Fields>
void list_options(Fields& field, retry::keyed_rate_options& o) {
    field("rate", o.rate);
    field("capacity", o.capacity);
    field("protect_for", o.protect_for);
}

inline constexpr const char* when_full_choices = R"("refuse" or "evict")";

template <class Json>
void read_json(const json_input<Json>& in, retry::when_full& x) {
    const bool refuses = in.text() == "refuse";
    if (!refuses && in.text() != "evict") in.expected(when_full_choices);
    x = refuses ? retry::when_full::refuse : retry::when_full::evict;
}

template <class Fields>
void list_options(Fields& field, retry::dedup_options& o) {
    field("remember_for", o.remember_for);
    field("capacity", o.capacity);
    field.required("when_full", o.when_full, when_full_choices);
}

template <class Fields>
void list_options(Fields& field, retry::idempotency_options& o) {
    field("remember_for", o.remember_for);
    field.required("lease", o.lease, R"(a duration such as "30s", or "no_limit")");
    field("capacity", o.capacity);
    field.required("when_full", o.when_full, when_full_choices);
}

/// Options of which `T{}` does not compile.
template <class T>
concept has_required_options =
    std::same_as<T, retry::idempotency_options> || std::same_as<T, retry::dedup_options>;

/// Returns the value into which JSON is read. Its required options are placeholders, which each read replaces.
template <class T>
T before_reading() {
    if constexpr (std::same_as<T, retry::idempotency_options>) {
        return {.lease = no_limit, .when_full = retry::when_full::refuse};
    } else if constexpr (std::same_as<T, retry::dedup_options>) {
        return {.when_full = retry::when_full::refuse};
    } else {
        return T();
    }
}

template <class T>
concept json_options = requires(int& field, T& o) { detail::list_options(field, o); };

template <class Json>
void read_json(const json_input<Json>& in, automatic_duration& x) {
    if (in.text() == "automatic") {
        x.value = retry::automatic;
    } else {
        detail::read_json(in, x.value);
    }
}

template <class Json>
void read_json(const json_input<Json>& in, attempt_count& x) {
    if (in.text() == "unlimited_attempts") {
        x.value = retry::unlimited_attempts;
    } else if (in.value.is_number()) {
        detail::read_json(in, x.value);
    } else {
        in.expected(R"(an integer or "unlimited_attempts")");
    }
}

template <class Json>
void read_json(const json_input<Json>& in, retry::proportional_jitter& x) {
    const double factor = in.value.is_number() ? in.value.template get<double>() : -1;
    if (!(0 <= factor && factor <= 1)) in.expected("a number from 0 to 1");
    x = retry::proportional_jitter(factor);
}

template <class Json>
void read_json(const json_input<Json>& in, retry::clamp_order& x) {
    const bool is_before = in.text() == "before_draw";
    if (!is_before && in.text() != "after_draw") in.expected(R"("before_draw" or "after_draw")");
    x = is_before ? retry::clamp_order::before_draw : retry::clamp_order::after_draw;
}

/// Keys that are missing keep the values of `o`.
template <class Json, json_options T>
void read_json(const json_input<Json>& in, T& o) {
    json_fields<Json> fields(in);
    detail::list_options(fields, o);
    fields.reject_unknown();
    if constexpr (requires { o.max_attempts; }) {
        // A retry_policy treats 0 as 1, but the author of a file may mean "no limit".
        if (o.max_attempts == 0)
            throw json_error(in.path_of("max_attempts"), "expected at least 1");
    }
    if constexpr (requires { o.total_time; }) {
        // Such a policy makes no attempt.
        if (o.total_time != no_limit && o.total_time <= o.min_attempt_time)
            throw json_error(in.path_of("total_time"),
                             R"(expected above min_attempt_time, or "no_limit")");
    }
    // The message of find_bad begins with the name of the field.
    if (const char* const bad = o.find_bad())
        throw json_error("", in.path.empty() ? bad : in.path + '.' + bad);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
