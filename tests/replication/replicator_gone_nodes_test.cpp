// SPDX-License-Identifier: BSL-1.0

// A replicator keeps serving when a node is gone for good, or says which call it needs.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/host.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using Catch::Matchers::ContainsSubstring;
using causality::replica_id;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using test::shop;
using test::shop_cluster;

namespace {

using holder_list = std::vector<replication::quota_holder>;
using wait_list = std::vector<peer_wait>;

/// Its nodes list each other, or follow SWIM.
struct deployment : shop_cluster {
    deployment(unsigned count, bool is_listed) : shop_cluster(is_listed ? count : 0) {
        if (!is_listed) add_members(static_cast<int>(count));
    }

    host& node(unsigned n) { return *world.program<sim::host>(n); }
    bool is_ready(unsigned n) {
        std::optional<bool> has_succeeded;
        node(n).wait_until_ready(seconds(20),
                                 [&](const auto& r) { has_succeeded = r.has_value(); });
        REQUIRE(world.run_until([&] { return has_succeeded.has_value(); }, seconds(30)));
        return has_succeeded == true;
    }
    void stock_up(unsigned n) {
        update(n, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me, 100)); }, 3);
    }
    result sell(unsigned n, std::uint64_t seats) {
        return try_update(n,
                          [seats](shop& s, replica_id me) { return s.seats.decrement(me, seats); });
    }
    std::uint64_t quota(unsigned n) { return state(n).seats.quota(at(n).protocol().own_id()); }
    holder_list holders(unsigned n) { return at(n).protocol().quota_holders(state(n).seats); }
    result reclaim(unsigned n, const std::string& name) {
        return complete([&](auto done) { at(n).reclaim_quota(name, timeout, done); });
    }
};

}  // namespace

TEST_CASE("the refusal, the waits and the holders name a killed node that withholds quota") {
    const bool is_listed = GENERATE(false, true);
    deployment c(4, is_listed);
    for (unsigned n = 0; n < 3; ++n) c.stock_up(n);
    c.world.crash(3);
    c.update(0, test::add_item(1));
    c.world.run_for(minutes(2));
    CHECK(c.holders(0).back() == replication::quota_holder{"n3", 0, false});

    for (unsigned n = 0; n < 3; ++n) (void)c.stop(n);
    for (unsigned n = 0; n < 3; ++n) c.world.restart(n);
    for (unsigned n = 0; n < 3 && is_listed; ++n) c.node(n).give_up_on("n3");
    c.world.run_for(minutes(2));
    REQUIRE(c.is_ready(2));
    const auto refused = c.sell(2, 100);
    REQUIRE_FALSE(refused.has_value());
    CHECK_THAT(refused.error().reason,
               ContainsSubstring("n3") && ContainsSubstring("reclaim_quota"));
    CHECK(c.node(2).waits() == wait_list{{"value", "n3", wait_cause::quota_witness}});
    CHECK(c.holders(2).back() == replication::quota_holder{"n3", 0, false});

    // One call on any node is enough, and it outlasts a crash.
    REQUIRE(c.reclaim(0, "n3").has_value());
    c.settle();
    c.world.restart(1);
    c.settle();
    CHECK(c.holders(2) == holder_list{{"n0", 100, true}, {"n1", 100, true}, {"n2", 100, true}});
    for (unsigned n = 0; n < 3; ++n) CHECK(c.sell(n, 100).has_value());
    CHECK(c.sell(0, 1).error().reason.empty());
}

TEST_CASE("two listed peers that are dead are reclaimed at the same time") {
    deployment c(4, true);
    for (unsigned n = 0; n < 4; ++n) c.stock_up(n);
    c.world.crash(2);
    c.world.crash(3);
    c.at(0).reclaim_quota("n2", seconds(10), [](const auto& done) { CHECK(done.has_value()); });
    CHECK(c.reclaim(GENERATE(0U, 1U), "n3").has_value());
    c.settle();
    CHECK(c.quota(0) + c.quota(1) == 400);
}

TEST_CASE("a listed peer that dies while the cluster waits for another one is named as silent") {
    deployment c(4, true);
    c.world.crash(3);
    for (unsigned n = 0; n < 3; ++n) c.world.restart(n);
    c.settle();
    c.world.crash(2);
    for (int turn = 0; turn < 2; ++turn) {
        c.settle();
        for (unsigned n = 0; n < 2; ++n)
            for (const peer_wait& wait : c.node(n).waits())
                if (wait.cause == wait_cause::contact) c.node(n).give_up_on(wait.peer);
    }
    CHECK(c.is_ready(0));
    CHECK(c.is_ready(1));
}

TEST_CASE("two nodes that reclaim one listed peer at the same time get its quota once") {
    // The backoff of a claim depends on the seed, and equal ones cancel each other.
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        CAPTURE(seed);
        shop_cluster c(3, {}, seed);
        c.update(2, [](shop& s, replica_id me) { REQUIRE(s.seats.increment(me, 100)); }, 3);
        c.world.crash(2);
        for (unsigned n = 0; n < 2; ++n) c.update(n, test::add_item(1));
        c.settle();
        for (unsigned n = 0; n < 2; ++n)
            c.at(n).reclaim_quota("n2", seconds(5), [](const auto& done) { CHECK(done); });
        c.settle();
        const auto quota = [&](unsigned n) {
            return c.state(n).seats.quota(c.at(n).protocol().own_id());
        };
        CHECK(quota(0) + quota(1) == 100);
    }
}

TEST_CASE("a listed peer is no witness after its leave, and is one again after its return") {
    deployment c(3, true);
    for (unsigned n = 0; n < 3; ++n) c.stock_up(n);
    REQUIRE(c.leave(2).empty());
    c.world.restart(0);
    c.world.run_for(minutes(1));
    CHECK(c.quota(0) + c.quota(1) == 300);

    SECTION("the last node stops without it") {
        c.update(0, test::add_item(1), 2);
        REQUIRE(c.stop(1).empty());
        CHECK(c.stop(0).empty());
    }
    SECTION("it returns with an empty disk") {
        c.restore(2, {});
        REQUIRE(c.is_ready(2));
        CHECK(c.state(2).seats.value() == 300);
        c.settle();
        c.world.crash(2);
        c.world.restart(0);
        c.world.run_for(minutes(1));
        CHECK(c.node(0).waits() == wait_list{{"value", "n2", wait_cause::quota_witness}});
    }
}

TEST_CASE("the first node stays ready while another one joins, and if that one dies") {
    // In its first minute, the node is not sure yet that it is alone.
    const bool is_sure = GENERATE(false, true);
    deployment c(1, false);
    c.update(0, test::add_item(1));
    REQUIRE(c.is_ready(0));
    if (is_sure) c.world.run_for(minutes(2));

    c.add_node();
    REQUIRE(c.world.run_until([&] { return !c.at(0).protocol().peers().empty(); }, seconds(10)));
    c.world.crash(1);
    for (int i = 0; i < 3; ++i) {
        CHECK(c.is_ready(0));
        c.world.run_for(minutes(1));
    }
    CHECK(c.try_update(0, test::add_item(2)).has_value());

    // The dead node might have been a member of a larger cluster, whose data a new node needs.
    CHECK(c.node(0).waits() ==
          (is_sure ? wait_list() : wait_list{{"value", "n1", wait_cause::contact}}));
    c.add_node();
    if (!is_sure) c.node(0).give_up_on("n1");
    if (!is_sure) c.node(2).give_up_on("n1");
    CHECK(c.is_ready(2));
    CHECK(c.state(2).items.contains(1));
}

TEST_CASE("remove_peer ends the wait of SWIM for a contact, and not the waits for a live node") {
    deployment c(0, true);
    c.on_start = [](auto /*n*/, host& node, auto& value) {
        REQUIRE(replication::follow_members(node, value, {.contacts = {"n0", "n1"}}));
    };
    c.add_node();
    c.add_node();
    c.settle();
    SECTION("the node has left") {
        REQUIRE(c.leave(1).empty());
        c.world.restart(0);
        CHECK_FALSE(c.is_ready(0));
        c.at(0).remove_peer("n1");
        CHECK(c.is_ready(0));
        CHECK(c.node(0).waits().empty());
    }
    SECTION("the node runs") {
        c.at(0).remove_peer("n1");
        CHECK_FALSE(c.node(0).has_given_up_on("n1"));
    }
}

// This is the documented rule: the heir's increment makes the inherited count its own.
TEST_CASE("a remove that races with an heir's increment spares what the heir has inherited") {
    const bool has_left = GENERATE(false, true);
    deployment c(2, false);
    c.update(0, test::view_pages(1000), 2);
    c.add_members(1);
    if (has_left) REQUIRE(c.leave(0).empty());
    c.world.crash(0);
    c.world.run_for(minutes(1));

    c.at(2).update(test::view_pages(1), seconds(1),
                   [](const auto& done) { CHECK(done.has_value()); });
    c.update(
        1, [](shop& s, replica_id me) { s.views.remove_unless_concurrently_updated(me, 0); }, 2);
    c.settle();
    CHECK(c.state(1).views.find_or_default(0).value() == (has_left ? 1001 : 1));
}

// Each transfer has two replica ids of 16 bytes, and an amount.
TEST_CASE("each restart adds one transfer to each bounded counter in which the node has quota") {
    using credits = crdt::or_map<int, crdt::bounded_counter<>>;
    const bool is_graceful = GENERATE(true, false);
    const auto size_after_restarts = [is_graceful](int keys, unsigned restarts) {
        test::replicator_cluster<credits> c(3);
        const auto give = [keys](credits& all, replica_id me) {
            for (int key = 0; key < keys; ++key)
                REQUIRE(all.update(me, key, [&](auto& one) { return one.increment(me, 1000); }));
        };
        for (unsigned n = 0; n < 3; ++n) c.update(n, give, 3);
        for (unsigned i = 0; i < restarts; ++i) {
            if (is_graceful) REQUIRE(c.stop(i % 3).empty());
            c.world.restart(i % 3);
            c.settle();
        }
        return encode(c.converged()).size();
    };
    const std::size_t per_key_and_restart =
        (size_after_restarts(50, 15) - size_after_restarts(50, 3)) / 12 / 50;
    CHECK(per_key_and_restart == 34);
}
