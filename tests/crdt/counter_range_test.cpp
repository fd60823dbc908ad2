// SPDX-License-Identifier: BSL-1.0

// An update fails if it would move the value of a counter out of its range, or further out.

#include <cstdint>
#include <limits>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

constexpr causality::replica_id one_writer{1, 1}, other_writer{2, 1};

/// A counter under a key of a map, which has a path of its own for increments.
template <class Counter>
struct keyed_counter {
    crdt::or_map<int, Counter> map;

    auto increment(const causality::replica_id& r, auto n) { return map.increment(r, 0, n); }
    auto decrement(const causality::replica_id& r, auto n) { return map.decrement(r, 0, n); }
    void merge(const keyed_counter& other) { map.merge(other.map); }
    [[nodiscard]] auto value() const { return map.find_or_default(0).value(); }
    bool operator==(const keyed_counter&) const = default;
};

template <class Counter>
using range_of = std::numeric_limits<decltype(Counter().value())>;

/// Checks that an update overflows, and changes nothing.
template <class Counter>
void check_overflows(Counter& counter, const auto& update) {
    Counter before;
    before.merge(counter);
    const auto result = update();
    REQUIRE_FALSE(result.has_value());
    CHECK(result.error() == crdt::crdt_errc::counter_overflow);
    CHECK(counter == before);
}

template <class Counter>
void check_upper_end() {
    constexpr auto most = range_of<Counter>::max();
    for (const auto first : {decltype(most){1}, most / 4, most / 2, most / 2 + 1, most - 1}) {
        for (const auto& writer : {one_writer, other_writer}) {
            Counter counter;
            REQUIRE(counter.increment(one_writer, first).has_value());
            const auto room = static_cast<std::uint64_t>(most - first);
            check_overflows(counter, [&] { return counter.increment(writer, room + 1); });
            REQUIRE(counter.increment(writer, room).has_value());
            CHECK(counter.value() == most);
            check_overflows(counter, [&] { return counter.increment(writer, 1); });
        }
    }
}

template <class Counter>
void check_signed_range() {
    check_upper_end<Counter>();
    constexpr std::int64_t least = range_of<Counter>::min(), most = range_of<Counter>::max();
    Counter low;
    REQUIRE(low.decrement(one_writer, most).has_value());
    check_overflows(low, [&] { return low.increment(one_writer, -2); });
    REQUIRE(low.decrement(one_writer, 1).has_value());
    CHECK(low.value() == least);
    check_overflows(low, [&] { return low.decrement(other_writer, 1); });

    // A merge takes the value 5 beyond an end. Updates may then only lead back.
    for (const std::int64_t end : {least, most}) {
        const int outwards = end < 0 ? -1 : 1;
        Counter beyond, more;
        REQUIRE(beyond.increment(one_writer, end).has_value());
        REQUIRE(more.increment(other_writer, 5 * outwards).has_value());
        beyond.merge(more);
        check_overflows(beyond, [&] { return beyond.increment(one_writer, outwards); });
        REQUIRE(beyond.increment(one_writer, 0).has_value());
        REQUIRE(beyond.decrement(one_writer, 2 * outwards).has_value());
        CHECK(beyond.value() == end);
        REQUIRE(beyond.decrement(one_writer, 4 * outwards).has_value());
        CHECK(beyond.value() == end - outwards);
    }
}

}  // namespace

TEST_CASE("no update takes a signed counter out of its range, or further out") {
    check_signed_range<crdt::pn_counter<>>();
    check_signed_range<crdt::or_counter<>>();
    check_signed_range<keyed_counter<crdt::pn_counter<>>>();
    check_signed_range<keyed_counter<crdt::or_counter<>>>();
}

TEST_CASE("no update takes an unsigned counter out of its range") {
    check_upper_end<crdt::g_counter<>>();
    check_upper_end<crdt::bounded_counter<>>();
    check_upper_end<keyed_counter<crdt::g_counter<>>>();
}

TEST_CASE("an or_counter refuses an amount that it cannot store") {
    crdt::or_counter<> counter;
    REQUIRE(counter.decrement(one_writer, 10).has_value());
    check_overflows(counter, [&] { return counter.increment(one_writer, std::uint64_t{1} << 63); });
    CHECK(counter.increment(one_writer, 0.5).error() == crdt::crdt_errc::invalid_amount);
}
