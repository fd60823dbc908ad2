// SPDX-License-Identifier: BSL-1.0

// Large states find what a small delta is about by an index: merged so, and asked so, they are what they are without one.

#include <coterie/crdt/detail/dot_store.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <random>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/error.hpp>

#include "crdt/any_container.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using test::named;
using test::number;

namespace {

/// A state as large as that, or a change to one that has an index; or one that fails.
template <class State, class Where>
void change(State& s, number replica, std::mt19937_64& random, const Where& where) {
    const number key = random() % 400;
    if constexpr (requires { s.keys(); }) {
        if (random() % 8 == 0) {
            const State before = s;
            const auto failed = s.update(named(replica), key, [&](auto& value) {
                using value_type = std::remove_reference_t<decltype(value)>;
                (void)test::put(value, named(replica), random() % 400);
                return std::expected<value_type, crdt::crdt_errc>(
                    std::unexpected(crdt::crdt_errc::not_enough_quota));
            });
            REQUIRE_FALSE(failed.has_value());
            REQUIRE(s == before);
        }
    }
    if (random() % 3 == 0) {
        (void)where.take(s, named(replica), key);
    } else {
        (void)where.put(s, named(replica), key);
    }
}

template <class State, class Where = test::outermost>
void check() {
    constexpr Where where;
    std::mt19937_64 random(test::seed());
    State base;
    for (number i = 0; i < 600; ++i) change(base, i % 3, random, where);
    std::vector<State> states(3, base);
    for (int round = 0; round < 200; ++round) {
        State &from = states[random() % 3], &to = states[random() % 3];
        for (number n = random() % 6; n > 0; --n) {
            change(from, static_cast<number>(&from - states.data()), random, where);
        }
        // A copy has no index.
        const State plain_from = from, plain_to = to;
        const State delta = from.delta_since(to);
        REQUIRE(delta == plain_from.delta_since(plain_to));
        REQUIRE((delta <= to) == (plain_from <= plain_to));
        REQUIRE_FALSE(to.find_reused_dot(delta).has_value());
        State whole = plain_to;
        whole.merge(plain_from);

        to.merge(delta);
        REQUIRE(to == whole);
        REQUIRE(encode(to) == encode(whole));
        REQUIRE(delta <= to);
        REQUIRE(delta.delta_since(to) == State());
        if (round % 50 == 49) {  // anew, from a whole state
            State all = base;
            for (const State& s : states) all.merge(s);
            states[random() % 3] = std::move(all);
        }
    }
}

}  // namespace

TEST_CASE("small deltas do the same to a large state as whole ones", "[slow]") {
    using namespace crdt;
    check<or_set<number>>();
    check<rw_set<number>>();
    check<or_map<number, pn_counter<>>>();
    check<or_map<number, or_set<number>>>();
    check<or_map<number, or_map<number, mv_register<number>>>>();
    check<or_map<number, lww_map<number, number>>>();
    check<or_map<number, or_set<number>>, test::under_one_key>();
    check<or_map<number, or_map<number, pn_counter<>>>, test::under_one_key>();
}
