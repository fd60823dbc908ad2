// SPDX-License-Identifier: BSL-1.0

// Orders of events after which a replica could take itself for complete though it is not, or copy for ever. Each test names one.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/replica.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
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
using letter = small_texts::letter;
using put = write_request<std::string, text>;

replicated_map_options comparing() {
    replicated_map_options options = small_texts::plain();
    options.copies.compare_interval = 1s;
    options.copies.page_interval = 10ms;
    return options;
}

template <class What>
bool is(const letter& l) {
    return std::holds_alternative<What>(l.what.what);
}

bool has_all(const small_texts& s, const std::string& node) {
    const replica_status now = s[node].status().copies;
    return now.complete == now.ranges;
}

/// Waits until a node says that it has all, or for some seconds.
void wait_for(small_texts& s, const std::string& node) {
    for (int i = 0; i < 500 && !has_all(s, node); ++i) s.run(10ms);
}

/// A read that has succeeded knows of the key.
bool is_seen(const small_texts::answer& a) {
    return a.result != outcome::ok || a.value.has_value();
}

/// "a" and "b" have a key that "c" has missed. "b" gets a new disk, and asks "a" what it lacks. Its second question is held back
/// while `meanwhile` runs.
template <class F>
void compare_while(small_texts& s, F&& meanwhile) {
    s.run(5s);
    const auto is_of_c = [](const letter& l) {
        return is<range_comparison>(l) && l.from == "c" && l.to == "a";
    };
    s.lose_if([=](const letter& l) { return is_of_c(l) || (l.to == "c" && is<put>(l)); });
    CHECK(s.write("a", "k", "v", {.w = 2, .dw = 2}).result == outcome::ok);
    s.wipe("b");
    s.start("b");
    s.lose_if(is_of_c);
    CHECK(s.write("a", "other", "v", {.w = 3}).result == outcome::ok);
    int questions = 0;
    s.hold_back([&](const letter& l) {
        const auto* c = std::get_if<range_comparison>(&l.what.what);
        return c != nullptr && l.from == "b" && l.to == "a" && !c->part.is_answer &&
               ++questions > 1;
    });
    s.run(1ms);
    REQUIRE(questions == 2);
    meanwhile();
    s.release();
    wait_for(s, "b");
    REQUIRE(has_all(s, "b"));
    s.isolate("a");
    s.notice();
}

using copy = replica<std::string, text>;
constexpr steady_time start{1h};

copy make_copy(const replica_options& options = {}) {
    return copy({.name = "a", .boot = 1, .token_of = small_texts::token_of},
                ring_view(ring_of({"a", "b", "c"})), options);
}

}  // namespace

// --- comparisons ---------------------------------------------------------------------------------------

TEST_CASE("a key that is written while it is compared is copied", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    compare_while(s, [&] {
        s.lose_if([](const letter& l) {
            return l.from != l.to &&
                   (is<put>(l) || (is<range_comparison>(l) && l.from == "c" && l.to == "a"));
        });
        (void)s.begin_write("a", "k", "newer");  // nobody else gets it
        s.settle();
    });
    CHECK(is_seen(s.read("b", "k", {.r = 2})));
}

TEST_CASE("a key is copied while many others are written", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    compare_while(s, [&] {
        for (int i = 0; i < 600; ++i) (void)s.write("a", "key " + std::to_string(i), "v");
    });
    CHECK(is_seen(s.read("b", "k", {.r = 2})));
}

TEST_CASE("a replica whose peer loses its disk before it sends its keys is not complete",
          "[copying]") {
    auto options = comparing();
    options.copies.least_w = 3;
    small_texts s({"a", "b", "c"}, 3, options);
    s.run(5s);
    CHECK(s.write("a", "k", "v", {.w = 3, .dw = 3}).result == outcome::ok);
    s.wipe("b");
    s.start("b");
    s.lose_if([](const letter& l) { return l.from == "c" || l.to == "c"; });
    s.hold_back([](const letter& l) { return is<fetch_request>(l); });
    s.run(1ms);
    s.wipe("a");
    s.start("a");
    s.release();
    s.run(1ms);
    CHECK(is_seen(s.read("b", "k", {.r = 1})));
}

TEST_CASE("keys that move between replicas are found", "[copying]") {
    auto options = comparing();
    options.copies.least_w = 3;
    small_texts s({"a", "b", "c"}, 3, options);
    s.run(10s);
    CHECK(s.write("a", "k", "v", {.w = 3, .dw = 3}).result == outcome::ok);
    s.wipe("a");
    s.wipe("c");
    s.part({{"a", "c"}, {"b"}});
    s.start("a");
    s.start("c");
    s.run(100ms);  // "c" finds nothing at "a"
    s.part({{"a", "b"}, {"c"}});
    s.run(30s);
    REQUIRE(has_all(s, "a"));
    s.wipe("b");
    s.part({{"b", "c"}, {"a"}});
    s.start("b");
    s.run(30s);  // and nothing at "b"
    CHECK(is_seen(s.read("c", "k", {.r = 1})));
}

TEST_CASE("what a replica without its keys has says nothing of their age", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(5s);
    s.write("a", "k", "old", {.w = 3, .dw = 3});
    s.isolate("c");
    s.write("a", "k", "new", {.w = 2, .dw = 2});
    s.wipe("a");
    s.crash("b");
    s.heal();
    s.start("a");
    s.run(3s);
    for (int i = 0; i < 50; ++i) {
        s.run(500ms);
        const auto read = s.read("c", "k", {.max_age = 2s});
        CHECK((read.result != outcome::ok || *read.value.get_if() == "new"));
    }
}

// An operation may wait for the store while a comparison is answered.
TEST_CASE("a comparison tells of all writes that were taken before it", "[copying]") {
    copy a = make_copy();
    copy::output out;
    store_result<std::string, text> result;
    a.start(start, out);
    a.done(result, start, out);  // it has no mark
    a.done(result, start, out);  // and no keys
    // Its peers confirm its clock.
    const auto wall = static_cast<std::uint64_t>(system_clock().now().time_since_epoch() / 1ms);
    for (auto& probe : std::exchange(out.messages, {})) {
        probe.message.what = clock_answer{.wall = wall};
        REQUIRE(a.receive(probe.to, probe.message, start, out).has_value());
    }
    text value;
    value.apply("v", {});
    (void)a.receive("b", {.request = 1, .ring = 1, .what = put{"k", value, {.applied = true}, {}}},
                    start, out);
    ring_view next(ring_of({"a", "b", "c"}));
    next.begin_change(ring_of({"b", "c", "d"}));
    a.set_ring(next);
    out.clear();
    range_reconciler<8> d(1, hash_key{});
    range_reconciler<8>::output asked;
    (void)d.reconcile("a", 0, std::numeric_limits<std::uint64_t>::max(), start, asked);
    (void)a.receive("d",
                    {.request = copy::message::replica_request,
                     .ring = 2,
                     .what = range_comparison{asked.messages[0].message}},
                    start, out);
    CHECK(out.messages.empty());
    result.after = 7;
    a.done(result, start, out);
    for (int i = 0; i < 3 && out.messages.size() < 2; ++i) a.done(result, start, out);
    REQUIRE(out.messages.size() == 2);
    const auto* answer = std::get_if<range_comparison>(&out.messages[1].message.what);
    REQUIRE(answer != nullptr);
    CHECK(!answer->part.records.empty());
}

TEST_CASE("all keys of one token are copied", "[copying]") {
    copy a = make_copy();
    copy::output out;
    (void)a.receive(
        "b", {.request = copy::message::replica_request | 1, .ring = 1, .what = fetch_request{{7}}},
        start, out);
    memory_store<std::string, text> store;
    stored<text> value;
    value.value.apply("v", {});
    for (int i = 0; i < 5000; ++i) (void)store.put(7, std::to_string(i), value);
    store_result<std::string, text> result;
    carry_out(store, std::get<copy::operation>(out.events.at(0).event), hash_key{}, result);
    a.done(result, start, out);
    REQUIRE(out.messages.size() == 1);
    const auto& sent = std::get<fetch_answer<std::string, text>>(out.messages[0].message.what);
    CHECK(sent.entries.size() == 5000);
}

// --- the ring ------------------------------------------------------------------------------------------

TEST_CASE("a node that was a ring of its own copies the keys of the ring that it joins",
          "[copying]") {
    small_texts s({"a", "b"}, 3, comparing());
    s.view() = ring_view(ring_of({"b"}));
    s.tell_view({"b"});
    s.run(1s);
    s.view() = ring_view(ring_of({"a"}));
    s.tell_view({"a"});
    s.run(1s);
    s.isolate("b");
    s.view().begin_change(ring_of({"a", "b"}));
    s.tell_view();
    s.run(1s);
    CHECK(!s.is_ready("b"));
    s.heal();
    s.run(5s);
    CHECK(s.is_ready("b"));
}

TEST_CASE("a node that leaves the ring and comes back copies what it has missed", "[copying]") {
    small_texts s({"a", "b", "c", "d"}, 3, comparing());
    s.view() = ring_view(ring_of({"a", "b", "c"}));
    s.tell_view();
    s.run(1s);
    s.view().begin_change(ring_of({"b", "c", "d"}));
    s.tell_view();
    s.run(5s);
    REQUIRE(s.is_ready("d"));
    s.view().end_change();
    s.tell_view({"b", "c", "d"});
    s.isolate("a");
    s.lose_if([](const letter& l) { return l.to == "b" && is<put>(l); });
    CHECK(s.write("c", "k", "v", {.w = 2, .dw = 2}).result == outcome::ok);
    s.lose_if({});
    s.view().begin_change(ring_of({"a", "b", "c"}));
    s.tell_view();  // "a" hears of two steps at once
    s.run(100ms);
    CHECK(!s.is_ready("a"));
}

TEST_CASE("a replica that is behind by a ring does not take itself for complete", "[copying]") {
    small_texts s({"a", "b", "c", "d"}, 3, comparing());
    s.view() = ring_view(ring_of({"a", "b", "c"}));
    s.tell_view();
    s.run(1s);
    s.view().begin_change(ring_of({"a", "b", "d"}));
    s.tell_view();
    s.run(5s);
    REQUIRE(s.is_ready("d"));
    const ring_view before = s.view();
    s.view().end_change();
    s.tell_view();
    const ring_view after = s.view();
    s.lose_if([](const letter& l) { return l.to == "b" && is<put>(l); });
    CHECK(s.write("a", "k", "v", {.w = 2, .dw = 2}).result == outcome::ok);
    s.isolate("d");
    s.lose_if({});
    s.wipe("a");
    s.view() = before;
    s.start("a");
    s.run(5s);
    s.view() = after;
    s.tell_view({"a"});
    s.notice();
    CHECK(is_seen(s.read("a", "k", {.r = 2})));
}

TEST_CASE("a dead node is replaced by another one", "[copying]") {
    small_texts s({"a", "b", "c", "d", "e", "f"}, 3, comparing());
    s.view() = ring_view(ring_of({"a", "b", "c", "d", "e"}));
    s.tell_view();
    s.run(10s);
    for (int i = 0; i < 50; ++i) s.write("a", "key " + std::to_string(i), "v");
    s.crash("e");
    s.view().begin_change(ring_of({"a", "b", "c", "d", "f"}));
    s.tell_view();
    for (int i = 0; i < 600 && !s.is_ready("f"); ++i) s.run(1s);
    for (const char* name : {"a", "b", "c", "d", "f"}) CHECK(s.is_ready(name));
}

TEST_CASE("a cluster grows from one node to three", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.view() = ring_view(ring_of({"a"}));
    s.tell_view();
    s.run(1s);
    for (int i = 0; i < 50; ++i)
        CHECK(s.write("a", "key " + std::to_string(i), "v", {.dw = 1}).result == outcome::ok);
    s.view().begin_change(ring_of({"a", "b", "c"}));
    s.tell_view();
    s.run(5s);
    for (const char* name : {"a", "b", "c"}) REQUIRE(s.is_ready(name));
    s.view().end_change();
    s.tell_view();
    s.isolate("a");
    for (int i = 0; i < 50; ++i) CHECK(s.read("b", "key " + std::to_string(i)).value.has_value());
}

TEST_CASE("a key that was held for others is on their disks before it is forgotten", "[copying]") {
    auto options = small_texts::plain();
    options.copies.page_interval = 200ms;
    small_texts s({"a", "b"}, 1, options);
    const std::string key = s.replicas("k")[0] == "a" ? "k" : [&] {
        for (int i = 0;; ++i)
            if (s.replicas(std::to_string(i))[0] == "a") return std::to_string(i);
    }();
    s.isolate("a");
    s.notice();
    CHECK(s.write("b", key, "v", {.w = 1, .dw = 1, .is_sloppy = true}).result == outcome::ok);
    s.crash("b");
    s.start("b");  // now it finds out by going through its keys for whom they are
    s.heal();
    s.call("a", [&](auto& n, steady_time now,
                    auto& out) {  // a repair brings the value, not to the disk
        (void)n.receive("b", {.request = 1, .ring = 1, .what = put{key, s.at("b", key), {}, {}}},
                        now, out);
    });
    s.hold_syncs("a");
    s.run(20s);
    s.crash("a");
    s.hold_syncs("a", false);
    s.start("a");
    s.run(20s);
    CHECK((s.at("a", key) != text() || s.at("b", key) != text()));
}

TEST_CASE("a new disk is not trusted where the first ring has the number 0", "[copying]") {
    const names all{"a", "b", "c"};
    small_texts s(all, 3, comparing());
    s.view() = ring_view(ring_of(all), 0);
    for (const std::string& n : all) s.wipe(n);
    for (const std::string& n : all) s.start(n);
    s.run(5s);
    s.lose_if([](const letter& l) { return l.to == "c" && is<put>(l); });
    CHECK(s.write("a", "k", "v", {.w = 2, .dw = 2}).result == outcome::ok);
    s.wipe("b");
    s.start("b");
    s.isolate("a");
    s.notice();
    CHECK(is_seen(s.read("b", "k", {.r = 2})));
}

TEST_CASE("a ring shrinks", "[copying]") {
    const auto shrink = [](const names& before, const names& after, unsigned w) {
        small_texts s(before, 5, comparing());
        s.run(10s);
        // Only the last ones have it.
        s.lose_if([&](const letter& l) {
            return is<put>(l) && std::ranges::find(before, l.to) - before.begin() <
                                     static_cast<std::ptrdiff_t>(before.size() - w);
        });
        CHECK(s.write(before.back(), "k", "v", {.w = w, .dw = w}).result == outcome::ok);
        s.view().begin_change(ring_of(after));
        s.tell_view();
        for (int i = 0; i < 5000; ++i) {
            if (std::ranges::all_of(after, [&](auto& n) { return s.is_ready(n); })) break;
            s.run(1ms);
        }
        for (const std::string& n : after) CHECK(s.is_ready(n));
        s.view().end_change();
        s.tell_view();
        for (const std::string& n : before)
            if (std::ranges::count(after, n) == 0) s.isolate(n);
        if (after.size() > 2) s.isolate(after.back());
        s.notice();
        CHECK(is_seen(s.read(after[0], "k")));
    };
    shrink({"a", "b", "c", "d", "e"}, {"a", "b", "c"}, 3);
    shrink({"a", "b", "c"}, {"a"}, 2);
    shrink({"a", "b", "c"}, {"a", "b"}, 2);
}

// --- what must go on -----------------------------------------------------------------------------------

TEST_CASE("a node is ready though a sync has failed", "[copying]") {
    small_texts s({"a", "b", "c", "d"}, 3, comparing());
    s.view() = ring_view(ring_of({"a", "b", "c"}));
    s.tell_view();
    s.run(1s);
    s.view().begin_change(ring_of({"b", "c", "d"}));
    s.hold_syncs("d");
    s.tell_view();
    s.run(2s);
    s.finish_sync("d", std::unexpected(store_errc::no_space));
    s.hold_syncs("d", false);
    s.finish_sync("d");
    s.run(5s);
    CHECK(s.is_ready("d"));
}

TEST_CASE("a store that fails to look up keys for others sends them later", "[copying]") {
    copy a = make_copy();
    copy::output out;
    for (std::uint64_t i = 0; i < 100; ++i) {
        out.clear();
        const std::uint64_t number = copy::message::replica_request | i;
        (void)a.receive("b", {.request = number, .ring = 1, .what = fetch_request{{1}}}, start,
                        out);
        REQUIRE(out.events.size() == 1);
        store_result<std::string, text> result{.outcome = std::unexpected(store_errc::failed)};
        a.done(result, start, out);
    }
}

TEST_CASE("a ring that is told again changes nothing", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(5s);
    s.write("a", "k", "v", {.w = 3});
    s.tell_view();
    s.isolate("c");
    CHECK(s.read("c", "k", {.max_age = 1min}).result == outcome::ok);
}

TEST_CASE("keys are copied though each answer takes longer than a retry", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(1s);
    s.write("a", "k", "v", {.w = 3});
    s.wipe("b");
    s.start("b");
    std::vector<std::pair<int, letter>> late;
    for (int i = 0; i < 100 && !has_all(s, "b"); ++i) {
        s.lose_if([&](const letter& l) {
            if (!is<fetch_answer<std::string, text>>(l)) return false;
            late.emplace_back(i + 3, l);
            return true;
        });
        s.run(500ms);
        s.lose_if({});
        const auto all = std::exchange(late, {});
        for (const auto& [due, l] : all) {
            if (due <= i)
                s.deliver(l);
            else
                late.emplace_back(due, l);
        }
    }
    CHECK(has_all(s, "b"));
}

TEST_CASE("replicas are repaired while another node is dead", "[copying]") {
    const names all{"a", "b", "c", "d", "e", "f"};
    small_texts s(all, 3, comparing());
    s.run(30s);
    s.crash("f");
    s.isolate("b");
    for (int i = 0; i < 50; ++i) (void)s.begin_write("a", "key " + std::to_string(i), "v");
    s.run(2s);
    s.heal();
    s.run(60s);  // 60 times the interval
    int lacking = 0;
    for (int i = 0; i < 50; ++i) {
        const std::string key = "key " + std::to_string(i);
        if (std::ranges::count(s.replicas(key), "b") > 0 && s.at("b", key) == text()) ++lacking;
    }
    CHECK(lacking == 0);
}

// Nobody can tell new disks from lost ones. So all nodes of a new cluster must have been there once before it answers reads. Who makes a
// cluster should be able to say that its stores are new: today by `set_mark(1)` on each store before its first start.
TEST_CASE("a new cluster answers before its last node comes", "[copying]") {
    auto options = comparing();
    options.copies.is_new_cluster = true;
    small_texts s({"a", "b", "c"}, 3, options);
    s.crash("c");
    s.run(60s);
    CHECK(s.write("a", "k", "v", {.w = 2}).result == outcome::ok);
    CHECK(s.read("a", "k").result == outcome::ok);
}
