// SPDX-License-Identifier: BSL-1.0
#include "herd/delays.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/random.hpp>

#include "common/herd.hpp"
#include "common/overload.hpp"

namespace herd {
namespace {

std::string seconds_text(std::chrono::duration<double> time) {
    return fmt::format("{:.3f} s", time.count());
}

/// Returns the delays of the policy without its jitter. Decorrelated jitter has none, as each delay follows from a draw.
examples::delay_sequence plain_delays(examples::herd_policy policy) {
    if (policy.backoff == "decorrelated") return nullptr;
    if (policy.backoff != "at-once" && policy.backoff != "constant") policy.backoff = "none";
    return policy.delays();
}

}  // namespace

std::string draw_delays(const examples::overload_options& options,
                        const examples::herd_policy& policy) {
    coterie::rng random(options.seed, "delays");
    const examples::delay_sequence plain = plain_delays(policy);
    const std::vector<examples::delay_sequence> clients(options.clients, policy.delays());

    const auto line = [](const auto&... cells) {
        return fmt::format("{:>8}{:>17}{:>14}{:>14}{:>14}{:>14}\n", cells...);
    };
    std::string text =
        line("retry", "without jitter", "shortest", "longest", "one client", "its total");
    std::chrono::nanoseconds total{};
    for (unsigned retry = 1; retry < policy.attempts; ++retry) {
        std::vector<std::chrono::nanoseconds> drawn;
        drawn.reserve(clients.size());
        for (const examples::delay_sequence& next_delay : clients)
            drawn.push_back(next_delay(random));
        total += drawn.front();
        const auto [shortest, longest] = std::ranges::minmax(drawn);
        text += line(retry, plain ? seconds_text(plain(random)) : "-", seconds_text(shortest),
                     seconds_text(longest), seconds_text(drawn.front()), seconds_text(total));
    }
    return text +
           fmt::format("\n   The shortest and the longest delay are taken from {} clients.\n",
                       options.clients);
}

}  // namespace herd
