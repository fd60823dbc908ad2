// SPDX-License-Identifier: BSL-1.0

// What `swim` allocates: for each member, and in a round.

#include "support/allocation_counter.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/membership/detail/rumor_queue.hpp>
#include <coterie/membership/swim.hpp>

#include "membership/many_members.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test;

#if COTERIE_COUNTS_ALLOCATIONS

TEST_CASE("a member takes at most 128 bytes and its metadata") {
    constexpr std::size_t members = 10'000;
    for (const std::string& metadata : {std::string(), std::string("zone=eu-west-1a role=db")}) {
        const swim_message all = news_of_many(members, metadata);
        node a("a", 1);
        const allocations taken = allocations_of([&] {
            (void)a.protocol.receive("b", all, a.now, a.out);
            a.out = {};
        });
        CAPTURE(metadata, taken.live / static_cast<std::ptrdiff_t>(members));
        CHECK(static_cast<std::size_t>(taken.live) <= members * (128 + metadata.size()));
    }
}

TEST_CASE("a round of a calm cluster allocates nothing") {
    node a("a", 1);
    (void)a.protocol.receive("b", news_of_many(10'000, ""), a.now, a.out);
    answer_until_calm(a);
    const allocations taken = allocations_of([&] {
        for (int i = 0; i < 20; ++i) answer_round(a);
    });
    CHECK(taken.total == 0);
}

TEST_CASE("news that come faster than they are sent take no more memory each time") {
    membership::detail::rumor_queue queue;
    queue.reserve(100);
    const allocations taken = allocations_of([&] {
        for (int i = 0; i < 10'000; ++i) {
            for (std::uint32_t id = 0; id < 100; ++id) queue.put(id);
            std::size_t sent = 0;
            const auto send = [&](std::uint32_t) { return ++sent > 0; };
            queue.send(12, send, [&] { return sent == 20; });
        }
    });
    CHECK(queue.size() == 100);
    CHECK(taken.live < 8'192);
}

#endif
