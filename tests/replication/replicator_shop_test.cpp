// SPDX-License-Identifier: BSL-1.0

// A cart, a stock count and a profile in several regions, with skewed clocks, partitions, crashes and handoffs.

#include <array>
#include <chrono>
#include <cstdint>
#include <random>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

struct regional_shop {
    crdt::or_map<int, crdt::or_counter<>> carts;
    crdt::pn_counter<> put_in;
    crdt::pn_counter<> sold;
    crdt::lww_register<int> profile;
    crdt::g_set<int> overwritten;  // the profiles that a later write has seen
    COTERIE_CRDT_FIELDS(carts, put_in, sold, profile, overwritten)
};

auto put_into_cart(int cart, int amount) {
    return [=](regional_shop& s, causality::replica_id me) {
        REQUIRE((s.carts.increment(me, cart, amount) && s.put_in.increment(me, amount)));
    };
}
auto check_out(int cart) {
    return [=](regional_shop& s, causality::replica_id me) {
        REQUIRE(s.sold.increment(me, s.carts.find_or_default(cart).value()));
        s.carts.remove(me, cart);
    };
}
auto write_profile(wall_time now, int profile) {
    return [=](regional_shop& s, causality::replica_id me) {
        s.overwritten.add(s.profile.value_or(0));
        s.profile.assign(me, now, profile);
    };
}

}  // namespace

TEST_CASE("with one checkout region nothing is sold twice, and no write loses to one it has seen") {
    constexpr std::array skews{std::chrono::hours(0), std::chrono::hours(24),
                               std::chrono::hours(-1)};
    for (std::uint64_t round = 0; round < 5; ++round) {
        std::mt19937_64 random(test::seed() + round);
        test::replicator_cluster<regional_shop> c(3, {}, random());
        for (int step = 1; step <= 200; ++step) {
            const auto region = static_cast<trace::node_id>(random() % 3);
            const auto begin = [&](auto change) {
                c.at(region).update(change, c.timeout, [](const auto& /*may_be_lost*/) {});
            };
            const wall_time now = wall_time(std::chrono::seconds(1'800'000'000)) +
                                  skews.at(region) + std::chrono::seconds(step);
            switch (random() % 10) {
                case 0: c.world.restart(region); break;
                case 1: c.world.partition({{region}}); break;
                case 2: c.world.heal(); break;
                case 3:
                case 4: begin(check_out(static_cast<int>(region))); break;
                case 5:
                case 6: begin(write_profile(now, step)); break;
                default: begin(put_into_cart(step % 3, step));
            }
            c.world.run_for(std::chrono::milliseconds(random() % 50));
        }
        c.update(0, put_into_cart(0, 1));
        const regional_shop& end = c.converged();
        std::int64_t in_carts = 0;
        for (const auto& [cart, count] : end.carts) in_carts += count.value();
        CHECK(end.sold.value() > 0);
        CHECK(end.sold.value() + in_carts == end.put_in.value());
        CHECK(end.overwritten.size() > 1);
        CHECK_FALSE(end.overwritten.contains(end.profile.value_or(0)));
    }
}

TEST_CASE("a remove of an or_counter takes away the count of a node that has left") {
    test::replicator_cluster<regional_shop> c(3);
    c.update(0, put_into_cart(7, 1000), 3);
    REQUIRE(c.leave(0).empty());
    c.world.run_for(std::chrono::minutes(1));

    // Either of the two may be the heir.
    const trace::node_id adder = GENERATE(1U, 2U);
    c.at(adder).update(put_into_cart(7, 1), c.timeout, [](const auto& done) { CHECK(done); });
    c.update(3 - adder, check_out(7));
    c.settle();
    CHECK(c.state(1).sold.value() == 1000);
    CHECK(c.state(1).carts.find_or_default(7).value() == 1);
}
