// SPDX-License-Identifier: BSL-1.0

// `increment` and `decrement` of a map of counters. Their specification is an `update` that makes the same call on the
// counter, so each call is also made in that way on a copy of the map.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/count_shares.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using causality::replica_id;
using crdt::crdt_errc;

namespace {

constexpr std::uint64_t most = ~std::uint64_t{0};
constexpr replica_id ann{.id = 1, .incarnation = 1};
constexpr replica_id bob{.id = 2, .incarnation = 1};
using counts = crdt::or_map<int, crdt::pn_counter<>>;

/// Counts by the map's own call, and requires the result and the state that `update` gives.
template <class Map, class Amount>
expected<Map, crdt_errc> count(Map& map, const replica_id& me, int key, Amount amount,
                               bool decrements) {
    const auto on = [&](auto& target, auto... key_if_any) {
        if constexpr (requires { target.decrement(me, key_if_any..., amount); }) {
            if (decrements) return target.decrement(me, key_if_any..., amount);
        }
        return target.increment(me, key_if_any..., amount);
    };
    Map twin = map;
    const auto specified = twin.update(me, key, [&](auto& counter) { return on(counter); });
    auto delta = on(map, key);
    REQUIRE(delta == specified);
    REQUIRE(encode(map) == encode(twin));
    return delta;
}

/// Replicas that count, remove, restart under new ids, and get deltas in any order.
template <class Map>
class counting_replicas {
public:
    explicit counting_replicas(std::uint64_t seed) : random_(seed) {}

    void step() {
        const std::size_t at = uniform_below(random_, maps_.size());
        Map& map = maps_[at];
        const replica_id me{.id = at, .incarnation = incarnations_[at]};
        const int key = uniform_between(random_, 0, 2);
        switch (uniform_below(random_, 24U)) {
            case 0: deltas_.push_back(map.remove_unless_concurrently_updated(me, key)); break;
            case 1: ++incarnations_[at]; break;
            case 2: map.merge(maps_[uniform_below(random_, maps_.size())]); break;
            case 3: map = decode<Map>(encode(map)).value(); break;
            case 4: note(count(map, me, key, -2, bernoulli(random_, 0.5))); break;
            case 5: note(count(map, me, key, 0.5, bernoulli(random_, 0.5))); break;
            default: note(count(map, me, key, any_amount(), bernoulli(random_, 0.5)));
        }
        if (!deltas_.empty()) map.merge(deltas_[uniform_below(random_, deltas_.size())]);
    }

    std::size_t overflows = 0;

private:
    std::uint64_t any_amount() {
        if (bernoulli(random_, 0.85)) return uniform_below(random_, 4U);
        return (most >> uniform_below(random_, 7U)) - uniform_below(random_, 3U);
    }
    void note(const expected<Map, crdt_errc>& delta) {
        if (delta.has_value()) deltas_.push_back(*delta);
        if (delta == unexpected(crdt_errc::counter_overflow)) ++overflows;
    }

    rng random_;
    std::array<Map, 3> maps_;
    std::array<std::uint64_t, 3> incarnations_{};
    std::vector<Map> deltas_;
};

}  // namespace

TEMPLATE_TEST_CASE("a map counts and refuses as an update of its counter does", "",
                   crdt::g_counter<>, crdt::pn_counter<>) {
    std::size_t overflows = 0;
    for (std::uint64_t round = 0; round < 40; ++round) {
        counting_replicas<crdt::or_map<int, TestType>> replicas(test::seed() + round);
        for (int step = 0; step < 150; ++step) replicas.step();
        overflows += replicas.overflows;
    }
    CHECK(overflows > 0);
}

TEST_CASE("a map refuses an increment that overflows only beside the counts of many replicas") {
    constexpr std::uint64_t largest = most / 2;
    for (const std::uint64_t others : {1U, 2U, 3U, 4U, 7U, 8U, 100U}) {
        counts map;
        REQUIRE(map.increment(ann, 0, 0));
        counts theirs;
        for (std::uint64_t other = 0; other < others; ++other)
            REQUIRE(theirs.increment({.id = 2, .incarnation = other}, 0, largest / (others + 1)));
        map.merge(theirs);
        const std::uint64_t room = largest - (others * (largest / (others + 1)));
        CHECK(map.increment(ann, 0, room - 1));
        CHECK(map.increment(ann, 0, 2) == unexpected(crdt_errc::counter_overflow));
        CHECK(map.increment(ann, 0, 1));
        CHECK(map.decrement(ann, 0, most));
    }
}

TEST_CASE("a map counts on top of a counter that an earlier release has stored") {
    for (const replica_id& owner : {ann, bob}) {
        crdt::pn_counter<> stored;
        REQUIRE(stored.increment(owner, most / 2 - 5));
        crdt::detail::count_share<crdt::pn_counter<>> share;
        share.carry(stored);
        counts map;
        auto& state = crdt::detail::causal_access::state(map);
        state.context.insert({.replica = ann, .counter = 1});
        state.store().start(0).insert({.replica = ann, .counter = 1}, share);

        CHECK(count(map, ann, 0, 2, false));
        CHECK(count(map, ann, 0, 3, false));
        CHECK(count(map, ann, 0, 1, false) == unexpected(crdt_errc::counter_overflow));
    }
}

TEST_CASE("a map refuses an increment without a dot, and one from the function of its update") {
    counts map;
    REQUIRE(map.increment(ann, 0, 5));
    const counts before = map;
    const auto nested = map.update(ann, 1, [&](auto& /*counter*/) {
        CHECK(map.increment(ann, 0) == unexpected(crdt_errc::update_in_progress));
    });
    CHECK(nested == unexpected(crdt_errc::update_in_progress));
    CHECK(map == before);

    auto& context = crdt::detail::causal_access::state(map).context;
    context.insert({.replica = ann, .counter = causality::max_counter});
    CHECK(map.increment(ann, 0) == unexpected(crdt_errc::dots_exhausted));
    CHECK(map.find_or_default(0).value() == 5);
}

TEST_CASE("increments in an inner map are rolled back with the update that has failed") {
    crdt::or_map<std::string, counts> days;
    const auto count_twice = [](counts& day) {
        REQUIRE(day.increment(ann, 0, 3));
        REQUIRE(day.decrement(ann, 0, 1));
    };
    auto peer = days.update(ann, "monday", count_twice).value();
    const auto before = days;
    const auto failed = days.update(ann, "monday", [&](counts& day) {
        count_twice(day);
        return crdt_errc::function_failed;
    });
    CHECK(failed == unexpected(crdt_errc::function_failed));
    CHECK(days == before);

    peer.merge(days.update(ann, "monday", count_twice).value());
    CHECK(peer == days);
    CHECK(peer.find_or_default("monday").find_or_default(0).value() == 4);
}

TEST_CASE("a map of counters decodes within the memory that release 0.4.0 has needed for it") {
    constexpr int keys = 1000;
    counts map;
    for (int key = 0; key < keys; ++key) REQUIRE(map.increment(ann, key));
    // This is the least limit with which dbdcab65 decodes these bytes on x86-64.
    constexpr std::size_t needed = 128024;
    CHECK(decode<counts>(encode(map), {.max_memory = needed}) == map);
}
