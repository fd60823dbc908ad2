// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys in the folder zookeeper/ of each release. The writer (writers/zookeeper.cpp) compiles this file against a
// release, and the tests compile it against today's headers. So these keys are never changed.

#include <chrono>
#include <cstdint>
#include <string>

#include <coterie/adapt/zookeeper.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/zookeeper_asker.hpp"
#include "adapt/zookeeper_nodes.hpp"
#include "adapt/zookeeper_servers.hpp"

namespace coterie::test::library {

/// The configuration of a server that keeps a restored session, and its ephemeral nodes, for an hour.
inline constexpr const char* long_sessions = "maxSessionTimeout=3600000";

/// Makes each kind of node below a root. The ephemeral ones exist as long as this object does.
class zookeeper_sample {
public:
    zookeeper_sample(const zookeeper_servers& servers, const std::string& root)
        : own_({.servers = servers.names() + root}),
          kazoo_({.servers = servers.names() + root, .locks = adapt::zookeeper_locks::kazoo}),
          curator_({.servers = servers.names() + root, .locks = adapt::zookeeper_locks::curator}) {
        using coordination::put;
        zookeeper_nodes other(servers);
        other.create(root + "/theirs/x", "foreign");
        own_.apply(put("/theirs/a b", "beside"));
        own_.apply(put("keys/a b", "escaped"));
        zookeeper_asker natural({.servers = servers.names() + root, .natural_names = true});
        natural.apply(put("keys/c d", "natural"));

        // Each of these keys is at both of its paths.
        for (const std::string key : {"/both/kept", "/both/erased"}) own_.apply(put(key, "ours"));
        for (const std::string key : {"/both/kept", "/both/erased"})
            other.create(root + key, "foreign");
        own_.apply(coordination::erase("/both/erased"));

        take_lock(own_, "own");
        take_lock(kazoo_, "kazoo");
        take_lock(curator_, "curator");
        // The folder of a lock is a container, so a key on it needs a keeper.
        own_.apply(put("own", "kept"));
    }

private:
    static void take_lock(zookeeper_asker& client, const std::string& lock) {
        const std::uint64_t lease = client.lease(7, std::chrono::hours(1));
        client.apply(coordination::put(lock + "/~7.1", "holder", lease));
    }

    zookeeper_asker own_;
    zookeeper_asker kazoo_;
    zookeeper_asker curator_;
};

}  // namespace coterie::test::library
