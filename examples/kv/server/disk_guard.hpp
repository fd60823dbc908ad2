// SPDX-License-Identifier: BSL-1.0
#pragma once

// Names full disks: in the log of their node, in KV STATUS, and in the errors that the clients of any node get. It also
// logs damage of the store of the engine dynamo.

#include <expected>
#include <functional>
#include <memory>
#include <string>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

#include "kv/engines/engine.hpp"

namespace kv {

/// Returns an engine that carries out commands by `commands`, and adds the full disks to each TIMEOUT, CLUSTERDOWN and BUSY.
/// `problem` is as host::storage_problem, and `tell` writes to the log. Errors: those of host::add.
[[nodiscard]] std::expected<std::unique_ptr<engine>, coterie::host_error> guard_disk(
    coterie::host& node, std::unique_ptr<engine> commands, std::function<std::string()> problem,
    coterie::callback<void(const std::string&)> tell);

}  // namespace kv
