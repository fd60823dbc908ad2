// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes circuit breakers, retry budgets, retry counters, dedup windows and idempotency tables as Prometheus metrics. It
// needs no host. To add a host to the same text, include adapt/prometheus.hpp too and pass the host as another argument.
//
//   adapt::prometheus_text(adapt::named("payments", breaker), adapt::named("payments", counters));
//   adapt::prometheus_text(node, adapt::named("payments", budget));
//
// The metrics are `coterie_breaker_*`, `coterie_budget_*`, `coterie_retry_*`, `coterie_dedup_*` and
// `coterie_idempotency_*`, with the label `name`. If the number of sources is known only at run time, add them to a
// prometheus_metrics.

#include <string>
#include <string_view>

#include <coterie/adapt/detail/metrics/metric_families.hpp>
#include <coterie/adapt/detail/metrics/retry_metrics.hpp>
#include <coterie/adapt/prometheus_metrics.hpp>  // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/retry/retry_counters.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A source of metrics, with the value of its label `name`.
template <detail::has_retry_metrics T>
struct named_source {
    std::string name;
    T* source = nullptr;
};

/// Names a circuit breaker, a retry budget, a hedge_budget, a retry_counters, a dedup_window or an idempotency_table.
///
/// The name may be any string.
/// Requires: `source` outlives the result. A breaker or a ratio_budget is not const, since reading it moves its window.
template <detail::has_retry_metrics T>
[[nodiscard]] named_source<T> named(std::string_view name, T& source) {
    return {std::string(name), &source};
}

/// Returns the metrics of hosts and named sources at `now`, in the text format of Prometheus.
///
/// Requires: `now` is from the clock that drives the breakers and budgets. A later time would move their windows.
/// Thread safety: call it on a thread that may use all sources, such as the host's strand.
template <metric_source... Sources>
[[nodiscard]] std::string prometheus_text(steady_time now, const Sources&... sources) {
    prometheus_metrics scrape(now);
    scrape.add(sources...);
    return scrape.text();
}

/// Returns the metrics of hosts and named sources that run on the steady clock, as those of `retry_on` do.
template <metric_source... Sources>
[[nodiscard]] std::string prometheus_text(const Sources&... sources) {
    return adapt::prometheus_text(steady_clock::now(), sources...);
}

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Makes a named_source a metric_source.
template <class T>
void add_metrics(metric_families& all, const named_source<T>& entry, steady_time now) {
    detail::add_retry_metrics(all, entry.name, *entry.source, now);
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
