// SPDX-License-Identifier: BSL-1.0
#pragma once

// The commands for operators: `kv status`, `ready`, `members`, `backup`, `restore`, `verify`, `repair` and `load`.

#include <expected>
#include <functional>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "common/program.hpp"
#include "kv/admin/cluster_view.hpp"

namespace kv {

/// Does what a command was called for. Returns: the status of the process.
using tool = std::function<int()>;

/// Prints why a command failed. Returns: the status.
inline int fail(const std::string& why, int status = 1) {
    return examples::report_error("kv", why, status);
}

/// Where the cluster is, as the command line says it.
struct cluster_arguments {
    std::vector<std::string> at{"127.0.0.1:6379", "127.0.0.1:6380", "127.0.0.1:6381"};
    std::string password_file;
};

/// Adds --at and --password to a command.
void add_cluster_arguments(CLI::App& command, cluster_arguments& into);

/// Reads the password. Errors: a line that names the argument, and what was expected.
[[nodiscard]] std::expected<cluster_address, std::string> read_cluster_arguments(
    const cluster_arguments& a);

/// Each adds a command. `chosen` becomes what it does, if it was called.
void add_status(CLI::App& app, tool& chosen);
void add_ready(CLI::App& app, tool& chosen);    ///< \copydoc add_status
void add_members(CLI::App& app, tool& chosen);  ///< \copydoc add_status
void add_backup(CLI::App& app, tool& chosen);   ///< \copydoc add_status
void add_restore(CLI::App& app, tool& chosen);  ///< \copydoc add_status
void add_verify(CLI::App& app, tool& chosen);   ///< \copydoc add_status
void add_repair(CLI::App& app, tool& chosen);   ///< \copydoc add_status
void add_load(CLI::App& app, tool& chosen);     ///< \copydoc add_status

}  // namespace kv
