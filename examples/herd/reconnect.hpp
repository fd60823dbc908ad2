// SPDX-License-Identifier: BSL-1.0
#pragma once

// The scene in which jitter matters: a server restarts, so all its clients lose their connections at once, and reconnect.
//
// The server refuses connections while it is down, and afterwards whenever its listen backlog is full.

#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/herd.hpp"
#include "common/overload.hpp"

namespace herd {

struct reconnect_run {
    std::string name;
    /// The attempts that reached the server in each slice of time, from the start of the outage.
    std::vector<unsigned> attempts;
    double attempts_per_client = 0;
    /// The time from the end of the outage until the last client is connected. It is empty if a client gave up, or was
    /// still not connected after `watched_after`.
    std::optional<std::chrono::duration<double>> all_connected_after;
};

/// Plays the scene. Of the policy it uses the backoff and the number of attempts.
[[nodiscard]] reconnect_run play_reconnect(const examples::overload_options& options,
                                           const examples::herd_policy& policy);

/// Returns a table for the terminal, with a line of bars for each run.
[[nodiscard]] std::string draw_reconnect(const examples::overload_options& options,
                                         std::span<const reconnect_run> runs);

/// Returns the same as SVG.
[[nodiscard]] std::string reconnect_svg(const examples::overload_options& options,
                                        std::span<const reconnect_run> runs);

}  // namespace herd
