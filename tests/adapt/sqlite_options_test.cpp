// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <string>

#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/replication/last_writer_wins.hpp>

#include "support/catch.hpp"
#include "support/duration_options.hpp"
#include "support/option_rows.hpp"
#include "support/store_suite.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

TEST_CASE("options of an SQLite file") {
    using store = adapt::sqlite_store<std::string, replication::last_writer_wins<std::string>>;
    test::option_rows<adapt::sqlite_options> good, bad;
    SET_ALONE(good, max_row_bytes) = 1'000;
    SET_ALONE(good, max_row_bytes) = 999'999'999;
    SET_ALONE(good, max_unsynced_bytes) = 0;
    SET_ALONE(good, max_unsynced_bytes) = test::no_size_limit;
    SET_ALONE(good, recent_bytes) = 0;
    SET_ALONE(good, recent_bytes) = test::no_size_limit;
    SET_ALONE(good, cache_bytes) = 0;
    SET_ALONE(good, cache_bytes) = test::no_size_limit;
    SET_ALONE(good, log_bytes) = 0;
    SET_ALONE(good, log_bytes) = test::no_size_limit;
    SET_ALONE(good, vfs) = "unix";
    test::check_good(good, [](const adapt::sqlite_options& o) {
        const test::temporary_folder folder;
        const std::string file = (folder.path() / "rows.sqlite").string();
        test::store_writer changes(1);
        for (int life = 0; life < 2; ++life) {
            auto opened = store::open(file, o);
            REQUIRE(opened.has_value());
            CHECK(test::content_of(*opened) == changes.content);
            for (int i = 0; i < 3; ++i) REQUIRE(changes.write(*opened).has_value());
            REQUIRE(opened->sync().has_value());
            CHECK(store::open(file, o).error().code == adapt::sqlite_errc::in_use);
        }
    });

    SET_ALONE(bad, max_row_bytes) = 0;
    SET_ALONE(bad, max_row_bytes) = 1'000'000'000;
    test::check_bad(bad, [](const adapt::sqlite_options& o, const std::string& text) {
        const test::temporary_folder folder;
        const std::string file = (folder.path() / "rows.sqlite").string();
        CHECK(store::open(file, o).error() ==
              adapt::sqlite_error{adapt::sqlite_errc::bad_option, file, text});
    });
}

TEST_CASE("each duration of sqlite_idempotency_options takes no_limit") {
    CHECK_NO_LIMIT(remember_for, adapt::sqlite_idempotency_options{});
    CHECK_NO_LIMIT(max_work_time, adapt::sqlite_idempotency_options{});
}
