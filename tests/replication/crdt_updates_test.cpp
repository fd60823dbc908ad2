// SPDX-License-Identifier: BSL-1.0

// An update of a `lattice_value` sees every update that was acknowledged before it, if their quorums meet.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/store_event.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using replication::outcome;
using fruit_set = crdt::or_set<std::string>;

struct fruit_change {
    bool adds = true;
    std::string fruit;
    COTERIE_FIELDS(adds, fruit)

    [[nodiscard]] bool needs_quorum() const { return !adds; }
    fruit_set operator()(fruit_set& set, const causality::replica_id& me) const {
        return adds ? set.add(me, fruit).value() : set.remove(me, fruit);
    }
    friend bool operator==(const fruit_change&, const fruit_change&) = default;
};

using basket = replication::lattice_value<fruit_set, fruit_change>;
using baskets = test::map_cluster<basket>;

fruit_change adding(std::string fruit = "pears") {
    return {.adds = true, .fruit = std::move(fruit)};
}
fruit_change removing(std::string fruit = "pears") {
    return {.adds = false, .fruit = std::move(fruit)};
}

bool has_pears(baskets& s) {
    const auto read = s.read("a", "k", {.r = 3});
    REQUIRE(read.result == outcome::ok);
    return read.value.state().contains("pears");
}

/// Counts the round trips of a write between different nodes.
unsigned round_trips(baskets& s, const std::string& node, const fruit_change& change) {
    const auto id = s.begin_write(node, "k", change);
    const auto is_local = [](const baskets::letter& l) { return l.from == l.to; };
    const auto deliver_local = [&] {
        for (auto own = s.take(is_local); !own.empty(); own = s.take(is_local))
            for (const baskets::letter& l : own) s.deliver(l);
    };
    unsigned hops = 0;
    for (deliver_local(); !s.answer_to(id).has_value(); deliver_local()) {
        REQUIRE(++hops < 20);
        for (const baskets::letter& l : std::exchange(s.mail(), {})) s.deliver(l);
    }
    s.settle();
    return hops / 2;
}

struct increment {
    bool reads_first = false;
    COTERIE_FIELDS(reads_first)

    [[nodiscard]] bool needs_quorum() const { return reads_first; }
    auto operator()(crdt::g_counter<>& counter, const causality::replica_id& me) const {
        return counter.increment(me);
    }
    friend bool operator==(const increment&, const increment&) = default;
};

/// Counters with default options, on a network that can repeat any datagram at any later time.
struct counters : test::map_cluster<replication::lattice_value<crdt::g_counter<>, increment>> {
    counters() : map_cluster({"a", "b", "c"}, 3, {}) { run(std::chrono::seconds(3)); }

    void inspect(const std::string& name, const output& out) override {
        map_cluster::inspect(name, out);
        for (const auto& sent : out.messages)
            if (sent.via == channel::datagram) datagrams.push_back({name, sent.to, sent.message});
    }
    void repeat_datagrams() {
        for (const letter& repeated : std::exchange(datagrams, {})) deliver(repeated);
        run(std::chrono::seconds(2));
    }
    std::uint64_t total() { return read("a", "k", {.r = 3}).value.state().value(); }

    std::vector<letter> datagrams;
};

}  // namespace

TEST_CASE("a remove through a replica that has missed the add removes it", "[crdt_updates]") {
    const std::vector<std::pair<replication::write_options, replication::write_options>> all{
        {{}, {}},
        {{}, {.is_atomic = true}},
        {{}, {.pw = 2, .is_sloppy = true}},
        {{.w = 1}, {.w = 3}},
        {{.w = 1}, {.w = 1, .is_atomic = true}}};
    for (const auto& [to_add, to_remove] : all) {
        baskets s({"a", "b", "c"});
        s.isolate("c");
        if (to_add.w == 1) s.isolate("b");
        REQUIRE(s.write("a", "k", adding(), to_add).result == outcome::ok);
        s.heal();
        CHECK(s.write("c", "k", removing(), to_remove).result == outcome::ok);
        CHECK_FALSE(has_pears(s));
    }
}

TEST_CASE("a remove removes adds that no single replica has together", "[crdt_updates]") {
    baskets s({"a", "b", "c"});
    for (const auto& [through, without] : {std::pair{"a", "c"}, {"c", "a"}}) {
        s.isolate(without);
        REQUIRE(s.write(through, "k", adding()).result == outcome::ok);
        s.heal();
    }
    s.isolate("b");
    CHECK(s.write("a", "k", removing()).result == outcome::ok);
    s.heal();
    CHECK_FALSE(has_pears(s));
}

TEST_CASE("an update with W = 1 needs no other replica", "[crdt_updates]") {
    baskets s({"a", "b", "c"});
    s.write("a", "k", adding());
    s.isolate("a");
    CHECK(s.write("a", "k", removing(), {.w = 1}).result == outcome::ok);
}

TEST_CASE("only an update that needs a quorum pays a round trip for it", "[crdt_updates]") {
    const std::vector<std::string> nodes{"a", "b", "c", "d"};
    baskets s(nodes);
    const std::vector<std::string> replicas = s.replicas("k");
    for (const std::string& node : nodes) {
        const unsigned to_replica = std::ranges::count(replicas, node) > 0 ? 0 : 1;
        CHECK(round_trips(s, node, adding()) == to_replica + 1);
        CHECK(round_trips(s, node, removing()) <= 2 * to_replica + 2);
    }
}

TEST_CASE("a set follows its acknowledged updates through lost and repeated messages",
          "[crdt_updates]") {
    rng random(test::seed(), "updates");
    const std::vector<std::string> nodes{"a", "b", "c", "d", "e"};
    auto options = baskets::plain();
    options.requests.hint_after = std::chrono::nanoseconds(0);
    baskets s(nodes, 3, options);
    s.repeat(2);
    unsigned checked = 0;
    for (unsigned round = 0; round < 60; ++round) {
        const std::string key = std::to_string(round);
        const auto write = [&](const fruit_change& change) {
            return s.write(nodes[uniform_below(random, nodes.size())], key, change).result ==
                   outcome::ok;
        };
        s.lose_if([&random](const baskets::letter&) { return bernoulli(random, 0.25); });
        const bool is_acknowledged = write(adding()) && write(adding()) && write(removing());
        s.lose_if({});
        if (!is_acknowledged) continue;
        ++checked;
        CHECK_FALSE(s.read("a", key).value.state().contains("pears"));
    }
    CHECK(checked >= 10);
}

TEST_CASE("a repeated datagram applies no update twice", "[crdt_updates]") {
    counters s;
    REQUIRE(s.write("a", "k", {}).result == outcome::ok);
    SECTION("after a restart") {
        for (const char* name : {"a", "b", "c"}) s.restart(name);
        s.run(std::chrono::seconds(1));
    }
    SECTION("after more updates than a replica remembers") {
        const auto early = s.datagrams;
        for (int i = 0; i < 4100; ++i) REQUIRE(s.write("a", "other", {}).result == outcome::ok);
        s.datagrams = early;
    }
    s.repeat_datagrams();
    CHECK(s.total() == 1);
}

TEST_CASE("a counter is exact under repeated datagrams, loss and crashes", "[crdt_updates]") {
    rng random(test::seed());
    counters s;
    const auto any_node = [&random] { return std::string(1, "abc"[uniform_below(random, 3U)]); };
    std::uint64_t acknowledged = 0;
    std::uint64_t sent = 0;
    s.lose_if([&random](const counters::letter&) { return bernoulli(random, 0.02); });
    for (int round = 0; round < 100; ++round) {
        const auto id = s.begin_write(any_node(), "k", {.reads_first = bernoulli(random, 0.5)});
        ++sent;
        for (int steps = uniform_between(random, 0, 20); steps > 0 && !s.mail().empty(); --steps)
            s.deliver_next();
        if (bernoulli(random, 0.3)) s.restart(any_node());
        s.repeat_datagrams();
        const auto response = s.answer_to(id);
        if (response.has_value() && response->result == outcome::ok) ++acknowledged;
    }
    s.lose_if({});
    CHECK(acknowledged >= 50);
    CHECK(s.total() >= acknowledged);
    CHECK(s.total() <= sent);
}
