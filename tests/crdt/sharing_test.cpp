// SPDX-License-Identifier: BSL-1.0

// A map shares large values with what `find` returns and with its deltas. Nobody may be able to tell.

#include <cstddef>
#include <optional>
#include <random>
#include <stdexcept>
#include <utility>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>

#include "crdt/any_change.hpp"
#include "crdt/any_container.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using test::named;
using test::number;

namespace {

template <class Value>
void check_found_values() {
    using map = crdt::or_map<number, Value>;
    std::mt19937_64 random(test::seed());
    const auto change = [&random](map& m, number replica, number key) {
        return *m.update(named(replica), key, [&](Value& x) {
            for (number n = random() % 100; n > 0; --n)
                (void)test::put(x, named(replica), random() % 500);
        });
    };
    map here;
    map there;
    std::vector<std::pair<Value, std::vector<std::byte>>> found;
    std::vector<std::pair<map, std::vector<std::byte>>> deltas;
    for (number step = 0; step < 120; ++step) {
        const number key = random() % 2;
        if (auto value = here.find(key)) {
            if (random() % 3 == 0) {
                const auto before = encode(here);
                (void)test::put(*value, named(3), 1000 + step);
                REQUIRE(encode(here) == before);
            }
            auto bytes = encode(*value);
            found.emplace_back(*std::move(value), std::move(bytes));
        }
        const number what = random() % 20;
        if (what == 0) {
            (void)here.remove(named(1), key);
        } else if (what < 4) {
            here.merge(change(there, 2, key));
        } else if (what < 6) {
            here.merge(there);
            there.merge(here);
        } else if (what < 8) {
            const map before = here;
            crdt::anti_entropy<map, int> replica(1, {}, std::move(here));
            const auto failed = replica.update({}, [&](map& m) {
                (void)change(m, 1, key);
                (void)m.remove(named(1), 1 - key);
                return crdt::crdt_errc::not_enough_quota;
            });
            REQUIRE_FALSE(failed.has_value());
            here = replica.state();
            REQUIRE(here == before);
        } else {
            map delta = change(here, 1, key);
            auto bytes = encode(delta);
            deltas.emplace_back(std::move(delta), std::move(bytes));
        }
    }
    here = map();
    for (const auto& [value, bytes] : found) REQUIRE(encode(value) == bytes);
    for (const auto& [delta, bytes] : deltas) REQUIRE(encode(delta) == bytes);
}

}  // namespace

TEST_CASE("what find has returned stays as it was, and a change of it leaves the map alone") {
    check_found_values<crdt::or_set<number>>();
    check_found_values<crdt::or_map<number, crdt::or_set<number>>>();
    check_found_values<crdt::g_set<number>>();
    check_found_values<crdt::lww_map<number, number>>();
}

TEST_CASE("a g_set in a map is changed whole or not at all, whatever the function does") {
    using set = crdt::g_set<number>;
    std::mt19937_64 random(test::seed());
    crdt::or_map<int, set> m;
    set wanted;
    for (int step = 0; step < 300; ++step) {
        const auto before = m;
        const auto held = random() % 2 == 0 ? m.find(0) : std::nullopt;
        const number ending = random() % 4;
        set after;
        const auto change = [&](set& x) -> std::optional<crdt::crdt_errc> {
            for (int i = 0; i < 6; ++i) {
                set other;
                (void)other.add(random() % 1000);
                const number what = random() % 16;
                if (what == 0) x = other;
                if (what == 1) x.merge(other);
                if (what == 2) std::swap(x, other);
                (void)x.add(random() % 1000);
            }
            after = x;
            if (ending == 0) throw std::runtime_error("torn");
            if (ending == 1) return crdt::crdt_errc::not_enough_quota;
            return std::nullopt;
        };
        if (ending == 0) {
            REQUIRE_THROWS_AS(m.update(named(1), 0, change).has_value(), std::runtime_error);
        } else if (const auto delta = m.update(named(1), 0, change)) {
            wanted.merge(after);
            REQUIRE(wanted <= m.find(0).value_or(set()));
            // The delta has the whole value, so that it survives a concurrent remove.
            auto peer = before;
            (void)peer.remove(named(2), 0);
            peer.merge(*delta);
            REQUIRE(peer.find(0) == m.find(0));
        }
        REQUIRE((m == before) == (ending < 2));
        if (held.has_value()) REQUIRE(held == before.find(0));
    }
    CHECK(wanted.size() > 256);
}

TEST_CASE("a map shows the old g_set until its update has succeeded") {
    using set = crdt::g_set<number>;
    for (const number size : {number{1}, number{1'000}}) {
        INFO(size);
        crdt::or_map<int, set> m;
        set all;
        for (number i = 0; i < size; ++i) (void)all.add(i);
        REQUIRE(m.update(named(1), 0, [&](set& x) { x.merge(all); }).has_value());
        const auto before = m;
        crdt::or_map<int, set> copy;
        CHECK_FALSE(m.update(named(1), 0, [&](set& x) {
                         (void)x.add(size);
                         CHECK_FALSE(m.find(0)->contains(size));
                         copy = m;
                         return crdt::crdt_errc::not_enough_quota;
                     }).has_value());
        CHECK(copy == before);
        CHECK(m == before);

        REQUIRE(m.update(named(1), 0, [&](set& x) {
                     (void)x.add(size);
                     x = set();
                 }).has_value());
        CHECK(m.find(0) == before.find(0));
    }
}

TEST_CASE("a g_set that shares its elements is like one that does not") {
    using set = crdt::g_set<number>;
    std::mt19937_64 random(test::seed());
    crdt::or_map<int, set> m;
    set plain;
    // Each version keeps the elements shared, and must stay as it was.
    std::vector<std::pair<set, set>> versions;
    for (int step = 0; step < 200; ++step) {
        set more;
        for (number n = step % 50 == 0 ? 300 : random() % 3; n > 0; --n)
            (void)more.add(random() % 4000);
        const number one = random() % 4000;
        const auto change = [&](set& x) {
            x.merge(more);
            (void)x.add(one);
        };
        const set earlier = plain;
        change(plain);
        REQUIRE(m.update(named(1), 0, change).has_value());
        set found = m.find(0).value();
        REQUIRE(found == plain);
        REQUIRE(found.size() == plain.size());
        REQUIRE(encode(found) == encode(plain));
        REQUIRE(found.contains(one));
        REQUIRE(encode(found.delta_since(earlier)) == encode(plain.delta_since(earlier)));
        if (!versions.empty()) {
            const auto& [shared, own] = versions.back();
            REQUIRE(shared <= found);
            REQUIRE((found <= shared) == (plain == own));
            REQUIRE(found.delta_since(shared) == plain.delta_since(own));
        }
        if (step % 100 < 70) versions.emplace_back(std::move(found), plain);
    }
    for (const auto& [shared, own] : versions) REQUIRE(encode(shared) == encode(own));
}
