// SPDX-License-Identifier: BSL-1.0

// Each awkward type as a key and a value of each map.

#include <cstddef>
#include <cstdint>

#include <coterie/causality/replica_id.hpp>

#include "crdt/awkward_uses.hpp"
#include "crdt/replica_pair.hpp"
#include "support/awkward_types.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace test::awkward_uses;

TEMPLATE_LIST_TEST_CASE("an awkward type is a key and a value", "", test::awkward_types) {
    using T = TestType;
    // Sorted rows get a second chunk after 96 or 128, and a map indexes its events from 16 keys on.
    const int size = GENERATE(1, 6, 20, 40, 135);
    CAPTURE(size);
    SECTION("lww_map") { check_set<T, lww_map_of_itself<T>>(size); }
    SECTION("or_map of mv_registers") { check_set<T, or_map_of_itself<T>>(size); }
}

TEMPLATE_TEST_CASE("copies that throw and NaNs in maps of maps, and in whole values of a map", "",
                   test::copy_only, test::two_reals) {
    using T = TestType;
    const int size = GENERATE(6, 135);
    CAPTURE(size);
    SECTION("or_map") { check_set<T, inside_a_map<T, or_map_of_itself<T>>>(size); }
    SECTION("two_phase_set") { check_set<T, inside_a_map<T, two_phase<T>>>(size); }
    SECTION("lww_map") { check_set<T, inside_a_map<T, lww_map_of_itself<T>>>(size); }
}

TEMPLATE_TEST_CASE("anti-entropy goes on after an awkward value", "", double, test::two_reals,
                   test::copy_only) {
    using T = TestType;
    using use = or_map_of_itself<T>;
    test::replica_pair<typename use::state> pair;
    numbers model;
    for (int n = 0; n < 30; ++n) {
        auto& node = pair.nodes.at(static_cast<std::size_t>(n % 2));
        const causality::replica_id me = node.own_id(static_cast<std::uint64_t>(n % 2));
        const T x = test::awkward<T>::make(n, 1);
        REQUIRE(node.update(pair.now, [&](auto& s) { return use::add(s, me, n, x); }).has_value());
        model.insert(n);
        // Some copy of this round fails: in a tick, in a decoder or in a merge.
        test::copy_only::copies_left = n;
        try {
            pair.run(4);
        } catch (const test::copy_failed&) {
            pair.out.clear();
        }
        test::copy_only::copies_left.reset();
        pair.run();
        REQUIRE(use::read(pair.nodes[0].state()) == model);
        REQUIRE(pair.has_converged());
        // The restarted node gets all values a second time.
        if (n % 10 == 5) pair.restart(1, pair.nodes[1].state());
    }
}

TEST_CASE("anti-entropy repeats a lost delta, whichever copy throws meanwhile") {
    using use = or_map_of_itself<test::copy_only>;
    for (int copies = 0;; ++copies) {
        CAPTURE(copies);
        test::replica_pair<use::state> pair;
        pair.run();
        pair.disturb = [](auto& packets) { packets.clear(); };
        auto& node = pair.nodes[0];
        const test::copy_only x(1);
        REQUIRE(node.update(pair.now, [&](auto& s) { return use::add(s, node.own_id(1), 1, x); }));
        pair.run(2);
        pair.disturb = [](auto& /*packets*/) {};

        bool has_thrown = false;
        test::copy_only::copies_left = copies;
        try {
            pair.run();
        } catch (const test::copy_failed&) {
            has_thrown = true;
            pair.out.clear();
        }
        test::copy_only::copies_left.reset();
        pair.run();
        REQUIRE(use::read(pair.nodes[1].state()) == numbers{1});
        REQUIRE(pair.has_converged());
        if (!has_thrown) break;
    }
}
