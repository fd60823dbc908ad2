// SPDX-License-Identifier: BSL-1.0

// What the protocols besides Raft list as their waits, and the call that ends each one.

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

using namespace coterie;
using std::chrono::seconds;

namespace {

/// Hosts that all run one program.
class waiting_hosts {
public:
    explicit waiting_hosts(callback<void(host&)> program) : program_(std::move(program)) {}

    void start(const std::string& name) {
        if (const auto id = world.find(name)) return world.restart(*id);
        net_.add(name, [this](host& node) { program_(node); });
    }
    void crash(const std::string& name) { world.crash(world.find(name).value_or(0)); }
    sim::host& operator[](const std::string& name) {
        return *world.program<sim::host>(world.find(name).value_or(0));
    }
    bool is_ready(const std::string& name) {
        return succeeds([&](auto done) { (*this)[name].wait_until_ready(seconds(30), done); });
    }
    bool succeeds(auto make_call) {
        std::optional<bool> has_succeeded;
        make_call([&](const auto& result) { has_succeeded = result.has_value(); });
        REQUIRE(world.run_until([&] { return has_succeeded.has_value(); }, seconds(200)));
        return has_succeeded == true;
    }
    /// Returns the waits as "data b contact, members b contact", with the first word of each protocol's name.
    std::string waits_of(const std::string& name) {
        std::string text;
        for (const peer_wait& wait : (*this)[name].waits()) {
            text += (text.empty() ? "" : ", ") + wait.protocol.substr(0, wait.protocol.find(' '));
            text += ' ' + wait.peer + ' ' + describe(wait.cause);
        }
        return text;
    }

    sim::world world{1};

private:
    callback<void(host&)> program_;
    sim::host_network net_{world};
};

using shared_stock = replication::replicator<crdt::bounded_counter<>>;

void run_stock(host& node) {
    auto& replica = *node.add("data", shared_stock()).value();
    replication::follow_members(node, replica, {.contacts = {"a", "b"}}).value();
}

}  // namespace

TEST_CASE("one call gives up a contact for SWIM and the replicator, and its data still arrives") {
    waiting_hosts c(run_stock);
    c.start("a");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "data b contact, members b contact");
    c["a"].give_up_on("b");
    CHECK(c.is_ready("a"));
    CHECK(c.waits_of("a").empty());

    c.start("b");
    CHECK(c.is_ready("b"));
    const auto add = [](auto& stock, causality::replica_id me) { return stock.increment(me, 5); };
    CHECK(c.succeeds([&](auto done) {
        c["b"].find<shared_stock>("data")->update(add, {.replicas = 2}, seconds(10), done);
    }));
}

TEST_CASE("a contact that is given up stays a witness of quota, until reclaim_quota") {
    waiting_hosts c(run_stock);
    const auto update = [&](auto change) {
        return c.succeeds([&](auto done) {
            c["a"].find<shared_stock>("data")->update(change, {.replicas = 1}, seconds(10), done);
        });
    };
    const auto sell = [](auto& stock, causality::replica_id me) { return stock.decrement(me, 5); };
    c.start("a");
    c.start("b");
    REQUIRE(c.is_ready("a"));
    REQUIRE(update([](auto& stock, causality::replica_id me) { return stock.increment(me, 5); }));
    c.world.run_for(seconds(5));
    c.crash("b");
    c.start("a");
    c["a"].give_up_on("b");
    CHECK(c.is_ready("a"));
    c.world.run_for(seconds(120));
    CHECK(c.waits_of("a") == "data b quota_witness");
    CHECK_FALSE(update(sell));

    CHECK(c.succeeds([&](auto done) {
        c["a"].find<shared_stock>("data")->reclaim_quota("b", seconds(100), done);
    }));
    CHECK(c.waits_of("a").empty());
    CHECK(update(sell));
}

TEST_CASE("a listed peer of a replicator or of anti_entropy is given up, and stays a peer") {
    using synced = crdt::anti_entropy<crdt::g_counter<>, std::string>;
    waiting_hosts c([](host& node) {
        node.add("data", shared_stock({.peers = {"a", "b"}})).value();
        node.add("sync", synced(node.boot(), {"b"})).value();
    });
    c.start("a");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "data b contact, sync b contact");
    c["a"].give_up_on("b");
    CHECK(c.is_ready("a"));
    CHECK(c["a"].find<shared_stock>("data")->protocol().peers() == std::vector<std::string>{"b"});
    CHECK(c["a"].find<synced>("sync")->protocol().status().peers == 1);
}

TEST_CASE("a replicator gives up a peer that turns deaf at any step of their first exchange") {
    std::set<std::string> listed;
    for (int deaf_after = 0; deaf_after < 60; ++deaf_after) {
        waiting_hosts c(
            [](host& node) { node.add("data", shared_stock({.peers = {"a", "b"}})).value(); });
        c.start("a");
        c.start("b");
        c.world.run_for(std::chrono::milliseconds(deaf_after));
        c.world.cut(0, 1);
        if (c.is_ready("a")) continue;
        listed.insert(c.waits_of("a"));
        c["a"].give_up_on("b");
        CHECK(c.is_ready("a"));
    }
    CHECK(listed == std::set<std::string>{"data b catching_up", "data b contact"});
}

TEST_CASE("an empty node of a map names the dead replica, which only accept_loss gives up") {
    using value = replication::last_writer_wins<std::string>;
    using cluster = replication::clustered_map<std::string, value>;
    std::optional<cluster> on_a;
    waiting_hosts c([&](host& node) {
        const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}});
        const cluster added =
            cluster::add(node, "map", ring.value(), {.members = {.contacts = {"gone"}}}).value();
        added.map().on_event(replication::store_driver(
            added.map(), replication::memory_store<std::string, value>()));
        if (node.name() == "a") on_a = added;
    });
    for (const char* name : {"a", "b", "c"}) c.start(name);
    CHECK_FALSE(c.is_ready("a"));
    const peer_wait contact{.protocol = "map ring", .peer = "gone", .cause = wait_cause::contact};
    CHECK(std::ranges::count(c["a"].waits(), contact) == 1);
    // The others run, and hold back their votes for the same contact. Nobody must be told to accept their loss.
    c["a"].give_up_on("gone");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "map b catching_up, map c catching_up");
    c.crash("c");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "map b catching_up, map c replica");
    c.start("c");
    for (const char* name : {"b", "c"}) c[name].give_up_on("gone");
    for (const char* name : {"a", "b", "c"}) CHECK(c.is_ready(name));
    CHECK(c.waits_of("a").empty());

    c.crash("c");
    CHECK(c.is_ready("a"));
    c.world.run_for(seconds(30));
    CHECK(c.waits_of("a").empty());
    c.start("a");  // Its store is in memory.
    c["a"].give_up_on("c");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "map c replica");
    if (on_a.has_value()) on_a->accept_loss("c");
    CHECK(c.is_ready("a"));

    c.crash("b");
    for (int probe = 0; probe < 5; ++probe) {
        CHECK(c.is_ready("a"));
        c.world.run_for(seconds(10));
    }
    CHECK(c.waits_of("a") == "map b quorum, map c quorum");
}

TEST_CASE("the wait of an empty node of a map for a deaf replica ends after that one is stopped") {
    using value = replication::last_writer_wins<std::string>;
    using cluster = replication::clustered_map<std::string, value>;
    std::optional<cluster> on_a;
    waiting_hosts c([&](host& node) {
        const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}});
        const cluster added = cluster::add(node, "map", ring.value(), {}).value();
        added.map().on_event(replication::store_driver(
            added.map(), replication::memory_store<std::string, value>()));
        if (node.name() == "a") on_a = added;
    });
    for (const char* name : {"a", "b", "c"}) c.start(name);
    REQUIRE(c.is_ready("a"));

    // Node c restarts too, so that it keeps asking for what it never hears.
    c.world.links().cut_for_good(2, /*may_send=*/true);
    for (const trace::node_id id : {0U, 2U}) {
        c.world.crash(id);
        c.world.at(id).disk().wipe();
        c.world.restart(id);
    }
    CHECK_FALSE(c.is_ready("a"));
    const peer_wait deaf{.protocol = "map ring", .peer = "c", .cause = wait_cause::catching_up};
    CHECK(std::ranges::count(c["a"].waits(), deaf) == 1);

    c.crash("c");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "map c replica");
    if (on_a.has_value()) on_a->accept_loss("c");
    CHECK(c.is_ready("a"));
}

TEST_CASE("a new node of a map names a node that has another first ring") {
    using value = replication::last_writer_wins<std::string>;
    std::string third_node = "d";
    waiting_hosts c([&](host& node) {
        const auto ring = placement::hash_ring::make(
            {{.name = "a"}, {.name = "b"}, {.name = node.name() == "b" ? third_node : "c"}});
        const auto added =
            replication::clustered_map<std::string, value>::add(node, "map", ring.value(), {});
        added.value().map().on_event(replication::store_driver(
            added.value().map(), replication::memory_store<std::string, value>()));
    });
    for (const char* name : {"a", "b", "c"}) c.start(name);
    CHECK_FALSE(c.is_ready("a"));
    const peer_wait foreign{
        .protocol = "map ring", .peer = "b", .cause = wait_cause::other_cluster};
    CHECK(std::ranges::count(c["a"].waits(), foreign) == 1);
    third_node = "c";
    c.start("b");
    CHECK(c.is_ready("a"));
}

TEST_CASE("leader_follower names the missing leader, founder and follower") {
    using log = replication::leader_follower;
    waiting_hosts c([](host& node) {
        auto& added = *node.add("log", log({.name = node.name(), .members = {"a", "b"}})).value();
        added.on_event([&added](const log::event&) {
            added.call([](log& l, steady_time, auto&) { l.apply([](auto, auto) {}); });
        });
    });
    c.start("a");
    c.world.run_for(seconds(3));
    CHECK(c.waits_of("a") == "log  leader");
    c["a"].find<log>("log")->call(
        [](log& l, steady_time now, auto& out) { REQUIRE(l.lead(1, now, out).has_value()); });
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "log b founder");
    c.start("b");
    CHECK(c.is_ready("a"));
    CHECK(c.waits_of("a").empty());
    CHECK(c.waits_of("b").empty());

    c.world.partition({{0}, {1}});
    c.world.run_for(seconds(3));
    CHECK(c.waits_of("a") == "log b quorum");
    CHECK(c.waits_of("b") == "log a leader");
}

TEST_CASE("leader_follower names a follower of another cluster") {
    using log = replication::leader_follower;
    waiting_hosts c([](host& node) {
        const unsigned cluster = node.name() == "a" ? 1 : 2;
        node.add("log", log({.name = node.name(), .cluster = cluster, .members = {"a", "b"}}))
            .value();
    });
    c.start("a");
    c.start("b");
    c.world.run_for(seconds(1));
    c["a"].find<log>("log")->call(
        [](log& l, steady_time now, auto& out) { REQUIRE(l.lead(1, now, out).has_value()); });
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "log b other_cluster");
}

TEST_CASE(
    "a resolver names its contact, its founders and its admission, and a client its servers") {
    waiting_hosts c([](host& node) {
        membership::resolver_options options;
        options.founders = 2;
        options.swim.contacts = {"a", "b"};
        node.add("members",
                 membership::split_brain_resolver({.name = node.name(), .address = node.address()},
                                                  membership::keep_majority(), options))
            .value();
        if (node.name() == "a")
            node.add("store", coordination::client({.servers = {"b"}}, rng(1))).value();
        else
            node.add("store", coordination::server()).value();
    });
    c.start("a");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "members b contact, store b quorum");
    c["a"].give_up_on("b");
    CHECK_FALSE(c.is_ready("a"));
    CHECK(c.waits_of("a") == "members  founder, store b quorum");
    c.start("b");
    c.start("c");
    c.world.run_for(seconds(60));
    CHECK(c.is_ready("a"));
    CHECK(c.waits_of("a").empty());

    // The others admit the new process only after they have removed the old one.
    c.start("c");
    c.world.run_for(seconds(15));
    CHECK(c.waits_of("c") == "members c not_member");
    c.world.run_for(seconds(90));
    CHECK(c.is_ready("c"));
    CHECK(c.waits_of("c").empty());
}
