// SPDX-License-Identifier: BSL-1.0
#include <coterie/placement/node.hpp>

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <iterator>
#include <map>
#include <ranges>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include <coterie/placement/bounded_loads.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/moved.hpp>
#include <coterie/placement/rendezvous.hpp>

#include "core/child.hpp"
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

TEST_CASE("an index is a key of unordered containers, also beside those of another ring") {
    std::unordered_set<node_index> all;
    for (const int last : {9, 10}) {
        const auto ring = hash_ring::make(servers_up_to(last)).value();
        const auto list = ring.preference_list_of_key("cart 17", 10);
        all.insert(list.begin(), list.end());
    }
    CHECK(all.size() == 10);
    STATIC_REQUIRE(std::regular<node_index> && !std::totally_ordered<node_index>);
}

TEST_CASE("the replicas are a range whose iterators outlive it") {
    STATIC_REQUIRE(std::ranges::random_access_range<node_list>);
    STATIC_REQUIRE(std::ranges::borrowed_range<node_list>);
    const auto ring = hash_ring::make(servers_up_to(10)).value();
    const std::vector<node_index> expected = ring.preference_list_of_key(17, 3);
    const auto begin = ring.replicas_of_key(17).begin(), end = ring.replicas_of_key(17).end();
    CHECK(std::vector(begin, end) == expected);
    CHECK(std::equal(std::reverse_iterator(end), std::reverse_iterator(begin), expected.rbegin()));
    CHECK(begin[2] == expected[2]);
    CHECK(ring.replicas_of_key(17).front() == expected.front());
    CHECK(ring.replicas_of_key(17).back() == expected.back());
}

TEST_CASE("a vector of the replicas outlives their ring") {
    auto ring = hash_ring::make(servers_up_to(9)).value();
    const std::string owner = ring.nodes()[ring.owner_of_key(17)].name;
    const std::vector<node_index> before = ring.replicas_of_key(17);
    ring = hash_ring::make(servers_up_to(10)).value();
    REQUIRE(before.size() == 3);
    CHECK(ring.nodes()[before[0]].name == owner);
}

TEST_CASE("the nodes of a ring make another ring") {
    const auto nine = hash_ring::make(servers_up_to(9)).value();
    CHECK(hash_ring::make(nine.nodes()).value() == nine);
    std::vector<node> more = nine.nodes();
    more.push_back({.name = "node10"});
    CHECK(hash_ring::make(more).value() == hash_ring::make(servers_up_to(10)).value());
}

namespace {

/// Counts the keys that move between two placements, by index and by name.
template <class Placement>
void check_moves(const Placement& before, const Placement& after) {
    int by_index = 0, by_name = 0;
    for (int key = 0; key < 10'000; ++key) {
        const node_index was = before.owner_of_key(key), is = after.owner_of_key(key);
        by_index += was != is ? 1 : 0;
        by_name += before.nodes()[was].name != after.nodes()[is].name ? 1 : 0;
    }
    CHECK(by_index == by_name);
    CHECK(by_name > 500);
}

}  // namespace

TEST_CASE("the indexes of two rings are equal if they name one node") {
    // node10 sorts second, so eight nodes get another position.
    const auto nine = servers_up_to(9), ten = servers_up_to(10);
    check_moves(hash_ring::make(nine).value(), hash_ring::make(ten).value());
    check_moves(rendezvous::make(nine).value(), rendezvous::make(ten).value());
    check_moves(maglev::make(nine).value(), maglev::make(ten).value());
    check_moves(hash_ring::make(nine, {.seed = 1}).value(), hash_ring::make(ten).value());
}

TEST_CASE("an index finds its node in another ring") {
    const auto nine = hash_ring::make(servers_up_to(9)).value();
    const auto ten = hash_ring::make(servers_up_to(10)).value();
    for (const moved_range& range : moved(nine, ten)) {
        REQUIRE(ten.nodes()[range.from] == nine.nodes()[range.from]);
    }
    for (const moved_range& range : moved(ten, nine)) {
        REQUIRE(ten.nodes()[range.to] == nine.nodes()[range.to]);
    }
}

TEST_CASE("work is taken back by the index that an earlier ring has given") {
    const auto nine = hash_ring::make(servers_up_to(9)).value();
    const auto ten = hash_ring::make(servers_up_to(10)).value();
    bounded_loads loads(ten);
    for (int key = 0; key < 100; ++key) {
        if (nine.owner_of_key(key) != ten.owner_of_key(key)) continue;
        loads.add_key(key);
        loads.remove(nine.owner_of_key(key));
    }
    CHECK(std::ranges::count(loads.loads(), 0U) == 10);
}

TEST_CASE("a ring refuses the index of a node that it lacks") {
    const auto nine = hash_ring::make(servers_up_to(9)).value();
    const auto ten = hash_ring::make(servers_up_to(10)).value();
    const node_index joined = moved(nine, ten).at(0).to;
    CHECK(ten.nodes().contains(joined));
    for (const node_index absent : {joined, node_index()}) {
        CHECK_FALSE(nine.nodes().contains(absent));
        const std::string message =
            coterie::test::broken_precondition([&] { return nine.nodes()[absent]; });
        CHECK(message.find("nodes().contains(index)") != std::string::npos);
    }
}
