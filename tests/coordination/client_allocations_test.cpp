// SPDX-License-Identifier: BSL-1.0
//
// What a client allocates for a transaction and for a lock.

#include <cstdint>

#include "coordination/one_store.hpp"
#include "support/allocation_counter.hpp"
#include "support/allocation_counter.hpp"  // IWYU pragma: keep
#include "support/catch.hpp"

using namespace coterie::test;

#if COTERIE_COUNTS_ALLOCATIONS

TEST_CASE("A client allocates a few kilobytes for a transaction, and no more with time") {
    one_store s(1, [] { return std::uint64_t{counted.total}; });
    for (int i = 0; i < 100; ++i) s.end(0, s.lock(0, "door"));
    std::uint64_t before = s.work();
    s.write(0);
    const std::uint64_t transaction = s.work() - before;
    before = s.work();
    s.end(0, s.lock(0, "door"));
    const std::uint64_t lock = s.work() - before;
    CAPTURE(transaction, lock);
    CHECK(transaction > 0);
    CHECK(transaction < 8'000);
    CHECK(lock < 24'000);
}

#endif
