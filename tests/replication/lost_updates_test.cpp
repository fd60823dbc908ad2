// SPDX-License-Identifier: BSL-1.0

// What a replicated store loses by settings that allow it, and that others keep it. Each script writes "new" over "old".

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <string>
#include <vector>

#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using namespace std::chrono_literals;

namespace {

using text = last_writer_wins<std::string>;
using store = map_cluster<text>;
using names = std::vector<std::string>;

const names three{"a", "b", "c"}, five{"a", "b", "c", "d", "e"};

std::string text_of(const store::answer& a) { return a.value.value_or("nothing"); }

names others_than(const names& some) {
    names rest;
    std::ranges::copy_if(five, std::back_inserter(rest),
                         [&](const std::string& n) { return std::ranges::count(some, n) == 0; });
    return rest;
}

}  // namespace

TEST_CASE("a read misses a write when R + W <= N", "[lost_updates]") {
    const auto read_where_it_is_missing = [](unsigned r, unsigned w) {
        store s(three);
        s.write("a", "k", "old", {.w = 3});
        s.isolate("c");
        CHECK(s.write("a", "k", "new", {.w = w}).result == outcome::ok);
        s.heal();
        return text_of(s.read("c", "k", {.r = r}));
    };
    CHECK(read_where_it_is_missing(1, 1) == "old");
    CHECK(read_where_it_is_missing(1, 2) == "old");
    CHECK(read_where_it_is_missing(2, 2) == "new");
}

TEST_CASE("a sloppy read misses a sloppy write though R + W > N", "[lost_updates]") {
    const auto read_across_a_partition = [](unsigned primaries) {
        store s(five);
        s.write("a", "k", "old", {.w = 3});
        const names r = s.replicas("k");
        s.part({{r[0], r[1]}, others_than({r[0], r[1]})});
        s.notice();
        const write_options how{.w = 2, .pw = primaries, .is_sloppy = true};
        // Who is refused on one side goes to the other one.
        const auto first = s.begin_write(r[2], "k", "new", how);
        const auto told = first.has_value() ? s.wait_for(first) : s.write(r[0], "k", "new", how);
        CHECK(told.result == outcome::ok);
        const auto seen = s.read(r[1], "k", {.r = 2, .pr = primaries, .is_sloppy = true});
        s.heal();
        s.notice();
        s.run(10s);
        CHECK(text_of(s.read(r[1], "k", {.r = 2})) == "new");  // they have met
        return text_of(seen);
    };
    CHECK(read_across_a_partition(0) == "old");
    CHECK(read_across_a_partition(2) == "new");
}

TEST_CASE("a later write loses where clocks disagree and the last writer wins", "[lost_updates]") {
    const auto write_at_two_nodes = [](bool reads_first) {
        store s(five);
        const names others = others_than(s.replicas("k"));
        s.shift_clock(others[0], 400ms);
        s.write(others[0], "k", "old", {.w = 3});
        if (reads_first) s.read(others[1], "k");
        CHECK(s.write(others[1], "k", "new", {.w = 3}).result == outcome::ok);
        return text_of(s.read(others[1], "k", {.r = 3}));
    };
    CHECK(write_at_two_nodes(false) == "old");
    CHECK(write_at_two_nodes(true) == "new");
}

TEST_CASE("the later of two writes that are over 500 ms apart wins, whatever one clock says",
          "[lost_updates]") {
    const auto skew = GENERATE(100ms, 400ms, 500ms, 600ms, 5'000ms, 3'600'000ms);
    const bool is_first_ahead = GENERATE(true, false);
    CAPTURE(skew.count(), is_first_ahead);
    store s(five);
    const names others = others_than(s.replicas("k"));
    s.shift_clock(others[is_first_ahead ? 0 : 1], is_first_ahead ? skew : -skew);
    REQUIRE(s.write(others[0], "k", "old", {.w = 3}).result == outcome::ok);
    s.run(501ms);
    REQUIRE(s.write(others[1], "k", "new", {.w = 3}).result == outcome::ok);
    CHECK(text_of(s.read(others[1], "k", {.r = 3})) == "new");
}

TEST_CASE("siblings keep both writes where clocks disagree", "[lost_updates]") {
    map_cluster<siblings<std::string>> s(five);
    const names others = others_than(s.replicas("k"));
    for (const std::string& name : s.replicas("k")) s.shift_clock(name, 400ms);
    s.write(others[0], "k", {.value = "old"});
    for (const std::string& name : s.replicas("k")) s.shift_clock(name, 0ms);
    s.write(others[1], "k", {.value = "new"});
    names both = s.read(others[1], "k").value.values();
    std::ranges::sort(both);
    CHECK(both == names{"new", "old"});
}

TEST_CASE("a write to one disk is lost with it", "[lost_updates]") {
    const auto write_and_lose_the_disk = [](unsigned w) {
        store s(three);
        s.write("a", "k", "old", {.w = 3, .dw = 3});
        s.isolate("a");
        // Who is not told that it is done writes again elsewhere.
        if (s.write("a", "k", "new", {.w = w, .dw = w}).result != outcome::ok)
            CHECK(s.write("b", "k", "new", {.w = w, .dw = w}).result == outcome::ok);
        s.wipe("a");
        s.start("a");
        s.heal();
        return text_of(s.read("a", "k", {.r = 3}));
    };
    CHECK(write_and_lose_the_disk(1) == "old");
    CHECK(write_and_lose_the_disk(2) == "new");
}

TEST_CASE("an acknowledged write survives a power failure unless it opts out", "[lost_updates]") {
    const auto write_and_lose_power = [](const write_options& how) {
        store s(three, 3, {});
        s.run(3s);
        s.write("a", "k", "old", {.dw = 3});
        CHECK(s.write("a", "k", "new", how).result == outcome::ok);
        for (const std::string& name : three) s.crash(name);
        for (const std::string& name : three) s.start(name);
        return text_of(s.read("b", "k"));
    };
    CHECK(write_and_lose_power({}) == "new");
    CHECK(write_and_lose_power({.w = 3}) == "new");
    CHECK(write_and_lose_power({.is_durable = false}) == "old");
}

TEST_CASE("a write waits for the syncs of W replicas, which writes share", "[lost_updates]") {
    store s(three);
    for (const std::string& name : three) s.hold_syncs(name);
    const auto first = s.begin_write("a", "first", "new");
    auto last = first;
    for (int i = 0; i < 100; ++i) last = s.begin_write("a", std::to_string(i), "new");
    const auto sync = [&s](const std::string& name) {
        s.settle();
        s.finish_sync(name);
        s.settle();
    };
    sync("a");
    CHECK(!s.answer_to(first).has_value());
    sync("b");
    CHECK(s.answer_to(first).value().result == outcome::ok);
    CHECK(!s.answer_to(last).has_value());
    sync("a");
    sync("b");
    CHECK(s.answer_to(last).value().result == outcome::ok);
}

TEST_CASE("a backup that starts without is_restored can hide a write for a moment",
          "[lost_updates]") {
    store s(three, 3, {});
    s.run(3s);
    s.write("a", "k", "old", {.w = 3});
    const store::store backup = s.disk("b");
    s.isolate("c");
    CHECK(s.write("a", "k", "new").result == outcome::ok);
    s.heal();
    s.isolate("a");
    s.crash("b");
    s.disk("b") = backup;
    s.start("b");
    // This is the documented limit: the start looks like any restart.
    CHECK(text_of(s.read("b", "k")) == "old");
    s.start("b", 0, s.view(), {.copies = {.is_restored = true}});
    CHECK(s.read("b", "k").result != outcome::ok);
}

TEST_CASE("a new disk hides a write if the options tell it to trust itself", "[lost_updates]") {
    const auto read_at_new_disk = [](const replica_options& options) {
        store s(three, 3, {});
        s.run(3s);
        s.isolate("c");
        CHECK(s.write("a", "k", "new").result == outcome::ok);
        s.heal();
        s.isolate("a");
        s.wipe("b");
        s.start("b", 0, s.view(), {.copies = options});
        // The new disk compares with c only after its comparison with a has timed out, in 5 s.
        s.run(30s);
        const store::answer found = s.read("b", "k");
        return found.result == outcome::ok ? text_of(found) : "failed";
    };
    CHECK(read_at_new_disk({}) == "failed");
    CHECK(read_at_new_disk({.is_new_cluster = true}) == "nothing");
    CHECK(read_at_new_disk({.compare_interval = 0s}) == "nothing");
    CHECK(read_at_new_disk({.least_w = 3}) == "nothing");
}

TEST_CASE("a write that only others hold is lost after the grace", "[lost_updates]") {
    const auto write_while_all_are_away = [](std::chrono::nanoseconds away) {
        auto options = store::plain();
        options.copies.grace = 1h;
        options.copies.page_interval = 1min;
        store s(five, 3, options);
        s.write("a", "k", "old", {.w = 3});
        s.run(1s);
        const names r = s.replicas("k"), others = others_than(r);
        s.part({r, others});
        s.notice();
        CHECK(s.write(others[0], "k", "new", {.w = 2, .is_sloppy = true}).result == outcome::ok);
        s.run(away);
        s.heal();
        s.notice();
        s.run(1min);
        return text_of(s.read(r[0], "k", {.r = 3}));
    };
    CHECK(write_while_all_are_away(30min) == "new");
    CHECK(write_while_all_are_away(2h) == "old");
}
