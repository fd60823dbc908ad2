// SPDX-License-Identifier: BSL-1.0

// Each awkward type as the value and the timestamp of each register.

#include <cstdint>

#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/codec.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>

#include "crdt/awkward_uses.hpp"
#include "crdt/replica_pair.hpp"
#include "support/awkward_types.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace test::awkward_uses;
using test::awkward;
using test::despite_failed_copies;

namespace {

/// Checks that the larger number wins, or the smaller one, whichever state is merged into the other.
template <class T, class Register, class Assign>
void check_register(const Assign& assign, bool larger_wins = true) {
    const auto state_of = [&](int n, int form) {
        Register r;
        const T x = awkward<T>::make(n, form);
        return updated(r, [&](Register& s) { return assign(s, x); });
    };
    const auto has_nan = [](int n) {
        const T x = awkward<T>::make(n, 0);
        return !(x == awkward<T>::make(n, 0));
    };
    for (int a = 0; a < 7; ++a) {
        for (int b = 0; b < 7; ++b) {
            CAPTURE(a, b);
            Register merged = state_of(a, 0);
            merge_into(merged, state_of(b, 1));
            const bool takes_larger = larger_wins || has_nan(a) || has_nan(b);
            REQUIRE(awkward<T>::number(*merged.get_if()) == ((a < b) == takes_larger ? b : a));
            REQUIRE((state_of(a, 0) == state_of(b, 1)) == (a == b));
        }
    }
}

}  // namespace

TEMPLATE_LIST_TEST_CASE("an awkward type is the value of a register", "", test::awkward_types) {
    using T = TestType;
    const auto plain = [](auto& r, const T& x) { return r.assign(x); };
    check_register<T, crdt::max_register<T>>(plain);
    check_register<T, crdt::min_register<T>>(plain, false);
    // The value breaks a tie, and then it is the timestamp too.
    check_register<T, crdt::lww_register<T, int, int>>(
        [](auto& r, const T& x) { return r.assign_at(1, 1, x); });
    check_register<T, crdt::lww_register<T, T, int>>(
        [](auto& r, const T& x) { return r.assign_at(1, x, x); });
}

TEMPLATE_LIST_TEST_CASE("concurrent awkward values stay side by side", "", test::awkward_types) {
    using T = TestType;
    crdt::mv_register<T> all;
    causality::dotted_version_vector_set<T> siblings;
    numbers distinct;
    for (int i = 0; i < 12; ++i) {
        const causality::replica_id writer{.id = static_cast<std::uint64_t>(i) % 7 + 1,
                                           .incarnation = 1};
        const causality::replica_id other{.id = static_cast<std::uint64_t>(i) + 1,
                                          .incarnation = 2};
        const T x = awkward<T>::make(i / 2, i % 2);
        crdt::mv_register<T> own;
        merge_into(all, updated(own, [&](auto& r) { return r.assign(other, x).value(); }));
        if (i % 2 == 0) distinct.insert(i / 2);

        auto server = siblings;
        despite_failed_copies([&] { (void)server.put({}, x, writer); },
                              [&] { REQUIRE(server == siblings); });
        merge_into(siblings, decode<decltype(server)>(encode(server)).value());
    }
    CHECK(numbers_in<T>(all.values()) == distinct);
    CHECK(all.size() == 12);
    CHECK(numbers_in<T>(siblings.values()) == numbers{0, 0, 1, 1, 2, 2, 3, 3, 4, 4, 5, 5});
}

TEST_CASE("anti-entropy carries a value that nests too deeply for a message") {
    test::replica_pair<crdt::lww_register<test::recursive, int, int>> pair;
    pair.run();
    // The first deep delta goes to a peer that has not yet shown that it reads parts, and cannot decode it.
    pair.disturb = [](auto& packets) {
        std::erase_if(packets, [](const auto& p) {
            return !decode<decltype(pair)::message>(p.bytes).has_value();
        });
    };
    for (const int levels : {28, 29, 30, 31, 32, 40, 300, 2}) {
        CAPTURE(levels);
        const test::recursive tree = test::tree_of(1, levels);
        const int time = levels == 2 ? 1000 : levels;
        REQUIRE(pair.nodes[0].update(pair.now, [&](auto& r) { r.assign_at(1, time, tree); }));
        pair.run();
        REQUIRE(pair.has_converged());
        REQUIRE(*pair.nodes[1].state().get_if() == tree);
    }
}
