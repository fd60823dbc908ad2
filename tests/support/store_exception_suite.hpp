// SPDX-License-Identifier: BSL-1.0
#pragma once

// Holds a store of a replica to the rule of docs/replication.md: it stays usable after a key or a value has thrown.

#include <cstdint>
#include <map>
#include <utility>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/store_operation.hpp>

#include "support/catch.hpp"
#include "support/fragile.hpp"

namespace coterie::test {

using fragile_value = replication::last_writer_wins<fragile>;

/// Writes a number under a key, as a batch of its own, and syncs. Returns: whether the store reported no error.
template <class Store>
bool write_number(Store& store, int key, int number) {
    replication::stored<fragile_value> what;
    const auto time = causality::hybrid_timestamp::from_word(1);
    return what.value.apply(fragile(number), {.time = time, .writer = {}}).has_value() &&
           store.put(0, fragile(key), what).has_value() && store.commit().has_value() &&
           store.sync().has_value();
}

/// Returns the number of each key of a store. It is empty if the store reports an error.
template <class Store>
std::map<int, int> numbers_in(Store& store) {
    std::map<int, int> numbers;
    const auto note = [&](std::uint64_t, const fragile& key, const fragile_value& value) {
        numbers[key.number] = value.get_if()->number;
        return true;
    };
    return store.scan(0, 0, nullptr, note).has_value() ? numbers : std::map<int, int>();
}

/// Lets each call of users' code within a write and a scan throw, one after another. `reopen` is as for `check_store`.
template <class Store, class Reopen>
void check_store_exceptions(Store store, Reopen reopen) {
    constexpr int failing_key = 1;
    constexpr int other_key = 2;
    int exceptions = 0;
    for (int n = 1;; ++n) {
        CAPTURE(n);
        REQUIRE(write_number(store, failing_key, 0));
        fragile::calls.arm(n);
        try {
            // Catch2 3 fails an assertion that an exception leaves, so the calls stand outside.
            const bool is_written = write_number(store, failing_key, n);
            REQUIRE(is_written);
            const bool is_scanned = !numbers_in(store).empty();
            REQUIRE(is_scanned);
        } catch (const blown_fuse&) {
            ++exceptions;
        }
        if (fragile::calls.disarm() > 0) break;

        // The outcome of the failed write is unknown, but another key's batch must not decide it.
        std::map<int, int> expected = numbers_in(store);
        CHECK((expected[failing_key] == 0 || expected[failing_key] == n));
        REQUIRE(write_number(store, other_key, n));
        expected[other_key] = n;
        CHECK(numbers_in(store) == expected);

        store = reopen(std::move(store));
        std::map<int, int> reopened = numbers_in(store);
        CHECK((reopened[failing_key] == expected[failing_key] || reopened[failing_key] == n));
        CHECK(reopened[other_key] == n);
    }
    CHECK(exceptions > 0);
}

}  // namespace coterie::test
