// SPDX-License-Identifier: BSL-1.0

#include "quorum/cluster.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include <coterie/quorum/optimize.hpp>
#include <coterie/quorum/strategy.hpp>

#include "common/arguments.hpp"
#include "quorum/cell.hpp"

namespace quorum_tool {

namespace {

using namespace coterie;

/// Says what is wrong with an argument.
template <class... Args>
[[noreturn]] void refuse(const char* option, const std::string& argument,
                         fmt::format_string<Args...> why, Args&&... args) {
    throw bad_argument(fmt::format("{} {}: {}", option, examples::shown(argument),
                                   fmt::format(why, std::forward<Args>(args)...)));
}

/// The same of a part of the argument that is no number, or of all of it.
[[noreturn]] void refuse_number(const char* option, const std::string& argument,
                                const std::string& part, const char* expected) {
    const std::string why = examples::not_a_number(part, expected);
    throw bad_argument(part == argument ? fmt::format("{} {}", option, why)
                                        : fmt::format("{} {}: {}", option, argument, why));
}

/// A part of an argument that should be a number above 0.
double positive(const char* option, const std::string& argument, const std::string& part) {
    const auto number = examples::number_of(part);
    if (!number.has_value()) refuse_number(option, argument, part, "a number above 0");
    if (*number <= 0) refuse(option, argument, "expected a number above 0");
    return *number;
}

/// "250ms" in seconds; nothing where it is no time.
std::optional<double> seconds_in(const std::string& text) {
    const std::size_t unit = text.find_last_of("0123456789.") + 1;
    const auto number = examples::number_of(text.substr(0, unit));
    if (!number.has_value() || *number < 0) return std::nullopt;
    for (const auto& [name, seconds] : {std::pair{"h", 3600.0},
                                        {"min", 60.0},
                                        {"s", 1.0},
                                        {"ms", 1e-3},
                                        {"us", 1e-6},
                                        {"ns", 1e-9}})
        // A year is long enough, and fits into nanoseconds.
        if (text.substr(unit) == name && *number * seconds < 3.2e7) return *number * seconds;
    return std::nullopt;
}

double time_in(const char* option, const std::string& argument, const std::string& part) {
    const auto seconds = seconds_in(part);
    if (!seconds.has_value()) refuse(option, argument, "expected a time with its unit, as 20ms");
    return *seconds;
}

/// Calls `assign(node, argument, value)` for each "a=value". Each node must be named once, or none at all.
template <class Assign>
void assign_to_nodes(const char* option, const std::vector<std::string>& arguments,
                     const std::vector<std::string>& names, Assign assign) {
    if (arguments.empty()) return;
    std::vector<std::string> missing = names;
    for (const std::string& text : arguments) {
        const std::size_t equals = text.rfind('=');
        if (equals == std::string::npos)
            refuse(option, text, "expected NODE=VALUE, as {}=...", names.front());
        const std::string name(trimmed(text.substr(0, equals)));
        const auto node = std::ranges::find(names, name);
        if (node == names.end())
            refuse(option, text, "no such node; expected {}", examples::any_of(names));
        if (std::erase(missing, name) == 0)
            refuse(option, text, "{} is given twice; expected one value for each node", name);
        assign(static_cast<std::size_t>(node - names.begin()), text,
               std::string(trimmed(text.substr(equals + 1))));
    }
    if (!missing.empty()) {
        throw bad_argument(fmt::format("{}: expected one for each node; missing: {}", option,
                                       fmt::join(missing, ", ")));
    }
}

/// "0.9", or "0.9:3" with how often it is so.
quorum::read_share read_share_of(const std::string& text) {
    const std::size_t colon = text.find(':');
    const std::string share = text.substr(0, colon);
    const auto reads = examples::number_of(share);
    if (!reads.has_value()) refuse_number("--reads", text, share, "a fraction from 0 to 1");
    if (*reads < 0 || *reads > 1) refuse("--reads", text, "expected a fraction from 0 to 1");
    return {*reads,
            colon == std::string::npos ? 1 : positive("--reads", text, text.substr(colon + 1))};
}

/// Splits one value of --reads at its commas, unless the comma may be a decimal one.
std::vector<std::string> split_read_shares(const std::string& text) {
    std::string with_point = text;
    std::ranges::replace(with_point, ',', '.');
    const std::size_t comma = text.find(','), colon = text.find(':');
    if (comma > 0 && comma < text.size() - 1 && is_digit(text[comma - 1]) &&
        is_digit(text[comma + 1])) {
        const auto share = examples::number_of(with_point.substr(0, colon));
        if (share.has_value() && *share <= 1 &&
            (colon == text.npos || examples::is_number(with_point.substr(colon + 1)))) {
            refuse(
                "--reads", text,
                "the comma is ambiguous; write {} for one fraction, or give --reads once for each",
                with_point);
        }
    }
    std::vector<std::string> shares;
    std::istringstream parts(text);
    for (std::string part; std::getline(parts, part, ',');)
        if (!trimmed(part).empty()) shares.emplace_back(trimmed(part));
    if (shares.empty()) shares.push_back(text);
    return shares;
}

}  // namespace

void cluster_options::add_to(CLI::App& app) {
    app.add_option("--capacity", capacities,
                   "capacity of each node, in requests per second: a=2000, or a=4000/2000 for "
                   "reads and writes")
        ->default_str("1 for each node")
        ->delimiter(',');
    app.add_option("--latency", latencies,
                   "latency of each node, as a duration with its unit: a=20ms")
        ->default_str("none")
        ->delimiter(',');
    app.add_option("--reads", reads,
                   "fraction of requests that are reads, from 0 to 1; or several with weights, as "
                   "0.9:1,0.1:3")
        ->default_str("0.5");
    app.add_option("--objective", objective, "measure to minimize")
        ->check(examples::one_of({"load", "network", "latency"}))
        ->capture_default_str();
    app.add_option("--max-load", max_load,
                   "limit on the load, which is the utilization of the busiest node at one request "
                   "per second")
        ->default_str("no limit")
        ->check(examples::above_zero());
    app.add_option("--max-network", max_network_load,
                   "limit on the mean number of nodes that a request contacts")
        ->default_str("no limit")
        ->check(examples::above_zero());
    app.add_option("--max-latency", max_latency,
                   "limit on the mean latency, as a duration such as 20ms")
        ->default_str("no limit")
        ->check(examples::not_empty());
    app.add_option("--may-fail", may_fail,
                   "number of contacted nodes that may fail while the others still form a quorum")
        ->capture_default_str()
        ->check(examples::whole_number());
}

quorum::workload cluster_options::workload_of(const std::vector<std::string>& names) const {
    quorum::workload work;
    work.nodes.resize(names.size());
    assign_to_nodes("--capacity", capacities, names,
                    [&](std::size_t i, const std::string& text, const std::string& value) {
                        quorum::node_profile& node = work.nodes[i];
                        const std::size_t slash = value.find('/');
                        node.read_capacity = positive("--capacity", text, value.substr(0, slash));
                        node.write_capacity =
                            slash == std::string::npos
                                ? node.read_capacity
                                : positive("--capacity", text, value.substr(slash + 1));
                    });
    assign_to_nodes("--latency", latencies, names,
                    [&](std::size_t i, const std::string& text, const std::string& value) {
                        work.nodes[i].latency = std::chrono::nanoseconds(static_cast<std::int64_t>(
                            std::round(time_in("--latency", text, value) * 1e9)));
                    });
    if (latencies.empty() && objective == "latency") {
        throw bad_argument("--objective latency: requires --latency");
    }
    if (latencies.empty() && !max_latency.empty()) {
        throw bad_argument("--max-latency: requires --latency");
    }
    if (!reads.empty()) {
        work.reads.clear();
    }
    for (const std::string& text : reads) {
        for (const std::string& share : split_read_shares(text))
            work.reads.push_back(read_share_of(share));
    }
    return work;
}

quorum::limits cluster_options::limits() const {
    if ((objective == "load" && max_load > 0) || (objective == "network" && max_network_load > 0) ||
        (objective == "latency" && !max_latency.empty())) {
        throw bad_argument(fmt::format(
            "--max-{}: limits the objective itself; choose another --objective, or drop the limit",
            objective));
    }
    quorum::limits within{.resilience = may_fail};
    if (max_load > 0) {
        within.load = max_load;
    }
    if (max_network_load > 0) {
        within.network_load = max_network_load;
    }
    if (!max_latency.empty()) {
        within.latency = quorum::mean_time(time_in("--max-latency", max_latency, max_latency));
        if (within.latency->count() == 0)
            refuse("--max-latency", max_latency, "expected a time above 0");
    }
    return within;
}

quorum::objective cluster_options::goal() const {
    if (objective == "network") {
        return quorum::objective::network_load;
    }
    return objective == "load" ? quorum::objective::load : quorum::objective::latency;
}

}  // namespace quorum_tool
