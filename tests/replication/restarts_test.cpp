// SPDX-License-Identifier: BSL-1.0

// A node of a replicated map starts again: with any boot number, with another ring, or with a disk that is not its last.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

using names = std::vector<std::string>;

/// Returns the value that an answer has, or how it failed.
std::string text_in(const small_texts::answer& a) {
    if (a.result != outcome::ok) return "failed";
    const std::string* const found = a.value.get_if();
    return found != nullptr ? *found : "nothing";
}

/// Three nodes with the default options.
struct three_nodes : small_texts {
    three_nodes() : small_texts({"a", "b", "c"}, 3, {}) { run(seconds(3)); }

    /// Writes "new" to the disks of a and b alone.
    void write_without_c() {
        isolate("c");
        CHECK(write("a", "k", "new", {.dw = 2}).result == outcome::ok);
        run(seconds(1));
        heal();
    }
};

}  // namespace

TEST_CASE("a map answers reads when boot is left out and no host gives one", "[replicated_map]") {
    three_nodes s;
    s.write_without_c();
    s.wipe("b");
    s.drop_hosts();
    s.start("b", 0, s.view(), {});
    s.run(seconds(5));
    CHECK(text_in(s.read("b", "k", {.is_own = true})) == "new");
}

TEST_CASE("a node that repeats its boot number reuses no dot and no request number",
          "[replicated_map]") {
    for (const std::uint64_t boot : {0U, 7U}) {
        map_cluster<texts> s({"a", "b", "c"});
        if (boot != 0) s.drop_hosts();
        for (const char* value : {"first", "second"}) {
            s.run(milliseconds(1));
            s.wipe("a");
            s.start("a", boot, s.view(), small_texts::plain());
            CHECK(s.write("a", "k", {.value = value}).result == outcome::ok);
        }
        names both = s.read("b", "k", {.r = 3}).value.values();
        std::ranges::sort(both);
        CHECK(both == names{"first", "second"});
    }
}

TEST_CASE("a reconciler takes no response to an earlier start with its boot number",
          "[range_reconciler]") {
    using reconciler = range_reconciler<8>;
    for (const std::uint64_t boot : {0U, 7U}) {
        reconciler before(boot, {}), after(boot, {}), peer(boot, {});
        reconciler::output asked, answered, out;
        const steady_time early(seconds(1)), late(seconds(2));
        before.start(early, asked);
        CHECK(before.reconcile("peer", 0, 99, early, asked).value_or(0) != 0);
        CHECK(peer.receive("self", asked.messages.at(0).message, early, answered).has_value());
        peer.insert({.token = 1});
        after.start(late, out);
        CHECK(after.reconcile("peer", 0, 99, late, out).has_value());
        CHECK(after.receive("peer", answered.messages.at(0).message, late, out).has_value());
        CHECK(out.events.empty());
    }
}

TEST_CASE("a store is complete only for the ring that it was filled by", "[copying]") {
    three_nodes s;
    s.write_without_c();
    // The node runs alone for a while, with a ring that also has the default number.
    s.wipe("b");
    s.isolate("b");
    s.start("b", 0, ring_of({"b"}), {});
    s.run(seconds(3));
    s.heal();
    s.isolate("a");
    s.start("b");
    CHECK(text_in(s.read("b", "k")) == "failed");
    s.heal();
    s.run(seconds(10));
    CHECK(text_in(s.read("b", "k", {.is_own = true})) == "new");
}

TEST_CASE("a store that a release has marked with the number of its ring is complete",
          "[copying]") {
    three_nodes s;
    s.write_without_c();
    CHECK(s.disk("b").set_mark(1).has_value());
    s.isolate("a");
    s.start("b");
    CHECK(text_in(s.read("b", "k")) == "new");
}

TEST_CASE("a disk that went back in time is repaired at the start", "[copying]") {
    small_texts s({"a", "b", "c", "d"}, 3, {});
    s.run(seconds(3));
    const small_texts::store backup = s.disk("b");
    for (int i = 0; i < 20; ++i) s.write("a", std::to_string(i), "v", {.dw = 3});
    const std::size_t keys = s.keys("b").size();
    REQUIRE(keys > 0);
    s.disk("b") = backup;
    s.start("b");
    s.run(milliseconds(1));
    CHECK(s.keys("b").size() == keys);
}

TEST_CASE("a restored disk counts as a lost one, also after another restart", "[copying]") {
    three_nodes s;
    const small_texts::store backup = s.disk("b");
    s.write_without_c();
    s.disk("b") = backup;
    s.isolate("a");
    s.start("b", 0, s.view(), {.copies = {.is_restored = true}});
    CHECK(text_in(s.read("b", "k")) == "failed");
    s.start("b");
    CHECK(text_in(s.read("b", "k")) == "failed");
    s.heal();
    s.run(seconds(10));
    CHECK(text_in(s.read("b", "k", {.is_own = true})) == "new");
}

TEST_CASE("a write that counts the acknowledgement of a lost disk reaches the new one",
          "[copying]") {
    three_nodes s;
    s.hold_back([](const small_texts::letter& l) {
        return l.to != "b" && std::holds_alternative<write_request<std::string, text>>(l.what.what);
    });
    const auto write = s.begin_write("a", "k", "new", {.dw = 2});
    s.settle();
    s.wipe("b");
    s.start("b");
    s.run(milliseconds(500));
    s.isolate("c");
    s.release();
    CHECK(s.wait_for(write).result == outcome::ok);
    s.heal();
    s.isolate("a");
    CHECK(text_in(s.read("b", "k")) == "failed");
    s.heal();
    s.run(seconds(10));
    CHECK(text_in(s.read("b", "k", {.is_own = true})) == "new");
}

TEST_CASE("what an atomic read has returned survives the loss of one disk", "[copying]") {
    small_texts s({"a", "b"}, 2, {});
    s.run(seconds(3));
    s.isolate("b");
    CHECK(s.write("a", "k", "new", {.dw = 2}).result == outcome::timeout);
    s.heal();
    const read_options atomic{.repair = read_repair::none, .is_atomic = true};
    CHECK(text_in(s.read("a", "k", atomic)) == "new");
    s.wipe("a");
    s.start("a");
    s.run(seconds(3));
    CHECK(text_in(s.read("a", "k", atomic)) == "new");
}

TEST_CASE("a change during a slow sync is synced afterwards", "[replicated_map]") {
    three_nodes s;
    s.hold_syncs("a");
    s.write("a", "k", "old");
    s.run(seconds(2));
    s.write("a", "k", "new");
    s.run(seconds(2));
    s.hold_syncs("a", false);
    s.finish_sync("a");
    s.run(seconds(2));
    s.start("a");
    CHECK(s.at("a", "k") == s.at("b", "k"));
}

TEST_CASE("the status of a replica says what is so", "[replicated_map]") {
    SECTION("one that never compares has complete ranges") {
        const small_texts s({"a", "b", "c"});
        CHECK(s["a"].status().copies.complete == s["a"].status().copies.ranges);
    }
    SECTION("one that has left the ring has nothing to compare") {
        three_nodes s;
        s.call("a", [](auto& m, steady_time now, auto&) { m.compare_now(now); });
        s.view() = ring_view(ring_of({"b", "c"}), 3);
        s.tell_view();
        s.run(seconds(3));
        CHECK(s["a"].status().copies.to_compare == 0);
    }
    SECTION("a full disk is named") {
        three_nodes s;
        s.hold_syncs("a");
        s.write("a", "k", "v", {.dw = 2});
        s.finish_sync("a", coterie::unexpected(store_errc::no_space));
        CHECK(s["a"].status().copies.no_space == 1);
        CHECK(s["a"].status().copies.store_failures == 0);
    }
}
