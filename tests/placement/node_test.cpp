// SPDX-License-Identifier: BSL-1.0
#include <coterie/placement/node.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include <coterie/placement/bounded_loads.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/moved.hpp>
#include <coterie/placement/rendezvous.hpp>

#include "support/catch.hpp"

using namespace coterie::placement;

namespace {

template <class List, class Index>
concept takes_index = requires(List& list, Index index) { list[index]; };

template <class Index>
constexpr bool fits_only_a_table =
    takes_index<const node_table<node>, Index> && !takes_index<std::vector<node>, Index> &&
    !takes_index<std::array<node, 3>, Index> && !takes_index<node[3], Index> &&
    !takes_index<std::span<node>, Index> && !takes_index<std::map<std::size_t, node>, Index>;

std::vector<node> servers_up_to(int last) {
    std::vector<node> servers(static_cast<std::size_t>(last));
    int number = 0;
    for (node& server : servers) server.name = "node" + std::to_string(++number);
    return servers;
}

}  // namespace

TEST_CASE("an index fits nodes(), and no list of the caller") {
    const auto servers = servers_up_to(10);
    const auto ring = hash_ring::make(servers).value();
    const auto drawing = rendezvous::make(servers).value();
    const auto table = maglev::make(servers, 101).value();
    bounded_loads loads(ring);
    const auto check = [](const auto& placed, auto index) {
        STATIC_REQUIRE(fits_only_a_table<decltype(index)>);
        CHECK(placed.nodes()[1].name == "node10");
        CHECK(&placed.nodes()[index] == &placed.nodes()[index.sorted_position()]);
    };
    check(ring, ring.owner_of_key(17));
    check(ring, ring.replicas_of_key(17)[2]);
    check(ring, ring.preference_list_of_key(17, 4)[3]);
    check(drawing, drawing.owner_of_key(17));
    check(drawing, drawing.preference_list_of_key(17, 4)[3]);
    check(table, table.owner_of_key(17));
    check(table, table.entries()[100]);
    check(ring, loads.add_key(17));
    CHECK(loads.loads()[ring.owner_of_key(17)] == 1);

    const auto before = hash_ring::make(servers_up_to(9)).value();
    const moved_range range = moved(before, ring).at(0);
    check(ring, range.to);
    STATIC_REQUIRE(fits_only_a_table<decltype(range.from)>);
    CHECK(ring.nodes()[range.to].name == "node10");
}

TEST_CASE("an index is a key of sets and maps") {
    const auto ring = hash_ring::make(servers_up_to(10)).value();
    const auto list = ring.preference_list_of_key("cart 17", 10);
    CHECK(std::unordered_set<node_index>(list.begin(), list.end()).size() == 10);
    const std::set<node_index> sorted(list.begin(), list.end());
    CHECK(std::ranges::equal(sorted, ring.nodes(), {},
                             [&](node_index n) { return ring.nodes()[n]; }));
}

TEST_CASE("the nodes of a ring make another ring") {
    const auto nine = hash_ring::make(servers_up_to(9)).value();
    CHECK(hash_ring::make(nine.nodes()).value() == nine);
    std::vector<node> more = nine.nodes();
    more.push_back({.name = "node10"});
    CHECK(hash_ring::make(more).value() == hash_ring::make(servers_up_to(10)).value());
}
