// SPDX-License-Identifier: BSL-1.0

// Views of the ring: their codec, a change that is aborted, a node that starts with an old view, and the handoff
// after a change.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/ring_view_codec.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

/// A cluster with default options and one replica of each key, so that a key that is dropped once is lost.
struct growing_cluster : small_texts {
    static constexpr int key_count = 300;
    ring_view first_view = view();

    growing_cluster() : small_texts({"a", "b"}, 1, {}) {
        run(seconds(3));
        for (int i = 0; i < key_count; ++i) write("a", std::to_string(i), "v", {.dw = 1});
    }

    void begin_adding_c() {
        start("c");
        view().begin_change(ring_of({"a", "b", "c"}, 1));
        tell_view();
        run(seconds(5));
        REQUIRE(is_ready("c"));
    }
    void add_c() {
        begin_adding_c();
        view().end_change();
        tell_view();
        run(seconds(10));
        REQUIRE(stored() == key_count);
    }
    [[nodiscard]] std::size_t stored() const {
        return keys("a").size() + keys("b").size() + keys("c").size();
    }
    /// Returns how many keys a node reads with their value, and how many as absent.
    struct read_counts {
        int found = 0;
        int absent = 0;
    };
    read_counts read_all(const std::string& through) {
        read_counts counts;
        for (int i = 0; i < key_count; ++i) {
            const answer response = read(through, std::to_string(i));
            if (response.result != outcome::ok) continue;
            ++(response.value.has_value() ? counts.found : counts.absent);
        }
        return counts;
    }
};

}  // namespace

TEST_CASE("a view is decoded as it was encoded", "[ring_view]") {
    const auto ring = placement::hash_ring::make(
        {{.name = "a", .weight = 0.1, .zone = "east", .rack = "1"}, {.name = "b", .weight = 2}},
        {.copies = 5, .points = 7, .seed = 99});
    REQUIRE(ring.has_value());
    ring_view view(*ring, 41);
    CHECK(decode<ring_view>(encode(view)) == view);
    view.begin_change(ring_of({"a", "b", "c"}));
    const std::vector<std::byte> bytes = encode(view);
    const auto decoded = decode<ring_view>(bytes);
    REQUIRE(decoded.has_value());
    CHECK(*decoded == view);
    CHECK(decoded->settled() == 41);
    // The ring has only two nodes, and still knows how many replicas are wanted.
    CHECK(decoded->now().options().copies == 5);
    for (std::size_t size = 0; size < bytes.size(); ++size)
        CHECK(!decode<ring_view>(std::span(bytes).first(size)).has_value());
}

TEST_CASE("a few bytes of a view cannot claim a huge ring", "[ring_view]") {
    const auto ring = placement::hash_ring::make({{.name = "a", .weight = 10}}, {.points = 1000});
    REQUIRE(ring.has_value());
    const auto decoded = decode<ring_view>(encode(ring_view(*ring)), {.max_memory = 1 << 16});
    REQUIRE(!decoded.has_value());
    CHECK(decoded.error().code == decode_errc::memory_exceeded);
}

TEST_CASE("an aborted change leaves each key with its old replica", "[ring_view]") {
    growing_cluster s;
    s.begin_adding_c();
    CHECK(s.keys("c").size() > 0);
    s.view().abort_change();
    CHECK(s.view() == ring_view(s.first_view.now(), 3));
    s.tell_view();
    s.run(seconds(10));
    CHECK(s.keys("c").size() == 0);
    s.crash("c");
    CHECK(s.read_all("a").found == s.key_count);
}

TEST_CASE("a node that starts with an older view than its store's serves nothing", "[ring_view]") {
    const std::string name = GENERATE("a", "c");
    growing_cluster s;
    s.add_c();
    const std::size_t own_keys = s.keys(name).size();
    s.start(name, 0, s.first_view, {});
    s.run(seconds(20));
    CHECK(s[name].status().copies.needs_ring == 3);
    CHECK(s[name].status().copies.handed_over == 0);
    CHECK(s.keys(name).size() == own_keys);
    CHECK(s.read_all(name).absent == 0);
    CHECK(s.read_all("b").absent == 0);

    SECTION("until it is told the view") { s.tell_view({name}); }
    SECTION("until it starts with the view") { s.start(name); }
    s.run(seconds(1));
    CHECK(s[name].status().copies.needs_ring == 0);
    CHECK(s.read_all(name).found == s.key_count);
}

TEST_CASE("a node cannot go back to the view before a change that is in progress", "[ring_view]") {
    growing_cluster s;
    s.begin_adding_c();
    s.start("a", 0, s.first_view, {});
    // Such a write would not reach the new replica, which has copied its keys already.
    for (int i = 0; i < 20; ++i)
        CHECK(s.write("a", std::to_string(i), "new").result != outcome::ok);
}

TEST_CASE("a cluster may number its ring anew", "[ring_view]") {
    growing_cluster s;
    s.add_c();
    s.view() = ring_view(s.view().now());
    for (const char* name : {"a", "b", "c"}) s.start(name);
    s.run(seconds(3));
    CHECK(s.read_all("a").found == s.key_count);
}

TEST_CASE("two nodes with different views never both drop a key", "[ring_view]") {
    growing_cluster s;
    s.add_c();
    // A mark of 0.2.0 does not have the number of the view.
    CHECK(s.disk("c").set_mark((std::uint64_t{1} << 62) + 12'345).has_value());
    const std::size_t own_keys = s.keys("c").size();
    s.start("c", 0, s.first_view, {});
    s.run(seconds(20));
    CHECK(s.keys("c").size() == own_keys);
    CHECK(s["c"].status().copies.handed_over <= own_keys);
}

TEST_CASE("a handoff has many keys in flight", "[ring_view]") {
    growing_cluster s;
    s.begin_adding_c();
    s.view().end_change();
    s.tell_view();
    const auto is_request = [](const small_texts::letter& l) { return l.to == "c"; };
    const auto is_response = [](const small_texts::letter& l) { return l.from == "c"; };
    s.hold_back(is_request);
    s.run(seconds(1));
    REQUIRE(s.stored() > s.key_count + 50);
    int round_trips = 0;
    for (; s.stored() > s.key_count && round_trips < 100; ++round_trips) {
        s.release();
        s.hold_back(is_response);
        s.run(milliseconds(20));
        s.release();
        s.hold_back(is_request);
        s.run(milliseconds(20));
    }
    CHECK(s.stored() == s.key_count);
    CHECK(round_trips <= 5);
}

TEST_CASE("a node that does not respond is sent one hint at a time", "[ring_view]") {
    small_texts s({"a", "b"}, 1, {});
    s.run(seconds(3));
    s.isolate("b");
    s.notice();
    for (int i = 0; i < 200; ++i) s.write("a", std::to_string(i), "v", {.is_sloppy = true});
    s.heal();
    int sent = 0;
    s.lose_if([&](const small_texts::letter& l) {
        sent += std::holds_alternative<write_request<std::string, text>>(l.what.what) ? 1 : 0;
        return true;
    });
    s.run(seconds(50));
    CHECK(sent >= 9);
    CHECK(sent <= 11);  // One attempt in each hint_retry of 5 s.
}
