// SPDX-License-Identifier: BSL-1.0
//
// The library's own stores stay usable after an exception. The one on SQLite is in tests/adapt.
#include <utility>

#include <coterie/core/random.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/sim/disk.hpp>

#include "support/catch.hpp"
#include "support/fragile.hpp"
#include "support/seed.hpp"
#include "support/store_exception_suite.hpp"

using namespace coterie;

TEST_CASE("a memory store stays usable after a key or a value has thrown", "[stores]") {
    using store = replication::memory_store<test::fragile, test::fragile_value>;
    test::check_store_exceptions(store(), [](store old) { return old; });
}

TEST_CASE("a logged store stays usable after a key or a value has thrown", "[stores]") {
    using store = replication::logged_store<test::fragile, test::fragile_value, sim::disk>;
    sim::disk disk{rng(test::seed())};
    test::check_store_exceptions(store::open(disk, "copies").value(), [&](store old) {
        {
            const store closed = std::move(old);
        }
        return store::open(disk, "copies").value();
    });
}
