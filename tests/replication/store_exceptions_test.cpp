// SPDX-License-Identifier: BSL-1.0
//
// The library's own stores stay usable after an exception. The one on SQLite is in tests/adapt.
#include <string>
#include <utility>

#include <coterie/core/random.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/sim/disk.hpp>

#include "support/catch.hpp"
#include "support/fragile.hpp"
#include "support/seed.hpp"
#include "support/store_exception_suite.hpp"
#include "support/store_suite.hpp"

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

TEST_CASE("a snapshot that throws does not fail the next sync of a logged store", "[stores]") {
    using text = replication::last_writer_wins<std::string>;
    using store = replication::logged_store<test::fragile, text, sim::disk>;
    sim::disk disk{rng(test::seed())};
    store copies = store::open(disk, "copies").value();
    // This is more than the megabyte of log after which a snapshot is due.
    const test::stored_text large = test::text_of(std::string(2'000'000, 'x'), 1);
    REQUIRE(copies.put(0, test::fragile(1), large).has_value());
    REQUIRE(copies.commit().has_value());

    // Within a sync, only a snapshot uses the keys.
    test::fragile::calls.arm(1);
    CHECK_THROWS_AS(copies.sync().has_value(), test::blown_fuse);
    test::fragile::calls.arm(1);
    CHECK_NOTHROW(copies.sync().value());
    test::fragile::calls.disarm();

    // The snapshot is tried again when the log has grown as much once more.
    REQUIRE(copies.put(0, test::fragile(2), large).has_value());
    REQUIRE(copies.commit().has_value());
    test::fragile::calls.arm(1);
    CHECK_THROWS_AS(copies.sync().has_value(), test::blown_fuse);
}
