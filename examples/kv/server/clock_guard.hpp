// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keeps a node whose clock is wrong from losing writes.

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

#include "kv/engines/engine.hpp"

namespace kv {

/// What a node does about its clock.
struct clock_guard_options {
    std::vector<std::string> others;  ///< nodes whose clocks it asks for, besides those it meets
    bool refuses_writes = true;       ///< while its clock is wrong; else it only tells
};

/// An engine that carries out commands by `commands`, and watches the clock of its node (clock_watch.hpp). Where it refuses writes,
/// the first ones wait until the others have told their time, for a second at most. `tell(text)` is called when the clock begins to
/// differ, and when it is right again.
/// Errors: those of host::add().
[[nodiscard]] std::expected<std::unique_ptr<engine>, coterie::host_error> guard_clock(
    coterie::host& node, std::unique_ptr<engine> commands, const clock_guard_options& options,
    coterie::callback<void(const std::string& text)> tell);

}  // namespace kv
