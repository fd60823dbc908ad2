// SPDX-License-Identifier: BSL-1.0
#pragma once

// The commands of `coordinate`.

#include <functional>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "coordinate/store.hpp"
#include "coordinate/times.hpp"

namespace coordinate {

/// Does what a command was called for. Returns: the status of the process.
using tool = std::function<int()>;

/// What is the same for all commands.
struct common_arguments {
    store_arguments store;
    std::vector<std::string> command;  ///< what follows --
    bool has_command = false;          ///< there was a --
};

/// Adds --wait, --try, --grace and --ttl.
void add_lease_arguments(CLI::App& command, lease_arguments& into);

/// Each adds a command. `chosen` becomes what it does, if it was called. `common` must outlive that.
void add_lock(CLI::App& app, const common_arguments& common, tool& chosen);
void add_elect(CLI::App& app, const common_arguments& common, tool& chosen);  ///< \copydoc add_lock
void add_config(CLI::App& app, const common_arguments& common,
                tool& chosen);  ///< \copydoc add_lock
void add_worker_id(CLI::App& app, const common_arguments& common,
                   tool& chosen);  ///< \copydoc add_lock

}  // namespace coordinate
