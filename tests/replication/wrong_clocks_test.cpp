// SPDX-License-Identifier: BSL-1.0

// A replicated map in which a wall clock is wrong. No write is lost, no deleted key returns, and no other node stops.

#include <array>
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

using clocked_map = test::map_cluster<test::text>;
using replication::outcome;

// The last one leads to 1970.
constexpr std::array<seconds, 7> clock_errors{
    seconds(3), -seconds(3), hours(720), -hours(720), hours(1), hours(100'000), -hours(500'000)};

replication::replicated_map_options with_scans(std::chrono::nanoseconds grace = hours(240)) {
    auto options = clocked_map::plain();
    options.copies.grace = grace;
    options.copies.page_interval = seconds(1);
    options.copies.sync_interval = milliseconds(100);
    return options;
}

void boot_with_error(auto& s, const std::string& node, std::chrono::nanoseconds error) {
    s.crash(node);
    s.shift_clock(node, error);
    s.start(node);
}

std::string read_text(clocked_map& s, const std::string& node,
                      const replication::read_options& how = {}) {
    const auto read = s.read(node, "k", how);
    if (read.result != outcome::ok) return describe(read.result);
    return read.value.value_or("nothing");
}

/// Deletes the key on a and b. The node c is down, and still has the value.
void delete_without_c(clocked_map& s) {
    REQUIRE(s.write("a", "k", "v", {.w = 3, .dw = 3}).result == outcome::ok);
    s.crash("c");
    REQUIRE(s.write("a", "k", {}, {.dw = 2}).result == outcome::ok);
}

/// Makes each of these nodes a replica of all keys.
void change_ring_to(clocked_map& s, const std::vector<std::string>& nodes) {
    s.view().begin_change(test::ring_of(nodes, 3));
    s.tell_view();
    s.run(seconds(1));
    s.view().end_change();
    s.tell_view();
}

}  // namespace

TEST_CASE("nodes that boot with a clock far ahead keep their tombstones", "[wrong_clocks]") {
    for (const bool is_corrected : {true, false}) {
        CAPTURE(is_corrected);
        clocked_map s({"a", "b", "c"}, 3, with_scans());
        delete_without_c(s);
        for (const char* node : {"a", "b"}) {
            boot_with_error(s, node, hours(720));
            s.run(seconds(5));
            if (is_corrected) s.shift_clock(node, hours(0));
            s.run(seconds(25));
        }
        s.start("c");
        s.run(seconds(10));
        CHECK(s.at("a", "k").is_deleted());
        CHECK(s.at("b", "k").is_deleted());
        CHECK(read_text(s, "c") == "nothing");
    }
}

TEST_CASE("a node that boots far ahead and reaches nobody keeps its tombstones", "[wrong_clocks]") {
    clocked_map s({"a", "b", "c"}, 3, with_scans());
    delete_without_c(s);
    s.isolate("a");
    boot_with_error(s, "a", hours(720));
    s.run(minutes(1));
    CHECK(s.read("a", "k", {.r = 1}).value.is_deleted());
}

TEST_CASE("a glitch of a clock leaves no trace in the writes of siblings", "[wrong_clocks]") {
    for (const auto error : clock_errors) {
        CAPTURE(error.count());
        test::map_cluster<test::texts> s({"a", "b", "c"}, 3, with_scans());
        s.shift_clock("a", error);
        s.run(seconds(1));
        CHECK(s.write("a", "k", {.value = "during"}, {.w = 3}).result == outcome::ok);
        s.shift_clock("a", seconds(0));
        s.run(seconds(1));
        CHECK(s.write("a", "k", {.value = "after"}, {.w = 3}).result == outcome::ok);
        CHECK(s.read("b", "k", {.r = 3}).value.values().size() == 2);
    }
}

TEST_CASE("writes through a node with a wrong clock keep their order", "[wrong_clocks]") {
    for (const auto error : clock_errors) {
        for (const bool boots : {false, true}) {
            for (const std::vector<std::string>& nodes :
                 {std::vector<std::string>{"a", "b"}, {"a", "b", "c"}}) {
                CAPTURE(error.count(), boots, nodes.size());
                clocked_map s(nodes, 3, with_scans());
                s.write("b", "k", "first", {.dw = 2});
                s.run(seconds(1));
                s.shift_clock("a", error);
                if (boots) s.restart("a");
                CHECK(s.write("a", "k", "second", {.dw = 2}).result == outcome::ok);
                CHECK(read_text(s, "b") == "second");
                CHECK(milliseconds(s["a"].status().copies.clock_error) == std::chrono::abs(error));
                s.run(seconds(1));
                s.restart("b");
                CHECK(s.write("b", "k", "third").result == outcome::ok);
                s.shift_clock("a", seconds(0));
                CHECK(read_text(s, "a", {.r = 1}) == "third");
                CHECK(s["a"].status().copies.clock_error == 0);
            }
        }
    }
}

TEST_CASE("a write waits for the peers' clocks, unless it needs no peer", "[wrong_clocks]") {
    clocked_map s({"a", "b", "c"}, 3, with_scans());
    s.isolate("a");
    boot_with_error(s, "a", hours(1));
    CHECK(s.write("a", "k", "v").result == outcome::timeout);
    CHECK(s.keys("a").size() == 0);
    boot_with_error(s, "a", hours(0));
    CHECK(s.write("a", "k", "v", {.w = 1}).result == outcome::ok);
}

TEST_CASE("a node that reaches no peer can lose a write to its wrong boot clock",
          "[wrong_clocks]") {
    clocked_map s({"a", "b", "c"}, 3, with_scans());
    s.isolate("a");
    REQUIRE(s.write("b", "k", "old").result == outcome::ok);
    s.run(seconds(5));
    boot_with_error(s, "a", -hours(1));
    REQUIRE(s.write("a", "k", "new", {.w = 1}).result == outcome::ok);
    s.heal();
    s.run(seconds(1));
    // This is the documented limit: the node had no second clock.
    CHECK(read_text(s, "a", {.r = 3}) == "old");
}

TEST_CASE("the only node of a ring purges by the clock of its start", "[wrong_clocks]") {
    clocked_map s({"a"}, 1, with_scans());
    s.write("a", "k", {});
    boot_with_error(s, "a", hours(720));
    s.run(seconds(5));
    // This is the documented limit: the start looks like one after a month.
    CHECK(s.keys("a").size() == 0);
}

TEST_CASE("a replica acknowledges no write that a value from the future hides", "[wrong_clocks]") {
    clocked_map s({"a", "b", "c"}, 3, with_scans());
    s.isolate("a");
    boot_with_error(s, "a", hours(1));
    s.write("a", "k", "future", {.w = 1});
    s.shift_clock("a", hours(0));
    s.heal();
    s.run(seconds(1));
    CHECK(s.write("b", "k", "new", {.w = 3}).result == outcome::partial);
    CHECK(s.write("b", "k", "newer").result == outcome::ok);
    CHECK(read_text(s, "a") == "newer");
}

TEST_CASE("a hint outlives a wrong boot clock, and is not sent before its age is known",
          "[wrong_clocks]") {
    const auto is_delivered = [](std::chrono::nanoseconds error, std::chrono::nanoseconds away) {
        clocked_map s({"a", "b", "c"}, 1, with_scans(minutes(1)));
        const std::string home = s.replicas("k")[0];
        const std::string other = home == "a" ? "b" : "a";
        for (const char* node : {"a", "b", "c"})
            if (node != other) s.isolate(node);
        s.notice();
        s.write(other, "k", "v", {.w = 1, .dw = 1, .is_sloppy = true});
        s.crash(other);
        s.run(away);
        s.heal();
        s.lose_if([](const clocked_map::letter& l) { return l.what.is_about_clocks(); });
        boot_with_error(s, other, error);
        s.run(seconds(2));
        s.lose_if({});
        s.run(seconds(10));
        return s.keys(home).size() == 1;
    };
    CHECK(is_delivered(hours(720), seconds(1)));
    CHECK_FALSE(is_delivered(-hours(720), minutes(2)));
}

TEST_CASE("nodes that restart often purge tombstones, whatever one clock says", "[wrong_clocks]") {
    for (const seconds error : {hours(0), hours(720), -hours(720)}) {
        CAPTURE(error.count());
        clocked_map s({"a", "b", "c"}, 3, with_scans(minutes(1)));
        s.shift_clock("a", error);
        s.write("b", "k", {}, {.w = 3, .dw = 3});
        for (int round = 1; round <= 4; ++round) {
            for (const char* node : {"a", "b", "c"}) {
                s.restart(node);
                s.run(seconds(6));
            }
            const std::size_t kept = s.keys("a").size() + s.keys("b").size() + s.keys("c").size();
            CHECK(kept == (round < 4 ? 3 : 0));
        }
    }
}

TEST_CASE("a cluster follows a step of all its clocks", "[wrong_clocks]") {
    clocked_map s({"a", "b", "c"}, 3, with_scans());
    for (const char* node : {"a", "b", "c"}) {
        s.shift_clock(node, hours(1));
        s.run(seconds(10));
    }
    for (const char* node : {"a", "b", "c"}) {
        CHECK(s[node].status().copies.clock_error == 0);
        CHECK(s.write(node, "k", node, {.w = 3}).result == outcome::ok);
    }
}

TEST_CASE("a node without peers keeps the order of writes by any clock", "[wrong_clocks]") {
    for (const auto error : clock_errors) {
        CAPTURE(error.count());
        clocked_map s({"a"}, 1, with_scans());
        s.write("a", "k", "first", {.dw = 1});
        boot_with_error(s, "a", error);
        CHECK(s.write("a", "k", "second").result == outcome::ok);
        CHECK(read_text(s, "a") == "second");
        s.shift_clock("a", seconds(0));
        s.run(seconds(1));
        CHECK(s.write("a", "k", {}).result == outcome::ok);
        CHECK(read_text(s, "a") == "nothing");
    }
}

TEST_CASE("a write is kept if the clock shows the time of an earlier write again",
          "[wrong_clocks]") {
    // Equal timestamps are ordered by their values. Several writes in one millisecond raise the logical part.
    const std::string later = GENERATE("a", "z");
    const int earlier_writes = GENERATE(1, 3);
    const bool restarts = GENERATE(false, true);
    CAPTURE(later, earlier_writes, restarts);
    clocked_map s({"a"}, 1, with_scans());
    for (int i = 0; i < earlier_writes; ++i) REQUIRE(s.write("a", "k", "m").result == outcome::ok);
    s.shift_clock("a", -seconds(1));
    if (restarts) s.restart("a");
    REQUIRE(s.write("a", "other", "1").result == outcome::ok);
    s.run(seconds(1));
    REQUIRE(s.write("a", "k", later).result == outcome::ok);
    CHECK(read_text(s, "a") == later);
}

TEST_CASE("replicas converge after all clocks have shown the time of a write again",
          "[wrong_clocks]") {
    clocked_map s({"a", "b"}, 2, with_scans());
    REQUIRE(s.write("a", "k", "first").result == outcome::ok);
    for (const char* name : {"a", "b"}) s.shift_clock(name, -seconds(1));
    REQUIRE(s.write("a", "other", "1").result == outcome::ok);
    s.run(seconds(1));
    s.lose_row("b", "k");
    REQUIRE(s.write("a", "k", "second").result == outcome::ok);
    CHECK(s.at("a", "k") == s.at("b", "k"));
    CHECK(read_text(s, "a") == "second");
}

TEST_CASE("an atomic read on the only node syncs its value beside a later write",
          "[wrong_clocks]") {
    clocked_map s({"a"}, 1);
    REQUIRE(s.write("a", "k", "first", {.is_durable = false}).result == outcome::ok);
    const auto read = s.begin_read("a", "k", {.is_atomic = true});
    REQUIRE(s.write("a", "k", "second", {.is_durable = false}).result == outcome::ok);
    CHECK(s.wait_for(read).result == outcome::ok);
    s.restart("a");
    CHECK(read_text(s, "a") != "nothing");
}

TEST_CASE("an outvoted node follows the corrected clocks of its peers at its next probe",
          "[wrong_clocks]") {
    clocked_map s({"a", "b", "c"}, 3, with_scans());
    for (const char* name : {"a", "b", "c"}) s.shift_clock(name, seconds(2));
    s.run(seconds(10));
    boot_with_error(s, "a", seconds(0));
    s.run(milliseconds(10));
    REQUIRE(s["a"].status().copies.clock_error == 2000);

    for (const char* name : {"b", "c"}) s.shift_clock(name, seconds(0));
    s.run(seconds(2));
    CHECK(s["a"].status().copies.clock_error == 2000);
    s.run(seconds(5));
    CHECK(s["a"].status().copies.clock_error == 0);
    CHECK(s.write("a", "k", "2").result == outcome::ok);
}

TEST_CASE("a node with a wrong clock joins a ring of one node", "[wrong_clocks]") {
    for (const auto error : clock_errors) {
        CAPTURE(error.count());
        clocked_map s({"a"}, 1, with_scans());
        s.write("a", "k", "first");
        s.start("b");
        boot_with_error(s, "b", error);
        s.run(seconds(1));
        CHECK(s.write("b", "k", "second").result == outcome::ok);
        CHECK(read_text(s, "a") == "second");

        change_ring_to(s, {"a", "b"});
        s.restart("b");
        for (const char* node : {"a", "b"}) {
            s.run(seconds(1));
            CHECK(s.write(node, "k", node, {.w = 2}).result == outcome::ok);
            CHECK(read_text(s, "a") == node);
        }
        CHECK(s["a"].status().copies.clock_error == 0);
    }
}

TEST_CASE("two nodes that join outvote the wrong clock of the first", "[wrong_clocks]") {
    for (const auto error : clock_errors) {
        CAPTURE(error.count());
        clocked_map s({"a"}, 1, with_scans());
        boot_with_error(s, "a", error);
        for (const char* node : {"b", "c"}) s.start(node);
        s.run(seconds(1));
        change_ring_to(s, {"a", "b", "c"});
        s.run(seconds(15));
        CHECK(milliseconds(s["a"].status().copies.clock_error) == std::chrono::abs(error));
        CHECK(s["b"].status().copies.clock_error == 0);
        CHECK(s["c"].status().copies.clock_error == 0);
    }
}

TEST_CASE("the only node acknowledges no write that its wrong clock hides", "[wrong_clocks]") {
    clocked_map s({"a"}, 1, with_scans());
    s.start("b");
    s.run(seconds(1));
    s.shift_clock("a", hours(1));
    REQUIRE(s.write("a", "k", "first").result == outcome::ok);
    CHECK(s.write("b", "k", "second").result == outcome::partial);
}

TEST_CASE("a node without peers purges tombstones after a boot in 1970", "[wrong_clocks]") {
    clocked_map s({"a"}, 1, with_scans(minutes(1)));
    s.write("a", "k", {}, {.dw = 1});
    boot_with_error(s, "a", -hours(500'000));
    s.run(seconds(5));
    s.shift_clock("a", seconds(0));
    s.run(seconds(50));
    CHECK(s.keys("a").size() == 1);
    s.run(seconds(20));
    CHECK(s.keys("a").size() == 0);
}

TEST_CASE("only the response to a clock probe is sent in version 3", "[wrong_clocks]") {
    using message = replication::store_message<std::string, test::text>;
    using codec_type = versioned_codec<message>;
    const replication::clock_answer time{.wall = 9, .agreed = 4};
    const message response{.request = 5, .ring = 1, .what = time};
    CHECK(codec_type::version_of(response) == 3);
    std::vector<int> bytes;
    for (const std::byte b : encode(response)) bytes.push_back(std::to_integer<int>(b));
    CHECK(bytes == std::vector{5, 1, 11, 9, 1, 4});
    CHECK(decode<message>(encode(response)) == response);

    clocked_map s({"a", "b"});
    s.restart("a");
    REQUIRE(s.mail().size() == 1);
    CHECK(s.mail().front().what.is_about_clocks());
    CHECK(codec_type::version_of(s.mail().front().what) == 1);
}
