// SPDX-License-Identifier: BSL-1.0

// SCAN in the engine dynamo: it lists the live keys of the whole cluster, or fails.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <vector>

#include "kv/dynamo_cluster.hpp"
#include "support/catch.hpp"

using coterie::test::dynamo_cluster;
using std::chrono::seconds;

namespace {

/// Keys, and whether each one is a set.
using listing = std::map<std::string, bool>;

/// Scans to the end, each step at the next one of some nodes.
std::expected<listing, std::string> scan_all(dynamo_cluster& all,
                                             const std::vector<std::size_t>& at,
                                             std::size_t count) {
    listing found;
    std::uint64_t cursor = 0;
    for (std::size_t step = 0; step == 0 || cursor != 0; ++step) {
        REQUIRE(step < 1000);
        const auto page = all.scan(at[step % at.size()], cursor, count);
        if (!page.has_value()) return std::unexpected(page.error());
        for (const auto& k : page->keys) CHECK(found.emplace(k.key, k.is_set).second);
        cursor = page->cursor;
    }
    return found;
}

listing fill(dynamo_cluster& all) {
    all.world.run_for(seconds(1));
    all.is_new = false;
    listing live;
    for (int i = 0; i < 60; ++i) {
        const std::string key = "key" + std::to_string(i);
        live[key] = i % 4 == 0;
        REQUIRE(!all.reply_to(0, {live[key] ? "SADD" : "SET", key, "v"}).starts_with('-'));
    }
    return live;
}

}  // namespace

TEST_CASE("a scan lists each live key once, also with more nodes than replicas", "[key_listing]") {
    const std::size_t nodes = GENERATE(3U, 7U);
    dynamo_cluster all(1, nodes);
    listing live = fill(all);
    CHECK(all.reply_to(1, {"DEL", "key1"}) == ":1\r\n");
    CHECK(all.reply_to(1, {"PEXPIRE", "key2", "100"}) == ":1\r\n");
    CHECK(all.reply_to(1, {"SREM", "key4", "v"}) == ":1\r\n");
    for (const char* key : {"key1", "key2", "key4"}) live.erase(key);
    all.world.run_for(seconds(1));
    for (const std::size_t count : {0U, 7U, 1'000'000U})
        CHECK(scan_all(all, {0, 1, 2}, count) == live);
}

TEST_CASE("a scan does not believe a replica that has missed writes", "[key_listing]") {
    dynamo_cluster all(1, 3);
    listing live = fill(all);
    all.world.run_for(seconds(2));
    all.world.partition({{0, 1}, {2}});
    CHECK(all.reply_to(0, {"DEL", "key1"}) == ":1\r\n");
    CHECK(all.reply_to(0, {"SET", "new", "v"}) == "+OK\r\n");
    live.erase("key1");
    live["new"] = false;
    all.world.crash(0);
    all.world.heal();
    CHECK(scan_all(all, {2}, 10) == live);
}

TEST_CASE("a scan fails where too few replicas respond", "[key_listing]") {
    dynamo_cluster all(1, 5);
    const listing live = fill(all);
    all.world.crash(4);
    CHECK(scan_all(all, {0}, 20) == live);
    all.world.crash(3);
    const auto found = scan_all(all, {0}, 20);
    REQUIRE(!found.has_value());
    CHECK(found.error().starts_with("CLUSTERDOWN "));
}

TEST_CASE("a step of a scan is bounded by bytes", "[key_listing]") {
    dynamo_cluster all(1, 3);
    all.world.run_for(seconds(1));
    for (int i = 0; i < 12; ++i)
        CHECK(all.reply_to(0, {"SET", std::to_string(i), std::string(300'000, 'x')}) == "+OK\r\n");
    CHECK(all.scan(0, 0, 1000).value().keys.size() <= 4);
    CHECK(scan_all(all, {0}, 1000).value().size() == 12);
}
