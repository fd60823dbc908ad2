// SPDX-License-Identifier: BSL-1.0

// What bytes cost that a peer has made to be slow: of each replicated value, states of many shapes are decoded,
// compared and merged. All of it takes n log n steps at most.

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/flag.hpp>

#include "crdt/any_container.hpp"
#include "crdt/remove_key.hpp"
#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;
using test::cost;
using test::number;

namespace {

/// Events: the i-th is that of a replica, with so many others before it that nobody has, and concerns an element.
struct shape {
    const char* name;
    number (*replica)(number i);
    number (*counter)(number i);
    number (*element)(number i);
};

constexpr number same(number) { return 1; }
constexpr number next(number i) { return i + 1; }
constexpr number mixed(number i) { return detail::mix64(i); }
/// Elements that fall into one place of a table that hashes without a secret: mix64 backwards.
constexpr number chosen(number i) {
    number x = i << 16;  // the high half says where, the lowest bits are compared
    x ^= x >> 31 ^ x >> 62;
    x *= 0x319642B2D24D8EC3U;
    x ^= x >> 27 ^ x >> 54;
    x *= 0x96DE1B173F119089U;
    x ^= x >> 30 ^ x >> 60;
    return x - 0x9E3779B97F4A7C15U;
}
static_assert(detail::mix64(chosen(77) + 0x9E3779B97F4A7C15U) == number{77} << 16);

constexpr shape shapes[] = {
    {"a replica, many elements", same, next, mixed},
    {"a replica, one element", same, next, same},
    {"a replica, each second event", same, [](number i) { return 2 * i + 2; }, mixed},
    {"a replica, events far apart", same, [](number i) { return 1'000 * i + 7; }, mixed},
    {"a replica, chosen elements", same, next, chosen},
    {"many replicas, one element", mixed, same, same},
    {"many replicas, many elements", mixed, same, mixed},
    {"many replicas with gaps, one element", mixed, [](number i) { return i % 9 + 2; }, same},
    {"many replicas with gaps, few elements", mixed, [](number i) { return i % 9 + 2; },
     [](number i) { return i % 5; }},
};

/// The delta of one event.
template <class State>
State event(const shape& s, number i) {
    const causality::replica_id r = test::named(s.replica(i));
    State state;
    if constexpr (crdt::detail::causal<State>) {
        if (s.counter(i) > 1) {
            crdt::detail::causal_access::state(state).context.insert_range(
                {r, 1, s.counter(i) - 1});
        }
    }
    return test::put(state, r, s.element(i));
}

/// The events from `first` on, in steps of `step`, joined two by two.
template <class State>
State events(const shape& s, number first, number end, number step) {
    std::vector<State> parts;
    for (number i = first; i < end; i += step) parts.push_back(event<State>(s, i));
    while (parts.size() > 1) {
        for (std::size_t i = 0; 2 * i < parts.size(); ++i) {
            State joined = std::move(parts[2 * i]);
            if (2 * i + 1 < parts.size()) joined.merge(parts[2 * i + 1]);
            parts[i] = std::move(joined);
        }
        parts.resize((parts.size() + 1) / 2);
    }
    return std::move(parts.front());
}

template <class State>
void check(const char* type) {
    for (const shape& s : shapes) {
        std::vector<std::pair<const char*, std::vector<cost>>> all;
        for (const number n : {500U, 8'000U}) {
            std::size_t at = 0;
            const auto measure = [&](const char* what, auto&& f) {
                if (all.size() == at) all.push_back({what, {}});
                all[at++].second.push_back({n, test::steps_of(f) + 1});  // a step at least
            };
            const State even = events<State>(s, 0, n, 2), odd = events<State>(s, 1, n, 2);
            State both = even;
            measure("merge", [&] { both.merge(odd); });
            State again = both;
            measure("merge of what is there", [&] { again.merge(odd); });
            const auto bytes = encode(both);
            State decoded;
            measure("decode", [&] { decoded = *decode<State>(bytes); });
            bool is_within = false, is_equal = false;
            measure("<=", [&] { is_within = odd <= both; });
            measure("==", [&] { is_equal = decoded == both; });
            REQUIRE(is_within);
            REQUIRE(is_equal);
            measure("delta_since", [&] { (void)both.delta_since(odd); });
            if constexpr (requires { both.find_reused_dot(odd); }) {
                measure("find_reused_dot", [&] { (void)both.find_reused_dot(odd); });
            }
            if constexpr (requires { both.begin(); }) {
                measure("iteration", [&] {
                    for (const auto& x : both) (void)x;
                });
            }
            if constexpr (requires { both.clear(test::named(1)); }) {
                measure("clear", [&] { (void)test::clear_keys(both, test::named(1)); });
            }
        }
        for (const auto& [what, costs] : all) {
            INFO(type << ", " << s.name << ": " << what << ", " << costs[0].steps << " steps and "
                      << costs[1].steps);
            CHECK(test::exponent_of(costs) < 1.3);
        }
    }
}

}  // namespace

TEST_CASE("no shape of a peer's bytes makes a replicated value slow") {
    using namespace crdt;
    check<g_set<number>>("g_set");
    check<two_phase_set<number>>("two_phase_set");
    check<or_set<number>>("or_set");
    check<rw_set<number>>("rw_set");
    check<mv_register<number>>("mv_register");
    check<lww_map<number, number>>("lww_map");
    check<pn_counter<>>("pn_counter");
    check<bounded_counter<>>("bounded_counter");
    check<ew_flag<>>("ew_flag");
    check<or_map<number, pn_counter<>>>("or_map of counters");
    check<or_map<number, or_counter<>>>("or_map of or_counters");
    check<or_map<number, or_set<number>>>("or_map of sets");
    check<or_map<number, or_map<number, mv_register<number>>>>("or_map of or_maps");
}
