// SPDX-License-Identifier: BSL-1.0
#pragma once

// The addresses of servers, as operators write them for etcdctl, zkCli and kv.

#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace coordinate {

/// The servers of one store.
struct endpoints {
    std::vector<std::string> servers;  ///< HOST:PORT; for etcd with its scheme, if it was given
    std::string chroot;                ///< for ZooKeeper: "/app", or empty
};

/// Reads a list with commas. `kind` is "etcd", "zookeeper" or "raft". Errors: the wrong part, and what was expected.
[[nodiscard]] std::expected<endpoints, std::string> parse_endpoints(std::string_view kind,
                                                                    std::string_view list);

}  // namespace coordinate
