// SPDX-License-Identifier: BSL-1.0

// The index of dots is updated before its map changes. If an exception interrupts that change, the index must not keep
// pointers to the entries. A copy of a map has no index, so it shows how the map has to behave afterwards.

#include <compare>
#include <cstddef>
#include <functional>
#include <stdexcept>
#include <tuple>

#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "crdt/remove_key.hpp"
#include "support/catch.hpp"

namespace dot_index_test {

/// A replica's name whose copy throws once, after `copies_left` copies.
struct fragile_name {
    static inline int copies_left = -1;

    fragile_name() = default;
    fragile_name(const fragile_name& /*other*/) {
        if (copies_left < 0) return;
        --copies_left;
        if (copies_left < 0) throw std::runtime_error("a copy has failed");
    }
    fragile_name(fragile_name&&) noexcept = default;
    fragile_name& operator=(const fragile_name& other) { return *this = fragile_name(other); }
    fragile_name& operator=(fragile_name&&) noexcept = default;
    ~fragile_name() = default;

    friend auto operator<=>(const fragile_name&, const fragile_name&) = default;
};

}  // namespace dot_index_test

template <>
struct std::hash<dot_index_test::fragile_name> {
    std::size_t operator()(const dot_index_test::fragile_name& /*name*/) const { return 0; }
};

namespace dot_index_test {

namespace crdt = coterie::crdt;

constexpr int key_count = 100;

/// Fails each copy of a name in turn while `write(state, key)` adds a key.
template <class State>
void check_interrupted_writes(const auto& write) {
    State full;
    for (int key = 0; key < key_count; ++key) write(full, key);
    bool has_thrown = true;
    for (int copies = 0; has_thrown; ++copies) {
        State indexed = full;
        indexed.merge(State());  // The merge of a small delta builds the index.
        fragile_name::copies_left = copies;
        try {
            write(indexed, key_count);
            has_thrown = false;
        } catch (const std::runtime_error&) {
            has_thrown = true;
        }
        fragile_name::copies_left = -1;

        State plain = indexed;
        write(indexed, 0);
        write(plain, 0);
        State remover = plain;
        const coterie::expected<State, crdt::crdt_errc> removal =
            coterie::test::remove_key(remover, fragile_name(), 0);
        indexed.merge(*removal);
        plain.merge(*removal);
        REQUIRE(indexed == plain);
    }
}

TEST_CASE("a map of counters has no stale index after an interrupted update") {
    using map = crdt::or_map<int, crdt::pn_counter<fragile_name>, fragile_name>;
    const fragile_name me;
    check_interrupted_writes<map>([&](map& counts, int key) {
        std::ignore =
            counts.update(me, key, [&](auto& count) { return count.increment(me); }).value();
    });
}

TEST_CASE("a map of sets has no stale index after an interrupted transaction") {
    using map = crdt::or_map<int, crdt::or_set<int, fragile_name>, fragile_name>;
    const fragile_name me;
    check_interrupted_writes<map>([&](map& sets, int key) {
        crdt::detail::transaction<map> work(sets);
        std::ignore = sets.update(me, key, [&](auto& set) { return set.add(me, 1); }).value();
        work.keep();
    });
}

TEST_CASE("an rw_set has no stale index after an interrupted addition") {
    using set = crdt::rw_set<int, fragile_name>;
    const fragile_name me;
    check_interrupted_writes<set>(
        [&](set& marks, int key) { std::ignore = marks.add(me, key).value(); });
}

}  // namespace dot_index_test
