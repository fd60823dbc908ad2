// SPDX-License-Identifier: BSL-1.0
#pragma once

// The protocols that the suite of calls (support/call_suite.hpp) holds to one contract. Each runs on the nodes a, b and c under
// the name "subject". Node a makes the calls, and none of them can succeed without b or c.

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>

#include "support/catch.hpp"
#include "support/tally.hpp"

namespace coterie::test {

struct raft_subject {
    using protocol = shared_tally;

    static void run(host& node) {
        // No pause of a loaded machine may depose the leader, so the timeout is long, and a does not wait for it.
        const consensus::replicated_options options{
            .raft = {.election_timeout = std::chrono::minutes(1)}};
        const protocol state({.name = node.name(), .first_voters = {"a", "b", "c"}}, options);
        hosted<protocol>& added = *node.add("subject", state).value();
        if (node.name() == "a") campaign_until_elected(node, added);
    }
    static void campaign_until_elected(host& node, hosted<protocol>& added) {
        node.after(std::chrono::milliseconds(50), [&] {
            if (!added.protocol().log().leader().empty()) return;
            // A candidate waits for the disks of its voters, however slow they are.
            if (added.protocol().log().role() != consensus::raft_role::candidate) {
                (void)added.call([](protocol& p, steady_time now, auto& out) {
                    return p.with_log(
                        now, out, [&](auto& log) { return log.campaign(now, out).has_value(); });
                });
            }
            campaign_until_elected(node, added);
        });
    }
    static auto write(const auto& front, std::chrono::nanoseconds timeout, auto&& token) {
        return front.submit(1, timeout, std::forward<decltype(token)>(token));
    }
};

struct map_subject {
    using value = replication::last_writer_wins<std::string>;
    using protocol = replication::replicated_map<std::string, value>;

    static void run(host& node) {
        const auto ring =
            placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.copies = 3})
                .value();
        auto& map = *node.add("subject", protocol(node, ring)).value();
        map.on_event(
            replication::store_driver(map, replication::memory_store<std::string, value>()));
    }
    static auto write(const auto& front, std::chrono::nanoseconds timeout, auto&& token) {
        return front.write("sky", "blue", {.timeout = std::chrono::minutes(10)}, timeout,
                           std::forward<decltype(token)>(token));
    }
};

struct leader_follower_subject {
    using protocol = replication::leader_follower;

    static void run(host& node) {
        auto& log =
            *node.add("subject", protocol({.name = node.name(), .members = {"a", "b", "c"}}))
                 .value();
        if (node.name() != "a") return;
        log.call([](protocol& p, steady_time now, auto& out) { p.lead(1, now, out).value(); });
    }
    static auto write(const auto& front, std::chrono::nanoseconds timeout, auto&& token) {
        return front.append(std::vector<std::byte>(3), timeout,
                            std::forward<decltype(token)>(token));
    }
};

struct coordination_subject {
    using protocol = coordination::client;

    static void run(host& node) {
        if (node.name() == "a") {
            const protocol client({.servers = {"b"}, .timeout = std::chrono::minutes(10)},
                                  rng(node.boot()));
            REQUIRE(node.add("subject", client).has_value());
        } else if (node.name() == "b") {
            const consensus::raft_identity alone{.name = "b", .first_voters = {"b"}};
            REQUIRE(coordination::add_replicated_server(node, "subject", alone).has_value());
        }
    }
    static auto write(const auto& front, std::chrono::nanoseconds timeout, auto&& token) {
        return front.commit({.then = {coordination::put("sky", "blue")}}, timeout,
                            std::forward<decltype(token)>(token));
    }
};

}  // namespace coterie::test
