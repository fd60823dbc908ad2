// SPDX-License-Identifier: BSL-1.0

// Each awkward type as an element of each set.

#include <utility>
#include <vector>

#include <coterie/core/codec.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "crdt/awkward_uses.hpp"
#include "support/awkward_types.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace test::awkward_uses;

TEMPLATE_LIST_TEST_CASE("an awkward type is an element", "", test::awkward_types) {
    using T = TestType;
    // An or_set gets an index after 16 or 64 rows, and sorted rows get a second chunk after 96 or 128.
    const int size = GENERATE(1, 6, 20, 40, 135);
    CAPTURE(size);
    using or_set = set_with_replicas<T, crdt::or_set<T>>;
    SECTION("or_set") { check_set<T, or_set>(size); }
    SECTION("or_set in a map") { check_set<T, inside_a_map<T, or_set>>(size); }
    SECTION("rw_set") { check_set<T, set_with_replicas<T, crdt::rw_set<T>>>(size); }
    SECTION("two_phase_set, and its g_sets") { check_set<T, two_phase<T>>(size); }
}

TEST_CASE("keys with a NaN open in the order in which earlier releases wrote them") {
    using key = std::pair<int, double>;
    const std::vector<key> old_order{{1, 0.5}, {2, test::awkward<double>::make(0, 0)}, {3, 0.5}};
    const auto set = decode<crdt::g_set<key>>(encode(old_order));
    REQUIRE(set.has_value());
    CHECK(set->size() == 3);
    for (const key& x : old_order) CHECK(set->contains(x));

    const std::vector<key> twice{old_order[0], old_order[1], old_order[1]};
    CHECK_FALSE(decode<crdt::g_set<key>>(encode(twice)).has_value());
}
