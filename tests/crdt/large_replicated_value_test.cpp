// SPDX-License-Identifier: BSL-1.0

// A CRDT that is ten times the largest message of a host, with all options at their defaults.

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>

#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

using namespace coterie;

TEST_CASE("a state of 160 MB reaches a new peer, and its bytes are sent once", "[slow]") {
    using pages = crdt::g_set<std::string>;
    using replica = crdt::anti_entropy<pages, std::string>;
    constexpr std::size_t count = 1'600, page_bytes = 100'000;
    pages stored;
    for (std::size_t i = 0; i < count; ++i)
        stored.add(std::to_string(i) + std::string(page_bytes, '.'));

    sim::world world(1);
    sim::host_network network(world);
    const hosted<replica>* full = nullptr;
    const hosted<replica>* fresh = nullptr;
    network.add("full", [&](host& h) {
        full = h.add("pages", replica(h.boot(), {"fresh"}, std::move(stored))).value();
    });
    network.add("fresh",
                [&](host& h) { fresh = h.add("pages", replica(h.boot(), {"full"})).value(); });
    world.run_for(std::chrono::seconds(10));

    REQUIRE(fresh->protocol().state().size() == count);
    const bool is_equal = fresh->protocol().state() == full->protocol().state();
    CHECK(is_equal);
    CHECK(full->protocol().status().peers_behind == 0);
    CHECK(full->protocol().status().parts_sent == (count * page_bytes >> 20) + 1);
}
