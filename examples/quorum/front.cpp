// SPDX-License-Identifier: BSL-1.0

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <coterie/core/printable.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/pbs.hpp>

#include "common/file.hpp"
#include "quorum/commands.hpp"

namespace quorum_tool {
namespace {

constexpr unsigned most_replicas = 7;

/// One R and W: milliseconds, each of 99.9 %.
struct point {
    coterie::quorum::nrw sizes;
    double read, write, fresh_after;
    bool is_best = false;

    [[nodiscard]] double latency() const { return read + write; }
};

/// Whether `b` is as good in all, and better in something.
bool is_beaten(const point& a, const point& b) {
    return b.read <= a.read && b.write <= a.write && b.fresh_after <= a.fresh_after &&
           (b.read < a.read || b.write < a.write || b.fresh_after < a.fresh_after);
}

void mark_best(std::vector<point>& points) {
    for (point& p : points) {
        p.is_best = std::none_of(points.begin(), points.end(),
                                 [&p](const point& other) { return is_beaten(p, other); });
    }
}

nlohmann::ordered_json to_json(std::span<const point> points) {
    auto all = nlohmann::ordered_json::array();
    for (const point& p : points) {
        all.push_back({{"r", p.sizes.r},
                       {"w", p.sizes.w},
                       {"read_ms", p.read},
                       {"write_ms", p.write},
                       {"fresh_after_ms", p.fresh_after},
                       {"on_the_front", p.is_best}});
    }
    return all;
}

void print_table(const staleness_request& q, const delay_files& files,
                 std::span<const point> points) {
    fmt::print("N={}; {}\n\n", q.sizes.n, describe_delays(q, files));
    fmt::print("   R  W   read 99.9 %   write 99.9 %   99.9 % fresh after\n");
    for (const point& p : points) {
        fmt::print(" {} {:1}  {:1}   {:8.2f} ms    {:8.2f} ms          {:8.2f} ms\n",
                   p.is_best ? '*' : ' ', p.sizes.r, p.sizes.w, p.read, p.write, p.fresh_after);
    }
    fmt::print(
        "\n * on the Pareto front: no other R and W is at least as good in all three columns\n");
}

/// A row for each R and W: bars for what a read takes and then a write, and a mark when all see the write. Nothing is
/// joined, as between two settings there is no third.
std::string draw(const staleness_request& q, std::span<const point> points) {
    constexpr int width = 760, left = 90, right = 730, top = 96, row = 20;
    const int bottom = top + row * static_cast<int>(points.size());
    double last = 1;
    for (const point& p : points) last = std::max({last, p.latency(), p.fresh_after});
    // At most five steps of 1, 2 or 5 times a power of ten.
    double step = std::pow(10, std::floor(std::log10(last / 5)));
    for (const double factor : {2.0, 2.5, 2.0})
        if (step * 5 < last) step *= factor;
    last = std::ceil(last / step) * step;
    const auto x = [&](double ms) { return left + ms / last * (right - left); };
    const auto mark = [](double at, int y) {
        return fmt::format("<path d=\"M{:.1f} {}l5 5l-5 5l-5 -5z\" fill=\"#c1121f\"/>", at, y - 5);
    };
    std::string delays;
    coterie::append_xml(delays, describe_delays(q));
    std::string svg = fmt::format(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{0}\" height=\"{1}\" "
        "viewBox=\"0 0 {0} {1}\" font-family=\"sans-serif\" font-size=\"12\">\n"
        "<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n"
        "<text x=\"20\" y=\"24\" font-size=\"15\">N={2}: what R and W cost</text>\n"
        "<text x=\"20\" y=\"42\" fill=\"#555\">99.9 % take no longer; "
        "{3}; pale: another row is as good in all three</text>\n",
        width, bottom + 34, q.sizes.n, delays);
    svg += fmt::format(
        "<rect x=\"90\" y=\"56\" width=\"14\" height=\"10\" fill=\"#8ecae6\"/><text x=\"110\" "
        "y=\"65\">a read</text>\n"
        "<rect x=\"210\" y=\"56\" width=\"14\" height=\"10\" fill=\"#226699\"/><text x=\"230\" "
        "y=\"65\">then a write</text>\n"
        "{}<text x=\"350\" y=\"65\">from the answer to a write until reads see it</text>\n",
        mark(337, 61));
    for (int i = 0; i <= std::lround(last / step); ++i) {
        const double ms = step * i;
        svg += fmt::format(
            "<path d=\"M{0:.1f} {1}V{2}\" stroke=\"#ddd\"/><text x=\"{0:.1f}\" y=\"{3}\" "
            "text-anchor=\"middle\">{4:.4g} ms</text>\n",
            x(ms), top - 6, bottom, bottom + 18, ms);
    }
    int y = top + row / 2;
    for (const point& p : points) {
        svg += fmt::format(
            "<g{}><title>read {:.2f} ms, write {:.2f} ms, fresh after {:.2f} ms</title>"
            "<text x=\"20\" y=\"{}\">R={} W={}</text>"
            "<rect x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" height=\"10\" fill=\"#8ecae6\"/>"
            "<rect x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" height=\"10\" fill=\"#226699\"/>{}</g>\n",
            p.is_best ? "" : " opacity=\"0.3\"", p.read, p.write, p.fresh_after, y + 4, p.sizes.r,
            p.sizes.w, x(0), y - 5, x(p.read) - x(0), x(p.read), y - 5, x(p.write) - x(0),
            mark(x(p.fresh_after), y));
        y += row;
    }
    return svg + "</svg>\n";
}

}  // namespace

int show_front(const staleness_request& request, const delay_files& files) {
    staleness_request q = request;
    const unsigned n = q.sizes.n;
    if (n > most_replicas) {
        fmt::print(stderr, "quorum: -n {}: expected 1 to {} with --front\n", n, most_replicas);
        return bad_input;
    }
    const bool shows_progress = isatty(fileno(stderr)) != 0;
    std::vector<point> points;
    for (q.sizes.r = 1; q.sizes.r <= n; ++q.sizes.r) {
        for (q.sizes.w = 1; q.sizes.w <= n; ++q.sizes.w) {
            if (shows_progress) fmt::print(stderr, "\r{}/{}", points.size(), n * n);
            const auto seen = play_staleness(q, files);
            points.push_back({q.sizes, seen.read_latency(.999).value.count(),
                              seen.write_latency(.999).value.count(),
                              seen.time_to(.999).value.count()});
        }
    }
    if (shows_progress) fmt::print(stderr, "\r{:10}\r", "");
    mark_best(points);
    // This JSON is an array, which has no place for what was read.
    if (q.json && files.other.has_value()) fmt::print(stderr, "{}\n", describe_delays(q, files));
    if (q.json)
        fmt::print("{}\n", to_json(points).dump(2));
    else
        print_table(q, files, points);
    if (!q.svg.empty()) examples::write_file(q.svg, draw(q, points));
    return 0;
}

}  // namespace quorum_tool
