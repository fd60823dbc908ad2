// SPDX-License-Identifier: BSL-1.0
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <span>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::placement;

namespace {

/// `count` nodes in so many zones, each of so many racks. Some zones and racks are larger than others.
std::vector<node> random_nodes(rng& random, std::size_t count, std::size_t zones,
                               std::size_t racks) {
    std::vector<node> nodes;
    for (std::size_t i = 0; i < count; ++i) {
        const std::size_t zone =
            std::min(uniform_below(random, zones), uniform_below(random, zones));
        nodes.push_back({.name = "n" + std::to_string(i),
                         .weight = bernoulli(random, 0.3) ? 0.01 + uniform_real(random) : 1,
                         .zone = "z" + std::to_string(zone),
                         .rack = "r" + std::to_string(uniform_below(random, racks))});
    }
    return nodes;
}

/// The points of a ring as its definition has them: by place, and at one place by name.
using point_map = std::map<std::pair<std::uint64_t, std::string>, node>;

point_map points_of(const std::vector<node>& nodes, int points) {
    point_map ring;
    for (const node& n : nodes) {
        const auto count = std::max(1L, std::lround(n.weight * points));
        std::uint64_t state = placement::detail::hash_of_name(n.name, 0);
        for (long i = 0; i < count; ++i) {
            state += 0x9E37'79B9'7F4A'7C15;
            ring[{coterie::detail::mix64(state), n.name}] = n;
        }
    }
    return ring;
}

/// The preference list as the documentation has it: the next node from the zone, and there from the rack, that has fewest.
std::vector<std::string> walk(const point_map& ring, std::uint64_t hash, std::size_t nodes) {
    std::vector<node> order;
    std::set<std::string> known;
    for (auto at = ring.lower_bound({hash, ""}); order.size() < nodes; ++at) {
        if (at == ring.end()) at = ring.begin();
        if (known.insert(at->second.name).second) order.push_back(at->second);
    }
    std::map<std::string, int> zones, racks;
    std::vector<std::string> list;
    while (!order.empty()) {
        const auto next = std::ranges::min_element(order, {}, [&](const node& n) {
            return std::pair(zones[n.zone], racks[n.zone + '/' + n.rack]);
        });
        ++zones[next->zone];
        ++racks[next->zone + '/' + next->rack];
        list.push_back(next->name);
        order.erase(next);
    }
    return list;
}

std::vector<std::string> names(const hash_ring& ring, const auto& list) {
    std::vector<std::string> names;
    for (const node_index n : list) names.push_back(ring.nodes()[n].name);
    return names;
}

/// The number that mix64 makes into `mixed`.
std::uint64_t unmixed(std::uint64_t mixed) {
    const auto unshifted = [](std::uint64_t x, int by) {
        std::uint64_t whole = x;
        for (int known = by; known < 64; known += by) whole = x ^ (whole >> by);
        return whole;
    };
    const auto inverse = [](std::uint64_t odd) {
        std::uint64_t of = odd;
        for (int i = 0; i < 5; ++i) of *= 2 - odd * of;
        return of;
    };
    mixed = unshifted(mixed, 31) * inverse(0x94D0'49BB'1331'11EB);
    mixed = unshifted(mixed, 27) * inverse(0xBF58'476D'1CE4'E5B9);
    return unshifted(mixed, 30);
}

/// A name whose points are those of a name of 8 bytes, but the first of them.
std::string colliding_with(const std::string& name) {
    const std::uint64_t begin = coterie::detail::mix64(8);
    std::uint64_t word = 0;
    for (const char c : name) word = word << 8 | static_cast<unsigned char>(c);
    word = unmixed(coterie::detail::mix64(begin ^ word) + 0x9E37'79B9'7F4A'7C15) ^ begin;
    std::string other;
    for (int shift = 56; shift >= 0; shift -= 8) other += static_cast<char>(word >> shift);
    return other;
}

}  // namespace

TEST_CASE("a key has the nodes that a plain walk over the points finds") {
    rng random(test::seed());
    for (int i = 0; i < 60; ++i) {
        const std::size_t count = uniform_between(random, std::size_t{1}, std::size_t{14});
        const auto nodes =
            random_nodes(random, count, uniform_between(random, std::size_t{1}, std::size_t{5}),
                         uniform_between(random, std::size_t{1}, std::size_t{4}));
        const auto ring =
            hash_ring::make(nodes, {.copies = uniform_between(random, 1U, 16U), .points = 8})
                .value();
        const auto points = points_of(nodes, 8);
        REQUIRE(ring.points() == points.size());
        std::vector<std::uint64_t> hashes{0, ~std::uint64_t{0}};
        for (const auto& [at, owner] : points)
            hashes.insert(hashes.end(), {at.first - 1, at.first, at.first + 1});
        for (const std::uint64_t hash : hashes) {
            auto list = walk(points, hash, count);
            REQUIRE(names(ring, ring.preference_list(hash_token(hash), count)) == list);
            list.resize(ring.replicas(hash_token(hash)).size());
            REQUIRE(names(ring, ring.replicas(hash_token(hash))) == list);
        }
    }
}

TEST_CASE("where points of two nodes meet, the lesser name comes first") {
    const std::string name = "node0001", other = colliding_with(name);
    std::vector<node> nodes{{.name = name}, {.name = other}, {.name = "a"}, {.name = "z"}};
    const auto points = points_of(nodes, 128);
    std::set<std::uint64_t> places;
    for (const auto& [at, owner] : points) places.insert(at.first);
    REQUIRE(places.size() == points.size() - 127);

    const auto ring = hash_ring::make(nodes).value();
    std::ranges::reverse(nodes);
    CHECK(ring == hash_ring::make(nodes).value());
    const auto without = hash_ring::make({{.name = name}, {.name = "a"}, {.name = "z"}}).value();
    for (const std::uint64_t place : places)
        for (const std::uint64_t hash : {place - 1, place, place + 1}) {
            auto list = walk(points, hash, 4);
            REQUIRE(names(ring, ring.preference_list(hash_token(hash), 4)) == list);
            std::erase(list, other);
            REQUIRE(names(without, without.preference_list(hash_token(hash), 3)) == list);
        }
}

TEST_CASE("copies are the beginning of the preference list, whatever the zones and racks are") {
    rng random(test::seed());
    for (int i = 0; i < 300; ++i) {
        const std::size_t count = uniform_between(random, std::size_t{1}, std::size_t{20});
        const std::size_t zones = uniform_between(random, std::size_t{1}, std::size_t{6});
        const auto nodes = random_nodes(random, count, zones,
                                        uniform_between(random, std::size_t{1}, std::size_t{4}));
        const std::uint32_t copies = uniform_between(random, 1U, 7U);
        const auto ring = hash_ring::make(nodes, {.copies = copies, .points = 20}).value();
        for (int k = 0; k < 50; ++k) {
            const std::uint64_t hash = k == 0 ? ~std::uint64_t{0} : random();
            const auto list = ring.preference_list(hash_token(hash), count + 1);
            const auto first = ring.replicas(hash_token(hash));
            REQUIRE(list.size() == count);
            REQUIRE(first.size() == std::min<std::size_t>(copies, count));
            CHECK(std::ranges::equal(first, std::span(list).first(first.size())));
            CHECK(std::unordered_set(list.begin(), list.end()).size() == count);
            CHECK(ring.owner(hash_token(hash)) == list[0]);
        }
    }
}

TEST_CASE("a key goes to a node that comes, or stays; when one leaves, only its keys move",
          "[slow]") {
    rng random(test::seed());
    for (int i = 0; i < 30; ++i) {
        auto nodes =
            random_nodes(random, uniform_between(random, std::size_t{2}, std::size_t{30}), 1, 1);
        for (node& n : nodes) n.rack = "";
        const auto with = hash_ring::make(nodes).value();
        const std::string gone = nodes.back().name;
        nodes.pop_back();
        const auto without = hash_ring::make(nodes).value();
        for (int k = 0; k < 300; ++k) {
            const std::uint64_t hash = random();
            std::vector<std::string> before, after;
            for (const node_index n : with.preference_list(hash_token(hash), nodes.size() + 1))
                if (with.nodes()[n].name != gone) before.push_back(with.nodes()[n].name);
            for (const node_index n : without.preference_list(hash_token(hash), nodes.size()))
                after.push_back(without.nodes()[n].name);
            REQUIRE(before == after);
        }
    }
}

TEST_CASE("copies go to several zones first, and then to several racks") {
    std::vector<node> nodes;
    for (const char* zone : {"east", "west"})
        for (const char* rack : {"1", "2"})
            for (int i = 0; i < 5; ++i)
                nodes.push_back({.name = zone + std::string(rack) + std::to_string(i),
                                 .zone = zone,
                                 .rack = rack});
    const auto ring = hash_ring::make(nodes, {.copies = 4}).value();
    rng random(test::seed());
    for (int i = 0; i < 1'000; ++i) {
        std::set<std::string> first_zones, racks;
        const auto list = ring.replicas(hash_token(random()));
        for (const node_index n : list.first(2)) first_zones.insert(ring.nodes()[n].zone);
        for (const node_index n : list) racks.insert(ring.nodes()[n].zone + ring.nodes()[n].rack);
        REQUIRE(first_zones.size() == 2);
        REQUIRE(racks.size() == 4);
    }
}

TEST_CASE("a node has keys by its weight, and a tiny weight keeps a point") {
    const auto ring = hash_ring::make({{.name = "large", .weight = 3},
                                       {.name = "small", .weight = 1},
                                       {.name = "tiny", .weight = 1e-5}},
                                      {.points = 2'000})
                          .value();
    CHECK(ring.points() == 3 * 2'000 + 2'000 + 1);
    std::vector<int> keys(3);
    rng random(7);
    for (int i = 0; i < 100'000; ++i) ++keys[ring.owner(hash_token(random())).sorted_position()];
    CHECK(keys[0] > 73'000);
    CHECK(keys[0] < 77'000);
}

TEST_CASE("a ring is the same on every machine and in every version") {
    const auto ring =
        hash_ring::make({{.name = "c"}, {.name = "a"}, {.name = "a long name of a node"}}).value();
    std::string owners;
    for (std::uint64_t i = 0; i < 32; ++i)
        owners += std::to_string(ring.owner(hash_token(i << 59)).sorted_position());
    CHECK(owners == "00112112212121010200110111021202");
}

TEST_CASE("what cannot be placed is refused") {
    using enum placement_errc;
    const auto error_of = [](std::vector<node> nodes, ring_options options = {}) {
        return hash_ring::make(std::move(nodes), options).error();
    };
    CHECK(error_of({}) == no_nodes);
    CHECK(error_of({{.name = ""}}) == invalid_name);
    CHECK(error_of({{.name = "a"}, {.name = "b"}, {.name = "a"}}) == duplicate_name);
    for (const double weight : {0., -1., std::numeric_limits<double>::quiet_NaN(),
                                std::numeric_limits<double>::infinity(), 2e6})
        CHECK(error_of({{.name = "a"}, {.name = "b", .weight = weight}}) == invalid_weight);
    for (const double weight : {std::numeric_limits<double>::infinity(), 1e-310})
        CHECK(error_of({{.name = "a", .weight = weight}}) == invalid_weight);
    CHECK(error_of({{.name = "a"}}, {.copies = 0}) == invalid_option);
    CHECK(error_of({{.name = "a"}}, {.points = 65'537}) == invalid_option);
    CHECK(error_of({{.name = "a", .weight = 1e6}}, {.points = 65'536}) == too_large);
    CHECK(hash_ring::make({{.name = "a"}})->replicas(hash_token(5)).size() == 1);
}
