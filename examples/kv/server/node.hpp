// SPDX-License-Identifier: BSL-1.0
#pragma once

// A node of the store as a process: its peers, its disk, its clients.

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include <coterie/adapt/log_level.hpp>

#include "common/tls_files.hpp"

namespace kv {

/// The name of the cluster without --cluster, and in the release ec43dc4.
inline constexpr const char* default_cluster = "kv";

/// How a node is run. command_line.hpp makes it of what people write.
struct node_options {
    std::string name;
    std::string listen = "127.0.0.1:7101";  ///< for the other nodes
    std::string advertise;                  ///< where these find this node; empty: where it listens
    std::map<std::string, std::string> join;  ///< the other first nodes, and where they are
    std::vector<std::string> seeds;  ///< addresses of a cluster that this node is added to later
    std::string store;               ///< the folder of its data
    std::string engine = "raft";
    unsigned n = 3, r = 2, w = 2;       ///< of the engine dynamo
    bool syncs = true;                  ///< of the engine dynamo
    bool reads_by_lease = false;        ///< of the engine raft
    unsigned priority = 0;              ///< of the engine raft
    std::string coordination;           ///< the same: where it serves coordination/; empty: nowhere
    std::string key_file;               ///< seals what nodes say to each other
    std::string coordination_key_file;  ///< seals `coordination` in place of `key_file`

    std::string clients = "127.0.0.1:6379";  ///< for clients
    std::string password_file;
    std::size_t max_clients = 1'000;
    std::size_t max_coordination_clients = 500;

    std::string cluster = default_cluster;  ///< nodes of other clusters are not heard
    std::string former_cluster;             ///< a folder of this cluster is renamed to `cluster`
    bool is_state_on_disk = false;          ///< of the engine raft

    bool tcp_only = false;
    examples::tls_files peer_tls{};
    examples::tls_files coordination_tls{};
    coterie::adapt::log_level log_level = coterie::adapt::log_level::info;
};

/// Runs until Ctrl-C. Returns: the status of the process.
int run_node(node_options options);

}  // namespace kv
