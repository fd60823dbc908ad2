// SPDX-License-Identifier: BSL-1.0

// What a change and the merge of a small delta cost in containers of 100 to a million elements.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/crdt/anti_entropy.hpp>

#include "crdt/any_container.hpp"
#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;
using test::cost;
using test::number;

namespace {

constexpr causality::replica_id here{.id = 1, .incarnation = 1}, there{.id = 2, .incarnation = 1};

/// The i-th element: all over the place.
number at(number i) { return detail::mix64(i); }

std::uint64_t median(std::vector<std::uint64_t> steps) {
    const auto middle = steps.begin() + static_cast<std::ptrdiff_t>(steps.size() / 2);
    std::nth_element(steps.begin(), middle, steps.end());
    return *middle;
}

/// Fills a container, and holds against its size what changes, merges and the questions cost that anti_entropy asks of
/// each delta.
template <class State, class Where = test::outermost>
void check(const char* name, number most) {
    constexpr Where where;
    INFO(name);
    State s;
    std::vector<cost> filling, changes, updates, merges, questions;
    number size = 0;
    for (number n = 100; n <= most; n *= 10) {
        filling.push_back({n - size, test::steps_of([&] {
                               for (; size < n; ++size) (void)where.put(s, here, at(size));
                           })});

        State theirs = s;
        std::vector<std::uint64_t> changed, merged, asked;
        const auto change = [&](auto&& f) {
            State delta;
            changed.push_back(test::steps_of([&] { delta = f(theirs); }));
            merged.push_back(test::steps_of([&] { s.merge(delta); }));
            bool is_there = false;
            asked.push_back(test::steps_of([&] {
                is_there = delta <= s && delta.delta_since(s) == State();
                if constexpr (requires { s.find_reused_dot(delta); }) {
                    is_there = is_there && !s.find_reused_dot(delta).has_value();
                }
            }));
            REQUIRE(is_there);
        };
        for (number i = 0; i < 33; ++i) {
            change([&](State& x) { return where.put(x, there, at(n + i)); });
            change([&](State& x) { return where.put(x, there, at(i * n / 33)); });
            if constexpr (!std::same_as<State, crdt::g_set<number>>) {
                change([&](State& x) { return where.take(x, there, at(i * n / 33)); });
            }
        }
        REQUIRE(s == theirs);
        changes.push_back({n, median(changed)});
        merges.push_back({n, median(merged)});
        // The function returns no delta, so the library finds both changes.
        crdt::anti_entropy<State, int> replica(1, {}, std::move(theirs));
        changed.clear();
        for (number i = 0; i < 33; ++i) {
            changed.push_back(test::steps_of([&] {
                (void)replica.update({}, [&](State& x) {
                    (void)where.put(x, there, at(2 * n + i));
                    (void)where.put(x, there, at(i * n / 33));
                });
            }));
        }
        updates.push_back({n, median(changed)});
        questions.push_back({n, median(asked)});
    }
    CHECK(test::exponent_of(filling) < 1.2);
    CHECK(test::spread_of(changes) < 5);
    CHECK(test::spread_of(updates) < 5);
    CHECK(test::spread_of(merges) < 5);
    CHECK(test::spread_of(questions) < 5);
}

/// A register with the values of n replicas that do not know of each other.
crdt::mv_register<number> written_by(number n) {
    crdt::mv_register<number> all;
    for (number i = 0; i < n; ++i) {
        crdt::mv_register<number> own;
        all.merge(*own.assign({.id = i, .incarnation = 1}, i));
    }
    return all;
}

}  // namespace

TEST_CASE(
    "a change and the merge of its delta cost the same in a large container as in a small one") {
    using namespace crdt;
    constexpr number million = 1'000'000, less = 100'000;  // what is slow to fill stays smaller
    check<g_set<number>>("g_set", million);
    check<two_phase_set<number>>("two_phase_set", less);
    check<or_set<number>>("or_set", million);
    check<rw_set<number>>("rw_set", less);
    check<lww_map<number, number>>("lww_map", million);
    check<or_map<number, pn_counter<>>>("or_map of counters", million);
    check<or_map<number, or_counter<>>>("or_map of or_counters", less);
    check<or_map<number, or_set<number>>>("or_map of sets", less);
    check<or_map<number, lww_map<number, number>>>("or_map of lww_maps", less);
    check<or_map<number, or_map<number, mv_register<number>>>>("or_map of or_maps", less);
    check<or_map<number, or_set<number>>, test::under_one_key>("an or_set in an or_map", less);
    check<or_map<number, or_map<number, pn_counter<>>>, test::under_one_key>(
        "an or_map in an or_map", less);
}

TEST_CASE(
    "an increment in a map costs little more after many replicas have counted than after few") {
    crdt::or_map<number, crdt::pn_counter<>> counts;
    std::vector<cost> increments;
    number replicas = 0;
    for (number n = 100; n <= 10'000; n *= 10) {
        for (; replicas < n; ++replicas) REQUIRE(counts.increment({replicas, 1}, 0));
        const auto increment = [&] { REQUIRE(counts.increment({n / 2, 1}, 0, 1'000'000'000'000)); };
        increments.push_back({n, test::steps_of(increment)});
    }
    CHECK(test::spread_of(increments) < 2);
}

TEST_CASE("a large value of a map is read and changed at the cost of a small one") {
    const auto check_value = []<class Value>(const char* name, Value /*kind*/) {
        INFO(name);
        constexpr test::under_one_key where;
        crdt::or_map<number, Value> m;
        std::vector<cost> reads, changes;
        number size = 0;
        for (number n = 1'000; n <= 100'000; n *= 10) {
            (void)m.update(here, 0, [&](Value& x) {
                for (; size < n; ++size) (void)test::put(x, here, at(size));
            });
            std::vector<std::uint64_t> read, changed;
            for (number i = 0; i < 33; ++i) {
                changed.push_back(test::steps_of([&] { (void)where.put(m, here, at(size++)); }));
                bool is_there = false;
                read.push_back(test::steps_of([&] { is_there = m.find(0)->contains(at(i)); }));
                REQUIRE(is_there);
            }
            reads.push_back({n, median(read)});
            changes.push_back({n, median(changed)});
        }
        CHECK(test::spread_of(reads) < 2);
        CHECK(test::spread_of(changes) < 2);
    };
    check_value("or_set", crdt::or_set<number>());
    check_value("or_map", crdt::or_map<number, crdt::pn_counter<>>());
    check_value("g_set", crdt::g_set<number>());
}

TEST_CASE("a peer that only gains fields of a nested map checks each delta at a constant cost") {
    using document = crdt::or_map<number, crdt::or_map<number, crdt::pn_counter<>>>;
    constexpr test::under_one_key where;
    document mine;
    std::vector<cost> costs;
    number size = 0;
    for (number n = 1'000; n <= 100'000; n *= 10) {
        for (; size < n; ++size) (void)where.put(mine, here, at(size));
        document peer = mine;
        std::vector<std::uint64_t> steps;
        for (number i = 0; i < 9; ++i) {
            const document delta = where.put(mine, here, at(size++));
            bool is_reused = true;
            steps.push_back(test::steps_of([&] {
                is_reused = peer.find_reused_dot(delta).has_value();
                peer.merge(delta);
            }));
            REQUIRE_FALSE(is_reused);
        }
        costs.push_back({n, median(steps)});
    }
    CHECK(test::spread_of(costs) < 2);
}

TEST_CASE("the merge of a small delta costs the same in an mv_register of many values as of few") {
    std::vector<cost> filling, replacing, removing, questions;
    for (number n = 100; n <= 100'000; n *= 10) {
        crdt::mv_register<number> s;
        filling.push_back({n, test::steps_of([&] { s = written_by(n); })});
        std::vector<std::uint64_t> replaced, removed, asked;
        const auto merge = [&](const crdt::mv_register<number>& delta, auto& steps) {
            steps.push_back(test::steps_of([&] { s.merge(delta); }));
            bool is_there = false;
            asked.push_back(test::steps_of([&] {
                is_there = delta <= s && delta.delta_since(s) == crdt::mv_register<number>() &&
                           !s.find_reused_dot(delta).has_value();
            }));
            REQUIRE(is_there);
        };
        for (number i = 0; i < 33; ++i) {
            const causality::replica_id writer{.id = i * n / 33, .incarnation = 1};
            crdt::mv_register<number> own;
            (void)own.assign(writer, writer.id);
            merge(*own.assign(writer, n), replaced);
            REQUIRE(s.size() == n - i);
            merge(own.clear(writer), removed);
            REQUIRE(s.size() == n - i - 1);
        }
        replacing.push_back({n, median(replaced)});
        removing.push_back({n, median(removed)});
        questions.push_back({n, median(asked)});
    }
    CHECK(test::exponent_of(filling) < 1.2);
    CHECK(test::spread_of(replacing) < 5);
    CHECK(test::spread_of(removing) < 5);
    CHECK(test::spread_of(questions) < 5);
}
