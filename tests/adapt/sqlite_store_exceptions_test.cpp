// SPDX-License-Identifier: BSL-1.0
//
// An SQLite store stays usable after an exception.
#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_store.hpp>

#include "support/catch.hpp"
#include "support/fragile.hpp"
#include "support/store_exception_suite.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

using fragile_sqlite = adapt::sqlite_store<test::fragile, test::fragile_value>;

// Changes move to the table's rows at once, so that a scan has a statement in progress.
constexpr adapt::sqlite_options prompt_options{.recent_bytes = 0, .log_bytes = 100'000};

}  // namespace

TEST_CASE("an SQLite store stays usable after a key or a value has thrown", "[sqlite_store]") {
    const test::temporary_folder folder;
    const auto open = [&] {
        return fragile_sqlite::open((folder.path() / "copies").string(), prompt_options).value();
    };
    test::check_store_exceptions(open(), [&](fragile_sqlite old) {
        {
            const fragile_sqlite closed = std::move(old);
        }
        return open();
    });
}

TEST_CASE("a scan that throws does not keep an SQLite store from checkpointing", "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string file = (folder.path() / "copies").string();
    auto store = fragile_sqlite::open(file, prompt_options).value();
    for (int key = 0; key < 4; ++key) {
        REQUIRE(test::write_number(store, key, key));
    }
    const auto throwing = [](std::uint64_t, const auto&, const auto&) -> bool {
        throw test::blown_fuse();
    };
    CHECK_THROWS_AS(store.scan(0, 0, nullptr, throwing).has_value(), test::blown_fuse);

    // Each sync adds a page of 4 KiB or more, which makes eight times the limit.
    for (int number = 0; number < 200; ++number) {
        REQUIRE(test::write_number(store, 0, number));
    }
    CHECK(std::filesystem::file_size(file + "-wal") < 2 * prompt_options.log_bytes);
}
