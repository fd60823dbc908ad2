// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <system_error>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <coterie/adapt/fmt.hpp>
#include <coterie/core/random.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/pbs.hpp>

#include "common/file.hpp"
#include "common/published_delays.hpp"
#include "common/text_input.hpp"
#include "quorum/cluster.hpp"
#include "quorum/commands.hpp"
#include "quorum/delays.hpp"

namespace quorum_tool {
namespace {

using namespace coterie::quorum;
using nlohmann::ordered_json;

using examples::published_delays::disk;
using examples::published_delays::fit;
using examples::published_delays::ssd;

// Fits of Bailis et al., PVLDB 5(8), 2012, table 3; of YMMR's writes the tail that its results were made with.
constexpr fit ymmr_write{.939, {delay(3), 3.5}, {.0028}};
constexpr fit ymmr_other{.982, {delay(1.5), 3.8}, {.0217}};

struct named_model {
    const char* name;
    fit write, other;
};
constexpr std::array models{named_model{"ssd", ssd, ssd}, named_model{"disk", disk, ssd},
                            named_model{"ymmr", ymmr_write, ymmr_other}};

delay_files read_files(const staleness_request& q) {
    if (q.delays == "-" && q.write_delays == "-")
        throw bad_argument(
            "--write-delays -: standard input is taken by --delays; expected a file");
    for (const std::string& path : {q.delays, q.write_delays}) {
        std::error_code absent;
        if (std::filesystem::equivalent(path, q.svg, absent))
            throw bad_argument(fmt::format("--svg {}: would overwrite the delays", q.svg));
    }
    delay_files files;
    const auto read = [&](const std::string& path) {
        measured_delays delays = read_delays(path, q.table);
        for (const std::string& warning : delays.warnings) warn(warning);
        return delays;
    };
    try {
        if (!q.delays.empty()) files.other = read(q.delays);
        if (!q.write_delays.empty()) files.write = read(q.write_delays);
    } catch (const std::runtime_error& error) {
        throw bad_argument(error.what());
    }
    return files;
}

template <class W, class Other>
staleness run(const staleness_request& q, const W& write, const Other& other) {
    coterie::rng random(q.seed);
    const wars near{write, other, other, other};
    if (q.distance > 0) return simulate(q.sizes, wan{near, delay(q.distance)}, q.trials, random);
    return simulate(q.sizes, near, q.trials, random);
}

}  // namespace

std::string describe_delays(const staleness_request& q, const delay_files& files) {
    std::string text = "delays: ";
    if (q.delays.empty())
        text += "the published model " + q.model;
    else
        text += "measured, " + q.delays;
    if (files.other.has_value()) text += fmt::format(" ({})", files.other->summary);
    if (!q.write_delays.empty()) text += fmt::format(", and {} for writes", q.write_delays);
    if (files.write.has_value()) text += fmt::format(" ({})", files.write->summary);
    if (q.distance > 0)
        text += fmt::format("; all replicas but the nearest are {:g} ms further away", q.distance);
    return examples::for_terminal(text);
}

staleness play_staleness(const staleness_request& q, const delay_files& files) {
    if (files.other.has_value()) {
        const empirical& other = files.other->samples;
        return run(q, files.write.has_value() ? files.write->samples : other, other);
    }
    const auto* const model = std::find_if(models.begin(), models.end(),
                                           [&](const named_model& m) { return m.name == q.model; });
    return run(q, model->write, model->other);
}

namespace {

constexpr std::array quantiles{.5, .95, .99, .999};
constexpr std::array probabilities{.9, .99, .999};
constexpr std::array times{0.0, 1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 200.0, 500.0, 1000.0};

template <class T, class Count>
ordered_json to_json(const estimate<T>& e, Count count) {
    return {{"value", count(e.value)}, {"low", count(e.low)}, {"high", count(e.high)}};
}

ordered_json to_json(const measured_delays& measured) {
    const auto& sorted = measured.samples.samples();
    return {{"count", sorted.size()},
            {"min_ms", sorted.front().count()},
            {"max_ms", sorted.back().count()}};
}

ordered_json to_json(const staleness_request& asked, const delay_files& files,
                     const staleness& seen) {
    const auto ms = [](delay d) { return d.count(); };
    ordered_json latencies = ordered_json::array(), curve = latencies, reached = latencies;
    for (const double q : quantiles) {
        latencies.push_back({{"quantile", q},
                             {"read_ms", to_json(seen.read_latency(q), ms)},
                             {"write_ms", to_json(seen.write_latency(q), ms)}});
    }
    for (const double t : times) {
        const auto e = seen.consistency(delay(t));
        curve.push_back({{"ms", t}, {"probability", to_json(e, [](double p) { return p; })}});
    }
    for (const double p : probabilities)
        reached.push_back({{"probability", p}, {"ms", to_json(seen.time_to(p), ms)}});
    ordered_json json{{"delays", asked.delays.empty() ? asked.model : asked.delays},
                      {"trials", seen.trials()},
                      {"latencies", latencies},
                      {"consistency", curve},
                      {"time_to", reached}};
    if (files.other.has_value()) json["measured"] = to_json(*files.other);
    if (files.write.has_value()) json["measured_writes"] = to_json(*files.write);
    return json;
}

void print_table(const staleness_request& asked, const delay_files& files, const staleness& seen) {
    fmt::print("{}; {}\n\n", asked.sizes, describe_delays(asked, files));
    fmt::print("quantile   read latency   write latency\n");
    for (const double q : quantiles) {
        fmt::print("{:6.1f} %   {:9.2f} ms   {:10.2f} ms\n", 100 * q,
                   seen.read_latency(q).value.count(), seen.write_latency(q).value.count());
    }
    fmt::print("\ntime after a write   chance that a read sees it   95% confidence interval\n");
    for (const double t : times) {
        const auto e = seen.consistency(delay(t));
        fmt::print("{:15g} ms   {:26.4f}   {:.4f} to {:.4f}\n", t, e.value, e.low, e.high);
        if (e.value == 1) break;
    }
    fmt::print("\n");
    for (const double p : probabilities) {
        const auto t = seen.time_to(p);
        fmt::print("{:5.1f} % of the reads see a write after {:8.2f} ms   ({:.2f} to {:.2f})\n",
                   100 * p, t.value.count(), t.low.count(), t.high.count());
    }
}

/// Consistency against time, to a little beyond where 99.9 % see the write.
std::string draw_curve(const staleness_request& q, const staleness& seen) {
    constexpr int width = 640, height = 320, left = 60, right = 600, bottom = 280, top = 40,
                  steps = 200;
    const double last = round_up(seen.time_to(.999).value.count());
    const double low = std::floor(std::min(.9, seen.consistency(delay(0)).value) * 5) / 5;
    const auto x = [&](double t) { return left + t / last * (right - left); };
    const auto y = [&](double p) { return bottom - (p - low) / (1 - low) * (bottom - top); };
    std::string upper, lower, line;
    for (int i = 0; i <= steps; ++i) {
        const double t = last * i / steps;
        const auto e = seen.consistency(delay(t));
        line += fmt::format("{:.1f},{:.1f} ", x(t), y(e.value));
        upper += fmt::format("{:.1f},{:.1f} ", x(t), y(std::min(1.0, e.high)));
        lower = fmt::format("{:.1f},{:.1f} ", x(t), y(std::max(low, e.low))) + lower;
    }
    std::string svg = fmt::format(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {} {}\" "
        "font-family=\"sans-serif\" "
        "font-size=\"12\">\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n<text x=\"{}\" "
        "y=\"22\" font-size=\"14\">A read sees the last write, {}</text>\n",
        width, height, left, q.sizes);
    for (int i = 0; i <= 4; ++i) {
        const double p = low + (1 - low) * i / 4, t = last * i / 4;
        svg += fmt::format(
            "<path d=\"M{} {:.1f}H{}\" stroke=\"#ddd\"/><text x=\"{}\" y=\"{:.1f}\" "
            "text-anchor=\"end\">{:.0f} %</text>\n<text x=\"{:.1f}\" y=\"{}\" "
            "text-anchor=\"middle\">{:.4g} ms</text>\n",
            left, y(p), right, left - 6, y(p) + 4, 100 * p, x(t), bottom + 18, t);
    }
    return svg + fmt::format(
                     "<polygon points=\"{}{}\" fill=\"#9bd\" fill-opacity=\"0.5\"/>\n<polyline "
                     "points=\"{}\" fill=\"none\" stroke=\"#269\" stroke-width=\"2\"/>\n</svg>\n",
                     upper, lower, line);
}

}  // namespace

double round_up(double x) {
    double unit = 1;
    while (unit * 10 <= x) unit *= 10;
    for (const double step : {1, 2, 4, 8})
        if (step * unit >= x) return step * unit;
    return 10 * unit;
}

std::vector<std::string> model_names() {
    std::vector<std::string> names;
    for (const named_model& m : models) names.emplace_back(m.name);
    return names;
}

int show_staleness(const staleness_request& q) {
    if (!q.front && refuse_sizes(q.sizes)) return bad_input;
    if (q.sizes.n == 1 && q.distance > 0) warn("--distance has no effect with one replica");
    const delay_files files = read_files(q);
    if (q.front) return show_front(q, files);
    const staleness seen = play_staleness(q, files);
    if (q.json)
        fmt::print(
            "{}\n",
            to_json(q, files, seen).dump(2, ' ', true, ordered_json::error_handler_t::replace));
    else
        print_table(q, files, seen);
    if (!q.svg.empty()) examples::write_file(q.svg, draw_curve(q, seen));
    return 0;
}

}  // namespace quorum_tool
