// SPDX-License-Identifier: BSL-1.0
//
// `swim::remove`: a removal spreads, is final for one process, and takes bounded memory.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/one_node.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace coterie::test {
namespace {

using membership::swim_event;
using membership::swim_event_kind;
using swim_events = std::vector<swim_event>;

swim_news removal_of(std::string_view name, std::uint64_t incarnation,
                     std::span<const std::byte> profile) {
    swim_news news = alive(name, incarnation, profile);
    news.state = member_state::left;
    return news;
}

/// Five hosted nodes, "0" to "4", that count their events `removed`.
struct removing_cluster {
    explicit removing_cluster(std::uint64_t seed) : world(seed) {
        for (int i = 0; i < 5; ++i) {
            net.add(std::to_string(i), [this](host& h) {
                auto& members = *h.add("members", swim({.name = h.name(), .address = h.address()},
                                                       {.contacts = {"0", "1"}}))
                                     .value();
                members.on_event([this, &h](const swim_event& e) {
                    if (e.what == swim_event_kind::removed) ++removals[h.name() + ":" + e.member];
                });
            });
        }
        world.run_for(std::chrono::seconds(10));
    }
    hosted<swim>& at(trace::node_id id) {
        return *world.program<sim::host>(id)->find<swim>("members");
    }
    void remove_last() {
        at(0).call([](swim& s, steady_time now, swim::output& out) {
            REQUIRE(s.remove("4", now, out).has_value());
        });
    }

    std::map<std::string, int> removals;
    sim::world world;
    sim::host_network net{world};
};

TEST_CASE("a removal reaches every node once, and a restarted node joins again") {
    for (std::uint64_t i = 0; i < 10; ++i) {
        removing_cluster c(seed() + i);
        // Node 3 misses the gossip. Node 4 runs on, and takes all others for dead.
        c.world.partition({{3}, {4}});
        c.remove_last();
        c.world.run_for(std::chrono::minutes(1));
        c.world.heal();
        c.world.run_for(std::chrono::minutes(2));
        CHECK(c.removals == std::map<std::string, int>{
                                {"0:4", 1}, {"1:4", 1}, {"2:4", 1}, {"3:4", 1}, {"4:4", 1}});
        CHECK(c.at(4).protocol().has_left());
        for (trace::node_id id = 0; id < 4; ++id) CHECK(c.at(id).protocol().status().alive == 4);

        c.world.restart(4);
        c.world.run_for(std::chrono::minutes(1));
        for (trace::node_id id = 0; id < 5; ++id) CHECK(c.at(id).protocol().status().alive == 5);
    }
}

TEST_CASE("no update of a removed process brings it back") {
    const auto first = profile_of("b:1", 11);
    const auto second = profile_of("b:1", 13);
    node a("a", 1);
    a.take("c", message_of({alive("b", 3, first)}));
    // The remover has not seen the latest incarnation.
    CHECK(a.take("c", message_of({removal_of("b", 2, first)})) ==
          swim_events{{swim_event_kind::removed, "b"}});
    for (const swim_kind kind : {swim_kind::gossip, swim_kind::state_answer}) {
        CHECK(a.take("c", message_of({alive("b", 9, first)}, kind)).empty());
        CHECK(a.take("c", message_of({believed("b", member_state::suspect, 9)}, kind)).empty());
        CHECK(a.take("c", message_of({believed("b", member_state::dead, 9)}, kind)).empty());
    }
    CHECK(a.state_of("b") == member_state::left);
    a.wait(std::chrono::minutes(1));
    CHECK(a.out.messages.empty());

    CHECK(a.take("c", message_of({alive("b", 4, second)})) ==
          swim_events{{swim_event_kind::joined, "b"}});
    CHECK(a.take("c", message_of({alive("b", 9, first), removal_of("b", 9, first)})).empty());
    CHECK(a.state_of("b") == member_state::alive);
}

TEST_CASE("a removed process is not believed") {
    node a("a", 1);
    a.take("c", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    REQUIRE(a.protocol.remove("b", a.now, a.out).has_value());
    CHECK(a.take("b", message_of({believed("c", member_state::dead, 1)})).empty());
    CHECK(a.state_of("c") == member_state::alive);
}

TEST_CASE("only a known member can be removed") {
    node a("a", 1);
    CHECK(a.protocol.remove("b", a.now, a.out).error() == membership::swim_errc::unknown_member);
}

TEST_CASE("a node remembers the latest removals only") {
    node a("a", 1, {.max_removed = 10});
    for (int i = 0; i < 300; ++i) {
        const std::string name = std::to_string(i);
        a.take("c", message_of({alive(name, 1, profile_of(name))}));
        REQUIRE(a.protocol.remove(name, a.now, a.out).has_value());
    }
    a.wait(std::chrono::seconds(290));
    CHECK(a.protocol.status().left == 300);
    a.wait(std::chrono::minutes(10));
    CHECK(a.protocol.status().left == 10);
    CHECK(a.state_of("290") == member_state::left);
}

}  // namespace
}  // namespace coterie::test
