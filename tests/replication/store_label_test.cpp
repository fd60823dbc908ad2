// SPDX-License-Identifier: BSL-1.0

// A replica refuses a store of another cluster, and one that may have keys which the cluster has deleted and forgotten.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using replication::outcome;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

/// Ten days of the default would take too long. The other options are the defaults.
constexpr seconds short_grace{40};
constexpr replication::replicated_map_options with_short_grace{.copies = {.grace = short_grace}};
constexpr replication::replicated_map_options defaults;

/// Nodes that have the value "old" under the keys "deleted" and "kept".
struct labelled_map : test::small_texts {
    explicit labelled_map(const replication::replicated_map_options& options = with_short_grace,
                          const names& nodes = {"a", "b", "c"}, std::uint32_t copies = 3)
        : test::small_texts(nodes, copies, options) {
        run(seconds(3));
        for (const char* key : {"deleted", "kept"})
            REQUIRE(write("a", key, "old").result == outcome::ok);
        run(seconds(12));
    }

    void erase_key() { REQUIRE(write("a", "deleted", std::nullopt).result == outcome::ok); }
    /// Returns the value that a node reads, "nothing", or "failed".
    std::string get(const std::string& through, const std::string& key,
                    const replication::read_options& options = {}) {
        const answer response = read(through, key, options);
        if (response.result != outcome::ok) return "failed";
        return response.value.value_or("nothing");
    }
    /// Returns why a node is not ready, or an empty text.
    std::string complaint(const std::string& name) {
        const steady_time since = now();
        const auto ask = [&](map& node, steady_time time, output& out) {
            return node.why_not_ready(since, time, out);
        };
        call(name, ask);
        run(milliseconds(500));
        return call(name, ask);
    }
    [[nodiscard]] bool refuses_store(const std::string& name) const {
        return (*this)[name].status().copies.store_refused != 0;
    }
    /// Stops all nodes for a time.
    void power_off(std::chrono::nanoseconds time) {
        for (const char* name : {"a", "b", "c"}) crash(name);
        wait(time);
    }
    void accept_loss(const std::string& name, const std::string& lost) {
        call(name, [&](map& node, steady_time time, output&) { node.accept_loss(lost, time); });
    }

    /// The deleted key must stay deleted, whichever node is asked and when. Node c must say what to do, and that must work.
    void check_that_c_is_refused() {
        for (int round = 0; round < 3; ++round) {
            for (const char* through : {"c", "a"}) CHECK(get(through, "deleted") != "old");
            run(seconds(10));
        }
        CHECK(get("c", "deleted", {.is_own = true}) == "failed");
        CHECK(get("c", "deleted") == "nothing");
        CHECK(get("c", "kept") == "old");
        CHECK(refuses_store("c"));
        CHECK(complaint("c").find("start it with an empty store") != std::string::npos);
        CHECK(at("a", "deleted") == test::text());
        CHECK(complaint("a").empty());

        wipe("c");
        start("c");
        run(seconds(10));
        CHECK(complaint("c").empty());
        CHECK(get("c", "kept", {.is_own = true}) == "old");
        CHECK(get("c", "deleted", {.r = 3}) == "nothing");
    }
    void check_that_all_serve() {
        for (const char* name : {"a", "b", "c"}) {
            CAPTURE(name);
            CHECK(complaint(name).empty());
            CHECK(get(name, "kept", {.is_own = true}) == "old");
            CHECK(get(name, "deleted", {.is_own = true}) == "nothing");
        }
    }
};

replication::replicated_map_options named(std::string_view cluster) {
    return {.copies = {.cluster = cluster}};
}

}  // namespace

TEST_CASE("a node that was down for longer than the grace revives no key", "[store_label]") {
    labelled_map s;
    s.crash("c");
    s.erase_key();
    s.run(2 * short_grace);
    REQUIRE(s.at("a", "deleted") == test::text());

    SECTION("it starts") { s.start("c"); }
    SECTION("it starts as a restored backup") {
        s.start("c", 0, s.view(), {.copies = {.grace = short_grace, .is_restored = true}});
    }
    SECTION("it starts behind a partition") {
        s.isolate("c");
        s.start("c");
        s.run(seconds(5));
        CHECK(s.get("c", "deleted", {.r = 1}) == "failed");
        s.heal();
    }
    SECTION("it starts behind a partition, and the operator accepts the loss of the others") {
        s.isolate("c");
        s.start("c");
        s.run(seconds(5));
        for (const char* name : {"a", "b"}) s.accept_loss("c", name);
        s.run(seconds(20));
        if (GENERATE(false, true)) s.restart("c");
        s.run(short_grace * GENERATE(0, 2));
        s.heal();
    }
    SECTION("it restarts after the refusal, and meets only a new disk") {
        s.start("c");
        s.run(seconds(2));
        s.crash("a");
        s.wipe("b");
        s.restart("c");
        s.start("b");
        s.run(seconds(20));
        CHECK(s.at("b", "deleted") == test::text());
        s.start("a");
        s.accept_loss("b", "c");
        s.run(seconds(10));
    }
    SECTION("all other disks have been replaced meanwhile") {
        for (const char* name : {"a", "b"}) {
            s.wipe(name);
            s.start(name);
            s.accept_loss(name, "c");
            s.run(seconds(15));
        }
        s.start("c");
    }
    SECTION("the whole cluster has been off since") {
        s.power_off(hours(500));
        for (const char* name : {"c", "b", "a"}) s.start(name);
    }
    s.check_that_c_is_refused();
}

TEST_CASE("with default options, a node that misses eleven days is refused", "[store_label]") {
    // Three clocks can move the time of the cluster.
    labelled_map s(defaults, {"a", "b", "c", "d"}, 4);
    s.run(minutes(2));
    s.crash("c");
    s.erase_key();
    s.run(seconds(1));
    for (const char* name : {"a", "b", "c", "d"}) s.shift_clock(name, hours(11 * 24));
    s.run(minutes(3));
    REQUIRE(s.at("a", "deleted") == test::text());
    s.start("c");
    s.check_that_c_is_refused();
}

TEST_CASE("a node that was cut off for longer than the grace revives no key", "[store_label]") {
    labelled_map s;
    s.isolate("c");
    s.erase_key();
    SECTION("it keeps running") {
        s.run(2 * short_grace);
        // It cannot know whether the others are dead, and serves those who ask for one replica.
        CHECK(s.get("c", "kept", {.r = 1}) == "old");
    }
    SECTION("it keeps restarting") {
        for (int i = 0; i < 8; ++i) {
            s.run(short_grace / 4);
            s.restart("c");
        }
    }
    REQUIRE(s.at("a", "deleted") == test::text());
    s.heal();
    s.check_that_c_is_refused();
}

TEST_CASE("a node that was down for less than the grace is repaired", "[store_label]") {
    labelled_map s;
    s.crash("c");
    s.erase_key();
    s.run(short_grace / 2 + seconds(2));
    s.start("c");
    s.run(seconds(3));
    s.check_that_all_serve();
}

TEST_CASE("a node may be down for any time while nothing is deleted", "[store_label]") {
    labelled_map s;
    s.erase_key();
    s.run(seconds(30));
    s.crash("c");
    REQUIRE(s.write("a", "new", "value").result == outcome::ok);
    s.run(3 * short_grace);
    s.start("c");
    s.run(seconds(3));
    s.check_that_all_serve();
    CHECK(s.get("c", "new", {.is_own = true}) == "value");
}

TEST_CASE("a whole cluster that was off for longer than the grace starts", "[store_label]") {
    labelled_map s(defaults);
    // The last deletion has not reached c, and has expired by the time that the cluster returns.
    s.isolate("c");
    s.erase_key();
    s.power_off(hours(30 * 24));
    s.heal();

    SECTION("all nodes at once") {
        for (const char* name : {"a", "b", "c"}) s.start(name);
    }
    SECTION("one node much later") {
        for (const char* name : {"a", "b"}) s.start(name);
        s.run(minutes(5));
        CHECK(s.complaint("a").find("waits for c: start that node") != std::string::npos);
        const auto taken = s.call("a", [](labelled_map::map& node, steady_time now, auto& out) {
            return node.receive(
                "b",
                {.request = 1, .ring = 1, .what = replication::read_request<std::string>{"kept"}},
                now, out);
        });
        CHECK(taken.error() == replication::store_message_errc::awaits_peers);
        s.start("c");
    }
    SECTION("one node with a new disk") {
        s.wipe("b");
        for (const char* name : {"b", "a", "c"}) s.start(name);
    }
    for (int i = 0; i < 10; ++i) {
        CHECK(s.get("c", "deleted") != "old");
        s.run(seconds(1));
    }
    s.check_that_all_serve();
    s.run(minutes(2));
    s.check_that_all_serve();
    CHECK(s.at("a", "deleted") == test::text());
}

TEST_CASE("a cluster that was off for long starts without a node that is given up",
          "[store_label]") {
    labelled_map s;
    s.isolate("c");
    s.erase_key();
    s.power_off(hours(1));
    s.heal();
    for (const char* name : {"a", "b"}) {
        s.start(name);
        s.accept_loss(name, "c");
    }
    s.run(seconds(20));
    CHECK(s.get("a", "kept") == "old");
    s.start("c");
    s.check_that_c_is_refused();
}

TEST_CASE("no store is refused while a key has lost most of its replicas", "[store_label]") {
    const std::vector<std::string> all{"a", "b", "c", "d", "e", "f", "g", "h", "i"};
    labelled_map s(with_short_grace, all);
    // Only the two that die have the last write. The rest of the cluster goes on deleting keys.
    const std::vector<std::string> replicas = s.replicas("kept");
    for (const std::string& name : all)
        if (name != replicas[0] && name != replicas[1]) s.isolate(name);
    REQUIRE(s.write(replicas[0], "kept", "new").result == outcome::ok);
    s.crash(replicas[0]);
    s.crash(replicas[1]);
    s.heal();
    for (int i = 0; i < 20; ++i) {
        s.write(replicas[2], std::to_string(i), std::nullopt);
        s.run(seconds(5));
    }
    s.restart(replicas[2]);
    s.run(seconds(2));
    CHECK(s.get(replicas[2], "kept", {.r = 1}) == "old");

    s.start(replicas[0]);
    s.start(replicas[1]);
    s.run(short_grace);
    std::uint64_t forgotten = 0;
    for (const std::string& name : all) {
        CHECK(!s.refuses_store(name));
        forgotten += s[name].status().copies.forgotten;
    }
    CHECK(forgotten > 0);
    CHECK(s.get(replicas[2], "kept") == "new");
}

TEST_CASE("a write keeps an expired deletion that a replica still lacks", "[store_label]") {
    test::map_cluster<test::texts> s({"a", "b", "c"}, 3, with_short_grace);
    s.run(seconds(3));
    const test::texts old = s.write("a", "k", {.value = "old"}, {.w = 3}).value;
    s.isolate("c");
    REQUIRE(s.write("a", "k", {.seen = old.context()}).result == outcome::ok);
    for (const char* name : {"a", "b", "c"}) s.crash(name);
    s.wait(hours(1));
    s.heal();
    // Node c reports, but cannot catch up before the key is written again.
    s.lose_if([](const auto& l) {
        return l.to == "c" && std::holds_alternative<replication::range_comparison>(l.what.what);
    });
    for (const char* name : {"a", "b", "c"}) s.start(name);
    s.run(seconds(30));
    REQUIRE(s.write("a", "k", {.value = "new"}).result == outcome::ok);
    s.lose_if({});
    s.run(seconds(30));
    CHECK(s.read("c", "k", {.r = 3}).value.values() == std::vector<std::string>{"new"});
}

TEST_CASE("the label does not make the only node believe a step of its clock", "[store_label]") {
    labelled_map s(defaults, {"a"}, 1);
    s.erase_key();
    s.shift_clock("a", hours(30 * 24));
    s.run(minutes(3));
    CHECK(s.at("a", "deleted").is_deleted());
    CHECK(s.get("a", "kept") == "old");
}

TEST_CASE("the only node keeps its store after a start with a clock that is far behind",
          "[store_label]") {
    labelled_map s(with_short_grace, {"a"}, 1);
    s.erase_key();
    s.run(2 * short_grace);
    for (const hours error : {-hours(24), hours(0)}) {
        s.crash("a");
        s.shift_clock("a", error);
        s.start("a");
        s.run(seconds(10));
        CHECK(s.complaint("a").empty());
        CHECK(s.get("a", "kept") == "old");
        CHECK(s.get("a", "deleted") == "nothing");
    }
}

TEST_CASE("a cluster whose clocks were all far behind gets its refused stores back",
          "[store_label]") {
    labelled_map s;
    s.erase_key();
    s.run(2 * short_grace);
    const auto set_clocks = [&s](std::chrono::nanoseconds error) {
        for (const char* name : {"a", "b", "c"}) s.shift_clock(name, error);
    };
    const auto restart_with_clocks = [&](std::chrono::nanoseconds error) {
        s.power_off(seconds(1));
        set_clocks(error);
        for (const char* name : {"a", "b", "c"}) s.start(name);
        s.run(seconds(15));
    };
    restart_with_clocks(-hours(24));
    // To each node, the correction looks like an absence of one day.
    restart_with_clocks(hours(0));
    for (const char* name : {"a", "b", "c"}) CHECK(s.refuses_store(name));
    const std::string advice = s.complaint("a");
    CHECK(advice.find("only if the other nodes are healthy") != std::string::npos);
    constexpr std::string_view before_time = "Unix time ";
    const std::size_t at = advice.find(before_time);
    REQUIRE(at != std::string::npos);
    const wall_time named(seconds(std::stoll(advice.substr(at + before_time.size()))));

    s.run(3 * short_grace);
    restart_with_clocks(named - s.wall_now());
    set_clocks(hours(0));
    s.run(seconds(15));
    s.check_that_all_serve();
    restart_with_clocks(hours(0));
    s.check_that_all_serve();
}

TEST_CASE("a longer grace lets an outdated store in, with its deleted keys", "[store_label]") {
    labelled_map s;
    s.crash("c");
    s.erase_key();
    s.run(2 * short_grace);
    s.start("c", 0, s.view(), {});
    s.run(seconds(15));
    CHECK(s.get("a", "deleted") == "old");
}

TEST_CASE("a store without a label opens, whatever it has missed", "[store_label]") {
    labelled_map s;
    s.crash("c");
    s.erase_key();
    s.run(2 * short_grace);
    // The stores of 0.3.0 are so. This is the documented limit.
    REQUIRE(s.disk("c").set_label({}).has_value());
    s.start("c");
    s.run(seconds(15));
    CHECK(!s.refuses_store("c"));
    CHECK(s.get("a", "deleted") == "old");
}

TEST_CASE("a response without a report does not vouch for a store that was off for long",
          "[store_label]") {
    labelled_map s;
    s.erase_key();
    s.power_off(hours(1));
    s.start("a");
    s.tick();
    const std::string awaiting_reports = s.complaint("a");
    for (const labelled_map::letter& sent :
         s.take([](const auto& l) { return !l.what.is_about_clocks(); })) {
        REQUIRE(std::holds_alternative<replication::fetch_request>(sent.what.what));
        const replication::fetch_answer<std::string, test::text> nothing{.done = 3};
        s.deliver({sent.to, "a", {.request = sent.what.request, .ring = 1, .what = nothing}});
    }
    CHECK_FALSE(awaiting_reports.empty());
    CHECK(s.complaint("a") == awaiting_reports);
}

TEST_CASE("a node refuses the store of another cluster, and leaves it as it is", "[store_label]") {
    labelled_map other(named("staging"));
    REQUIRE(other.write("a", "foreign", "value").result == outcome::ok);
    labelled_map s(named("production"));
    s.crash("c");
    s.disk("c") = other.disk("c");
    s.start("c");
    REQUIRE(s.write("c", "own", "value").result == outcome::ok);
    s.run(minutes(3));

    CHECK(s.get("c", "foreign") == "nothing");
    CHECK(s.refuses_store("c"));
    CHECK(s.complaint("c").find("belongs to another cluster") != std::string::npos);
    CHECK(s.keys("c").all() == other.disk("c").all());
    CHECK(s.keys("c").mark() == other.disk("c").mark());
    CHECK(s.keys("c").label() == other.disk("c").label());

    // A backup may be restored into a cluster of another name, which it then belongs to.
    replication::replicated_map_options restored = named("production");
    restored.copies.is_restored = true;
    s.start("c", 0, s.view(), restored);
    s.run(seconds(5));
    s.restart("c");
    s.run(seconds(1));
    CHECK(s.get("c", "foreign", {.is_own = true}) == "value");
}

TEST_CASE("only two known, different names of a cluster are a conflict", "[store_label]") {
    labelled_map s(defaults);
    const auto is_refused_as = [&s](std::string_view name) {
        s.start("c", 0, s.view(), named(name));
        s.run(seconds(1));
        return s.refuses_store("c");
    };
    CHECK(!is_refused_as("orders"));
    CHECK(!is_refused_as(""));
    CHECK(is_refused_as("carts"));
    CHECK(!is_refused_as("orders"));
    CHECK(s.get("c", "kept", {.is_own = true}) == "old");
}

TEST_CASE("a store without keys belongs to no cluster", "[store_label]") {
    labelled_map s(named("orders"));
    s.wipe("c");
    s.isolate("c");
    s.start("c", 0, s.view(), named("odrers"));
    s.run(seconds(2));
    s.heal();
    s.restart("c");
    s.run(seconds(5));
    CHECK(s.get("c", "kept", {.is_own = true}) == "old");
}

TEST_CASE("a cluster without a name merges the store of another one", "[store_label]") {
    // This is the documented limit: nothing tells the two clusters apart.
    labelled_map other(defaults);
    REQUIRE(other.write("a", "foreign", "value").result == outcome::ok);
    labelled_map s(defaults);
    s.crash("c");
    s.disk("c") = other.disk("c");
    s.start("c");
    s.run(minutes(2));
    CHECK(s.get("a", "foreign") == "value");
}
