// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "common/herd.hpp"
#include "common/load_picture.hpp"
#include "common/overload.hpp"
#include "tour/chapters.hpp"

namespace tour {
namespace {

using std::chrono::seconds;

constexpr seconds drawn_before_outage{5};
constexpr std::size_t drawn_seconds = 45;

struct retry_run {
    std::string_view name;
    examples::overload_outcome outcome;
};

/// Returns the requests that reached the server in each second of the chart.
std::vector<unsigned> requests_per_second(const examples::overload_options& outage,
                                          const examples::overload_outcome& outcome) {
    constexpr auto slice = examples::overload_outcome::slice;
    constexpr auto slices_per_second = static_cast<std::size_t>(seconds(1) / slice);
    const auto first = static_cast<std::size_t>((outage.fails_after - drawn_before_outage) / slice);
    std::vector<unsigned> requests(drawn_seconds);
    for (std::size_t i = 0; i < drawn_seconds * slices_per_second; ++i) {
        requests[i / slices_per_second] += outcome.requests[first + i];
    }
    return requests;
}

/// Returns one bar for each second.
std::string sparkline(const std::vector<unsigned>& requests, unsigned peak) {
    std::string line;
    for (const unsigned count : requests) line += examples::load_bar(count, peak);
    return line;
}

std::string load_chart(const examples::overload_options& outage,
                       const std::vector<retry_run>& runs) {
    unsigned peak = 1;
    for (const retry_run& run : runs) {
        peak = std::max(peak, std::ranges::max(requests_per_second(outage, run.outcome)));
    }

    constexpr std::string_view row = "{:<22}{}{:>11}\n";
    const std::string heading = fmt::format("requests per second (full height: {})", peak);
    std::string chart =
        fmt::format(row, "policy", fmt::format("{:<{}}", heading, drawn_seconds), "recovery");
    for (const retry_run& run : runs) {
        const auto& recovery = run.outcome.recovered_after;
        chart +=
            fmt::format(row, run.name, sparkline(requests_per_second(outage, run.outcome), peak),
                        recovery ? fmt::format("{} s", recovery->count()) : "never");
    }
    const std::string before(static_cast<std::size_t>(drawn_before_outage.count()), ' ');
    const std::string during(static_cast<std::size_t>(outage.stands_still.count()), '^');
    return chart + fmt::format("{:<22}{}{} outage (one bar is one second)\n", "", before, during);
}

std::string describe_recovery(const examples::overload_options& outage,
                              const examples::overload_outcome& outcome) {
    if (!outcome.recovered_after) {
        return fmt::format("was still overloaded after {} s", outage.watched_after.count());
    }
    return fmt::format("recovered in {} s", outcome.recovered_after->count());
}

}  // namespace

report retries(const run_options& /*options*/) {
    const examples::overload_options outage;
    const auto play = [&outage](const examples::herd_policy& policy) {
        return examples::play_herd(outage, policy).outcome;
    };
    const auto immediate = play({.backoff = "at-once"});
    const auto backoff = play({.backoff = "full"});
    const auto budget = play({.backoff = "full", .budget = "ratio"});
    const auto breaker = play({.backoff = "full", .budget = "ratio", .gate = "breaker"});

    return {
        .setup = fmt::format(
            "A server handles {} requests per second, and stalls for {} seconds. Its {} clients "
            "time out after {} ms, and try each call up to {} times. A retry budget limits the "
            "share of retries. A circuit breaker suspends calls while many fail. Recovery is the "
            "time from the end of the outage until 90% of the calls succeed.",
            seconds(1) / outage.work, outage.stands_still.count(), outage.clients,
            outage.patience / std::chrono::milliseconds(1), examples::herd_policy{}.attempts),
        .table = load_chart(outage, {{"immediate retry", immediate},
                                     {"backoff with jitter", backoff},
                                     {"  + retry budget", budget},
                                     {"  + circuit breaker", breaker}}),
        .result = fmt::format("With backoff alone, the server {}. With a retry budget, it {}. With "
                              "a circuit breaker as well, it {}.",
                              describe_recovery(outage, backoff), describe_recovery(outage, budget),
                              describe_recovery(outage, breaker))};
}

}  // namespace tour
