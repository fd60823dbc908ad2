// SPDX-License-Identifier: BSL-1.0
#pragma once

// One node as a process of its own. In a file of its own, since Asio is large.

#include <string>
#include <vector>

#include "members/node.hpp"

namespace examples {

/// A node, where it finds the others, and how it shows them.
struct process_options {
    std::string name;
    std::string listen = "127.0.0.1:7001";
    std::string advertise;
    std::vector<std::string> seeds;
    std::string key_file;
    member_options member;
    bool wants_json = false;
    bool tcp_only = false;
};

/// Runs until Ctrl-C, and then leaves. Returns: the status of the process.
int run_on_sockets(const process_options& options);

}  // namespace examples
