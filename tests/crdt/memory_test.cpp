// SPDX-License-Identifier: BSL-1.0

// What small changes allocate, and what sets keep after their elements have gone.

#include <cstddef>
#include <string>
#include <unordered_map>

#include <coterie/causality/dot.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "crdt/any_change.hpp"
#include "crdt/any_container.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"

#if COTERIE_COUNTS_ALLOCATIONS

using namespace coterie;
using test::named;
using test::number;

TEMPLATE_TEST_CASE("a counter allocates only for a new replica", "", crdt::g_counter<>,
                   crdt::pn_counter<>, crdt::bounded_counter<>) {
    TestType here;
    for (number r = 0; r < 40; ++r) {
        (void)here.increment(named(r));
        TestType there = here;
        const auto used = test::allocations_of([&] { there.merge(*here.increment(named(r / 2))); });
        REQUIRE(there == here);
        REQUIRE(used.total == 0);
    }
}

TEST_CASE("a clock that knows all replicas of another merges it without an allocation") {
    causality::vector_clock<> all;
    causality::vector_clock<> some;
    for (number r = 0; r < 40; ++r) {
        REQUIRE(all.increment(named(r)).has_value());
        for (int i = 0; i < 2 && r % 3 == 0; ++i) REQUIRE(some.increment(named(r)).has_value());
        REQUIRE(test::allocations_of([&] { all.merge(some); }).total == 0);
        REQUIRE(some <= all);
    }
}

TEST_CASE("find allocates as much for a large set as for a small one") {
    crdt::or_map<int, crdt::or_set<std::string>> m;
    const auto bytes_at = [&m](number size) {
        const auto filled = m.update(named(1), 0, [&](auto& s) {
            for (number i = 0; i < size; ++i) (void)s.add(named(1), std::to_string(i));
        });
        REQUIRE(filled.has_value());
        bool is_there = false;
        const auto used = test::allocations_of([&] {
            const auto found = m.find(0);
            is_there = found.has_value() && found->contains("1");
        });
        REQUIRE(is_there);
        return used.total;
    };
    const std::size_t small = bytes_at(2);
    CHECK(bytes_at(2'000) == small);
}

TEST_CASE("after churn an or_set takes no more memory than a hash table of its dots") {
    // Of the elements one in a hundred stays. The others go after a while, or all at the end.
    constexpr number events = 100'000;
    const auto churn = [](number delay, auto&& add, auto&& remove) {
        const auto run = [&] {
            for (number i = 0; i < events + delay; ++i) {
                if (i < events) add(detail::mix64(i));
                if (i >= delay && i % 100 != 0) remove(detail::mix64(i - delay));
            }
        };
        return test::allocations_of(run).live;
    };
    for (const number delay : {number{100}, events}) {
        crdt::or_set<number> ours;
        std::unordered_map<number, causality::dot<>> plain;
        const auto our_bytes = churn(
            delay, [&](number x) { (void)test::put(ours, named(1), x); },
            [&](number x) { (void)ours.remove(named(1), x); });
        const auto plain_bytes =
            churn(delay, [&](number x) { plain[x] = {}; }, [&](number x) { plain.erase(x); });
        CAPTURE(delay);
        REQUIRE(ours.size() == plain.size());
        // An allocator puts a word before each allocation: here each block of 512 events, there each element.
        constexpr auto word = static_cast<std::ptrdiff_t>(sizeof(void*));
        CHECK(our_bytes + (word * static_cast<std::ptrdiff_t>((events / 512) + 8)) <=
              plain_bytes + (word * static_cast<std::ptrdiff_t>(plain.size())));
    }
}

#endif
