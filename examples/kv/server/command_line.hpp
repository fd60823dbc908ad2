// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the command line says of a node, and whether that makes sense.

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "kv/server/node.hpp"
#include "kv/server/tls_arguments.hpp"

namespace kv {

/// The arguments of a node as they are written. What is empty has a default that depends on the others.
struct node_arguments {
    std::string name;
    std::vector<std::string> nodes;  ///< NAME or NAME=HOST:PORT
    std::vector<std::string> join;   ///< HOST:PORT
    std::string engine;
    std::string store;
    std::string listen;
    std::string advertise;
    std::string clients;
    std::optional<unsigned> n, r, w;
    std::optional<bool> syncs;
    bool reads_by_lease = false;
    bool is_state_on_disk = false;
    unsigned priority = 0;
    std::string coordination;
    std::string key_file;
    std::string coordination_key_file;
    std::string password_file;
    std::string cluster;
    std::string former_cluster;
    bool tcp_only = false;
    tls_arguments peer_tls;
    tls_arguments coordination_tls;
    std::string log_level;
};

/// Adds the options of a node to a command line.
void add_node_arguments(CLI::App& app, node_arguments& into);

/// Fills in the defaults. Errors: a line that names the argument, and what was expected.
[[nodiscard]] std::expected<node_options, std::string> read_node_arguments(const node_arguments& a);

}  // namespace kv
