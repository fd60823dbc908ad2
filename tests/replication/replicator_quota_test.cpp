// SPDX-License-Identifier: BSL-1.0

// Who may spend the quota of a bounded counter after a stop, a leave, a crash, a backup and a lost disk.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/host.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using causality::replica_id;
using test::shop;
using test::shop_cluster;

namespace {

using holder_list = std::vector<replication::quota_holder>;

/// Three members with 100 seats each.
struct box_offices : shop_cluster {
    explicit box_offices(bool is_durable = true, bool is_listed = false)
        : shop_cluster(is_listed ? 3 : 0, {.is_durable = is_durable}) {
        if (!is_listed) add_members(3);
        for (unsigned n = 0; n < 3; ++n)
            update(n, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me, 100)); }, 3);
    }

    std::uint64_t quota(unsigned n) { return state(n).seats.quota(at(n).protocol().own_id()); }
    void sell(unsigned n, int seats, unsigned replicas = 2) {
        update(
            n, [seats](shop& s, replica_id me) { REQUIRE(s.seats.decrement(me, seats)); },
            replicas);
    }
    result give(unsigned n, const std::string& peer, int seats) {
        const auto move = [seats](shop& s, replica_id me, replica_id to) {
            return s.seats.transfer(me, to, seats);
        };
        return complete([&](auto done) { at(n).transfer_quota(peer, move, timeout, done); });
    }
    result reclaim(unsigned n, const std::string& name) {
        return complete([&](auto done) { at(n).reclaim_quota(name, timeout, done); });
    }
    holder_list holders(unsigned n) {
        const auto seats = [](const shop& s) { return s.seats; };
        return complete<holder_list>([&](auto done) { at(n).quota_holders(seats, timeout, done); })
            .value();
    }
    void wait_long() { world.run_for(std::chrono::minutes(3)); }
};

}  // namespace

TEST_CASE("no decrement goes beyond the value, even if quota exists twice") {
    crdt::bounded_counter<int> old_holder;
    REQUIRE(old_holder.increment(1, 100));
    crdt::bounded_counter<int> heir = old_holder;
    REQUIRE(heir.transfer(1, 2, 100));
    REQUIRE(old_holder.decrement(1, 70));
    heir.merge(old_holder);
    CHECK_FALSE(heir.decrement(2, 31));
    CHECK(heir.decrement(2, 30));
}

TEST_CASE("each node of a deployment hands its quota to a new one") {
    box_offices c(GENERATE(true, false));
    const unsigned surge = GENERATE(1U, 3U);
    for (unsigned old = 0; old < 6; ++old) {
        if (old % surge == 0) c.add_members(static_cast<int>(surge));
        c.sell(old, 1);
        REQUIRE(c.leave(old).empty());
    }
    c.settle();
    CHECK(c.holders(6) == holder_list{{"n6", 98, true}, {"n7", 98, true}, {"n8", 98, true}});
}

TEST_CASE("quota is not stranded if its heir leaves too") {
    box_offices c;
    c.world.program<sim::host>(0)->leave(shop_cluster::timeout,
                                         [](bool is_clean) { CHECK(is_clean); });
    c.world.run_for(std::chrono::milliseconds(GENERATE(range(0, 12))));
    const unsigned second = GENERATE(1U, 2U);
    REQUIRE(c.leave(second).empty());
    c.settle();
    CHECK(c.quota(3 - second) == 300);
}

TEST_CASE("a leave fails if no peer takes the quota") {
    shop_cluster c(2);
    c.options.takes_over = false;
    c.world.restart(1);
    c.update(0, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me)); }, 2);
    CHECK(c.leave(0) == "value: no peer that stays has taken the quota");
}

TEST_CASE("a node has its quota when it is ready after a restart") {
    const bool is_durable = GENERATE(true, false);
    box_offices c(is_durable);
    c.sell(0, 10);
    if (is_durable) c.restart_all();
    c.settle();
    if (is_durable) c.world.restart(0);
    c.catch_up(0);
    CHECK(c.quota(0) == 90);

    // A graceful restart needs only the heir.
    c.world.crash(2);
    c.wait_long();
    c.restart_gracefully(0);
    CHECK(c.quota(0) == 90);
}

TEST_CASE("a backup waits for a witness that has joined since, however long that takes") {
    box_offices c;
    const test::disk_image backup = c.back_up(0);
    c.add_members(1);
    c.world.partition({{0, 3}});
    c.sell(0, 60);
    c.world.crash(0);
    c.world.crash(3);
    c.world.heal();
    c.world.run_for(std::chrono::hours(1));
    c.restore(0, backup);
    c.wait_long();
    CHECK(c.status(0).is_caught_up);
    CHECK(c.status(0).claims == 1);
    CHECK(c.at(0).protocol().awaited_nodes() == std::vector<std::string>{"n3"});
    CHECK(c.quota(0) == 0);
    c.world.restart(3);
    c.settle();
    CHECK(c.quota(0) == 40);
}

TEST_CASE("a backup from before a leave gets no quota") {
    box_offices c;
    const test::disk_image backup = c.back_up(0);
    REQUIRE(c.leave(0).empty());
    c.restore(0, backup);
    c.wait_long();
    CHECK(c.quota(0) == 0);
    CHECK(c.quota(1) + c.quota(2) == 300);
}

TEST_CASE("the quota of a lost disk is reissued only by a call") {
    box_offices c;
    c.sell(0, 60);
    const bool returns_empty = GENERATE(true, false);
    returns_empty ? c.restore(0, {}) : c.world.crash(0);
    c.wait_long();
    CHECK(c.holders(1) == holder_list{{"n0", 40, false}, {"n1", 100, true}, {"n2", 100, true}});
    REQUIRE(c.reclaim(1, "n0"));
    REQUIRE(c.reclaim(2, "n0"));
    REQUIRE(c.reclaim(2, "n1"));
    CHECK(c.holders(2) == holder_list{{"n1", 140, true}, {"n2", 100, true}});

    // No claim waits for that disk any more.
    c.world.restart(2);
    c.settle();
    CHECK(c.quota(2) == 100);
}

TEST_CASE("two nodes that reclaim at once get the quota once") {
    box_offices c;
    c.world.crash(0);
    c.wait_long();
    c.at(1).reclaim_quota("n0", shop_cluster::timeout, [](const auto& done) { CHECK(done); });
    CHECK(c.reclaim(2, "n0"));
    c.settle();
    CHECK(c.quota(1) + c.quota(2) == 300);
}

TEST_CASE("a node whose quota was reclaimed during a partition goes on under a new id") {
    box_offices c;
    c.world.partition({{0}});
    c.wait_long();
    REQUIRE(c.reclaim(1, "n0"));
    c.world.heal();
    c.wait_long();
    REQUIRE(c.give(1, "n0", 5));
    c.settle();
    CHECK(c.holders(0) == holder_list{{"n0", 5, true}, {"n1", 195, true}, {"n2", 100, true}});
}

TEST_CASE("quota can be reclaimed after two nodes have taken each other for dead") {
    box_offices c;
    REQUIRE(c.leave(2).empty());
    c.settle();
    c.world.partition({{0}});
    c.wait_long();
    REQUIRE(c.reclaim(0, "n1"));
    REQUIRE(c.reclaim(1, "n0"));
    c.world.heal();
    c.wait_long();
    REQUIRE(c.reclaim(0, "n1"));
    CHECK(c.holders(0) == holder_list{{"n0", 300, true}});
}

TEST_CASE("quota goes to a peer by its name, and follows one that has ended") {
    box_offices c;
    CHECK(c.give(0, "nobody", 1).error().reason == "nobody is no peer that has told its id");
    CHECK(c.give(0, "n1", 101).error().cause == crdt::crdt_errc::not_enough_quota);
    c.world.partition({{0}});
    REQUIRE(c.give(0, "n1", 30));
    REQUIRE(c.leave(1).empty());
    c.world.heal();
    c.wait_long();
    CHECK(c.holders(0) == holder_list{{"n0", 70, true}, {"n2", 230, true}});
}

TEST_CASE("an heir gets back what it gives to the node that has left") {
    box_offices c(true, /*is_listed=*/true);
    REQUIRE(c.leave(0).empty());
    c.settle();
    const unsigned heir = c.quota(1) == 200 ? 1 : 2;
    REQUIRE(c.give(heir, "n0", 30));
    CHECK(c.quota(heir) == 200);
}

TEST_CASE("quota is not returned to an earlier start than the one that has stopped") {
    box_offices c(true, /*is_listed=*/true);
    c.world.cut(0, 1);
    c.world.cut(1, 0);
    c.world.restart(0);
    c.settle();
    REQUIRE(c.stop(0).empty());
    REQUIRE(c.stop(2).empty());
    c.world.heal();
    c.world.restart(0);
    c.world.restart(2);
    c.settle();
    CHECK(c.quota(0) == 100);
}

TEST_CASE("a node that has stopped needs neither its directory nor its heir for its quota") {
    box_offices c;
    REQUIRE(c.stop(0).empty());
    c.world.restart(1);
    c.world.restart(2);
    c.restore(0, {});
    c.wait_long();
    CHECK(c.quota(0) == 100);
}

TEST_CASE("a reclaim that has timed out goes on, also if the node returns") {
    box_offices c;
    c.world.crash(0);
    c.world.crash(1);
    c.wait_long();
    CHECK(c.reclaim(2, "n0").error().is_indeterminate);
    c.world.restart(0);
    c.world.restart(1);
    c.wait_long();
    CHECK(c.holders(2) == holder_list{{"n1", 100, true}, {"n2", 200, true}});
}

TEST_CASE("a reclaim that times out names the node that it waits for") {
    const bool is_listed = GENERATE(true, false);
    box_offices c(true, is_listed);
    c.world.crash(0);
    c.world.crash(1);
    c.at(2).remove_peer("n0");
    c.wait_long();
    CHECK(c.reclaim(2, "n0").error().reason == "waits for n1");
}

TEST_CASE("one reclaim frees all nodes from a witness that has never responded") {
    box_offices c;
    for (unsigned n = 0; n < 2; ++n) c.at(n).add_peer("x");
    c.settle();
    for (unsigned n = 0; n < 2; ++n) c.world.restart(n);
    c.settle();
    CHECK(c.quota(0) == 0);
    REQUIRE(c.reclaim(1, "x"));
    c.settle();
    CHECK(c.quota(0) == 100);
}

TEST_CASE("a reclaim of a mistyped name fails") {
    box_offices c;
    c.world.crash(0);
    c.wait_long();
    for (int attempt = 0; attempt < 2; ++attempt) {
        const auto mistyped = c.reclaim(1, "no");
        REQUIRE_FALSE(mistyped.has_value());
        CHECK(mistyped.error().reason == "no is no known node");
        CHECK_FALSE(mistyped.error().is_indeterminate);
    }
    REQUIRE(c.reclaim(1, "n0"));
    CHECK(c.quota(1) == 200);
}

// The next two cases pin documented limits: in each, 60 seats can be sold twice.
TEST_CASE("a first node without seeds spends its quota again after a restore in isolation") {
    shop_cluster c(0);
    const auto sell = [](int seats) {
        return [seats](shop& s, replica_id me) { REQUIRE(s.seats.decrement(me, seats)); };
    };
    c.add_members(1);
    c.update(0, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me, 100)); });
    const test::disk_image backup = c.back_up(0);
    c.add_members(1);
    c.update(0, sell(60), 2);
    c.world.crash(1);
    c.restore(0, backup);
    c.catch_up(0);
    c.update(0, sell(100));
}

TEST_CASE("a reclaim reissues what a lost node has spent alone") {
    box_offices c;
    c.world.partition({{0}});
    c.sell(0, 60, 1);
    c.wait_long();
    REQUIRE(c.reclaim(1, "n0"));
    CHECK(c.quota(1) == 200);
}

TEST_CASE("a reclaim waits for a node that is no peer") {
    shop_cluster c(0);
    c.add_chain(4);
    c.world.crash(0);
    CHECK_FALSE(
        c.complete([&](auto done) { c.at(3).reclaim_quota("n0", shop_cluster::timeout, done); }));
    CHECK(c.at(3).protocol().awaited_nodes() == std::vector<std::string>{"n1"});
}
