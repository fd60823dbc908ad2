// SPDX-License-Identifier: BSL-1.0

// What becomes of the counts of a replicator after a stop, a crash, a backup and a copy.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using causality::replica_id;
using test::add_item;
using test::shop;
using test::shop_cluster;
using test::view_pages;

namespace {

std::int64_t views_in(const shop& s) { return s.views.find_or_default(0).value(); }

/// Each share has a dot, which the remove of its key names.
std::uint64_t shares_in(shop s) {
    std::uint64_t shares = 0;
    s.views.remove_unless_concurrently_updated({}, 0).context().for_each_range(
        [&](const auto& dots) { shares += dots.last - dots.first + 1; });
    return shares;
}

}  // namespace

TEST_CASE("graceful restarts add no shares to a map of counters") {
    shop_cluster cluster(3, {.is_durable = GENERATE(true, false)});
    for (int start = 0; start < 6; ++start) {
        REQUIRE(cluster.stop(0).empty());
        cluster.world.restart(0);
        cluster.update(0, view_pages(5));
        cluster.catch_up(0);
        cluster.update(0, view_pages(-2), 3);
    }
    CHECK(views_in(cluster.converged()) == 18);
    CHECK(shares_in(cluster.state(0)) == 1);
}

TEST_CASE("deployments with new names add no shares to a map of counters") {
    const bool is_leaving = GENERATE(true, false);
    const bool starts_first = GENERATE(true, false);
    shop_cluster cluster(0);
    cluster.add_members(3);
    for (unsigned old = 0; old < 9; ++old) {
        if (starts_first) cluster.add_members(1);
        REQUIRE(cluster.stop(old, is_leaving).empty());
        if (!starts_first) cluster.add_members(1);
        for (unsigned n = old + 1; n <= old + 3; ++n) cluster.update(n, view_pages(1), 3);
        CHECK(shares_in(cluster.state(old + 1)) == 3);
    }
    CHECK(views_in(cluster.state(11)) == 27);
}

TEST_CASE("a handoff does not revive a key that was removed meanwhile") {
    shop_cluster cluster(3);
    cluster.update(0, view_pages(1, 2), 3);
    cluster.world.partition({{2}});
    cluster.update(
        2, [](shop& s, replica_id me) { s.views.remove_unless_concurrently_updated(me, 1); });
    REQUIRE(cluster.leave(0).empty());
    cluster.update(1, view_pages(10));
    cluster.world.restart(0);
    CHECK(cluster.converged().views.keys() == std::vector{0});
    CHECK(views_in(cluster.state(2)) == 11);
    CHECK(shares_in(cluster.state(2)) == 1);
}

TEST_CASE("a copy of the heir's directory does not fold the shares again") {
    shop_cluster cluster(2);
    cluster.update(0, view_pages(1), 2);
    REQUIRE(cluster.leave(0).empty());
    const test::disk_image copy = cluster.back_up(1);
    cluster.update(1, view_pages(10));
    const test::disk_image original = cluster.back_up(1);
    cluster.restore(1, copy);
    cluster.update(1, view_pages(100));
    cluster.restore(0, original);
    CHECK(views_in(cluster.converged()) == 111);
}

TEST_CASE("an outdated backup loses nothing of later starts") {
    shop_cluster cluster(3);
    cluster.update(0, view_pages(1), 3);
    cluster.world.partition({{0}, {1, 2}});
    cluster.world.restart(0);
    cluster.update(0, view_pages(10));
    cluster.converged();
    const test::disk_image backup = cluster.back_up(0);
    cluster.world.restart(0);
    cluster.settle();
    cluster.world.partition({{0, 2}, {1}});
    cluster.update(0, view_pages(100), 2);

    cluster.world.partition({{0, 1}, {2}});
    cluster.restore(0, backup);
    cluster.settle();
    cluster.update(0, view_pages(1000), 2);
    CHECK(views_in(cluster.converged()) == 1111);
}

TEST_CASE("a node in memory does not take the word of a peer that has restarted with it") {
    shop_cluster chain(0, {.is_durable = false});
    const std::vector<std::vector<std::string>> peers{{"n1"}, {"n0", "n2"}, {"n1"}};
    for (const auto& names : peers) {
        chain.options.peers = names;
        chain.add_node();
    }
    chain.update(0, view_pages(5));
    chain.settle();
    chain.world.crash(1);
    chain.world.partition({{0, 1}, {2}});
    for (const unsigned n : {0U, 1U}) {
        chain.options.peers = peers[n];
        chain.world.restart(n);
    }
    chain.update(0, view_pages(5), 2);
    CHECK(views_in(chain.converged()) == 10);
}

TEST_CASE("a node that expects peers catches up alone after a minute") {
    shop_cluster cluster(1);
    cluster.on_start = [](auto, auto& node, auto& replica) { replica.add_peer(node.name()); };
    cluster.world.restart(0);
    cluster.settle();
    CHECK_FALSE(cluster.status(0).is_caught_up);
    cluster.world.run_for(std::chrono::minutes(1));
    CHECK(cluster.status(0).is_caught_up);
}

TEST_CASE("a restored backup loses nothing that an absent or a former peer has") {
    shop_cluster cluster(3);
    cluster.update(0, view_pages(1), 3);
    const test::disk_image backup = cluster.back_up(0);
    cluster.world.partition({{0, 2}, {1}});
    cluster.update(0, view_pages(10), 2);

    cluster.world.partition({{0, 1}, {2}});
    if (GENERATE(false, true)) cluster.options.peers.pop_back();
    cluster.restore(0, backup);
    cluster.update(0, view_pages(100), 2);
    cluster.world.run_for(std::chrono::seconds(61));
    cluster.update(0, view_pages(1000), 2);
    CHECK(cluster.status(0).is_caught_up == (cluster.options.peers.size() == 2));
    CHECK(views_in(cluster.converged()) == 1111);
}

TEST_CASE("a copied directory is safe under another name") {
    shop_cluster cluster(3);
    cluster.update(0, view_pages(1), 3);
    cluster.restore(1, cluster.back_up(0));
    cluster.settle();
    CHECK(cluster.status(1).is_caught_up);
    cluster.world.partition({{0}, {1, 2}});
    cluster.update(0, view_pages(10));
    cluster.update(1, view_pages(100));
    CHECK(views_in(cluster.converged()) == 111);
}

TEST_CASE("a restart does not revive what a copy of the directory has removed") {
    shop_cluster cluster(2);
    cluster.update(0, view_pages(1), 2);
    cluster.world.partition({{0}, {1}});
    cluster.world.restart(0);
    cluster.update(0, view_pages(10));
    cluster.restore(1, cluster.back_up(0));
    cluster.update(
        1, [](shop& s, replica_id me) { s.views.remove_unless_concurrently_updated(me, 0); });
    CHECK(cluster.converged().views.empty());
}

TEST_CASE("a directory and its copy take turns under one name") {
    shop_cluster cluster(2);
    cluster.update(0, view_pages(1), 2);
    cluster.world.crash(0);
    const test::disk_image copy = cluster.back_up(0);
    cluster.world.restart(0);
    cluster.settle();
    cluster.world.partition({{0}, {1}});
    cluster.update(0, view_pages(10));
    const test::disk_image original = cluster.back_up(0);

    cluster.restore(0, copy);
    cluster.world.heal();
    for (int start = 0; start < 4; ++start) {
        cluster.update(0, view_pages(25), 2);
        cluster.world.restart(0);
    }
    cluster.restore(0, original);
    cluster.update(0, view_pages(1000));
    CHECK(views_in(cluster.converged()) == 1111);
}

TEST_CASE("updates that no peer had when a backup started count once if they return") {
    const bool takes_over = GENERATE(true, false);
    const bool has_restarted_again = GENERATE(false, true);
    shop_cluster cluster(2, {.takes_over = takes_over});
    cluster.update(0, view_pages(1), 2);
    const test::disk_image backup = cluster.back_up(0);
    cluster.world.partition({{0}, {1}});
    cluster.update(0, view_pages(10));
    cluster.update(0, add_item(1));
    const test::disk_image replaced = cluster.back_up(0);

    cluster.restore(0, backup);
    cluster.world.heal();
    cluster.settle();
    if (has_restarted_again) cluster.world.restart(0);
    cluster.update(0, view_pages(100), 2);
    cluster.update(0, add_item(2), 2);
    cluster.restore(0, replaced);
    const shop& all = cluster.converged();
    CHECK(all.visits.value() == 111);
    CHECK(all.items.size() == 2);
    CHECK(views_in(all) == 111);
}

TEST_CASE("a node that returns after many restarts of the others revives nothing") {
    shop_cluster cluster(3);
    cluster.update(0, view_pages(1, 3), 3);
    cluster.update(2, add_item(7), 3);
    cluster.world.partition({{0, 1}, {2}});
    cluster.update(
        2, [](shop& s, replica_id me) { s.views.remove_unless_concurrently_updated(me, 2); });
    cluster.update(2, view_pages(100));
    cluster.world.crash(2);
    cluster.update(1, [](shop& s, replica_id me) {
        s.items.remove(me, 7);
        s.views.remove_unless_concurrently_updated(me, 1);
    });

    cluster.options.peers.pop_back();
    for (int start = 0; start < 3; ++start) {
        cluster.world.restart(0);
        cluster.world.run_for(std::chrono::seconds(61));
        cluster.update(0, view_pages(10), 2);
    }

    cluster.world.restart(2);
    const shop& all = cluster.converged();
    CHECK(views_in(all) == 131);
    CHECK(all.views.keys() == std::vector{0});
    CHECK(all.items.empty());
}

TEST_CASE("a start inherits the quota that is left, once it has caught up") {
    shop_cluster cluster(2);
    const auto quota = [&] {
        return cluster.state(0).seats.quota(cluster.at(0).protocol().own_id());
    };
    cluster.update(0, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me, 10)); });
    cluster.update(1, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me, 100)); });
    const test::disk_image backup = cluster.back_up(0);
    cluster.update(0, [](shop& s, replica_id me) { REQUIRE(s.seats.decrement(me, 4)); }, 2);

    cluster.world.partition({{0}, {1}});
    cluster.restore(0, backup);
    cluster.settle();
    CHECK(quota() == 0);
    CHECK(cluster.converged().seats.value() == 106);
    CHECK(quota() == 6);
}
