// SPDX-License-Identifier: BSL-1.0

#include <concepts>
#include <cstdint>
#include <limits>
#include <map>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

constexpr causality::replica_id ann{1, 1};

template <class Element, std::ranges::forward_range Range>
std::vector<Element> copy_of(const Range& range) {
    return std::vector<Element>(range.begin(), range.end());
}

}  // namespace

TEST_CASE("a vector clock and a version vector are ranges of replicas and counters") {
    causality::vector_clock<std::string> clock;
    CHECK(clock.begin() == clock.end());
    for (const char* name : {"bob", "ann", "bob"}) REQUIRE(clock.increment(name));

    std::string text;
    for (const auto& [name, counter] : clock) text += name + std::to_string(counter);
    CHECK(text == "ann1bob2");
    using entry = std::pair<std::string, std::uint64_t>;
    CHECK(copy_of<entry>(clock.events()) == std::vector<entry>{{"ann", 1}, {"bob", 2}});

    auto at = clock.begin();
    CHECK(at++->first == "ann");
    CHECK(at->second == 2);
    CHECK(*std::views::keys(clock).begin() == "ann");
}

TEST_CASE("an or_map is a range of keys and values") {
    crdt::or_map<int, crdt::pn_counter<>> map;
    CHECK(map.begin() == map.end());
    // So many keys lie in several chunks.
    std::map<int, std::int64_t> expected, found;
    for (int key = 300; key > 0; --key) {
        REQUIRE(map.update(ann, key, [key](auto& n) { return n.decrement(ann, key); }));
        expected[key] = -key;
    }
    map.remove_unless_concurrently_updated(ann, 7);
    expected.erase(7);

    std::vector<int> keys;
    for (const auto& [key, n] : map) {
        keys.push_back(key);
        found[key] = n.value();
    }
    CHECK(found == expected);
    CHECK(keys == map.keys());
}

TEST_CASE("a loop over an or_map yields sets with their own events, which outlive a change") {
    crdt::or_map<int, crdt::or_set<int>> map;
    for (const int x : {10, 20, 11})
        REQUIRE(map.update(ann, x / 10, [x](auto& set) { return set.add(ann, x); }));
    const auto pairs = copy_of<std::pair<int, crdt::or_set<int>>>(map);
    REQUIRE(pairs.size() == 2);
    CHECK(pairs[1].second.context().contains({ann, 2}));
    CHECK_FALSE(pairs[1].second.context().contains({ann, 1}));
    CHECK(map.find(2).value_or(crdt::or_set<int>()).context().contains({ann, 1}));

    REQUIRE(map.update(ann, 1, [](auto& set) { return set.remove(ann, 10); }));
    CHECK(copy_of<int>(pairs[0].second) == std::vector{10, 11});
    CHECK(copy_of<int>(map.begin()->second) == std::vector{11});
}

TEST_CASE("a loop skips what was removed from an lww_map, an rw_set and a two_phase_set") {
    crdt::lww_map<int, int, int> map;
    crdt::rw_set<int> rw;
    crdt::two_phase_set<int> two_phase;
    const auto remove = [&](int x) {
        map.remove_at(ann, 2, x);
        REQUIRE(rw.remove(ann, x));
        two_phase.remove(x);
    };
    for (int x = 6; x > 0; --x) {
        map.assign_at(ann, 1, x, 10 * x);
        REQUIRE(rw.add(ann, x));
        two_phase.add(x);
    }
    for (const int x : {1, 3, 4, 6}) remove(x);
    CHECK(copy_of<std::pair<int, int>>(map) == std::vector<std::pair<int, int>>{{2, 20}, {5, 50}});
    CHECK(&map.begin()->second == map.get_if(2));
    CHECK(copy_of<int>(rw) == std::vector{2, 5});
    CHECK(copy_of<int>(two_phase) == std::vector{2, 5});

    for (const int x : {2, 5}) remove(x);
    CHECK(map.begin() == map.end());
    CHECK(rw.begin() == rw.end());
    CHECK(two_phase.begin() == two_phase.end());
}

static_assert(std::same_as<coterie::crdt::or_set<int>::iterator::pointer, const int*>);
static_assert(std::same_as<coterie::crdt::g_set<int>::iterator::pointer, const int*>);

TEST_CASE("a g_counter is a range of replicas and their counts") {
    crdt::g_counter<std::string> visits;
    CHECK(visits.begin() == visits.end());
    for (const char* name : {"bob", "ann", "bob"}) REQUIRE(visits.increment(name));
    using entry = std::pair<std::string, std::uint64_t>;
    CHECK(copy_of<entry>(visits) == std::vector<entry>{{"ann", 1}, {"bob", 2}});
}

TEST_CASE("a pn_counter lists each replica that has counted up or down once") {
    using entry = std::pair<int, std::int64_t>;
    // Two bits for each of three replicas say whether it increments and whether it decrements.
    for (int choices = 0; choices < 64; ++choices) {
        crdt::pn_counter<int> stock;
        std::vector<entry> counts;
        for (int replica = 0; replica < 3; ++replica) {
            const int up = (choices >> replica) & 1;
            const int down = ((choices >> (replica + 3)) & 1) * (replica + 1);
            REQUIRE(stock.increment(replica, up));
            REQUIRE(stock.decrement(replica, down));
            CHECK(stock.value_of(replica) == up - down);
            if (up + down != 0) counts.emplace_back(replica, up - down);
        }
        CHECK(copy_of<entry>(stock) == counts);
    }

    // What one replica has counted may be out of range, although the value is not.
    crdt::pn_counter<int> debt;
    REQUIRE(debt.increment(2, std::numeric_limits<std::int64_t>::max()));
    REQUIRE(debt.decrement(1, std::numeric_limits<std::uint64_t>::max()));
    CHECK(debt.begin()->second == std::numeric_limits<std::int64_t>::min());
}

TEST_CASE("a counter of an or_map lists its counts") {
    crdt::or_map<int, crdt::pn_counter<int>, int> cart;
    REQUIRE(cart.update(2, 7, [](auto& amount) { return amount.increment(2, 5); }));
    REQUIRE(cart.update(1, 7, [](auto& amount) { return amount.decrement(1, 3); }));
    std::map<int, std::int64_t> counts;
    for (const auto& [replica, count] : cart.find_or_default(7)) counts[replica] = count;
    CHECK(counts == std::map<int, std::int64_t>{{1, -3}, {2, 5}});
}

TEST_CASE("a bounded_counter lists the quota of each replica that has had some") {
    crdt::bounded_counter<int> seats;
    CHECK(seats.quotas().empty());
    REQUIRE(seats.increment(2, 10));
    REQUIRE(seats.increment(3, 1));
    REQUIRE(seats.transfer(2, 1, 4));
    REQUIRE(seats.transfer(3, 1, 1));
    REQUIRE(seats.decrement(1, 2));
    CHECK(seats.quotas() == std::vector<std::pair<int, std::uint64_t>>{{1, 3}, {2, 6}, {3, 0}});
}
