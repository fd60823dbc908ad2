// SPDX-License-Identifier: BSL-1.0
// The SQLite stores of each release open with all rows. That of a later release is refused and stays as it is.

#include <sqlite3.h>

#include <filesystem>
#include <string>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_store.hpp>

#include "compat/directory_values_0_4.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "compat/library_versions.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::library;

namespace {

template <class Value>
void check_refused(const std::filesystem::path& folder) {
    const auto before = files_in(folder);
    const auto opened = adapt::sqlite_store<std::string, Value>::open(folder / "store.sqlite");
    REQUIRE(!opened.has_value());
    CHECK(opened.error().code == adapt::sqlite_errc::unsupported_version);
    CHECK((files_in(folder) == before));
}

}  // namespace

TEST_CASE("the SQLite stores of each release have all rows, and take more") {
    for (const auto& release : releases()) {
        for (const char* const how : {"closed", "killed"}) {
            INFO(release << ": " << how);
            const folder_copy copy(release / "sqlite" / how);
            check_store([&] {
                using store = adapt::sqlite_store<std::string, text_value>;
                return store::open(copy.path() / "store.sqlite").value();
            });
        }
    }
}

TEST_CASE("the SQLite stores of each release since 0.4.0 keep their label") {
    for (const auto& folder : since_0_4("directories_0_4/labelled")) {
        for (const char* const how : {"closed", "killed"}) {
            CAPTURE(folder, how);
            const folder_copy copy(folder / how);
            check_store([&] {
                using store = adapt::sqlite_store<std::string, text_value>;
                auto opened = store::open(copy.path() / "store.sqlite").value();
                CHECK(opened.label() == later_label());
                return opened;
            });
        }
    }
}

TEST_CASE("an SQLite store of a newer version is refused and not changed") {
    const auto release = GENERATE(from_range(releases()));
    CAPTURE(release);
    const folder_copy closed(release / "sqlite/closed");
    sqlite3* db = nullptr;
    REQUIRE(sqlite3_open((closed.path() / "store.sqlite").c_str(), &db) == SQLITE_OK);
    const char* const upgrade =
        "PRAGMA locking_mode = EXCLUSIVE; PRAGMA user_version = 2; CREATE TABLE more (x)";
    CHECK(sqlite3_exec(db, upgrade, nullptr, nullptr, nullptr) == SQLITE_OK);
    // In this copy the new version is only in the write-ahead log.
    const folder_copy killed(closed.path());
    sqlite3_close(db);
    check_refused<text_value>(closed.path());
    check_refused<text_value>(killed.path());
}

TEST_CASE("an SQLite store with a value of a newer version is refused and not changed") {
    const bool is_in_table = GENERATE(false, true);
    CAPTURE(is_in_table);
    const test::temporary_folder closed;
    {
        auto store = adapt::sqlite_store<std::string, numbered_value>::open(
                         closed.path() / "store.sqlite", {.recent_bytes = 1})
                         .value();
        REQUIRE(store.put(1, "old", {.value = value_of_version(1)}).has_value());
        REQUIRE(store.put(2, "new", {.value = value_of_version(2)}).has_value());
        // The second sync moves the rows to their table, and the third one drops the list of recent changes.
        for (unsigned syncs = 1; syncs <= (is_in_table ? 3U : 1U); ++syncs) {
            REQUIRE(store.set_mark(syncs).has_value());
            REQUIRE(store.commit().has_value());
            REQUIRE(store.sync().has_value());
        }
        const folder_copy killed(closed.path());
        check_refused<numbered_value>(killed.path());
    }
    check_refused<numbered_value>(closed.path());
}
