// SPDX-License-Identifier: BSL-1.0

// The calls of a replicator, and what it stores.

#include <chrono>
#include <cstddef>
#include <stdexcept>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;
using causality::replica_id;
using test::add_item;
using test::shop;
using test::shop_cluster;

TEST_CASE("an acknowledged update survives the crash of all nodes") {
    STATIC_REQUIRE(hostable_protocol<shop_cluster::protocol>);
    shop_cluster cluster(2, {.snapshot_after_bytes = 500});
    for (trace::node_id n = 0; n < 2; ++n) cluster.world.at(n).disk().set_profile({.survival = 0});
    for (int item = 0; item < 40; ++item) {
        cluster.update(0, add_item(item));
        if (item % 5 == 0) cluster.restart_all();
    }
    CHECK(cluster.converged().items.size() == 40);
}

TEST_CASE("snapshots keep the log of a replicator short") {
    shop_cluster cluster(1, {.snapshot_after_bytes = 1000});
    for (int i = 0; i < 200; ++i) cluster.update(0, add_item(7));
    CHECK(cluster.status(0).snapshots >= 5);
    CHECK(cluster.status(0).snapshots <= 20);
    const shop before = cluster.state(0);
    cluster.restart_all();
    CHECK((cluster.state(0) == before));
}

TEST_CASE("an update waits for the replicas that it asks for, and stays after its timeout") {
    shop_cluster cluster(3);
    cluster.world.at(1).disk().set_profile(
        {.sync = sim::latency::constant(std::chrono::seconds(1)), .survival = 0});
    cluster.world.partition({{0, 1}, {2}});
    cluster.update(0, add_item(1), 2);
    cluster.world.restart(1);
    CHECK(cluster.state(1).items.contains(1));

    const auto late = cluster.try_update(0, shop_cluster::change(add_item(2)), 3);
    REQUIRE_FALSE(late.has_value());
    CHECK(late.error().code == call_errc::timed_out);
    CHECK(late.error().is_indeterminate);
    CHECK(cluster.status(0).waiting == 0);
    CHECK(cluster.converged().items.contains(2));
}

TEST_CASE("a peer in memory is no replica for a writer with a disk, unless that says so") {
    const bool counts_memory = GENERATE(false, true);
    shop_cluster cluster(3, {.counts_memory = counts_memory});
    cluster.options.is_durable = false;
    cluster.world.restart(2);
    cluster.update(0, add_item(1), 2);
    cluster.update(2, add_item(2), 3);

    const auto on_three = cluster.try_update(0, shop_cluster::change(add_item(3)), 3);
    REQUIRE(on_three.has_value() == counts_memory);
    if (!counts_memory) {
        CHECK(on_three.error().code == call_errc::timed_out);
        CHECK(on_three.error().reason == "peers that have the update: 1 on disk, 1 in memory");
    }

    cluster.world.crash(1);
    const auto on_two = cluster.try_update(0, shop_cluster::change(add_item(4)), 2);
    CHECK(on_two.has_value() == counts_memory);
    CHECK(cluster.state(2).items.contains(4));
    CHECK(cluster.leave(0) ==
          (counts_memory ? "" : "value: only peers in memory have acknowledged the value"));
}

TEST_CASE("an update that is repeated on another node waits for the first one's delta") {
    shop_cluster cluster(3);
    const auto order = [](shop& s, replica_id) { s.orders.add(7); };
    cluster.world.cut(0, 2);
    cluster.update(0, order, 2);
    cluster.update(1, order, 3);
    CHECK(cluster.state(2).orders.contains(7));
}

TEST_CASE("an update that fails or throws changes no field") {
    shop_cluster cluster(2);
    const auto book = [](shop& s, replica_id me) {
        s.orders.add(1);
        add_item(1)(s, me);
        test::view_pages(1)(s, me);
        return s.seats.decrement(me);
    };
    const auto refused = cluster.try_update(0, book);
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error().cause == crdt::crdt_errc::not_enough_quota);
    CHECK_FALSE(refused.error().is_indeterminate);

    const shop_cluster::change throwing = [&](shop& s, replica_id me) {
        if (!book(s, me)) throw std::runtime_error("sold out");
    };
    CHECK_THROWS_AS(cluster.at(0).update(throwing, shop_cluster::timeout, [](const auto&) {}),
                    std::runtime_error);
    CHECK((cluster.converged() == shop()));
    cluster.update(0, add_item(1), 2);
}

TEST_CASE("an update cannot begin inside another one") {
    shop_cluster cluster(1);
    shop_cluster::result inner;
    cluster.update(0, [&](shop&, replica_id) {
        cluster.at(0).update(shop_cluster::change(add_item(1)), shop_cluster::timeout,
                             [&](const auto& result) { inner = result; });
    });
    CHECK(cluster.converged().items.empty());
    REQUIRE_FALSE(inner.has_value());
    CHECK(inner.error().cause == crdt::crdt_errc::update_in_progress);
}

TEST_CASE("subscribers hear of each change once, and reads see it") {
    shop_cluster cluster(3);
    std::vector<int> added;
    std::vector<std::size_t> sizes;
    cluster.at(0).on_change([&](const shop&, const shop& delta) {
        added.insert(added.end(), delta.items.begin(), delta.items.end());
    });
    cluster.at(0).on_change([&](const shop& s) { sizes.push_back(s.items.size()); });
    cluster.update(0, add_item(10), 3);
    cluster.update(1, add_item(20), 3);
    cluster.update(0, [](shop&, replica_id) {});
    cluster.world.restart(2);

    std::size_t read = 0;
    cluster.at(0).read([](const shop& s) { return s.items.size(); }, shop_cluster::timeout,
                       [&](const auto& size) { read = size.value(); });
    cluster.settle();
    CHECK(added == std::vector{10, 20});
    CHECK(sizes == std::vector<std::size_t>{1, 2});
    CHECK(read == 2);
}

TEST_CASE("a full disk holds updates back, and bounds their number") {
    shop_cluster cluster(2, {}, 1, {.max_calls = 2});
    cluster.world.at(0).disk().set_profile({.capacity = 0});
    std::vector<call_errc> errors;
    for (int item = 0; item < 3; ++item) {
        const auto result = cluster.try_update(0, shop_cluster::change(add_item(item)));
        REQUIRE_FALSE(result.has_value());
        errors.push_back(result.error().code);
    }
    CHECK(errors == std::vector{call_errc::timed_out, call_errc::timed_out, call_errc::overloaded});
    CHECK(cluster.state(1).items.empty());

    cluster.world.at(0).disk().set_profile({});
    CHECK(cluster.converged().items.size() == 2);
    cluster.update(0, add_item(2), 2);
}

TEST_CASE("a replicator in memory gets its value back from its peers") {
    shop_cluster cluster(2, {.is_durable = false});
    cluster.update(0, add_item(1), 2);
    cluster.world.restart(0);
    CHECK(cluster.state(0).items.empty());
    CHECK_FALSE(cluster.status(0).is_durable);
    cluster.update(0, add_item(2));
    CHECK(cluster.converged().items.size() == 2);
}

TEST_CASE("an update gets past a broken link, and outlives its writer") {
    shop_cluster cluster(3);
    cluster.world.cut(0, 2);
    cluster.update(0, add_item(1), 2);
    if (GENERATE(false, true)) cluster.world.crash(0);
    cluster.settle();
    CHECK(cluster.state(2).items.contains(1));
}

TEST_CASE("an update that came in a whole state goes on, whatever its sender reports") {
    shop_cluster cluster(4);
    cluster.world.cut(0, 2);
    cluster.world.cut(0, 3);
    cluster.update(0, add_item(1), 2);
    cluster.world.crash(0);
    cluster.world.restart(2);
    REQUIRE(cluster.world.run_until([&] { return cluster.state(2).items.contains(1); },
                                    shop_cluster::timeout));
    cluster.update(1, add_item(2), 3);
    cluster.world.run_for(std::chrono::milliseconds(300));
    cluster.world.crash(1);
    cluster.settle();
    CHECK(cluster.state(3).items.contains(1));
}

TEST_CASE("each option of a replicator works alone, or is refused by name") {
    using options = replication::replicator_options;
    test::option_rows<options> good;
    SET_ALONE(good, peers) = {"absent"};
    SET_ALONE(good, is_durable) = false;
    SET_ALONE(good, takes_over) = false;
    SET_ALONE(good, counts_memory) = true;
    SET_ALONE(good, relay_delay) = {};
    SET_ALONE(good, relay_delay) = test::no_time_limit;
    SET_ALONE(good, snapshot_after_bytes) = 0;
    SET_ALONE(good, exchange.max_part_bytes) = 32;
    SET_ALONE(good, exchange.interval) = test::no_time_limit;
    test::check_good(good, [](const options& chosen) {
        shop_cluster cluster(2, chosen);
        cluster.update(0, test::view_pages(1), 2);
        if (chosen.exchange.interval == test::no_time_limit) {
            // Nothing that a partition loses would be sent again.
            CHECK(cluster.converged().views.find_or_default(0).value() == 1);
            return;
        }
        cluster.world.partition({{0}, {1}});
        cluster.world.restart(0);
        cluster.update(0, test::view_pages(2));
        CHECK(cluster.converged().views.find_or_default(0).value() == 3);
    });

    test::option_rows<options> bad;
    SET_ALONE(bad, peers) = {""};
    SET_ALONE(bad, relay_delay) = std::chrono::nanoseconds(-1);
    SET_ALONE(bad, exchange.max_deltas) = 0;
    test::check_aborts(bad, [](const options& chosen) { (void)shop_cluster::protocol(chosen); });
}
