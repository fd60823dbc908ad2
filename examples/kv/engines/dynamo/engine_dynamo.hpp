// SPDX-License-Identifier: BSL-1.0
#pragma once

// The engine without a leader: each key is on a few nodes, any node takes any command, and what was written apart is merged.
//
// A command that changes what a key has reads it first. If there is nothing to do, it makes sure that so it stays, by an atomic read.
// While a SET, INCR or SADD of a key is under way, further ones of its kind gather, of all clients. Then one request does them all.
// Commands of many keys are carried out key by key: others may see some of them done and some not.

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>

#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"

namespace kv {

using entry_map = coterie::replication::replicated_map<std::string, entry>;
using entry_answer = coterie::replication::answered<entry>;

/// Connects the map of a node with its store. Returns: what handles the events of the map; it calls `on_answer` for each `answered`.
using store_connector = std::function<coterie::callback<void(const entry_map::event&)>(
    coterie::hosted<entry_map>& map, coterie::callback<void(const entry_answer&)> on_answer)>;

struct dynamo_engine_options {
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::vector<std::string> nodes{};  ///< of the ring: the same on all of them
    unsigned n = 3;                    ///< copies of a key: the same on all nodes
    unsigned r = 2;                    ///< copies that a read asks
    unsigned w = 2;                    ///< copies that a write waits for
    bool syncs = true;                 ///< a write waits until these are on disk

    /// How long a deletion is remembered: the same on all nodes. A node that was away for longer must come back with an empty disk.
    std::chrono::nanoseconds grace = std::chrono::hours(240);
    /// The first start of a new cluster: a node answers before it has met the others. See replica_options.
    bool is_new_cluster = false;
    /// Hashes what replicas compare: the same on all nodes for as long as the cluster lives. So it is not the key of the packets, which
    /// is replaced now and then.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    coterie::hash_key secret{};

    std::size_t max_under_way = 2048;             ///< keys; the others wait
    std::size_t max_text = std::size_t{8} << 20;  ///< bytes of a text
    std::size_t max_set = std::size_t{1}
                          << 20;  ///< bytes of the members of a set: each change stores all of them
    std::size_t max_waiting = std::size_t{1} << 20;  ///< keys that wait; the next command gets BUSY
};

/// Adds its protocols to the node, and SWIM if the node has none. Errors: those of host::add. Requires: 1 <= n <= nodes, r <= n, w <= n.
[[nodiscard]] std::expected<std::unique_ptr<engine>, coterie::host_error> start_dynamo_engine(
    coterie::host& node, const dynamo_engine_options& options, const store_connector& connect);

}  // namespace kv
