// SPDX-License-Identifier: BSL-1.0

// Any sequence of public calls in the function of an update, with any result: the replicas converge, and an update of
// one key leaves the other keys alone.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "crdt/any_change.hpp"
#include "crdt/replica_pair.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coterie::crdt::crdt_errc;

namespace {

using text = std::string;

/// Makes some calls on `v` as the replica `r`. `others` are values that the function has at hand.
template <class Value>
std::expected<Value, crdt_errc> any_calls(Value& v, std::uint64_t r,
                                          const std::vector<Value>& others,
                                          std::mt19937_64& random) {
    const auto change = [&](Value& x) {
        return test::change(x, r, random() % 512, random() % 128);
    };
    const auto other = [&] { return others[random() % others.size()]; };
    Value last;
    for (std::uint64_t calls = random() % 4; calls > 0; --calls) {
        switch (random() % 16) {
            case 0: v.merge(other()); break;
            case 1: v.merge(other().delta_since(v)); break;
            case 2: v = other(); break;
            case 3: last = std::exchange(v, Value()); break;
            case 4: {
                Value copy = v;
                last = change(copy);
                v.merge(copy);
                break;
            }
            default: last = change(v);
        }
    }
    switch (random() % 8) {
        case 0: return std::unexpected(crdt_errc::not_enough_quota);
        case 1: return v;
        case 2: return other();
        case 3: return Value();
        case 4: return std::move(v);
        default: return last;
    }
}

/// What a key holds, without the context that it shares with the other keys.
template <class Map>
auto rows_of(const Map& m, const text& key) {
    const auto* const rows = crdt::detail::causal_access::state(m).store().find(key);
    std::vector<std::byte> bytes;
    writer w(bytes);
    if (rows != nullptr)
        rows->for_each_dot([&](const auto& d) { encode_to(w, d.replica), w.varint(d.counter); });
    return bytes;
}

template <class Value>
void check_map(std::mt19937_64& random) {
    using map = crdt::or_map<text, Value>;
    const std::vector<text> keys{"a", "b", "c"};
    int accepted = 0;
    for (int round = 0; round < 20; ++round) {
        std::vector<map> replicas(2);
        map all;
        // Values of any key, replica and age, and one that was made apart.
        std::vector<Value> others(1);
        (void)test::change(others[0], 1, 0, 1);
        for (int step = 0; step < 50; ++step) {
            const std::uint64_t r = random() % 2;
            map& m = replicas[r];
            if (random() % 5 == 0) m.merge(replicas[1 - r]);
            const text& key = keys[random() % keys.size()];
            others.push_back(m.find(keys[random() % keys.size()]).value_or(Value()));
            const map before = m;
            const auto delta = m.update(test::named(r + 1), key, [&](Value& v) {
                return any_calls(v, r + 1, others, random);
            });
            if (!delta.has_value()) {
                REQUIRE(m == before);
                continue;
            }
            ++accepted;
            map by_delta = before;
            by_delta.merge(*delta);
            REQUIRE(by_delta == m);
            const map all_before = all;
            REQUIRE_FALSE(all.find_reused_dot(*delta).has_value());
            all.merge(*delta);
            for (const text& k : keys) {
                if (k == key) continue;
                REQUIRE(rows_of(m, k) == rows_of(before, k));
                REQUIRE(rows_of(all, k) == rows_of(all_before, k));
            }
        }
        replicas[0].merge(replicas[1]);
        REQUIRE(replicas[0] == all);
    }
    CHECK(accepted > 400);
}

template <class State>
void check_replicas(std::mt19937_64& random) {
    for (int round = 0; round < 8; ++round) {
        test::replica_pair<State> net;
        net.run();
        std::vector<State> others(1);
        for (int step = 0; step < 30; ++step) {
            const std::size_t i = random() % 2;
            const State before = net.nodes.at(i).state();
            others.push_back(before);
            const auto f = [&](State& s) { return any_calls(s, i + 1, others, random); };
            const auto fail_at_the_end = [&](State& s) {
                (void)f(s);
                return crdt::crdt_errc::function_failed;
            };
            REQUIRE_FALSE(net.nodes.at(i).update(net.now, fail_at_the_end).has_value());
            REQUIRE(net.nodes.at(i).state() == before);
            if (random() % 2 == 0) {
                (void)net.nodes.at(i).update(net.now, f);
            } else {
                (void)net.nodes.at(i).update(net.now, [&](State& s) { (void)f(s); });
            }
            REQUIRE(before <= net.nodes.at(i).state());
            if (random() % 3 != 0) continue;
            net.run(20);
            REQUIRE(net.has_converged());
        }
    }
}

template <class... Values>
void check_maps(std::mt19937_64& random) {
    (check_map<Values>(random), ...);
}
template <class... States>
void check_all_replicas(std::mt19937_64& random) {
    (check_replicas<States>(random), ...);
}

}  // namespace

TEST_CASE("any function changes one key of a map alone, or is refused") {
    std::mt19937_64 random(test::seed());
    using namespace crdt;
    check_maps<or_set<text>, rw_set<text>, mv_register<text>, ew_flag<>, pn_counter<>, or_counter<>,
               lww_map<text, text>, or_map<text, or_set<text>>>(random);
}

TEST_CASE("replicas converge after any function of an update") {
    std::mt19937_64 random(test::seed());
    using namespace crdt;
    check_all_replicas<g_set<text>, two_phase_set<text>, lww_map<text, text>, pn_counter<>,
                       bounded_counter<>, lww_register<text>, max_register<std::int64_t>,
                       or_set<text>, rw_set<text>, or_map<text, or_set<text>>, test::three_fields>(
        random);
}
