// SPDX-License-Identifier: BSL-1.0

// What a replicator fetches when it joins, restarts or reads, and what that costs.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <stdexcept>
#include <string>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>
#include <coterie/replication/detail/replicator/state_summary.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using causality::replica_id;
using test::shop;
using test::shop_cluster;

namespace {

struct containers {
    crdt::or_set<std::string> set;
    crdt::or_map<std::string, crdt::pn_counter<>> counts;
    crdt::lww_map<std::string, int, int> latest;
    crdt::two_phase_set<std::string> once;
    crdt::rw_set<std::string> strict;
    crdt::pn_counter<> total;
    COTERIE_CRDT_FIELDS(set, counts, latest, once, strict, total)

    void put(replica_id me, int number, int time) {
        const std::string key = std::string(40, 'k') + std::to_string(number);
        const auto count = [me](auto& counter) { return counter.increment(me); };
        REQUIRE((set.add(me, key) && counts.update(me, key, count) && strict.add(me, key) &&
                 count(total)));
        latest.assign_at(me, time, key, number);
        once.add(key);
    }
    void erase(replica_id me, int number, int time) {
        const std::string key = std::string(40, 'k') + std::to_string(number);
        set.remove(me, key);
        counts.remove_unless_concurrently_updated(me, key);
        latest.remove_at(me, time, key);
        once.remove(key);
        REQUIRE(strict.remove(me, key));
    }
};

struct shop_without_items {
    crdt::pn_counter<> visits;
    COTERIE_CRDT_FIELDS(visits)
};

using metered_message = replication::replicator<containers>::message;

/// Counts what the hosts send.
struct metered_codec {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 1;
    static inline std::uint64_t bytes = 0;

    static void encode(writer& w, const metered_message& m, std::uint8_t /*version*/) {
        encode_to(w, m);
        bytes += w.size();
    }
    static auto decode(reader& r, std::uint8_t /*version*/) { return r.read<metered_message>(); }
};

}  // namespace

template <>
struct coterie::versioned_codec<metered_message> : metered_codec {};

TEST_CASE("the delta for a summary has the effect of the whole state") {
    const replication::detail::summarizer summaries(7);
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
        CAPTURE(seed);
        rng random(seed);
        replication::detail::shared_state<containers> a;
        replication::detail::shared_state<containers> b;
        for (int time = 1; time <= 200; ++time) {
            const bool is_a = bernoulli(random, 0.5);
            containers& value = is_a ? a.value : b.value;
            const replica_id me{.id = is_a ? 1U : 2U};
            const int key = uniform_between(random, 0, static_cast<int>(seed));
            bernoulli(random, 0.7) ? value.put(me, key, time) : value.erase(me, key, time);
            if (bernoulli(random, 0.1)) value.merge(is_a ? b.value : a.value);
        }
        containers whole = b.value;
        whole.merge(a.value);
        const auto bytes = encode(summaries.missing(a, summaries.summarize(b, seed % 2 == 0)));
        b.merge(decode<decltype(b)>(bytes).value());
        REQUIRE((b.value == whole));
        REQUIRE((summaries.missing(b, summaries.summarize(b, false)).value == containers()));
    }
}

TEST_CASE("a join costs about one state, and a restart about what it has missed") {
    test::replicator_cluster<containers> cluster(0);
    cluster.add_members(7);
    cluster.update(0, [](containers& all, replica_id me) {
        for (int key = 0; key < 6000; ++key) all.put(me, key, 1);
    });
    const auto size = static_cast<double>(encode(cluster.converged()).size());
    const auto states_for = [&](const auto& action) {
        const std::uint64_t before = metered_codec::bytes;
        action();
        cluster.converged();
        return static_cast<double>(metered_codec::bytes - before) / size;
    };
    const double join = states_for([&] { cluster.add_members(1); });
    CHECK(join <= 2);

    cluster.world.crash(7);
    cluster.update(0, [](containers& all, replica_id me) {
        for (int key = 0; key < 6000; key += 200) {
            all.put(me, key, 2);
            all.erase(me, key + 100, 2);
        }
    });
    cluster.world.run_for(std::chrono::minutes(1));
    const double restart = states_for([&] { cluster.world.restart(7); });
    CHECK(restart <= 0.25);
    const double three_joins = states_for([&] { cluster.add_members(3); });
    CHECK(three_joins <= 3 * 2);
    std::printf("%.0f bytes; states for a join %.2f, a restart %.2f, three joins %.2f\n", size,
                join, restart, three_joins);
}

TEST_CASE("a peer that cannot decode a new field is tried less and less often") {
    using earlier = replication::replicator<shop_without_items>;
    const replication::replicator_options options{.peers = {"new", "old"}};
    sim::world world(1);
    sim::host_network net(world);
    bool is_upgraded = false;
    const auto run_node = [&](host& node) {
        if (node.name() == "old" && !is_upgraded) {
            REQUIRE(node.add("value", earlier(options)));
        } else {
            REQUIRE(node.add("value", shop_cluster::protocol(options)));
        }
    };
    net.add("new", run_node);
    net.add("old", run_node);
    const auto at = [&](unsigned n) {
        return world.program<sim::host>(n)->find<shop_cluster::protocol>("value");
    };
    world.run_for(std::chrono::seconds(1));
    const auto fill = [](shop& s, replica_id /*me*/) {
        for (std::uint64_t order = 0; order < 100'000; ++order) s.orders.add(order);
    };
    at(0)->update(fill, shop_cluster::timeout, [](const auto& stored) { CHECK(stored); });
    world.run_for(std::chrono::seconds(1));
    if (GENERATE(false, true)) world.restart(0);
    world.run_for(std::chrono::minutes(1));
    const auto sent = at(0)->protocol().status().exchange;
    CHECK(sent.states_sent + sent.deltas_sent <= 20);
    CHECK(sent.peers_refusing == 1);

    is_upgraded = true;
    world.restart(1);
    world.run_for(std::chrono::seconds(1));
    CHECK(at(1)->state().orders.size() == 100'000);
    CHECK(at(0)->protocol().status().exchange.peers_refusing == 0);
}

TEST_CASE("a remove on a new node takes effect if it reads first") {
    shop_cluster cluster(0);
    cluster.add_members(3);
    cluster.update(0, test::add_item(7), 3);
    const auto remove = [&](auto done) {
        cluster.at(3).update([](shop& s, replica_id me) { s.items.remove(me, 7); },
                             {.read_replicas = 2}, shop_cluster::timeout, done);
    };
    cluster.add_node();
    cluster.add_node();
    cluster.world.partition({{3, 4}});
    const auto among_empty_nodes = cluster.complete(remove);
    REQUIRE_FALSE(among_empty_nodes.has_value());
    CHECK(among_empty_nodes.error().code == call_errc::timed_out);
    CHECK_FALSE(among_empty_nodes.error().is_indeterminate);

    cluster.world.heal();
    cluster.restore(3, {});
    REQUIRE(cluster.complete(remove));
    CHECK(cluster.converged().items.empty());
}

TEST_CASE("a read of two replicas sees what two of three have, and survives its exception") {
    shop_cluster cluster(3, {.relay_delay = std::chrono::hours(1)});
    const auto read = [&](auto query, std::size_t replicas) {
        return cluster.complete<bool>(
            [&](auto done) { cluster.at(2).read(query, replicas, shop_cluster::timeout, done); });
    };
    const auto has_item = [](const shop& s) { return s.items.contains(7); };
    cluster.world.cut(0, 2);
    cluster.update(0, test::add_item(7), 2);
    CHECK_FALSE(read(has_item, 1).value());
    CHECK(read(has_item, 2).value());
    CHECK(read(has_item, 3).error().code == call_errc::timed_out);
    const auto throwing = [](const shop&) -> bool { throw std::runtime_error("closed"); };
    CHECK(read(throwing, 2).error().reason == "closed");
    cluster.update(2, test::add_item(8), 2);
}

TEST_CASE("a restarted node reads from two replicas while the third is down") {
    shop_cluster cluster(3);
    cluster.update(1, test::add_item(7), 3);
    cluster.world.crash(2);
    cluster.restore(0, {});
    const auto has_item = [](const shop& s) { return s.items.contains(7); };
    const auto read = [&](auto done) {
        cluster.at(0).read(has_item, 2, shop_cluster::timeout, done);
    };
    CHECK(cluster.complete<bool>(read).value());
    CHECK_FALSE(cluster.status(0).is_caught_up);
}

TEST_CASE("empty nodes in a chain wait for its far end") {
    shop_cluster chain(0);
    chain.add_chain(5);
    chain.update(4, test::add_item(7));
    chain.world.crash(4);
    for (unsigned n = 0; n < 4; ++n) chain.restore(n, {});
    chain.settle();
    for (unsigned n = 0; n < 4; ++n) CHECK_FALSE(chain.status(n).is_caught_up);
    chain.world.restart(4);
    chain.catch_up(0);
    CHECK(chain.state(0).items.contains(7));
}
