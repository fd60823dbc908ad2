// SPDX-License-Identifier: BSL-1.0
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/placement/bounded_loads.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/rendezvous.hpp>
#include <coterie/placement/token.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::placement;

namespace {

std::vector<node> numbered(std::size_t count) {
    std::vector<node> nodes;
    for (std::size_t i = 0; i < count; ++i)
        nodes.push_back({.name = "n" + std::to_string(100 + i)});
    return nodes;
}

}  // namespace

TEST_CASE("work goes to the first node on the ring that has room for it") {
    auto nodes = numbered(20);
    nodes[3].weight = 5;
    const auto ring = hash_ring::make(nodes).value();
    rng random(test::seed());
    bounded_loads loads(ring, 1.1);
    std::vector<node_index> given;
    for (std::size_t i = 1; i <= 5'000; ++i) {
        const std::uint64_t hash = random();
        const auto has_room = [&](node_index n) {
            const double share = ring.nodes()[n].weight / 24;
            return static_cast<double>(loads.loads()[n]) < 1.1 * share * static_cast<double>(i);
        };
        const auto list = ring.preference_list(hash_token(hash), 20);
        const auto first = std::ranges::find_if(list, has_room);
        REQUIRE(first != list.end());
        given.push_back(loads.add(hash_token(hash)));
        REQUIRE(given.back() == *first);
    }
    for (const node_index n : given) loads.remove(n);
    CHECK(std::ranges::count(loads.loads(), 0U) == 20);
}

TEST_CASE("jump hash gives the published buckets, and a new one takes only what it needs") {
    CHECK(jump_hash(hash_token(1), 1) == 0);
    CHECK(jump_hash(hash_token(42), 57) == 43);
    CHECK(jump_hash(hash_token(0xDEAD10CC), 1) == 0);
    CHECK(jump_hash(hash_token(0xDEAD10CC), 666) == 361);
    CHECK(jump_hash(hash_token(256), 1024) == 520);
    rng random(test::seed());
    for (int i = 0; i < 2'000; ++i) {
        const std::uint64_t hash = random();
        for (std::uint32_t n = 1; n < 50; ++n) {
            const std::uint32_t next = jump_hash(hash_token(hash), n + 1);
            REQUIRE((next == n || next == jump_hash(hash_token(hash), n)));
        }
    }
    CHECK(jump_hash(hash_token(~std::uint64_t{0}), (std::uint32_t{1} << 31) - 1) < std::uint32_t{1}
                                                                                       << 31);
}

TEST_CASE("rendezvous shares keys by weight and moves none between nodes that stay") {
    auto nodes = numbered(8);
    nodes[2].weight = 3;
    const auto all = rendezvous::make(nodes).value();
    const std::string gone = nodes[5].name;
    nodes.erase(nodes.begin() + 5);
    const auto rest = rendezvous::make(nodes).value();
    rng random(11);
    std::array<int, 8> keys{};
    for (int i = 0; i < 100'000; ++i) {
        const std::uint64_t hash = random();
        const node_index owner = all.owner(hash_token(hash));
        ++keys[owner.sorted_position()];
        if (all.nodes()[owner].name != gone)
            REQUIRE(all.nodes()[owner].name == rest.nodes()[rest.owner(hash_token(hash))].name);
        if (i < 1'000) CHECK(all.preference_list(hash_token(hash), 3)[0] == owner);
    }
    for (std::size_t n = 0; n < 8; ++n) {
        const int fair = n == 2 ? 30'000 : 10'000;
        CHECK(keys[n] > fair * 95 / 100);
        CHECK(keys[n] < fair * 105 / 100);
    }
}

TEST_CASE("no copy moves between nodes that stay, where they draw") {
    rng random(test::seed());
    for (int i = 0; i < 200; ++i) {
        auto nodes = numbered(uniform_between(random, std::size_t{2}, std::size_t{15}));
        for (node& n : nodes) {
            n.zone = std::to_string(uniform_below(random, std::size_t{4}));
            n.rack = std::to_string(uniform_below(random, std::size_t{3}));
            n.weight = 1e-3 + uniform_real(random);
        }
        const auto all = rendezvous::make(nodes).value();
        nodes.pop_back();
        std::ranges::reverse(nodes);
        const auto rest = rendezvous::make(nodes).value();
        const auto gone = all.nodes().indexes().back();
        for (int k = 0; k < 50; ++k) {
            const std::uint64_t hash = random();
            const auto before = all.preference_list(hash_token(hash), 4),
                       after = rest.preference_list(hash_token(hash), 4);
            const bool had_a_copy = std::ranges::count(before, gone) == 1;
            std::size_t kept = 0;
            for (const node_index n : before) kept += std::ranges::count(after, n) == 1 ? 1U : 0U;
            REQUIRE(kept == before.size() - (had_a_copy ? 1 : 0));
            REQUIRE((had_a_copy || before == after));
        }
    }
}

TEST_CASE("a maglev table is even, and few keys move that need not") {
    const auto all = maglev::make(numbered(100)).value();
    CHECK(all.entries().size() == 65'537);
    std::vector<int> entries(100);
    for (const node_index n : all.entries()) ++entries[n.sorted_position()];
    const auto [least, most] = std::ranges::minmax(entries);
    CHECK(most - least <= 1);
    const auto fewer = maglev::make(numbered(99)).value();
    int moved = 0;
    for (std::size_t i = 0; i < 65'537; ++i)
        moved += fewer.nodes().contains(all.entries()[i]) && all.entries()[i] != fewer.entries()[i]
                     ? 1
                     : 0;
    CHECK(moved < 65'537 / 50);
    auto weighted = numbered(3);
    weighted[0].weight = 2;
    weighted[2].weight = 1e-5;
    const auto table = maglev::make(weighted, 3'000).value();
    CHECK(table.entries().size() == 3'001);
    CHECK(std::ranges::count(table.entries(), table.nodes().indexes()[2]) == 1);
    CHECK(std::ranges::count(table.entries(), table.nodes().indexes()[0]) == 2'000);
    CHECK(maglev::make(numbered(8), 7).error() == placement_errc::too_large);
    CHECK(maglev::make(numbered(1), 1)->owner(hash_token(5)) == node_index("n100", 0));
}
