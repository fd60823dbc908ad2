// SPDX-License-Identifier: BSL-1.0
//
// What the map, the replicator and anti_entropy hand over when their host stops, and when they are ready.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/clustered_world.hpp"
#include "replication/map_cluster.hpp"
#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"

using Catch::Matchers::EndsWith;

namespace {

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using test::add_item;
using test::clustered_world;
using test::shop_cluster;
using node_ids = std::vector<trace::node_id>;

/// Stops nodes at once. Returns: what they have left behind. A stop that succeeds must be quick.
std::string stop(sim::world& world, const node_ids& nodes, bool is_leaving = false) {
    const steady_time began = world.now();
    std::size_t stopped = 0;
    std::string left_behind;
    for (const trace::node_id id : nodes) {
        host* const node = world.program<sim::host>(id);
        const auto done = [&, node](bool /*is_clean*/) {
            ++stopped;
            left_behind += node->left_behind();
        };
        if (is_leaving) {
            node->leave(seconds(5), done);
        } else {
            node->stop(seconds(5), done);
        }
    }
    REQUIRE(world.run_until([&] { return stopped == nodes.size(); }, seconds(6)));
    if (left_behind.empty()) CHECK(world.now() - began < milliseconds(500));
    for (const trace::node_id id : nodes) world.crash(id);
    return left_behind;
}

std::string leave(sim::world& world, const node_ids& nodes) { return stop(world, nodes, true); }

/// Returns "ready", or why a node is not.
std::string readiness(sim::world& world, trace::node_id id, seconds timeout = seconds(20)) {
    std::string text;
    world.run_for(milliseconds(1));
    world.program<sim::host>(id)->wait_until_ready(
        timeout, [&](const auto& result) { text = result ? "ready" : result.error().reason; });
    REQUIRE(world.run_until([&] { return !text.empty(); }, 2 * timeout));
    return text;
}

struct swim_shops : shop_cluster {
    explicit swim_shops(bool is_durable = true) : shop_cluster(0, {.is_durable = is_durable}) {
        on_start = [this](trace::node_id, host& node, replica& value) {
            REQUIRE(replication::follow_members(node, value, {.contacts = contacts}));
        };
        for (int i = 0; i < 3; ++i) add_node();
        settle();
    }

    std::vector<std::string> contacts{"n0", "n1", "n2"};
};

/// Two hosts that share a counter by `anti_entropy`.
struct exchange_pair {
    using exchange = crdt::anti_entropy<crdt::g_counter<>, std::string>;

    explicit exchange_pair(std::uint64_t seed = 1) : world(seed) {
        for (const char* name : {"a", "b"}) {
            net.add(name, [](host& node) {
                const std::string peer = node.name() == "a" ? "b" : "a";
                REQUIRE(node.add("count", exchange(node.boot(), {peer})));
            });
        }
    }
    hosted<exchange>& first() { return *world.program<sim::host>(0)->find<exchange>("count"); }
    bool has_count(trace::node_id id) {
        const host* const node = world.program<sim::host>(id);
        return node != nullptr && node->find<exchange>("count")->protocol().state().value() == 1;
    }
    void increment() {
        first().call([](exchange& e, steady_time now, auto&) {
            REQUIRE(e.update(now, [&](auto& count) { return count.increment(e.own_id(1)); }));
        });
    }

    sim::world world;
    sim::host_network net{world};
};

}  // namespace

TEST_CASE("a whole map stops quickly, and keeps the writes that asked for no sync") {
    const bool is_at_once = GENERATE(false, true);
    clustered_world c({"a", "b", "c"});
    c["a"].map().write("key", "value", seconds(1), [](const auto& result) { CHECK(result); });
    c.world.run_for(milliseconds(50));
    if (is_at_once) CHECK(stop(c.world, {0, 1, 2}).empty());
    for (trace::node_id id = 0; id < 3 && !is_at_once; ++id) CHECK(stop(c.world, {id}).empty());

    for (const char* name : {"a", "b", "c"}) {
        c.start(name);
        c.world.run_for(seconds(1));
        CHECK(c.store_of(name).keys == 1);
        c.crash(name);
    }
}

TEST_CASE("a leaving map node gives its hints to the live replicas, or reports them") {
    clustered_world c({"a", "b", "c", "d"});
    c.crash("d");
    c.world.run_for(minutes(1));
    c.write_all("a");
    REQUIRE(c.store_of("a").hint_bytes > 0);
    SECTION("connected") {
        CHECK_THAT(leave(c.world, {0}), EndsWith("this node is a member, as far as it knows"));
    }
    SECTION("cut off") {
        c.isolate({"a"});
        CHECK_THAT(leave(c.world, {0}), EndsWith("keys for other nodes are not handed off"));
    }
}

TEST_CASE("while no two clocks agree, a map node is not ready, keeps its hints, and says why") {
    clustered_world c({"a", "b", "c", "d"});
    c.crash("d");
    c.world.run_for(minutes(1));
    c.write_all("a");
    REQUIRE(stop(c.world, {0, 1, 2}).empty());
    for (trace::node_id id = 0; id < 4; ++id) {
        c.world.step_clock(id, seconds(2 * id));
        c.world.restart(id);
    }
    CHECK_THAT(readiness(c.world, 0), EndsWith("no peer's wall clock agrees with this node's"));
    CHECK_THAT(leave(c.world, {0}), EndsWith("no peer's wall clock agrees with this node's"));

    c.start("a");
    for (trace::node_id id = 0; id < 4; ++id) c.world.set_clock(id, c.world.wall_now());
    CHECK(readiness(c.world, 0) == "ready");
    c.write_all("a");
    CHECK_THAT(leave(c.world, {0}), EndsWith("this node is a member, as far as it knows"));
}

TEST_CASE("a map node leaves only after its removal from the ring") {
    clustered_world c({"a", "b", "c"}, GENERATE(1U, 2U));
    c.write_all("a");
    CHECK_THAT(leave(c.world, {2}), EndsWith("this node is a member, as far as it knows"));
    c.start("c");
    REQUIRE(c.change("a", {"a", "b"}));
    c.world.run_for(milliseconds(50));
    CHECK(leave(c.world, {2}).empty());
    CHECK(c.read_all("a") == clustered_world::key_count);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("a map node is ready with its ranges and a working store") {
    clustered_world c({"a", "b", "c"});
    c.write_all("a");
    CHECK(readiness(c.world, 0, seconds(1)) == "ready");
    SECTION("only an empty node needs a quorum") {
        c.crash("b");
        CHECK(readiness(c.world, 0, seconds(1)) == "ready");
        c.crash("c");
        CHECK(readiness(c.world, 0, seconds(1)) == "ready");
        c.wipe("a");
        c.start("a");
        CHECK(readiness(c.world, 0) != "ready");
    }
    SECTION("a new disk") {
        c.crash("b");
        c.wipe("a");
        c.start("a");
        CHECK_THAT(readiness(c.world, 0), EndsWith("the vote of b"));
        c["a"].accept_loss("b");
        CHECK(readiness(c.world, 0) == "ready");
        CHECK(c.store_of("a").keys == clustered_world::key_count);
    }
    SECTION("a full disk") {
        auto& disk = c.world.at(0).disk();
        const auto working = disk.profile();
        disk.set_profile({.capacity = 0});
        c.write_all("b");
        CHECK_THAT(readiness(c.world, 0), EndsWith("the store is full or has failed"));
        disk.set_profile(working);
        CHECK(readiness(c.world, 0) == "ready");
    }
}

TEST_CASE("a disk that was full during a change of the ring does not count as a new one") {
    std::optional<clustered_world::change_result> result;
    clustered_world c({"a", "b", "c", "d"});
    c.crash("c");
    c.begin_change("b", {"a", "b", "c"}, result);
    c.world.run_for(seconds(10));
    const auto complete = c.store_of("a").complete;
    auto& disk = c.world.at(0).disk();
    disk.set_profile({.capacity = 0});
    c.start_load(milliseconds(10));
    c.world.run_for(seconds(1));
    c.stop_load();
    CHECK_THAT(readiness(c.world, 0), EndsWith("the store is full or has failed"));
    disk.set_profile({});
    c.world.run_for(seconds(10));
    c.start("a");
    c.world.run_for(minutes(1));
    CHECK(c.store_of("a").complete >= complete);
}

TEST_CASE("a map whose store has not synced is not ready, and its stop says so") {
    using names = replication::replicated_map<std::string, test::text>;
    sim::world world(1);
    sim::host_network net(world);
    net.add("a", [](host& node) {
        auto& map = *node.add("names", names(node, test::ring_of({"a"}, 1))).value();
        const auto wait_for_sync = [&node](callback<void()> then) {
            node.after(minutes(1), std::move(then));
        };
        map.on_event(replication::store_driver(
            map, replication::memory_store<std::string, test::text>(), {}, wait_for_sync));
    });
    CHECK(readiness(world, 0) == "names: the store has not synced its ranges");
    CHECK(stop(world, {0}) == "names: the store has not synced all writes");
}

TEST_CASE("the last replicator cannot leave with the value") {
    swim_shops c;
    c.update(0, add_item(1), 3);
    CHECK(leave(c.world, {0}).empty());
    CHECK(leave(c.world, {1}).empty());
    CHECK_THAT(leave(c.world, {2}), EndsWith("no peer that stays has acknowledged the value"));
}

TEST_CASE("a whole cluster of replicators stops quickly") {
    const bool is_durable = GENERATE(false, true);
    const bool is_at_once = GENERATE(false, true);
    CAPTURE(is_durable, is_at_once);
    const auto check = [&](shop_cluster&& c) {
        for (trace::node_id id = 0; id < 3; ++id) c.update(id, add_item(static_cast<int>(id)), 3);
        if (is_at_once) CHECK(stop(c.world, {0, 1, 2}).empty());
        for (trace::node_id id = 0; id < 3 && !is_at_once; ++id) CHECK(stop(c.world, {id}).empty());
    };
    check(shop_cluster(3, {.is_durable = is_durable}));
    check(swim_shops(is_durable));
}

TEST_CASE("peers take the last update of a replicator that has left SWIM") {
    swim_shops c(GENERATE(false, true));
    auto& members = *c.world.program<sim::host>(0)->find<membership::swim>("members");
    members.call([](auto& swim, steady_time now, auto& out) { swim.leave(now, out); });
    c.settle();
    c.update(0, add_item(1));
    CHECK(stop(c.world, {0}).empty());
    c.settle();
    CHECK(c.state(1).items.contains(1));
}

TEST_CASE("replicators do not leave with updates that the remaining node lacks") {
    swim_shops c;
    c.world.partition({{2}});
    c.world.run_for(minutes(1));
    c.update(0, add_item(1), 2);
    SECTION("two at once") { CHECK_THAT(leave(c.world, {0, 1}), EndsWith("n2 may lack updates")); }
    SECTION("in turn, and again after a restart") {
        CHECK(leave(c.world, {0}).empty());
        CHECK_THAT(leave(c.world, {1}), EndsWith("n2 may lack updates"));
        c.world.restart(1);
        c.settle();
        CHECK_THAT(leave(c.world, {1}), EndsWith("may lack updates"));
    }
    c.world.heal();
    c.world.restart(1);
    c.settle();
    CHECK(leave(c.world, {1}).empty());
    CHECK(c.state(2).items.contains(1));
}

TEST_CASE("new replicators do not make each other ready") {
    swim_shops c;
    c.update(0, add_item(1), 3);
    c.contacts = {"n0", "n1", "n3", "n4"};
    c.add_node();
    c.add_node();
    c.world.partition({{3, 4}});
    c.settle();
    c.update(4, add_item(2), 2);
    CHECK(readiness(c.world, 3, minutes(3)) ==
          "value: waits for the state of n0, or for remove_peer");
    CHECK_FALSE(c.status(3).is_caught_up);
    SECTION("a ready peer stands in for a dead contact") {
        c.world.crash(0);
        c.world.heal();
        CHECK(readiness(c.world, 3, minutes(3)) == "ready");
        CHECK(c.state(3).items.contains(1));
    }
    SECTION("the operator gives up on the contacts") {
        for (const char* name : {"n0", "n1"}) c.at(3).remove_peer(name);
        CHECK_THAT(readiness(c.world, 3), EndsWith("a node that n4 knows, or for remove_peer"));
        for (const char* name : {"n0", "n1"}) c.at(4).remove_peer(name);
        CHECK(readiness(c.world, 3) == "ready");
    }
}

TEST_CASE("a hosted anti_entropy waits for its peer") {
    const bool is_leaving = GENERATE(false, true);
    const bool is_cut_off = GENERATE(false, true);
    exchange_pair c;
    if (is_cut_off) c.world.partition({{0}});
    CHECK(readiness(c.world, 0) == (is_cut_off ? "count: waits for the state of b" : "ready"));
    c.increment();
    CHECK(stop(c.world, {0}, is_leaving).empty() != is_cut_off);
}

TEST_CASE("the last replica of an anti_entropy cannot leave") {
    exchange_pair c;
    REQUIRE(readiness(c.world, 0) == "ready");
    c.increment();
    c.world.run_for(seconds(1));
    node_ids leaving{0};
    SECTION("its peer has left") { REQUIRE(leave(c.world, {1}).empty()); }
    SECTION("its peer has crashed") { c.world.crash(1); }
    SECTION("its peer leaves too") { leaving.push_back(1); }
    SECTION("it has no peer") {
        c.first().call([](auto& e, steady_time, auto&) { e.remove_peer("b"); });
    }
    CHECK_THAT(leave(c.world, leaving), EndsWith("no peer that stays has acknowledged the value"));
}

TEST_CASE("an anti_entropy's leave keeps the value while its peer crashes, restarts or leaves") {
    int clean_leaves = 0;
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
        CAPTURE(seed);
        exchange_pair c(seed);
        REQUIRE(readiness(c.world, 0) == "ready");
        c.increment();

        bool is_leaving = false;
        bool has_crash_taken_it = false;
        const auto begin_leave = [&](trace::node_id id) {
            c.world.program<sim::host>(id)->leave(seconds(5), [&, id](bool is_clean) {
                // An operator keeps a node whose leave has failed.
                if (!is_clean) return;
                ++clean_leaves;
                c.world.after({}, [&c, id] { c.world.crash(id); });
            });
        };
        rng random(seed, "faults");
        const auto soon = [&] {
            return std::chrono::microseconds(uniform_between(random, 0, 10'000));
        };
        c.world.after(soon(), [&] {
            is_leaving = true;
            begin_leave(0);
        });
        c.world.after(soon(), [&] {
            if (bernoulli(random, 0.4)) return begin_leave(1);
            // No leave can know of a crash that follows the acknowledgement.
            has_crash_taken_it = is_leaving && c.has_count(1);
            c.world.crash(1);
            if (bernoulli(random, 0.5)) c.world.restart(1);
        });
        c.world.run_for(seconds(6));
        CHECK((c.has_count(0) || c.has_count(1) || has_crash_taken_it));
    }
    CHECK(clean_leaves > 250);
}
