// SPDX-License-Identifier: BSL-1.0

// crdt::update and anti_entropy::update return the delta of a change, or roll it back.

#include <cstdint>
#include <random>
#include <stdexcept>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/update.hpp>

#include "crdt/any_change.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

/// The model is the join of the deltas that the changes return themselves.
template <class State>
void check_deltas_of_updates() {
    std::mt19937_64 random(test::seed());
    State state, by_deltas;
    for (int step = 0; step < 100; ++step) {
        const State before = state;
        State joined;
        const auto change = [&](State& s) {
            joined = State();
            for (std::uint64_t calls = random() % 4; calls > 0; --calls)
                joined.merge(test::change(s, random() % 2, random() % 512, random() % 128));
        };
        const auto fails = [&](State& s) {
            change(s);
            return crdt::crdt_errc::not_enough_quota;
        };
        const auto throws = [&](State& s) {
            change(s);
            throw std::runtime_error("halfway");
        };
        REQUIRE(crdt::update(state, fails).error() == crdt::crdt_errc::not_enough_quota);
        REQUIRE_THROWS_AS(crdt::update(state, throws), std::runtime_error);
        REQUIRE((state == before));

        const State delta = crdt::update(state, change).value();
        REQUIRE((delta <= joined));
        by_deltas.merge(delta);
        REQUIRE((by_deltas == state));
    }
}

}  // namespace

TEST_CASE("crdt::update returns the delta of all changes and no more, or rolls them back") {
    check_deltas_of_updates<test::three_fields>();
    check_deltas_of_updates<crdt::lww_register<std::string>>();
    check_deltas_of_updates<crdt::or_map<std::string, crdt::or_counter<>>>();
}

TEST_CASE("an update inside another one is refused, and the outer delta stays whole") {
    test::three_fields state;
    const auto delta = crdt::update(state, [](test::three_fields& s) {
        const auto nothing = [](auto&) {};
        CHECK(crdt::update(s, nothing).error() == crdt::crdt_errc::update_in_progress);
        CHECK(crdt::update(s.set, nothing).error() == crdt::crdt_errc::update_in_progress);
        CHECK(crdt::update(s.map, nothing).error() == crdt::crdt_errc::update_in_progress);
        CHECK(crdt::update(s.count, [](auto& count) { return count.increment(test::named(1)); }));
        REQUIRE(s.set.add(test::named(1), "later").has_value());
        s.map.assign(test::named(1), coterie::wall_time(), "later", "too");
    });
    CHECK(state.count.value() == 1);
    CHECK((delta.value() == state));
}

TEST_CASE("anti_entropy::update returns the delta of its change") {
    test::three_fields stored;
    REQUIRE(stored.set.add(test::named(1), "old").has_value());
    crdt::anti_entropy<test::three_fields, int> replica(1, {2}, stored);
    test::three_fields wanted;
    const auto delta = replica.update(
        {}, [&](test::three_fields& s) { wanted.set = s.set.add(test::named(1), "new").value(); });
    CHECK((delta.value() == wanted));
    CHECK(replica.state().set.size() == 2);
}
