// SPDX-License-Identifier: BSL-1.0

// A ready node of a map can serve. A healthy one also sees a majority of each key's replicas.

#include <chrono>
#include <optional>
#include <string>

#include <coterie/core/peer_wait.hpp>
#include <coterie/sim/host.hpp>

#include "replication/clustered_world.hpp"
#include "support/catch.hpp"

using namespace coterie;
using Catch::Matchers::ContainsSubstring;
using std::chrono::milliseconds;
using std::chrono::seconds;
using test::clustered_world;

namespace {

struct five_nodes : clustered_world {
    five_nodes() : clustered_world({"a", "b", "c", "d", "e"}) { write_all("a"); }

    std::string why_not_healthy(const std::string& name) {
        std::string reason = "no result";
        (*this)[name].map().wait_until_healthy(seconds(5), [&](const auto& result) {
            reason = result.has_value() ? "" : result.error().reason;
        });
        world.run_for(seconds(6));
        return reason;
    }
    /// Asks as a probe with a short timeout does.
    bool becomes_ready(const std::string& name) {
        bool is_ready = false;
        for (int i = 0; i < 20 && !is_ready; ++i) {
            world.program<sim::host>(id(name))->wait_until_ready(
                milliseconds(200), [&](const auto& result) { is_ready = result.has_value(); });
            world.run_for(seconds(1));
        }
        return is_ready;
    }
};

}  // namespace

TEST_CASE("a node of a map stays ready when peers fail, but is not healthy") {
    five_nodes c;
    // Nobody has asked b and c before.
    REQUIRE(c.why_not_ready("a").empty());
    c.world.run_for(seconds(90));
    c.crash("e");
    CHECK(c.why_not_healthy("a").empty());
    c.crash("d");
    for (const char* name : {"a", "b", "c"}) {
        CHECK(c.becomes_ready(name));
        CHECK_THAT(c.why_not_healthy(name), ContainsSubstring("waits for a quorum"));
    }
    const auto waits = c.world.program<sim::host>(c.id("a"))->waits();
    REQUIRE(waits.size() == 2);
    CHECK(waits[0].peer + waits[1].peer == "de");
    CHECK(waits[0].cause == wait_cause::quorum);

    c.start("d");
    CHECK(c.why_not_healthy("a").empty());
}

TEST_CASE(
    "a node with an intact disk is ready once it has compared the ranges that have a quorum") {
    five_nodes c;
    c.crash("a");
    c.write_all("b");
    c.crash("d");
    c.crash("e");
    c.start("a");
    REQUIRE(c.becomes_ready("a"));
    CHECK(c.store_of("a").compared > 0);
    CHECK(c.read_all("a") > 0);
    CHECK(c.stale_reads == 0);
    CHECK_FALSE(c.why_not_healthy("a").empty());
}

TEST_CASE("a node with an intact disk is not ready while a peer that responds is not compared") {
    five_nodes c;
    c.start("a");
    c["a"].map().call([](auto& map, auto, auto&) { map.pause_copying(true); });
    CHECK_FALSE(c.becomes_ready("a"));
    CHECK_THAT(c.why_not_ready("a"), ContainsSubstring("waits to compare"));
    c["a"].map().call([](auto& map, auto, auto&) { map.pause_copying(false); });
    CHECK(c.becomes_ready("a"));
}

TEST_CASE("a node of a map that reaches nobody does not become ready") {
    five_nodes c;
    c.isolate({"a"});
    c.start("a");
    CHECK_FALSE(c.becomes_ready("a"));
}

TEST_CASE("an empty or restored node of a map is not ready before it is healthy") {
    five_nodes c;
    c.crash("d");
    c.crash("e");
    SECTION("empty") { c.wipe("a"); }
    SECTION("restored") { c.options.map.copies.is_restored = true; }
    c.start("a");
    c.options = {};
    CHECK_FALSE(c.becomes_ready("a"));
    c.start("d");
    c.start("e");
    CHECK(c.becomes_ready("a"));
}

TEST_CASE("a replacement names the dead replicas that it has never met, without being asked") {
    five_nodes c;
    c.crash("d");
    c.crash("e");
    c.world.run_for(seconds(120));
    for (const char* name : {"x", "y"}) c.start(name);
    c.world.run_for(seconds(5));
    std::optional<clustered_world::change_result> result;
    c.begin_change("a", {"a", "b", "c", "x", "y"}, result);
    c.world.run_for(seconds(60));
    REQUIRE_FALSE(result.has_value());

    for (const char* name : {"a", "b", "c", "x", "y"})
        for (const peer_wait& wait : c.world.program<sim::host>(c.id(name))->waits())
            if (wait.cause == wait_cause::replica) c[name].accept_loss(wait.peer);
    CHECK(c.wait_for(result).has_value());
    CHECK(c.read_all("x") == clustered_world::key_count);
    CHECK(c.stale_reads == 0);
}
