// SPDX-License-Identifier: BSL-1.0

// Expired values in the engine dynamo: they give up their bytes, and take nothing else along.

#include <chrono>
#include <cstddef>
#include <string>

#include "kv/dynamo_cluster.hpp"
#include "kv/engines/operation.hpp"
#include "support/catch.hpp"

using coterie::test::dynamo_cluster;
using std::chrono::seconds;

namespace {

int reclaimed(const dynamo_cluster& all) {
    int sum = 0;
    for (std::size_t i = 0; i < all.size(); ++i) sum += std::stoi(all.status_of(i, "reclaimed"));
    return sum;
}

}  // namespace

TEST_CASE("an expired value is replaced by a tombstone once", "[expiry_sweep]") {
    dynamo_cluster all(1, 3);
    all.world.run_for(seconds(1));
    const std::string large(10'000, 'x');
    CHECK(all.reply_to(0, {"SET", "text", large, "EX", "1"}) == "+OK\r\n");
    CHECK(all.reply_to(0, {"SADD", "set", large}) == ":1\r\n");
    CHECK(all.reply_to(0, {"EXPIRE", "set", "1"}) == ":1\r\n");
    CHECK(all.reply_to(0, {"SET", "later", large, "EX", "100"}) == "+OK\r\n");
    all.world.run_for(seconds(10));
    const int count = reclaimed(all);
    CHECK(count >= 2);
    all.world.run_for(seconds(10));
    CHECK(reclaimed(all) == count);
    CHECK(all.reply_to(1, {"EXISTS", "text", "set", "later"}) == ":1\r\n");
    CHECK(all.reply_to(1, {"INCR", "text"}) == ":1\r\n");
    CHECK(all.reply_to(2, {"SADD", "set", "m"}) == ":1\r\n");
    CHECK(all.reply_to(2, {"TTL", "set"}) == ":-1\r\n");
}

TEST_CASE("a replica that has missed a write does not expire its key", "[expiry_sweep]") {
    dynamo_cluster all(1, 3);
    all.world.run_for(seconds(1));
    const std::string large(1000, 'x');
    for (const char* key : {"kept", "replaced"})
        CHECK(all.reply_to(0, {"SET", key, large, "EX", "5"}) == "+OK\r\n");
    all.world.run_for(seconds(1));
    all.world.partition({{0, 1}, {2}});
    CHECK(all.reply_to(0, {"PERSIST", "kept"}) == ":1\r\n");
    CHECK(all.reply_to(0, {"SET", "replaced", "new"}) == "+OK\r\n");
    all.world.run_for(seconds(20));
    all.world.heal();
    all.world.run_for(seconds(90));
    CHECK(all.reply_to(2, {"EXISTS", "kept", "replaced"}) == ":2\r\n");
    CHECK(reclaimed(all) == 0);
}

TEST_CASE("an expired set does not count against the limit of the next one", "[expiry_sweep]") {
    dynamo_cluster all(1, 3);
    all.world.run_for(seconds(1));
    const kv::words fill{"SADD", "set", std::string(std::size_t{1} << 20, 'x')};
    CHECK(all.reply_to(0, fill) == ":1\r\n");
    CHECK(all.reply_to(0, {"SADD", "set", "more"}).starts_with("-ERR the set would be above"));
    CHECK(all.reply_to(0, {"PEXPIRE", "set", "100"}) == ":1\r\n");
    all.world.run_for(seconds(1));
    CHECK(all.reply_to(1, fill) == ":1\r\n");
}
