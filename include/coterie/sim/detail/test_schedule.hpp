// SPDX-License-Identifier: BSL-1.0
#pragma once

// When the operations and the faults of sim::test happen.
//
// An operation takes about a millisecond, so at uniform times it would hardly ever meet another one, or a crash.
// Therefore half of the operations begin at whole seconds, and faults are densest right after whole seconds. A failure
// then also tends to survive when shrinking moves its faults by whole seconds.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/trace/node_id.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

inline std::vector<std::string> client_names(std::size_t count) {
    std::vector<std::string> names;
    for (std::size_t i = 1; i <= count; ++i) names.push_back('c' + std::to_string(i));
    return names;
}

/// Returns the start times of the operations, in order.
inline std::vector<std::chrono::nanoseconds> draw_operation_times(std::uint64_t count,
                                                                  std::chrono::nanoseconds duration,
                                                                  rng random) {
    std::vector<std::chrono::nanoseconds> times;
    while (times.size() < count) {
        std::chrono::nanoseconds at(uniform_between(random, std::int64_t{0}, duration.count() - 1));
        if (bernoulli(random, 0.5)) at = std::chrono::floor<std::chrono::seconds>(at);
        times.emplace_back(std::chrono::floor<std::chrono::milliseconds>(at));
    }
    std::sort(times.begin(), times.end());
    return times;
}

/// Raises the fraction of a second to its fourth power. That keeps the order of times, and puts a quarter of them into
/// the first 4 ms of their second.
inline std::chrono::nanoseconds pull_to_second(std::chrono::nanoseconds at) {
    const auto whole = std::chrono::floor<std::chrono::seconds>(at);
    const std::int64_t thousandths = (at - whole) / std::chrono::milliseconds(1);
    const std::int64_t millionths = thousandths * thousandths;
    return whole + std::chrono::microseconds(millionths * millionths / 1'000'000);
}

/// Draws the faults of a seed. The clients get only the faults of links.
inline fault_script draw_test_faults(nemesis_profile profile, trace::node_id nodes,
                                     std::size_t clients, std::uint64_t seed) {
    // Some bugs need a fault that outlasts a timeout, and others several faults within one. Seeds take turns.
    constexpr int paces[] = {16, 1, 4};
    profile.between /= paces[seed % 3];
    profile.lasting /= paces[seed % 3];
    if (nodes < 3) profile.minority_down = false;

    std::vector<std::string> names = node_names(nodes);
    for (const std::string& name : client_names(clients)) names.push_back(name);
    rng random(seed, "faults");
    fault_script script = script_drawer(profile, names, random, clients).draw();
    for (fault& f : script.faults) {
        if (f.kind == fault_kind::calm) continue;
        if (f.kind == fault_kind::pause || f.kind == fault_kind::freeze) {
            // An amount of 0 would last until the calm.
            f.amount = std::max<std::chrono::nanoseconds>(
                pull_to_second(f.at + f.amount) - pull_to_second(f.at),
                std::chrono::microseconds(1));
        }
        f.at = pull_to_second(f.at);
    }
    return script;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
