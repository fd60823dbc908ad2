// SPDX-License-Identifier: BSL-1.0
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <set>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/moved.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::placement;

namespace {

std::set<std::string> holders(const hash_ring& ring, std::uint64_t hash) {
    std::set<std::string> names;
    for (const node_index n : ring.replicas(hash_token(hash))) names.insert(ring.nodes()[n].name);
    return names;
}

std::vector<node> some_of(rng& random, std::size_t count) {
    std::vector<node> nodes{{.name = "always"}};
    for (std::size_t i = 0; i < count; ++i)
        if (bernoulli(random, 0.7))
            nodes.push_back({.name = "n" + std::to_string(i), .zone = std::to_string(i % 3)});
    return nodes;
}

}  // namespace

TEST_CASE("what moves is what new holders lack, and who had it gives it") {
    rng random(test::seed());
    for (int i = 0; i < 200; ++i) {
        const std::size_t count = uniform_between(random, std::size_t{1}, std::size_t{12});
        const ring_options options{.copies = uniform_between(random, 1U, 4U), .points = 10};
        const auto from = hash_ring::make(some_of(random, count), options).value();
        const auto to = hash_ring::make(some_of(random, count), options).value();
        const auto ranges = moved(from, to);
        std::vector<std::uint64_t> hashes{0, std::numeric_limits<std::uint64_t>::max()};
        for (int k = 0; k < 30; ++k) hashes.push_back(random());
        for (const moved_range& r : ranges) {
            hashes.push_back(r.first);
            hashes.push_back(r.last);
        }
        for (const std::uint64_t hash : hashes) {
            const auto before = holders(from, hash), after = holders(to, hash);
            std::set<std::string> all = before;
            std::size_t got = 0;
            for (const moved_range& r : ranges) {
                if (hash < r.first || r.last < hash) continue;
                CHECK(before.contains(from.nodes()[r.from].name));
                all.insert(to.nodes()[r.to].name);
                ++got;
            }
            CHECK(std::ranges::includes(all, after));
            CHECK(all.size() == before.size() + got);
        }
        CHECK(moved(from, from).empty());
    }
}

TEST_CASE("no copy moves between nodes that stay, whatever the zones, racks and weights are") {
    rng random(test::seed());
    for (int i = 0; i < 300; ++i) {
        const std::size_t zones = uniform_between(random, std::size_t{1}, std::size_t{4});
        const std::size_t racks = uniform_between(random, std::size_t{1}, std::size_t{3});
        // Between `less` and `more`, some nodes come and others get more weight.
        std::vector<node> less, more;
        std::set<std::string> changed;
        for (std::size_t n = uniform_between(random, std::size_t{2}, std::size_t{12}); n > 0; --n) {
            const node next{.name = "n" + std::to_string(n),
                            .weight = bernoulli(random, 0.3) ? 0.01 + uniform_real(random) : 1,
                            .zone = std::to_string(uniform_below(random, zones)),
                            .rack = std::to_string(uniform_below(random, racks))};
            more.push_back(next);
            less.push_back(next);
            if (n > 1 && bernoulli(random, 0.7)) continue;
            changed.insert(next.name);
            more.back().weight *= 2;
            if (n > 1 && bernoulli(random, 0.5)) less.pop_back();
        }
        const ring_options options{.copies = uniform_between(random, 1U, 7U), .points = 16};
        const auto small = hash_ring::make(less, options).value();
        const auto large = hash_ring::make(more, options).value();
        for (const moved_range& r : moved(small, large))
            REQUIRE(changed.contains(large.nodes()[r.to].name));
        for (const moved_range& r : moved(large, small))
            REQUIRE(changed.contains(large.nodes()[r.from].name));
    }
}

TEST_CASE("who leaves hands its keys over, and who comes gets them from the least that it can") {
    const auto three =
        hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.copies = 1}).value();
    const auto two = hash_ring::make({{.name = "a"}, {.name = "b"}}, {.copies = 1}).value();
    for (const moved_range& r : moved(three, two)) CHECK(three.nodes()[r.from].name == "c");
    for (const moved_range& r : moved(two, three)) CHECK(three.nodes()[r.to].name == "c");
    // As many as "c" has.
    double share = 0;
    for (const moved_range& r : moved(two, three))
        share += static_cast<double>(r.last - r.first) * 0x1p-64;
    CHECK(share > 0.2);
    CHECK(share < 0.5);
}
