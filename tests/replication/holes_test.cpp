// SPDX-License-Identifier: BSL-1.0

// Orders of events in which a replicated store could lose or miss something. Each test names one.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replica.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using namespace std::chrono_literals;

namespace {

using names = std::vector<std::string>;

const names four{"a", "b", "c", "d"};
const names six{"a", "b", "c", "d", "e", "f"};

/// Keys that all nodes but one have.
template <class Store>
names keys_without(const Store& s, const std::string& node, std::size_t count) {
    names keys;
    for (int i = 0; keys.size() < count; ++i) {
        std::string key = "k" + std::to_string(i);
        if (std::ranges::count(s.replicas(key), node) == 0) keys.push_back(std::move(key));
    }
    std::ranges::sort(keys, {}, [](const std::string& k) { return Store::token_of(k); });
    return keys;
}

template <class Store>
std::size_t copies(const Store& s, const names& nodes, const std::string& key) {
    return static_cast<std::size_t>(std::ranges::count_if(nodes, [&](const std::string& name) {
        return s.at(name, key) != decltype(s.at(name, key))();
    }));
}

bool has(const names& all, const std::string& one) { return std::ranges::count(all, one) > 0; }

replicated_map_options with_pages() {
    auto options = map_cluster<text>::plain();
    options.copies.page_interval = 200ms;
    return options;
}

/// Some nodes are replicas now, and others will be.
template <class Store>
void begin_with(Store& s, const names& replicas) {
    s.view() = ring_view(ring_of(replicas));
    s.tell_view();
}

}  // namespace

// --- acknowledged data ---------------------------------------------------------------------------------

TEST_CASE("a replica that lost an update does not reuse its name", "[replicated_map]") {
    map_cluster<texts> s({"a", "b", "c"});
    s.write("a", "cart", {.value = "apples"});
    s.hold_syncs("a");
    (void)s.begin_write("a", "cart", {.value = "pears"});
    s.settle();
    s.read("b", "cart", {.r = 3});  // it is seen, and repaired, before it is durable
    s.crash("a");
    s.hold_syncs("a", false);
    s.start("a");
    CHECK(s.write("a", "cart", {.value = "plums"}, {.w = 3, .dw = 3}).result == outcome::ok);
    for (const char* name : {"a", "b", "c"}) CHECK(has(s.at(name, "cart").values(), "plums"));
}

TEST_CASE("a replica that was restarted takes no answer to its earlier life", "[replicated_map]") {
    map_cluster<text> s(four);
    const names keys = keys_without(s, "d", 2);
    std::optional<map_cluster<text>::letter> late;
    s.lose_if([&](const auto& l) {
        if (l.from != "a" || l.to != "d" || late.has_value()) return false;
        late = l;
        return true;
    });
    const auto write = [&](const std::string& key) {
        s.isolate("a");
        s.notice();
        CHECK(s.write("b", key, "v", {.w = 3, .dw = 3, .is_sloppy = true}).result == outcome::ok);
    };
    write(keys[0]);
    s.heal();
    s.run(1s);
    REQUIRE(late.has_value());  // "a" has the first key
    s.crash("d");
    s.start("d");
    write(keys[1]);
    s.run(1s);  // the second one is on its way, and gets lost
    s.heal();
    s.deliver(*late);
    s.settle();
    CHECK(copies(s, four, keys[1]) == 3);
}

TEST_CASE("a write that began before the ring changed needs the new replicas", "[replicated_map]") {
    map_cluster<texts> s(six);
    begin_with(s, {"a", "b", "c"});
    const auto id = s.begin_write("a", "k", {.value = "v"});
    const auto first = s.mail().front();
    s.mail().pop_front();
    s.deliver(first);  // one replica has made the update
    s.view().begin_change(ring_of({"d", "e", "f"}));
    s.tell_view();
    s.view().end_change();
    s.tell_view();
    const auto written = s.wait_for(id);
    CHECK((written.result != outcome::ok || s.read("e", "k").value.values().size() == 1));
}

TEST_CASE("a node keeps what it got as a replica before it knows that it is one",
          "[replicated_map]") {
    map_cluster<text> s(six, 3, with_pages());
    begin_with(s, {"a", "b", "c"});
    s.view().begin_change(ring_of({"d", "e", "f"}));
    s.tell_view({"a", "b", "c"});
    CHECK(s.write("a", "k", "v", {.w = 3}).result == outcome::ok);
    CHECK(copies(s, six, "k") == 6);
    s.run(10s);
    CHECK(copies(s, six, "k") == 6);
}

TEST_CASE("what is held for a node that left the ring goes to who came for it",
          "[replicated_map]") {
    const names before{"a", "b", "c"}, after{"b", "c", "e"};
    map_cluster<text> s({"a", "b", "c", "e"}, 1, with_pages());
    const auto old_ring = ring_of(before, 1), new_ring = ring_of(after, 1);
    std::string key;
    for (int i = 0; key.empty(); ++i) {
        const std::string k = "k" + std::to_string(i);
        const placement::hash_token token(s.token_of(k));
        if (old_ring.nodes()[old_ring.owner(token)].name == "a" &&
            new_ring.nodes()[new_ring.owner(token)].name == "e")
            key = k;
    }
    s.view() = ring_view(old_ring);
    s.tell_view();
    s.isolate("a");
    s.notice();
    CHECK(s.write("b", key, "v", {.w = 1, .dw = 1, .is_sloppy = true}).result == outcome::ok);
    s.crash("a");  // for good
    s.view().begin_change(new_ring);
    s.tell_view();
    s.run(10s);
    s.view().end_change();
    s.tell_view();
    s.run(10s);
    CHECK(copies(s, {"e"}, key) == 1);
}

TEST_CASE("a key is forgotten when all who need it have it, however little room there is for hints",
          "[replicated_map]") {
    auto options = with_pages();
    options.copies.max_hint_bytes = 150;
    map_cluster<text> s(six, 3, options);
    const names r = s.replicas("k");
    for (const std::string& name : r) s.isolate(name);
    s.notice();
    const std::string other = *std::ranges::find_if(six, [&](const auto& n) { return !has(r, n); });
    const std::string value(80, 'v');
    CHECK(s.write(other, "k", value, {.w = 3, .dw = 3, .is_sloppy = true}).result == outcome::ok);
    for (const std::string& name : six) {
        if (has(r, name)) continue;
        s.crash(name);
        s.start(name);
    }
    s.heal();
    s.notice();
    s.run(20s);
    CHECK(copies(s, six, "k") >= 3);
}

TEST_CASE("a node that has no room for a hint does not say that it stands in", "[replicated_map]") {
    auto options = map_cluster<text>::plain();
    options.copies.max_hint_bytes = 150;
    map_cluster<text> s(four, 3, options);
    const names keys = keys_without(s, "d", 2);
    s.isolate("a");
    s.notice();
    const std::string value(80, 'v');
    CHECK(s.write("b", keys[0], value, {.w = 3, .is_sloppy = true}).result == outcome::ok);
    CHECK(s.write("b", keys[1], value, {.w = 3, .is_sloppy = true}).result == outcome::partial);
}

TEST_CASE("a hint stays when the value has changed on its way", "[replicated_map]") {
    map_cluster<text> s(four);
    const std::string key = keys_without(s, "d", 1)[0];
    std::optional<map_cluster<text>::letter> late;
    s.lose_if([&](const auto& l) {
        if (l.from != "a" || l.to != "d" || late.has_value()) return false;
        late = l;
        return true;
    });
    const auto write = [&](const char* value) {
        s.isolate("a");
        s.notice();
        CHECK(s.write("b", key, value, {.w = 3, .is_sloppy = true}).result == outcome::ok);
        s.heal();
    };
    write("one");
    s.run(1s);
    REQUIRE(late.has_value());
    write("two");
    s.deliver(*late);
    s.run(20s);
    CHECK(s.at("a", key).value_or("nothing") == "two");
}

// A value that nobody has changed for longer than the grace is erased by a node that is no replica any more, instead of being
// handed over. Only what was held for others can be older than a deletion; `stored` should say which keys are.
TEST_CASE("old values survive a change of the ring", "[replicated_map]") {
    auto options = with_pages();
    options.copies.grace = 10s;
    map_cluster<text> s(six, 3, options);
    begin_with(s, {"a", "b", "c"});
    s.write("a", "k", "v", {.w = 3, .dw = 3});
    s.run(20s);
    s.view().begin_change(ring_of({"d", "e", "f"}));
    s.tell_view();
    s.view().end_change();
    s.tell_view();
    s.run(20s);
    CHECK(copies(s, six, "k") >= 3);
}

TEST_CASE("an update that a disk may have kept is not made again elsewhere", "[replicated_map]") {
    map_cluster<texts> s({"a", "b", "c"});
    s.hold_syncs("a");
    const auto id = s.begin_write("a", "cart", {.value = "apples"});
    s.settle();
    s.finish_sync("a", std::unexpected(store_errc::failed));
    (void)s.wait_for(id);
    CHECK(s.read("b", "cart", {.r = 3}).value.values().size() == 1);
}

TEST_CASE("a replica that refuses a write after it has succeeded gets it later",
          "[replicated_map]") {
    map_cluster<text> s(four);
    const std::string key = keys_without(s, "d", 1)[0];
    const names r = s.replicas(key);
    s.fail_if(r[2], [](const auto&) { return store_errc::no_space; });
    CHECK(s.write(r[0], key, "v", {.w = 1}).result == outcome::ok);
    CHECK(copies(s, {r[2]}, key) == 0);
    s.fail_if(r[2], {});
    s.run(20s);
    CHECK(copies(s, {r[2]}, key) == 1);
}

TEST_CASE("an update that comes twice is made once", "[replicated_map]") {
    map_cluster<texts> s({"a", "b", "c"});
    const auto id = s.begin_write("a", "cart", {.value = "apples"});
    const auto letter = s.mail().front();
    s.deliver(letter);
    s.settle();
    CHECK(s.wait_for(id).result == outcome::ok);
    CHECK(s.read("b", "cart", {.r = 3}).value.values().size() == 1);
}

// "a" is 300 ms ahead, as its clock may be. The second write begins after the first one has ended, and still loses. Somebody who wants
// a register needs a first round trip: a quorum tells its latest times, and the write is stamped later than these.
TEST_CASE("a write is later than one that had ended before", "[replicated_map]") {
    map_cluster<text> s(four);
    const std::string key = keys_without(s, "d", 1)[0];
    s.shift_clock("a", 300ms);
    CHECK(s.write("a", key, "one", {.w = 3, .is_atomic = true}).result == outcome::ok);
    CHECK(s.write("d", key, "two", {.w = 3, .is_atomic = true}).result == outcome::ok);
    CHECK(s.read("d", key).value.value_or("nothing") == "two");
}

// The clock of a node that stands in steps ahead by more than the grace, and the only copy is erased. `forgotten_before` should not
// go on faster than the steady clock since the start, or a node should erase only what a replica has taken.
TEST_CASE("a clock that steps ahead erases nothing", "[replicated_map]") {
    map_cluster<text> s(four);
    const std::string key = keys_without(s, "d", 1)[0];
    for (const char* name : {"a", "b", "c"}) s.isolate(name);
    s.notice();
    CHECK(s.write("d", key, "v", {.w = 1, .dw = 1, .is_sloppy = true}).result == outcome::ok);
    s.shift_clock("d", 264h);
    s.run(10s);
    s.shift_clock("d", 0s);
    CHECK(copies(s, four, key) == 1);
}

// --- reads ---------------------------------------------------------------------------------------------

// A replica answers reads with what is not on its disk yet. When it crashes, a later read sees less, though all writes ask for DW =
// W. An atomic read should count replicas that have the value on disk: `state_answer` should say so, and a write-back ask for it.
TEST_CASE("an atomic read is not undone by the crash of one replica", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.write("a", "k", "old", {.w = 3, .dw = 3});
    for (const char* name : {"a", "b", "c"}) s.hold_syncs(name);
    s.lose_if([](const auto& l) { return l.to == "c" && l.from == "a"; });
    (void)s.begin_write("a", "k", "new", {.w = 2, .dw = 2});
    s.settle();
    const auto first = s.read("a", "k", {.r = 2, .is_atomic = true});
    s.crash("a");
    s.lose_if({});
    s.start("a");
    s.isolate("b");
    s.notice();
    const auto second = s.read("c", "k", {.r = 2});
    CHECK((first.result != outcome::ok || *first.value.get_if() == *second.value.get_if()));
}

TEST_CASE("a reader that is two rings behind a writer is refused", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c", "d", "e", "f", "g"});
    begin_with(s, {"a", "b", "c"});
    s.view().begin_change(ring_of({"d", "e", "f"}));
    s.tell_view(six);
    s.view().end_change();
    s.tell_view({"d", "e", "f"});
    CHECK(s.write("d", "k", "v").result == outcome::ok);
    const auto read = s.read("g", "k");
    CHECK((read.result != outcome::ok || read.value.has_value()));
}

TEST_CASE("a read by fingerprints goes on when who should send the value refuses",
          "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.write("a", "k", "v");
    const auto id = s.begin_read("a", "k", {.r = 2, .by_fingerprint = true});
    auto asked = s.mail().front();
    s.mail().pop_front();
    std::swap(asked.from, asked.to);
    asked.what.what = refusal_answer{refusal::overloaded};
    s.deliver(asked);
    s.settle();
    REQUIRE(s.answer_to(id).has_value());
    CHECK(s.answer_to(id)->value.value_or("nothing") == "v");
}

// All replicas have forgotten the deletion, so none has what the client has seen, and its reads fail until somebody writes the key.
// When all replicas have answered, and what was seen is older than the grace, the read should succeed.
TEST_CASE("who has seen a deletion can read after it is forgotten", "[replicated_map]") {
    auto options = with_pages();
    options.copies.grace = 10s;
    map_cluster<text> s({"a", "b", "c"}, 3, options);
    s.write("a", "k", "v");
    const auto seen = s.write("a", "k", std::nullopt).value;
    s.run(30s);
    const auto id = s.call("a", [&](auto& n, steady_time now, auto& out) {
        return n.read_since("k", seen, {}, now, out);
    });
    CHECK(s.wait_for(id).result == outcome::ok);
}

// --- requests and levels -------------------------------------------------------------------------------

TEST_CASE("a write-back that cannot succeed ends its request once", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.write("a", "k", "v");
    s.isolate("b");
    s.isolate("c");
    s.notice();
    CHECK(s.read("a", "k", {.r = 1, .repair = read_repair::none, .is_atomic = true}).result ==
          outcome::partial);
    const auto one = s.begin_read("a", "k", {.r = 1});
    const auto two = s.begin_read("a", "k", {.r = 1});
    s.settle();
    CHECK(s.answer_to(one).has_value());
    CHECK(s.answer_to(two).has_value());
}

TEST_CASE("there may be more zones than a level can tell apart", "[replicated_map]") {
    names nodes;
    for (int i = 0; i < 12; ++i) nodes.push_back("zone" + std::to_string(i) + "/node");
    map_cluster<text> s(nodes);
    for (int i = 0; i < 20; ++i) {
        const std::string key = "k" + std::to_string(i);
        const auto id = s.begin_write(nodes[0], key, "v");
        s.settle();
        REQUIRE(id.has_value());
        CHECK(s.answer_to(id)->result == outcome::ok);
    }
}

TEST_CASE("a node outside the ring has no local replicas", "[replicated_map]") {
    map_cluster<text> s({"x/1", "x/2", "x/3", "y/1", "y/2", "y/3"}, 3);
    begin_with(s, {"x/1", "x/2", "x/3", "y/1", "y/2"});
    CHECK(s.begin_write("x/1", "k", "v", {.level = quorum::consistency_level::local_one})
              .has_value());
    CHECK(!s.begin_write("y/3", "k", "v", {.level = quorum::consistency_level::local_one})
               .has_value());
}

// --- what must not stop, and what must have an end -----------------------------------------------------

TEST_CASE("one key that cannot be handed over does not hold back the others", "[replicated_map]") {
    map_cluster<text> s(four);
    const names keys = keys_without(s, "d", 3);
    s.isolate("a");
    s.notice();
    for (const std::string& key : keys)
        CHECK(s.write("b", key, "v", {.w = 3, .is_sloppy = true}).result == outcome::ok);
    s.heal();
    s.lose_if([&](const auto& l) {
        const auto* w = std::get_if<write_request<std::string, text>>(&l.what.what);
        return w != nullptr && w->key == keys[0];
    });
    s.run(60s);
    CHECK(copies(s, {"a"}, keys[1]) == 1);
    CHECK(copies(s, {"a"}, keys[2]) == 1);
    s.lose_if({});
    s.run(60s);
    CHECK(copies(s, {"a"}, keys[0]) == 1);
}

namespace {

using copy = replica<std::string, text>;
constexpr steady_time start{1h};

copy make_copy(const replica_options& options) {
    return copy({.name = "d", .boot = 1, .token_of = map_cluster<text>::token_of},
                ring_view(ring_of({"a", "b", "c"})), options);
}

}  // namespace

TEST_CASE("a replica goes on through its keys after the store has failed", "[replicated_map]") {
    copy d = make_copy({});
    copy::output out;
    d.start(start, out);
    d.tick(start, out);
    REQUIRE(out.events.size() == 2);
    store_result<std::string, text> result;
    d.done(result, start, out);  // there is no mark
    result.outcome = std::unexpected(store_errc::failed);
    d.done(result, start, out);
    CHECK(d.next_deadline().has_value());
}

TEST_CASE("a replica does not ask for the time again while its store is busy", "[replicated_map]") {
    copy d = make_copy({.max_waiting = 1, .page_interval = 0ns});
    copy::output out;
    text value;
    value.apply("v", {});
    (void)d.receive(
        "a",
        {.request = 1, .ring = 1, .what = write_request<std::string, text>{"k", value, {}, "b"}},
        start, out);
    store_result<std::string, text> result;
    d.done(result, start, out);
    CHECK(d.next_deadline() == start);
    (void)d.receive("a", {.request = 2, .ring = 1, .what = read_request<std::string>{"k"}}, start,
                    out);
    d.tick(start, out);
    CHECK(d.next_deadline() != start);
}

TEST_CASE("answers that wait for a disk are bounded", "[replicated_map]") {
    auto options = map_cluster<text>::plain();
    options.copies.max_waiting = 8;
    map_cluster<text> s({"a"}, 1, options);
    s.hold_syncs("a");
    for (int i = 0; i < 100; ++i) {
        (void)s.begin_write("a", "k", "v", {.w = 1, .dw = 1});
        s.settle();
    }
    CHECK(s["a"].status().copies.unsynced <= 8);
    CHECK(s.read("a", "k").result == outcome::ok);  // reads go on
}

TEST_CASE("a ring that comes late does not replace a newer one", "[replicated_map]") {
    copy d = make_copy({});
    ring_view first(ring_of({"a", "b", "c"})), second = first;
    second.begin_change(ring_of({"b", "c", "d"}));
    d.set_ring(second);
    d.set_ring(first);
    CHECK(d.status().ring == 2);
}

TEST_CASE("a replica compares its keys although it could not read its mark", "[replicated_map]") {
    copy d = make_copy({.page_interval = 0ns});
    copy::output out;
    d.start(start, out);
    store_result<std::string, text> result{.outcome = std::unexpected(store_errc::failed)};
    d.done(result, start, out);
    result.outcome = {};
    d.done(result, start, out);  // there are no keys
    CHECK(d.next_deadline().has_value());
}

TEST_CASE("a replica sends keys again after its store has failed", "[replicated_map]") {
    copy d = make_copy({.compare_interval = 0ns, .page_interval = 0ns});
    copy::output out;
    store_result<std::string, text> result{.outcome = std::unexpected(store_errc::failed)};
    for (std::uint64_t i = 0; i < 100; ++i) {
        out.events.clear();
        (void)d.receive(
            "a",
            {.request = copy::message::replica_request | i, .ring = 1, .what = fetch_request{{5}}},
            start, out);
        REQUIRE(out.events.size() == 1);
        d.done(result, start, out);
    }
}

TEST_CASE("a replica says that it is ready although a sync has failed", "[replicated_map]") {
    auto options = with_pages();
    options.copies.compare_interval = 1s;
    map_cluster<text> s({"a", "b", "c"}, 3, options);
    s.run(1s);
    s.write("a", "k", "v", {.w = 3});
    s.view().begin_change(ring_of({"a", "b", "d"}));
    s.start("d");
    s.tell_view();
    s.hold_syncs("d");
    s.run(10s);
    CHECK(!s.is_ready("d"));
    s.hold_syncs("d", false);
    s.finish_sync("d", std::unexpected(store_errc::failed));
    s.run(10s);
    CHECK(s.is_ready("d"));
}
