// SPDX-License-Identifier: BSL-1.0

// What the parts of Lifeguard are worth, by the model and the numbers of membership.json: of 128 nodes some are blocked again
// and again, and others are taken for dead that are not.
//
// There are 24 runs of each variant, or as many as COTERIE_TEST_SEEDS says. With 240 each kind of trouble comes four times.

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

#include "membership/cluster.hpp"
#include "membership/published.hpp"
#include "support/catch.hpp"
#include "support/sanitized.hpp"
#include "support/scenarios/seeds.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t node_count = 128;

constexpr std::uint64_t usual_runs = test::is_sanitized ? 4 : 24;

/// A variant by the name that the rows have for it.
membership::swim_options options_of(const std::string& variant) {
    const bool has_all = variant.starts_with("Lifeguard");
    const bool is_tuned = variant == "Lifeguard a2b4";
    membership::swim_options o;
    o.push_pull_interval = 0s;
    o.suspicion_multiplier = is_tuned ? 2 : 5;
    o.suspicion_max_multiplier = is_tuned ? 4 : 6;
    o.health_levels = has_all || variant == "LHA-Probe" ? 9 : 1;
    o.confirmations = has_all || variant == "LHA-Suspicion" ? 3 : 0;
    o.tells_suspects = has_all || variant == "Buddy";
    return o;
}

struct trouble {
    std::size_t nodes;
    std::chrono::milliseconds blocked;
    std::chrono::milliseconds free;
};

/// One of the 60 kinds.
trouble kind_of_trouble(std::size_t number) {
    constexpr std::array<std::size_t, 5> nodes{1, 4, 8, 16, 32};
    constexpr std::array<std::chrono::milliseconds, 4> blocked{2'048ms, 8'192ms, 16'384ms,
                                                               32'768ms};
    constexpr std::array<std::chrono::milliseconds, 3> free{4ms, 256ms, 1'024ms};
    return {nodes[number / 12 % 5], blocked[number / 3 % 4], free[number % 3]};
}

struct mistakes {
    double all = 0;         // news that a node is dead that was never blocked
    double by_healthy = 0;  // of these, by nodes that were never blocked
    double sent = 0;
};

void run(const membership::swim_options& o, const trouble& t, std::uint64_t seed, mistakes& sum) {
    test::cluster nodes(node_count, o, seed);
    nodes.on_event([&](const test::cluster_event& e) {
        if (e.what != membership::swim_event_kind::failed || e.member < t.nodes) return;
        ++sum.all;
        if (e.at >= t.nodes) ++sum.by_healthy;
    });
    const auto block = [&](bool is_blocked) {
        for (std::size_t i = 0; i < t.nodes; ++i) nodes.block(i, is_blocked);
    };
    nodes.run_for(15s);
    while (nodes.now() < 75s) {
        block(true);
        nodes.run_for(std::min<std::chrono::nanoseconds>(t.blocked, 75s - nodes.now()));
        block(false);
        nodes.run_for(t.free);
    }
    nodes.run_for(120s - nodes.now());
    sum.sent += static_cast<double>(nodes.sent());
}

/// The median time in seconds until the first node takes a crashed one for dead.
double time_of_detection(const membership::swim_options& o) {
    constexpr std::size_t crashes = 16;
    test::cluster nodes(node_count, o, 1);
    std::vector<double> times;
    std::size_t crashed = 0;
    auto crashed_at = nodes.now();
    nodes.on_event([&](const test::cluster_event& e) {
        if (e.what != membership::swim_event_kind::failed || times.size() > crashed) return;
        CHECK(e.member == crashed);
        times.push_back(std::chrono::duration<double>(nodes.now() - crashed_at).count());
    });
    nodes.run_for(15s);
    for (; crashed < crashes; ++crashed) {
        nodes.run_for(250ms);  // at another moment of their intervals
        crashed_at = nodes.now();
        nodes.crash(crashed);
        nodes.run_for(30s);
    }
    REQUIRE(times.size() == crashes);
    std::ranges::sort(times);
    return times[crashes / 2];
}

}  // namespace

TEST_CASE("each part of Lifeguard spares healthy members") {
    const std::uint64_t runs = test::seeds_or(usual_runs);
    std::map<std::string, mistakes> seen;
    const auto count = [&](const std::string& variant) {
        const auto [at, is_new] = seen.try_emplace(variant);
        for (std::uint64_t i = 0; is_new && i < runs; ++i)
            run(options_of(variant), kind_of_trouble(i * 60 / runs), i, at->second);
        return at->second;
    };
    const nlohmann::json rows = test::published("lifeguard_monte_carlo").at("rows");
    REQUIRE_FALSE(rows.empty());
    std::printf("%-15s %9s %10s %7s %9s %7s\n", "variant", "mistakes", "by healthy", "%",
                "published", "sent/s");
    for (const nlohmann::json& row : rows) {
        const auto variant = row.at("variant").get<std::string>();
        // It changes nothing by itself, and takes as long as the others.
        if (variant == "Buddy" && runs <= usual_runs) continue;
        const mistakes m = count(variant);
        std::printf("%-15s %9.0f %10.0f %7.2f %9.2f %7.2f\n", variant.c_str(), m.all, m.by_healthy,
                    100 * m.all / count("SWIM").all, row.at("fp_pct_of_swim").get<double>(),
                    m.sent / static_cast<double>(runs * 120 * node_count));
    }
    CHECK(count("SWIM").all > count("LHA-Probe").all);
    CHECK(count("LHA-Probe").all > count("LHA-Suspicion").all);
    CHECK(count("LHA-Suspicion").all > count("Lifeguard").all);
    CHECK(count("SWIM").all >= 50 * count("Lifeguard").all);
    CHECK(count("SWIM").all > count("Lifeguard a2b4").all);
}

// Nobody is blocked.
TEST_CASE("each variant finds a crash as soon as published, and tuned Lifeguard in half the time") {
    std::map<std::string, double> medians;
    const auto median_of = [&](const std::string& variant) {
        const auto [at, is_new] = medians.try_emplace(variant);
        if (is_new) at->second = time_of_detection(options_of(variant));
        return at->second;
    };
    const nlohmann::json rows = test::published("lifeguard_monte_carlo").at("crash_detection");
    REQUIRE_FALSE(rows.empty());
    for (const nlohmann::json& row : rows) {
        const auto variant = row.at("variant").get<std::string>();
        const double published = row.at("first_detect_p50_s").get<double>();
        INFO(variant << ": " << median_of(variant) << " s, published " << published);
        CHECK(std::abs(median_of(variant) - published) < .1 * published);
    }
    const double part = median_of("Lifeguard a2b4") / median_of("SWIM");
    CHECK(part > .4);
    CHECK(part < .6);
}
