// SPDX-License-Identifier: BSL-1.0

// The expected slots were recorded from CLUSTER KEYSLOT of redis-server 7.0.15.

#include <coterie/placement/redis_slot.hpp>

#include <string_view>

#include "support/catch.hpp"

using coterie::placement::redis_slot;

TEST_CASE("redis_slot hashes all bytes of a key without a hash tag") {
    STATIC_REQUIRE(redis_slot("123456789") == 12739);
    CHECK(redis_slot("") == 0);
    CHECK(redis_slot("user:17") == 4440);
    CHECK(redis_slot(std::string_view("\xFF\0\x80", 3)) == 7915);
}

TEST_CASE("redis_slot hashes only the first hash tag") {
    CHECK(redis_slot("{user:17}:cart") == 4440);
    CHECK(redis_slot("cart:{user:17}") == 4440);
    CHECK(redis_slot("{user:17}{x}") == 4440);
    CHECK(redis_slot("}{user:17}") == 4440);
    CHECK(redis_slot("{{user:17}}") == 14331);
}

TEST_CASE("redis_slot hashes the whole key if the first hash tag is empty or unclosed") {
    CHECK(redis_slot("{}user:17") == 6224);
    CHECK(redis_slot("{}{user:17}") == 15774);
    CHECK(redis_slot("{user:17") == 14331);
    CHECK(redis_slot("user:17}") == 9378);
}
