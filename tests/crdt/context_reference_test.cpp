// SPDX-License-Identifier: BSL-1.0

// A reference to a part of a causal context follows the context, as one to a member does. That holds although a map
// shares its context with the values that `find` returns.

#include <cstdint>
#include <thread>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

using groups = crdt::or_map<int, crdt::or_set<int>>;

causality::replica_id member(std::uint64_t number) { return {.id = number, .incarnation = 1}; }

groups join_group(groups& map, std::uint64_t number, int element = 0) {
    const auto add = [&](crdt::or_set<int>& set) { return set.add(member(number), element); };
    return map.update(member(number), 0, add).value();
}

groups groups_with_writers(std::uint64_t count) {
    groups map;
    for (std::uint64_t number = 0; number < count; ++number) join_group(map, number);
    return map;
}

}  // namespace

TEST_CASE("references into the context of a map follow its changes") {
    const std::uint64_t writers = GENERATE(0U, 1U, 20U);
    groups map = groups_with_writers(writers);
    const auto earlier = map.find_or_default(0);
    const auto& contiguous = map.context().contiguous();
    const auto& cloud = map.context().cloud();

    for (std::uint64_t number = writers; number < 30; ++number) {
        join_group(map, number);
        REQUIRE(contiguous.size() == number + 1);
    }
    CHECK(earlier.context().range_count() == writers);

    groups other;
    join_group(other, 100, 1);
    map.merge(join_group(other, 100, 2));
    CHECK(cloud.size() == 1);

    const groups copied = groups_with_writers(7);
    map = copied;
    CHECK(contiguous.size() == 7);
    CHECK(cloud.empty());
    map = groups_with_writers(9);
    CHECK(contiguous.size() == 9);
}

TEST_CASE("a reference into the context of a found value follows that value alone") {
    groups map = groups_with_writers(20);
    auto found = map.find_or_default(0);
    const auto& contiguous = found.context().contiguous();
    REQUIRE(found.add(member(50), 1).has_value());
    join_group(map, 60);
    CHECK(contiguous.at(member(50)) == 1);
    CHECK(contiguous.at(member(60)) == 0);
}

TEST_CASE("a map whose context was inspected can be moved and changed") {
    groups map = groups_with_writers(20);
    REQUIRE(map.context().contiguous().size() == 20);
    groups moved = std::move(map);
    join_group(moved, 20);
    join_group(moved, 21);
    CHECK(moved == groups_with_writers(22));
    CHECK(moved.context().contiguous().size() == 22);
}

TEST_CASE("threads inspect and copy the context of one map", "[concurrent]") {
    for (int round = 0; round < 20; ++round) {
        const groups map = groups_with_writers(20);
        const auto count = [&map] {
            return map.find_or_default(0).context().range_count() +
                   groups(map).context().range_count() + map.context().contiguous().size();
        };
        std::uint64_t counted_there = 0;
        std::thread reader([&] { counted_there = count(); });
        const std::uint64_t counted_here = count();
        reader.join();
        CHECK(counted_here == 60);
        CHECK(counted_there == 60);
    }
}
