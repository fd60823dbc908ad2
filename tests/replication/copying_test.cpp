// SPDX-License-Identifier: BSL-1.0

// Replicas compare their keys and copy what they lack: after failures, with a new disk, and when the ring changes.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <variant>
#include <vector>

#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replicated_map.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using namespace std::chrono_literals;

namespace {

using names = std::vector<std::string>;

replicated_map_options comparing() {
    replicated_map_options options = small_texts::plain();
    options.copies.compare_interval = 1s;
    options.copies.page_interval = 10ms;
    return options;
}

std::string key(int i) { return "key " + std::to_string(i); }

void write_some(small_texts& s, const std::string& node, int n, const std::string& value) {
    for (int i = 0; i < n; ++i)
        CHECK(s.write(node, key(i), value, {.w = 2, .dw = 2}).result == outcome::ok);
}

/// Whether all replicas have it, and nobody else.
bool is_in_place(const small_texts& s, const names& all, const std::string& k,
                 const std::string& value) {
    const names r = s.replicas(k);
    return std::ranges::all_of(all, [&](const std::string& n) {
        const text found = s.at(n, k);
        return std::ranges::count(r, n) > 0 ? found.has_value() && *found.get_if() == value
                                            : found == text();
    });
}

}  // namespace

TEST_CASE("replicas find out what they lack", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(100ms);
    write_some(s, "a", 20, "old");
    s.isolate("c");
    write_some(s, "a", 10, "new");
    s.heal();
    CHECK(s.at("c", key(3)).value_or("nothing") == "old");
    s.run(5s);
    CHECK(s.at("c", key(3)).value_or("nothing") == "new");
    CHECK(s.at("c", key(13)).value_or("nothing") == "old");
}

TEST_CASE("a replica with a new disk answers when it has copied its keys", "[copying][slow]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(100ms);
    write_some(s, "a", 300, "red");
    s.isolate("c");
    write_some(s, "a", 100, "blue");  // by "a" and "b" alone
    s.wipe("b");
    s.heal();
    s.isolate("a");
    s.start("b");
    // "b" and "c" are a quorum, and neither has it.
    CHECK(s.read("c", key(1)).result != outcome::ok);
    s.heal();
    s.run(5s);
    CHECK(s.read("c", key(1)).value.value_or("nothing") == "blue");
    for (int i = 0; i < 300; ++i)
        CHECK(is_in_place(s, {"a", "b", "c"}, key(i), i < 100 ? "blue" : "red"));
    // A restart with the old disk costs nothing.
    s.crash("b");
    s.start("b");
    s.isolate("a");
    CHECK(s.read("c", key(1)).value.value_or("nothing") == "blue");
}

TEST_CASE("a ring changes while it is written", "[copying][slow]") {
    const names four{"a", "b", "c", "d"}, other{"a", "c", "d", "e", "f"};
    const names all{"a", "b", "c", "d", "e", "f"};
    small_texts s(four, 3, comparing());
    s.run(100ms);
    write_some(s, "a", 100, "before");
    s.view().begin_change(ring_of(other));
    s.start("e");
    s.start("f");
    s.tell_view();
    write_some(s, "b", 50, "meanwhile");
    for (int i = 0;
         i < 50 && !std::ranges::all_of(other, [&](auto& n) { return s.is_ready(n); }); ++i)
        s.run(100ms);
    for (const std::string& n : other) CHECK(s.is_ready(n));
    s.view().end_change();
    s.tell_view();
    s.isolate("b");  // it is not needed any more
    for (int i = 0; i < 100; ++i)
        CHECK(s.read("e", key(i)).value.value_or("nothing") == (i < 50 ? "meanwhile" : "before"));
    s.heal();
    s.run(60s);
    for (int i = 0; i < 100; ++i)
        CHECK(is_in_place(s, all, key(i), i < 50 ? "meanwhile" : "before"));
}

TEST_CASE("copying can be stopped, and goes on where it was", "[copying][slow]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(100ms);
    write_some(s, "a", 300, "red");
    s.view().begin_change(ring_of({"a", "b", "d"}));
    int answers = 0;
    s.lose_if([&](const small_texts::letter& l) {
        return std::holds_alternative<fetch_answer<std::string, text>>(l.what.what) &&
               ++answers > 1;
    });
    s.start("d");
    s.tell_view();
    s.settle();
    const auto pause = [&](bool is_paused) {
        s.call("d", [&](auto& n, steady_time, auto&) { n.pause_copying(is_paused); });
    };
    pause(true);
    s.lose_if({});
    s.run(10s);
    CHECK(!s.is_ready("d"));
    const auto stopped = s["d"].status().copies;
    CHECK(stopped.complete < stopped.ranges);
    pause(false);
    s.run(10s);
    CHECK(s.is_ready("d"));
    CHECK(s["d"].status().copies.complete == s["d"].status().copies.ranges);
    CHECK(s["d"].status().copies.copied < 310);  // nothing twice
}

TEST_CASE("one replica is enough where some age is allowed", "[copying]") {
    small_texts s({"a", "b", "c"}, 3, comparing());
    s.run(5s);
    write_some(s, "a", 1, "old");
    s.isolate("c");
    s.run(3s);
    write_some(s, "a", 1, "new");
    // "c" knows how long it has heard nothing.
    CHECK(s.wait_for(s.begin_read("c", key(0), {.max_age = 1min})).value.value_or("nothing") ==
          "old");
    CHECK(s.read("c", key(0), {.max_age = 2s}).result == outcome::timeout);
    s.heal();
    CHECK(s.read("c", key(0), {.max_age = 2s}).value.value_or("nothing") == "new");
}
