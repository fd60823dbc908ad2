// SPDX-License-Identifier: BSL-1.0

// With the options of hashicorp/memberlist, `swim` sends as many datagrams and finds a crash as soon as that was measured to.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <set>
#include <string>
#include <vector>

#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

#include "membership/cluster.hpp"
#include "membership/published.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

using seconds = std::chrono::duration<double>;

/// The number after a name in a line of the measurements.
double value_of(const std::string& line, const std::string& name) {
    const auto at = line.find(name + '=');
    REQUIRE(at != std::string::npos);
    return std::stod(line.substr(at + name.size() + 1));
}

struct measured {
    double datagrams;  // a node and second
    double detection;  // until the first node takes the crashed one for dead
};

measured measure(std::size_t n, std::uint64_t seed) {
    membership::swim_options o;
    o.push_pull_interval = 0s;  // as there
    test::cluster nodes(n, o, seed);
    nodes.run_for(10s);
    const std::uint64_t before = nodes.sent();
    nodes.run_for(60s);
    const double datagrams = static_cast<double>(nodes.sent() - before);

    const auto crashed_at = nodes.now();
    double detection = 0;
    nodes.on_event([&](const test::cluster_event& e) {
        if (e.what != membership::swim_event_kind::failed || detection > 0) return;
        CHECK(e.member == 0);
        detection = seconds(nodes.now() - crashed_at).count();
    });
    nodes.crash(0);
    while (detection == 0 && nodes.now() < crashed_at + 60s) nodes.run_for(1s);
    return {datagrams / static_cast<double>(n) / 60, detection};
}

}  // namespace

// Seeds of its own, always the same.
TEST_CASE("swim does as much, and finds a crash as soon, as memberlist") {
    const nlohmann::json lines = test::published("memberlist_real_udp").at("raw");
    REQUIRE_FALSE(lines.empty());
    std::set<std::pair<std::size_t, double>> sizes;
    std::vector<double> range;
    for (const std::string line : lines) {
        sizes.emplace(static_cast<std::size_t>(value_of(line, "N")),
                      value_of(line, "steady pkts/node/s"));
        range.push_back(value_of(line, "detect_first"));
    }
    const auto [soonest, latest] = std::ranges::minmax(range);
    for (const auto& [n, datagrams] : sizes) {
        INFO(n << " nodes");
        std::vector<double> detections;
        // Small clusters are cheap to run, and their median is close to the lower bound.
        for (std::uint64_t seed = 1; seed <= std::max<std::size_t>(15, 960 / n); ++seed) {
            const measured m = measure(n, seed);
            CHECK(m.datagrams == Approx(datagrams).margin(.005));
            detections.push_back(m.detection);
        }
        std::ranges::sort(detections);
        const double median = detections[detections.size() / 2];
        std::printf("%zu nodes: the first detects a crash after %.1f s\n", n, median);
        CHECK(median >= soonest);
        CHECK(median <= latest);
    }
}
