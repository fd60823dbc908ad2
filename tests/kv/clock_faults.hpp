// SPDX-License-Identifier: BSL-1.0
#pragma once

// Faults of one node's clock, for the simulated clusters of both engines.

#include <array>
#include <chrono>
#include <expected>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/engines/engine.hpp"
#include "kv/server/clock_guard.hpp"

namespace coterie::test {

/// Puts an engine behind the clock guard, as the server does. `names` may include the node itself.
inline std::unique_ptr<kv::engine> with_clock_guard(host& node, std::unique_ptr<kv::engine> engine,
                                                    std::vector<std::string> names,
                                                    bool refuses_writes) {
    std::erase(names, node.name());
    return kv::guard_clock(node, std::move(engine),
                           {.others = std::move(names), .refuses_writes = refuses_writes},
                           [](const std::string&) {})
        .value();
}

/// Returns errors of seconds to years in both directions. The last one leads to the first day of 1970.
inline std::array<std::chrono::nanoseconds, 7> clock_errors(const sim::world& w) {
    constexpr auto years = 5 * 365 * std::chrono::hours(24);
    return {std::chrono::seconds(4),
            -std::chrono::seconds(4),
            std::chrono::hours(1),
            -std::chrono::hours(1),
            years,
            -years,
            std::chrono::minutes(1) - w.wall_now().time_since_epoch()};
}

/// Sets the wall clock of a node to the true time plus `error`.
inline void set_clock_error(sim::world& w, trace::node_id node, std::chrono::nanoseconds error) {
    w.step_clock(node, w.wall_now() - w.at(node).wall_now() + error);
}

/// Gives one node steps, short glitches, boots with a wrong clock, and a drift of up to `most_drift` parts per million.
/// After `duration` its clock is right.
inline void spoil_clock(sim::world& w, trace::node_id node, std::chrono::nanoseconds duration,
                        int most_drift) {
    rng random = w.random("wrong clock");
    const auto errors = clock_errors(w);
    const auto correct = [&w, node] {
        w.set_drift(node, {});
        set_clock_error(w, node, std::chrono::seconds(0));
    };
    const auto draw_part = [&] {
        return duration * static_cast<int>(1 + uniform_below(random, 100U)) / 400;
    };
    for (auto at = draw_part(); at < duration;) {
        const auto error = errors[uniform_below(random, errors.size())];
        const auto kind = uniform_below(random, 4U);
        const bool is_glitch = kind == 0, boots = kind == 1, drifts = kind == 2;
        w.after(at, [=, &w] {
            if (drifts)
                return w.set_drift(
                    node, sim::ppm(error > std::chrono::seconds(0) ? most_drift : -most_drift));
            set_clock_error(w, node, error);
            if (boots && w.at(node).state() != sim::node_state::down) w.restart(node);
        });
        at += is_glitch ? draw_part() / 50 : draw_part();
        w.after(at < duration ? at : duration, correct);
        at += draw_part() / 2;
    }
}

}  // namespace coterie::test
