// SPDX-License-Identifier: BSL-1.0
#pragma once

// The TLS options of one port, with etcd's names. The prefix is "--peer-" for nodes, and "--" for lock clients.

#include <expected>
#include <optional>
#include <string>

#include <CLI/App.hpp>
#include <CLI/CLI.hpp>  // IWYU pragma: keep

#include "common/tls_files.hpp"

namespace kv {

struct tls_arguments {
    examples::tls_files files;
    std::optional<bool> verifies_clients;  ///< etcd's switch, which cannot be off here
};

/// Adds the options to a group of the help. `subject` is what the certificate must name.
void add_tls_arguments(CLI::App& app, const std::string& group, const std::string& prefix,
                       const std::string& subject, tls_arguments& into);

/// Checks that all files or none are given. Errors: a line that names the option, and what was expected.
[[nodiscard]] std::expected<void, std::string> check_tls_arguments(const std::string& prefix,
                                                                   const tls_arguments& a);

}  // namespace kv
