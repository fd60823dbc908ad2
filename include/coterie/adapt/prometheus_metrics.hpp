// SPDX-License-Identifier: BSL-1.0
#pragma once

// Collects the metrics of several sources for one Prometheus scrape. Use it when the number of sources is known only
// at run time. Do not concatenate the results of prometheus_text(): the format allows each metric only once.
//
//   adapt::prometheus_metrics scrape;
//   scrape.add(node);                                                             // needs adapt/prometheus.hpp
//   for (auto& [name, s] : services) scrape.add(adapt::named(name, s.breaker));   // needs adapt/prometheus_retry.hpp
//   response.set_content(scrape.text(), adapt::prometheus_content_type);
//
// Source: Prometheus, "Exposition formats", the text format 0.0.4.

#include <string>

#include <coterie/adapt/detail/metrics/metric_families.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The Content-Type of `prometheus_text` and of `prometheus_metrics::text`.
inline constexpr const char* prometheus_content_type = "text/plain; version=0.0.4; charset=utf-8";

/// A source of metrics: a host if adapt/prometheus.hpp is included, or a result of `named`.
template <class T>
concept metric_source = requires(detail::metric_families& all, const T& source, steady_time now) {
    add_metrics(all, source, now);  // The argument `all` makes the lookup search adapt::detail.
};

/// The metrics of one scrape. Thread safety: none.
class prometheus_metrics {
public:
    /// Starts a scrape at the time of the steady clock.
    prometheus_metrics() : prometheus_metrics(steady_clock::now()) {}

    /// Starts a scrape at `now`, for breakers and budgets that run on another clock, such as a simulated one.
    explicit prometheus_metrics(steady_time now) : now_(now) {}

    /// Reads the present values of some sources.
    ///
    /// A source with the type of metrics and the name of an earlier one gets the label `duplicate`, from "1".
    /// Thread safety: call it on a thread that may use the sources.
    template <metric_source... Sources>
    void add(const Sources&... sources) {
        (add_metrics(families_, sources, now_), ...);
    }

    /// Returns all metrics in the text format of Prometheus.
    [[nodiscard]] std::string text() const { return families_.text(); }

private:
    steady_time now_;
    detail::metric_families families_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
