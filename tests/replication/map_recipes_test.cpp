// SPDX-License-Identifier: BSL-1.0

// The recipes of docs/replication-operations.md, step by step as written, with default options.

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

/// Three nodes that have the value "old" under each key.
struct operated_map : small_texts {
    static constexpr int key_count = 30;

    explicit operated_map(const replicated_map_options& options = {})
        : small_texts({"a", "b", "c"}, 3, options) {
        run(seconds(3));
        write_all("old");
    }

    void write_all(const std::optional<std::string>& value) {
        for (int i = 0; i < key_count; ++i)
            REQUIRE(write("a", std::to_string(i), value).result == outcome::ok);
    }
    /// Only a and b get these writes.
    void write_without_c(const std::optional<std::string>& value) {
        isolate("c");
        write_all(value);
        heal();
    }
    /// Returns what a node reads under all keys: their one value, "nothing", "failed", or "mixed".
    std::string read_all(const std::string& through, const read_options& options = {}) {
        std::optional<std::string> common;
        for (int i = 0; i < key_count; ++i) {
            const answer response = read(through, std::to_string(i), options);
            const std::string* const value = response.value.get_if();
            std::string found = value != nullptr ? *value : "nothing";
            if (response.result != outcome::ok) found = "failed";
            common = common.value_or(found) == found ? found : "mixed";
        }
        return common.value_or("");
    }
    bool is_complete(const std::string& name) {
        const replica_status status = (*this)[name].status().copies;
        return status.complete == status.ranges;
    }
    void wait_until(auto condition) {
        for (int i = 0; i < 600 && !condition(); ++i) run(milliseconds(100));
        REQUIRE(condition());
    }
};

constexpr read_options own_copy{.is_own = true};

}  // namespace

TEST_CASE("recipe: a full repair", "[recipes]") {
    operated_map s;
    s.write_without_c("new");
    s.call("c", [](auto& map, steady_time now, auto&) { map.compare_now(now); });
    s.wait_until(
        [&] { return s["c"].awaited_peers().empty() && s["c"].status().copies.blocked == 0; });
    CHECK(s.read_all("c", own_copy) == "new");
}

TEST_CASE("recipe: a new disk", "[recipes]") {
    operated_map s;
    s.write_without_c("new");
    s.wipe("b");
    s.start("b");
    CHECK(!s.is_complete("b"));
    s.wait_until([&] { return s.is_complete("b"); });
    s.crash("a");
    CHECK(s.read_all("b") == "new");
}

TEST_CASE("recipe: a new cluster that serves before all its nodes run", "[recipes]") {
    small_texts s({"a", "b", "c"}, 3, {});
    for (const char* name : {"a", "b", "c"}) s.wipe(name);
    for (const char* name : {"a", "b"})
        s.start(name, 0, s.view(), {.copies = {.is_new_cluster = true}});
    CHECK(s.write("a", "k", "v").result == outcome::ok);
    s.run(seconds(1));
    // The option is for the first start only.
    for (const char* name : {"a", "b"}) s.start(name);
    const small_texts::answer response = s.read("b", "k");
    CHECK(response.result == outcome::ok);
    CHECK(response.value.has_value());
}

TEST_CASE("recipe: the permanent loss of a replica", "[recipes]") {
    operated_map s;
    s.write_without_c("new");
    s.crash("c");
    s.wipe("b");
    s.start("b");
    s.run(seconds(10));
    CHECK(!s.is_complete("b"));
    for (const char* name : {"a", "b"})
        s.call(name, [](auto& map, steady_time now, auto&) { map.accept_loss("c", now); });
    s.wait_until([&] { return s.is_complete("b"); });
    CHECK(s.read_all("b") == "new");
}

TEST_CASE("recipe: a restored backup", "[recipes]") {
    operated_map s;
    s.run(seconds(2));
    const small_texts::store backup = s.disk("b");
    s.write_without_c("new");
    s.crash("b");
    s.disk("b") = backup;
    s.start("b", 0, s.view(), {.copies = {.is_restored = true}});
    s.wait_until([&] { return s.is_complete("b"); });
    s.run(seconds(1));
    s.crash("a");
    s.start("b");
    CHECK(s.read_all("b") == "new");
}

TEST_CASE("recipe: a node that was down for longer than the grace", "[recipes]") {
    // Ten days of the default would take too long.
    operated_map s({.copies = {.grace = minutes(1)}});
    s.run(seconds(2));
    s.crash("c");
    s.write_all(std::nullopt);
    s.run(minutes(2));
    s.wipe("c");
    s.start("c");
    s.wait_until([&] { return s.is_complete("c"); });
    CHECK(s.read_all("c", {.r = 3}) == "nothing");
    s.wait_until([&] { return s.keys("a").size() + s.keys("c").size() == 0; });
}

TEST_CASE("recipe: a change of the ring with views of your own", "[recipes]") {
    const std::vector<std::string> next{"a", "b", "d", "e"};
    operated_map s;
    for (const char* name : {"d", "e"}) s.start(name, 0, ring_view(s.view().now(), 1), {});
    s.view().begin_change(ring_of(next));
    s.tell_view();
    s.write_all("new");
    s.wait_until(
        [&] { return std::ranges::all_of(next, [&](const auto& n) { return s.is_ready(n); }); });
    s.view().end_change();
    s.tell_view();
    s.wait_until([&] { return s["c"].status().copies.keys == 0; });
    s.wipe("c");
    // Each node starts with the view that was stored last.
    for (const std::string& name : next) s.start(name);
    s.crash("a");
    CHECK(s.read_all("e") == "new");
}
