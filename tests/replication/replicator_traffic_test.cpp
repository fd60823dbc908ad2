// SPDX-License-Identifier: BSL-1.0

// What replicators send and keep, at the sizes that docs/performance.md names.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using test::add_item;
using test::shop_cluster;

namespace {

constexpr auto deltas_sent = &crdt::anti_entropy_status::deltas_sent;
constexpr auto states_sent = &crdt::anti_entropy_status::states_sent;

}  // namespace

TEST_CASE("one update costs one delta for each peer, and then the cluster is quiet") {
    const auto nodes = GENERATE(3U, 4U, 10U, 30U, 50U);
    const std::chrono::milliseconds delay(GENERATE(1, 200));
    shop_cluster cluster(nodes);
    cluster.world.links().set_profile({.delay = sim::latency::uniform(delay, delay * 5 / 4)});
    for (trace::node_id writer = 0; writer < 3; ++writer) {
        const std::uint64_t before = cluster.total(deltas_sent);
        cluster.update(writer, test::view_pages(1));
        CHECK(cluster.converged().visits.value() == writer + 1);
        CHECK(cluster.total(deltas_sent) - before == nodes - 1);
    }
    for (trace::node_id n = 0; n < nodes; ++n)
        CHECK_FALSE(cluster.at(n).protocol().next_deadline().has_value());
}

TEST_CASE("a dead peer does not make the others relay to each other") {
    constexpr trace::node_id nodes = 10;
    shop_cluster cluster(nodes);
    cluster.world.partition({{0, 1, 2, 3, 4, 5, 6, 7, 8}, {9}});
    const std::uint64_t before = cluster.total(deltas_sent);
    cluster.update(0, add_item(1));
    cluster.settle();
    CHECK(cluster.total(deltas_sent) - before <= 2 * (nodes - 1));
}

TEST_CASE("updates travel along a chain and a ring without the relay delay") {
    constexpr trace::node_id nodes = 8;
    const bool is_ring = GENERATE(false, true);
    shop_cluster cluster(0, {.relay_delay = std::chrono::hours(1)});
    for (trace::node_id n = 0; n < nodes; ++n) {
        cluster.options.peers.clear();
        if (is_ring || n > 0)
            cluster.options.peers.push_back(shop_cluster::name_of((n + nodes - 1) % nodes));
        if (is_ring || n < nodes - 1)
            cluster.options.peers.push_back(shop_cluster::name_of((n + 1) % nodes));
        cluster.add_node();
    }
    cluster.settle();
    const std::uint64_t before = cluster.total(deltas_sent);
    cluster.update(2, add_item(1));
    CHECK(cluster.converged().items.contains(1));
    CHECK(cluster.total(deltas_sent) - before <= 2 * (nodes - 1));
}

TEST_CASE("50,000 updates a second cause no whole state") {
    constexpr int updates = 100'000;
    const std::chrono::milliseconds delay(GENERATE(1, 100));
    const auto writers = GENERATE(1, 3);
    shop_cluster cluster(3);
    cluster.world.links().set_profile({.delay = sim::latency::constant(delay)});
    const std::uint64_t before = cluster.total(states_sent);
    int acknowledged = 0;
    for (int i = 0; i < updates; ++i) {
        cluster.at(static_cast<trace::node_id>(i % writers))
            .update(shop_cluster::change(add_item(i)), {.replicas = 3}, shop_cluster::timeout,
                    [&](const auto& result) { acknowledged += result.has_value() ? 1 : 0; });
        cluster.world.run_for(std::chrono::microseconds(20));
    }
    CHECK(cluster.converged().items.size() == updates);
    CHECK(acknowledged == updates);
    CHECK(cluster.total(states_sent) == before);
    CHECK(cluster.status(1).relayed == 0);
}

TEST_CASE("a map of 1,000 counters is at most twice as large after 1,000 restarts as after one") {
    const bool follows_swim = GENERATE(false, true);
    shop_cluster cluster(follows_swim ? 0 : 3);
    if (follows_swim) {
        cluster.on_start = [](auto, auto& node, auto& replica) {
            REQUIRE(replication::follow_members(node, replica, {.contacts = {"n0", "n1"}}));
        };
        for (int n = 0; n < 3; ++n) cluster.add_node();
    }
    cluster.update(0, test::view_pages(1, 1000), 3);
    std::vector<std::size_t> sizes;
    for (int restart = 0; restart < 1000; ++restart) {
        cluster.settle();
        cluster.restart_gracefully(0);
        cluster.update(0, test::view_pages(1, 1000));
        sizes.push_back(encode(cluster.state(0).views).size());
    }
    for (const auto& [key, count] : cluster.converged().views) REQUIRE(count.value() == 1001);
    std::printf("%zu bytes after one restart, %zu after 1,000\n", sizes.front(), sizes.back());
    CHECK(sizes.back() <= 2 * sizes.front());
}

TEST_CASE("a state that is larger than the host's messages reaches a new node") {
    shop_cluster cluster(2, {}, 1, {.max_message = 4096});
    cluster.update(0, test::view_pages(1, 1000), 2);
    cluster.restore(1, {});
    CHECK(cluster.converged().views.size() == 1000);
}
