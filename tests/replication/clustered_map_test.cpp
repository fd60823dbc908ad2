// SPDX-License-Identifier: BSL-1.0

// `clustered_map` on simulated hosts. The cases named "recipe" follow docs/replication-operations.md step by step.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "replication/clustered_world.hpp"
#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::replication;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using test::clustered_world;

namespace {

const clustered_world::names three_founders{"a", "b", "c"};
const clustered_world::names five_nodes{"a", "b", "c", "d", "e"};
constexpr std::uint64_t all_keys = clustered_world::key_count;

std::string error_of(const clustered_world::change_result& result) {
    return result.has_value() ? "none" : to_string(result.error());
}

std::vector<std::string> progress_at(const clustered_world& c, const std::string& node) {
    std::vector<std::string> lines;
    for (const node_progress& p : c[node].progress()) lines.push_back(to_string(p));
    return lines;
}

/// Starts a node that never becomes ready, so that a change waits for it.
void start_stalled(clustered_world& c, const std::string& name) {
    c.start(name);
    c[name].map().call([](auto& map, auto, auto&) { map.pause_copying(true); });
}

/// Writes all keys, and moves them to another ring.
void move_keys(clustered_world& c, const clustered_world::names& next) {
    c.write_all("a");
    for (const std::string& name : next) c.start(name);
    REQUIRE(c.change("a", next).has_value());
    c.world.run_for(seconds(5));
}

/// Checks that no read through one side of a partition succeeds, and that all find their keys after the heal.
void check_waits(clustered_world& c, const clustered_world::names& side,
                 const std::string& reason) {
    c.isolate(side);
    c.world.run_for(seconds(30));
    for (const std::string& name : side) CHECK(c.read_all(name) == 0);
    CHECK(c.why_not_ready("a") == "names ring: " + reason);
    c.world.heal();
    c.world.run_for(seconds(10));
    CHECK(c.read_all("a") == all_keys);
    CHECK(c.stale_reads == 0);
}

}  // namespace

TEST_CASE("recipe: adding nodes under load loses nothing", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.write_all("a");
    c.start_load(milliseconds(5));
    c.start("d");
    c.start("e");
    CHECK(c.change("b", five_nodes) == ring_view(c.ring(five_nodes), 3));
    c.world.run_for(seconds(5));
    c.stop_load();

    std::uint64_t stored = 0;
    for (const std::string& name : five_nodes) {
        CHECK(c[name].view().number() == 3);
        CHECK(c[name].progress().empty());
        CHECK(c.read_all(name) == all_keys);
        stored += c.store_of(name).keys;
    }
    CHECK(stored == 3 * all_keys);
    CHECK(c.stale_reads == 0);
    CHECK(c.failures * 20 < c.reads + c.writes);
}

TEST_CASE("recipe: a removed node may stop once it is drained", "[clustered_map]") {
    clustered_world c({"a", "b"}, 1, test::seed());
    c.write_all("a");
    CHECK(!c["b"].is_drained());
    c.start_load(milliseconds(20));
    CHECK(error_of(c.change("b", {"a"})) == "none");
    CHECK(c.world.run_until([&] { return c["b"].is_drained(); }, minutes(1)));
    CHECK(!c["a"].is_drained());
    c.wipe("b");
    c.stop_load();
    CHECK(c.read_all("a") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("recipe: a dead node is replaced under a new name", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.isolate({"b"});
    c.write_all("a");
    c.world.heal();
    c.wipe("c");
    c.start("d");
    CHECK(error_of(c.change("d", {"a", "b", "d"})) == "none");
    c.world.run_for(seconds(1));
    // Only a and c had acknowledged the writes.
    c.crash("a");
    CHECK(c.read_all("d") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("recipe: a change that waits for a node shows it, and is aborted", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.write_all("a");
    c.start("d");
    start_stalled(c, "e");
    std::optional<clustered_world::change_result> change;
    c.begin_change("a", five_nodes, change);
    c.world.run_for(seconds(2));
    c.crash("e");
    c.world.run_for(seconds(20));
    CHECK(progress_at(c, "b") == std::vector<std::string>{"a: ready", "b: ready", "c: ready",
                                                          "d: ready", "e: no response"});
    CHECK(c["b"].ring().protocol().status().not_ready == 1);
    CHECK(error_of(c.change("c", {"a", "b"})) ==
          "another change of the ring is in progress (not applied)");

    std::optional<clustered_world::change_result> abort;
    c["b"].ring().abort_change(minutes(1), [&](auto result) { abort = std::move(result); });
    CHECK(c.wait_for(abort) == ring_view(c.ring(three_founders), 3));
    CHECK(error_of(c.wait_for(change)) == "the change of the ring was aborted (not applied)");
    CHECK(c.world.run_until([&] { return c["d"].is_drained(); }, minutes(1)));
    CHECK(c.read_all("d") == all_keys);
    CHECK(c.stale_reads == 0);

    abort.reset();
    c["b"].ring().abort_change(minutes(1), [&](auto result) { abort = std::move(result); });
    CHECK(error_of(c.wait_for(abort)) == "no change of the ring is in progress (not applied)");
}

TEST_CASE("recipe: a node with a new disk recovers the view and its keys", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.start("d");
    REQUIRE(c.change("a", {"a", "b", "d"}).has_value());
    c.world.run_for(seconds(1));
    c.write_all("a");
    c.wipe("b");
    c.start("b");
    c.world.run_for(seconds(10));
    CHECK(c["b"].view() == c["a"].view());
    CHECK(c.store_of("b").keys == all_keys);
    CHECK(!c["b"].ring().protocol().status().is_recovering);
}

TEST_CASE("recipe: the loss of a dead node is accepted", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.write_all("a");
    c.wipe("c");
    c.wipe("b");
    c.start("b");
    c.start("d");
    CHECK(error_of(c.change("a", {"a", "b", "d"}, seconds(20))) == "timed out (outcome unknown)");
    CHECK(c.read_all("a") == 0);
    for (const char* name : {"a", "b", "d"}) c[name].accept_loss("c");
    CHECK(error_of(c.change("a", {"a", "b", "d"})) == "none");
    c.world.run_for(seconds(1));
    CHECK(c.read_all("d") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("recipe: a lost majority starts again with empty disks", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.write_all("a");
    for (const char* name : {"b", "c"}) c.wipe(name);
    for (const char* name : {"b", "c", "d", "e"}) c.start(name);
    CHECK(error_of(c.change("a", {"a", "d", "e"})) == "none");
    c.world.run_for(seconds(1));
    CHECK(c.read_all("d") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("recipe: a cluster of plain maps is converted", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.start("d");
    REQUIRE(c.change("a", {"a", "b", "d"}).has_value());
    c.world.run_for(seconds(1));
    c.write_all("a");
    c.first_ring = c["a"].view();
    // A plain map leaves no records of a manager, and the same stores but for the first ring in their labels.
    for (const char* name : {"a", "b", "d"}) {
        c.crash(name);
        auto store = logged_store<std::string, test::text, sim::disk>::open(
                         c.world.at(c.id(name)).disk(), "store")
                         .value();
        store_label label = store.label();
        label.first_ring = 0;
        REQUIRE((store.set_label(label) && store.commit() && store.sync()));
    }
    c.map_name = "converted";
    c.wipe("c");
    for (const char* name : {"a", "b", "d"}) c.start(name);
    c.world.run_for(seconds(3));
    CHECK(c.read_all("d") == all_keys);
    CHECK(c.change("d", {"a", "d"}) == ring_view(c.ring({"a", "d"}), 5));
    CHECK(c.stale_reads == 0);
}

TEST_CASE("recipe: two dead nodes are removed", "[clustered_map]") {
    clustered_world c(five_nodes, 3, test::seed());
    c.write_all("a");
    for (const char* name : {"d", "e"}) c.wipe(name);
    CHECK(error_of(c.change("a", three_founders, seconds(20))) == "timed out (outcome unknown)");
    for (const std::string& name : three_founders)
        for (const char* dead : {"d", "e"}) c[name].accept_loss(dead);
    CHECK(error_of(c.change("a", three_founders)) == "none");
    c.world.run_for(seconds(1));
    CHECK(c.read_all("a") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("a founder with a new disk does not serve by the first ring", "[clustered_map]") {
    // By either first ring, a is a quorum by itself.
    const bool is_alone = GENERATE(true, false);
    clustered_world c(is_alone ? clustered_world::names{"a"} : clustered_world::names{"a", "b"}, 1);
    for (const char* name : {"b", "c"}) c.start(name);
    c.copies = 3;
    REQUIRE(c.change("a", three_founders).has_value());
    c.world.run_for(seconds(1));
    c.write_all("b");
    c.wipe("a");
    c.isolate({"a"});
    c.start("a");
    c.world.run_for(seconds(5));
    CHECK(c.read_all("a") == 0);
    CHECK(error_of(c.change("a", {"a", "x"}, seconds(5))) == "timed out (outcome unknown)");
    CHECK(!c["a"].ring().protocol().is_confirmed());

    c.world.heal();
    c.start_load(milliseconds(5));
    c.world.run_for(seconds(10));
    c.stop_load();
    CHECK(c["a"].view() == c["b"].view());
    CHECK(c.read_all("a") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("empty founders wait for a contact, also if only one names it", "[clustered_map]") {
    const bool do_all_name_it = GENERATE(true, false);
    clustered_world c(three_founders, 3, test::seed());
    move_keys(c, {"d", "e", "f"});
    c.isolate(three_founders);
    c.options.members.contacts = {"d", "e", "f"};
    for (const std::string& name : three_founders) {
        c.wipe(name);
        c.start(name);
        if (!do_all_name_it) c.options = {};
    }
    check_waits(c, three_founders, "waits for the view of d");
}

TEST_CASE("an empty majority of the first ring waits for its last node", "[clustered_map]") {
    clustered_world c(five_nodes, 3, test::seed());
    move_keys(c, {"e", "f", "g"});
    const clustered_world::names returned{"a", "b", "c", "d"};
    c.isolate(returned);
    for (const std::string& name : returned) {
        c.wipe(name);
        c.start(name);
    }
    check_waits(c, returned, "waits for the view and the vote of e");
}

TEST_CASE("a founder with an old disk does not confirm the ring to empty ones", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.crash("c");
    move_keys(c, {"d", "e", "f"});
    c.isolate(three_founders);
    c.options.members.contacts = {"d"};
    for (const char* name : {"a", "b"}) c.wipe(name);
    for (const std::string& name : three_founders) c.start(name);
    check_waits(c, three_founders, "waits for the view of d");
}

TEST_CASE("empty founders wait for the contacts of a shared SWIM", "[clustered_map]") {
    clustered_world c({"c", "d", "e"}, 3, test::seed(), {}, test::membership_by::resolver);
    CHECK(c.read_all("c") == 0);
    for (const char* contact : {"a", "b"}) c.start(contact);
    c.world.run_for(seconds(10));
    CHECK(c.read_all("c") == all_keys);
}

TEST_CASE("empty nodes do not serve by a later view from an outdated node", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    move_keys(c, {"a", "d", "e"});
    c.crash("c");
    move_keys(c, {"f", "g", "h"});
    const clustered_world::names side{"a", "c", "d", "e"};
    c.isolate(side);
    c.options.members.contacts = {"f"};
    for (const char* name : {"a", "d", "e"}) c.wipe(name);
    for (const std::string& name : side) c.start(name);
    check_waits(c, side, "waits for the view of f");
}

TEST_CASE("recipe: a first start goes on without a silent contact", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed(), {.members = {.contacts = {"x"}}});
    CHECK(c.read_all("a") == 0);
    SECTION("it starts empty") { c.start("x"); }
    SECTION("it runs no map") { c.start_without_map("x"); }
    SECTION("its loss is accepted") {
        for (const std::string& name : three_founders) c[name].accept_loss("x");
    }
    SECTION("the cluster is declared new") {
        c.options.map.copies.is_new_cluster = true;
        for (const std::string& name : three_founders) c.start(name);
    }
    c.world.run_for(minutes(2));
    c.write_all("a");
    CHECK(c.read_all("b") == all_keys);
}

TEST_CASE("a node with a new disk needs no dead contact if others have theirs", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.write_all("a");
    c.options.members.contacts = {"x"};
    c.wipe("b");
    c.start("b");
    c.world.run_for(seconds(5));
    CHECK(c.why_not_ready("b").empty());
    CHECK(c.store_of("b").keys == all_keys);
}

TEST_CASE("recipe: a cluster of one node needs is_new_cluster once", "[clustered_map]") {
    clustered_world c({"a"}, 1);
    CHECK(c.read_all("a") == 0);
    c.options.map.copies.is_new_cluster = true;
    c.start("a");
    c.write_all("a");
    c.options = {};
    c.start("a");
    CHECK(c.read_all("a") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("a node with a new disk is not drained before it knows the view", "[clustered_map]") {
    clustered_world c(three_founders);
    c.start("d");
    c.isolate({"d"});
    c.world.run_for(seconds(5));
    CHECK(!c["d"].is_drained());
}

TEST_CASE("a change reports how many ranges a node has, and that it has died", "[clustered_map]") {
    clustered_world c(three_founders);
    c.write_all("a");
    start_stalled(c, "d");
    std::optional<clustered_world::change_result> change;
    c.begin_change("a", {"a", "b", "d"}, change);
    c.world.run_for(seconds(10));
    CHECK(progress_at(c, "c").back() == "d: copying, 0 of 1 ranges");
    c.crash("d");
    c.world.run_for(seconds(10));
    CHECK(progress_at(c, "c").back() == "d: no response");
    c.start("d");
    CHECK(error_of(c.wait_for(change)) == "none");
}

TEST_CASE("a change ends although its caller has crashed", "[clustered_map]") {
    clustered_world c(five_nodes, 3, test::seed());
    c.write_all("a");
    std::optional<clustered_world::change_result> change;
    c.begin_change("a", {"b", "c", "d", "e"}, change);
    REQUIRE(c.world.run_until([&] { return c["b"].view().next() != nullptr; }, minutes(1)));
    c.crash("a");
    // A second call with the same ring waits for the first one's change.
    CHECK(c.change("b", {"b", "c", "d", "e"}) == ring_view(c.ring({"b", "c", "d", "e"}), 3));
    CHECK(c.change("b", {"b", "c", "d", "e"}) == ring_view(c.ring({"b", "c", "d", "e"}), 3));
}

TEST_CASE("a minority cannot change the ring", "[clustered_map]") {
    clustered_world c(three_founders);
    c.isolate({"a"});
    CHECK(error_of(c.change("a", {"a"}, seconds(30))) == "timed out (outcome unknown)");
    c.world.heal();
    c.world.run_for(minutes(1));
    for (const std::string& name : three_founders) CHECK(c[name].view().number() == 1);
}

TEST_CASE("a change does not succeed by an outdated view", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    const bool keeps_disk = GENERATE(true, false);
    if (keeps_disk)
        c.crash("c");
    else
        c.wipe("c");
    c.start("d");
    REQUIRE(c.change("a", {"a", "b", "d"}).has_value());

    // The replaced node returns, and asks for the ring that it takes for the current one.
    c.isolate({"c"});
    c.start("c");
    CHECK(error_of(c.change("c", three_founders, seconds(10))) == "timed out (outcome unknown)");
    c.world.heal();
    CHECK(error_of(c.change("c", three_founders)) ==
          "this node had missed a change of the ring (outcome unknown)");
    CHECK(c.change("c", three_founders) == ring_view(c.ring(three_founders), 5));
}

TEST_CASE("an abort reaches a change that its node has not heard of", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    for (const char* name : {"d", "e"}) start_stalled(c, name);
    c.isolate({"c"});
    REQUIRE(error_of(c.change("a", five_nodes, seconds(10))) == "timed out (outcome unknown)");
    std::optional<clustered_world::change_result> abort;
    c["c"].ring().abort_change(minutes(1), [&](auto result) { abort = std::move(result); });
    c.world.heal();
    CHECK(c.wait_for(abort) == ring_view(c.ring(three_founders), 3));
}

TEST_CASE("an abort reaches a change that its node has just proposed", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    std::optional<clustered_world::change_result> change;
    std::optional<clustered_world::change_result> abort;
    c.begin_change("a", {"a", "b", "d"}, change);
    c["a"].ring().abort_change(minutes(1), [&](auto result) { abort = std::move(result); });
    c.world.run_for(seconds(2));
    start_stalled(c, "d");
    CHECK(c.wait_for(abort) == ring_view(c.ring(three_founders), 3));
    CHECK(error_of(c.wait_for(change)) == "the change of the ring was aborted (not applied)");
}

TEST_CASE("a change to nodes that do not run fails, and no request does", "[clustered_map]") {
    clustered_world c(three_founders, 3, test::seed());
    c.start_load(milliseconds(50));
    CHECK(error_of(c.change("a", five_nodes)) ==
          "a new node of the ring does not respond (not applied)");
    CHECK(progress_at(c, "a") == std::vector<std::string>{"d: no response", "e: no response"});
    c.stop_load();
    CHECK(c.failures == 0);

    for (const char* name : {"d", "e"}) c.start(name);
    c.world.run_for(seconds(10));
    CHECK(c["a"].view().number() == 1);
    CHECK(error_of(c.change("a", five_nodes)) == "none");
}

TEST_CASE("a fixed ring refuses a change", "[clustered_map]") {
    clustered_world c(three_founders, 3, 1, {.is_ring_fixed = true});
    CHECK(error_of(c.change("a", {"a", "b"})) == "the ring is fixed (not applied)");
}

TEST_CASE("the stored view wins over the ring that a node is started with", "[clustered_map]") {
    clustered_world c({"a", "b"}, 1, test::seed());
    c.write_all("a");
    c.start("c");
    REQUIRE(c.change("a", three_founders).has_value());
    c.world.run_for(seconds(5));
    const bool is_edited = GENERATE(false, true);
    if (is_edited) c.first_ring = c.ring(five_nodes);
    for (const std::string& name : three_founders) {
        c.start(name);
        CHECK(c[name].view() == ring_view(c.ring(three_founders), 3));
        CHECK(c.read_all(name) == all_keys);
    }
    CHECK(c.stale_reads == 0);
}

TEST_CASE("a new node with another first ring stays apart, and the change says so",
          "[clustered_map]") {
    clustered_world c(three_founders);
    c.write_all("a");
    const ring_view right = std::exchange(c.first_ring, c.ring({"a", "b", "c", "d"}));
    c.start("d");
    std::optional<clustered_world::change_result> change;
    c.begin_change("a", {"a", "b", "c", "d"}, change);
    c.world.run_for(seconds(5));
    CHECK(progress_at(c, "a").back() == "d: started with another first ring");
    CHECK(c.read_all("d") == 0);
    c.first_ring = right;
    c.start("d");
    CHECK(error_of(c.wait_for(change)) == "none");
}

TEST_CASE("a node refuses the store of a cluster with another first ring", "[clustered_map]") {
    clustered_world other({"a", "b", "c", "d"});
    other.write_all("a");
    clustered_world c(three_founders);
    c.wipe("c");
    using store = logged_store<std::string, test::text, sim::disk>;
    const store foreign = [&] {
        other.crash("c");
        return store::open(other.world.at(other.id("c")).disk(), "store").value();
    }();
    {
        store copy = store::open(c.world.at(c.id("c")).disk(), "store").value();
        for (const auto& [place, row] : foreign.keys().all())
            REQUIRE(copy.put(place.first, place.second, row).has_value());
        REQUIRE(copy.set_label(foreign.label()).has_value());
        REQUIRE(copy.commit().has_value());
        REQUIRE(copy.sync().has_value());
    }
    c.start("c");
    c.world.run_for(seconds(90));
    CHECK(c.why_not_ready("c").find("belongs to another cluster") != std::string::npos);
    CHECK(c.store_of("c").keys > 0);
    CHECK(c.store_of("a").keys == 0);
}

TEST_CASE("a node joins through a contact when all founders are gone", "[clustered_map]") {
    clustered_world c({"a"}, 1, test::seed());
    c.start("b");
    c.world.run_for(seconds(3));
    c.write_all("a");
    REQUIRE(c.change("a", {"b"}).has_value());
    REQUIRE(c.world.run_until([&] { return c["a"].is_drained(); }, minutes(1)));
    c.wipe("a");
    c.options.members.contacts = {"b"};
    c.start("c");
    c.world.run_for(seconds(5));
    CHECK(c["c"].view() == c["b"].view());
    CHECK(c.read_all("c") == all_keys);
    CHECK(c.stale_reads == 0);
}

TEST_CASE("the map follows the verdicts of SWIM, also of one in a resolver", "[clustered_map]") {
    clustered_world c(three_founders, 3, 1, {},
                      GENERATE(test::membership_by::swim, test::membership_by::resolver));
    const auto refusal_of_write_to_all = [&] {
        std::optional<std::string> text;
        c["a"].map().write("k", "v", {.w = 3}, seconds(5), [&](const auto& result) {
            text = result.has_value() ? "none" : to_string(result.error());
        });
        c.world.run_for(seconds(2));
        return text.value_or("no result");
    };
    c.crash("c");
    c.world.run_for(minutes(1));
    CHECK(refusal_of_write_to_all() ==
          std::string(describe(not_sent::unavailable)) + " (not applied)");
    c.start("c");
    c.world.run_for(seconds(10));
    CHECK(refusal_of_write_to_all() == "none");
}

TEST_CASE("two clustered maps on a host share SWIM, and their names are checked",
          "[clustered_map]") {
    sim::world world(1);
    sim::host_network net(world);
    net.add("a", [](host& node) {
        const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}}).value();
        const auto add = [&](const std::string& name) {
            return clustered_world::cluster::add(node, name, ring);
        };
        const auto first = add("first");
        const auto second = add(std::string(47, 'x'));
        REQUIRE(first.has_value());
        REQUIRE(second.has_value());
        CHECK(&first->members() == &second->members());
        // The released kv names its protocols so.
        const std::string name = first->protocol_name("entries");
        CHECK(name.size() == 24);
        CHECK(std::stoull(name.substr(8), nullptr, 16) ==
              hash_of(hash_key(), std::string("3 a b")));
        CHECK(add("first").error().code == host_errc::name_taken);
        CHECK(add("").error().code == host_errc::bad_name);
        CHECK(add(std::string(48, 'x')).error().code == host_errc::bad_name);
    });
    CHECK(world.node_count() == 1);
}

TEST_CASE("a clustered map is refused if another protocol has the name of SWIM",
          "[clustered_map]") {
    sim::world world(1);
    sim::host_network net(world);
    std::optional<host_errc> refusal;
    net.add("a", [&refusal](host& node) {
        const auto ring = placement::hash_ring::make({{.name = "a"}}).value();
        REQUIRE(node.add("members", ring_manager("a", ring)).has_value());
        const auto added = clustered_world::cluster::add(node, "names", ring);
        if (!added.has_value()) refusal = added.error().code;
    });
    world.run_for(seconds(1));
    CHECK(refusal == host_errc::name_taken);
}
