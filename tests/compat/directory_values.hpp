// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the protocols in the folder directories/ of each release hold. The writer (writers/directories.cpp) compiles
// this file against a release, and the tests compile it against today's headers. So these values are never changed.

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/replication/ring_manager.hpp>
#include <coterie/replication/ring_view.hpp>

#include "compat/library_cluster.hpp"

namespace coterie::test::library {

/// A map of counters makes a replicator store its lineage.
using page_views = crdt::or_map<std::string, crdt::pn_counter<>>;
using view_replicator = replication::replicator<page_views>;

inline void count_views(hosted<view_replicator>& node, const std::string& page, unsigned count) {
    const auto change = [&](page_views& views, const auto& me) {
        return views.update(me, page, [&](auto& counter) { return counter.increment(me, count); });
    };
    node.call([&](view_replicator& r, auto now, auto& out) {
        (void)r.update(change, {}, now, out).value();
    });
}

/// Returns a ring with a node for each letter.
inline placement::hash_ring ring_of(std::string_view letters) {
    std::vector<placement::node> nodes;
    for (const char letter : letters) nodes.push_back({.name = std::string(1, letter)});
    return placement::hash_ring::make(nodes, {.points = 2}).value();
}

inline replication::ring_view first_view() { return replication::ring_view(ring_of("a"), 1); }

/// Reports that a node has all of its ranges for the change in progress.
inline void report_ready(hosted<replication::ring_manager>& node) {
    node.call([](auto& manager, auto now, auto&) {
        manager.report(manager.view().number(), 1, 1, true, now);
    });
}

/// The wall time at which the release has claimed the only worker id. The claim has reserved an hour.
inline constexpr wall_time claimed_at{std::chrono::seconds(1'770'076'800)};

/// Lets a new client on `node` claim the only worker id without waiting. Returns its first event.
inline coordination::client_event_kind claim_worker(folder_host& server, folder_host& node,
                                                    wall_time wall) {
    coordination::client client({.servers = {server.name()}}, rng(node.boot()));
    auto& added = *node.add("workers", std::move(client)).value();
    std::vector<coordination::client_event_kind> events;
    added.on_event([&](const coordination::client_event& e) { events.push_back(e.what); });
    added.call([&](auto& c, auto now, auto& out) {
        c.claim_worker({.count = 1, .ahead = std::chrono::hours(1), .wait = {}}, wall, now, out);
    });
    folder_host::run({&server, &node});
    added.on_event({});
    return events.at(0);
}

}  // namespace coterie::test::library
