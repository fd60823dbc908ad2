// SPDX-License-Identifier: BSL-1.0
//
// Other users of the machine cannot read the files of an SQLite adapter.
#include <sqlite3.h>
#include <sys/types.h>

#include <cerrno>
#include <filesystem>
#include <string>

#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/replication/last_writer_wins.hpp>

#include "adapt/file_modes.hpp"
#include "support/catch.hpp"
#include "support/system_fault.hpp"

using namespace coterie;
using test::open_folder;

namespace {

using store = adapt::sqlite_store<std::string, replication::last_writer_wins<std::string>>;
using table = adapt::sqlite_idempotency_table<>;

/// Each adapter, open in one folder.
struct all_adapters {
    explicit all_adapters(const open_folder& folder)
        : copies(store::open(folder.path("copies")).value()),
          calls(table::open(folder.path("calls")).value()),
          state(adapt::sqlite_state::open(folder.path("state")).value()) {}

    store copies;
    table calls;
    adapt::sqlite_state state;
};

/// Copies the files of running adapters, which gives what a crash leaves: files with their write-ahead logs.
void write_older_files(const open_folder& folder) {
    const open_folder original(022);
    all_adapters running(original);
    REQUIRE(running.calls.run("key", 1, [] { return std::string("response"); }).has_value());
    std::filesystem::copy(original.path(), folder.path(), std::filesystem::copy_options::recursive);
    folder.open_files_to_others();
    REQUIRE(folder.modes().contains("calls-wal"));
}

void check_modes(const open_folder& folder, mode_t mask) {
    REQUIRE(folder.modes().size() >= 6);
    for (const auto& found : folder.modes()) {
        CAPTURE(mask, found.first);
        CHECK(found.second == ((found.first == "state" ? 0750U : 0640U) & ~mask));
    }
    CHECK(open_folder::mode_of(folder.path()) == 0755);
}

}  // namespace

TEST_CASE("new SQLite files are closed to other users from their first moment") {
    const mode_t mask = GENERATE(as<mode_t>(), 0, 022, 077);
    const open_folder folder(mask);
    // Whoever opens a file before a change of its mode can go on reading it.
    const test::system_fault no_later_change({.function = "fchmodat", .error = EPERM});
    const all_adapters running(folder);
    check_modes(folder, mask);
}

TEST_CASE("older SQLite files and their logs are closed to other users") {
    const open_folder folder(022);
    write_older_files(folder);
    const all_adapters running(folder);
    check_modes(folder, 022);
}

TEST_CASE("older SQLite files open although their modes cannot be changed") {
    const open_folder folder(022);
    write_older_files(folder);
    const test::system_fault fault({.function = "fchmodat", .error = EPERM});
    const all_adapters running(folder);
    CHECK(test::system_fault::failed() == "fchmodat");
}

TEST_CASE("an SQLite file behind a symbolic link is closed to other users") {
    const open_folder folder(0);
    std::filesystem::create_symlink("target", folder.path("link"));
    REQUIRE(table::open(folder.path("link")).has_value());
    CHECK(open_folder::mode_of(folder.path("target")) == 0640);
    folder.open_files_to_others();
    REQUIRE(table::open(folder.path("link")).has_value());
    CHECK(open_folder::mode_of(folder.path("target")) == 0640);
}

TEST_CASE("an SQLite file on a file layer of the user's is closed to other users") {
    const open_folder folder(0);
    sqlite3_vfs own = *::sqlite3_vfs_find(nullptr);
    own.zName = "own";
    ::sqlite3_vfs_register(&own, 0);
    CHECK(table::open(folder.path("calls"), {.vfs = "own"}).has_value());
    ::sqlite3_vfs_unregister(&own);
    CHECK(open_folder::mode_of(folder.path("calls")) == 0640);
}

TEST_CASE("a database of another application keeps its mode") {
    const open_folder folder(022);
    sqlite3* other = nullptr;
    REQUIRE(::sqlite3_open(folder.path("prices").c_str(), &other) == SQLITE_OK);
    CHECK(::sqlite3_exec(other, "CREATE TABLE prices (a)", nullptr, nullptr, nullptr) == SQLITE_OK);
    ::sqlite3_close(other);
    CHECK_FALSE(store::open(folder.path("prices")).has_value());
    CHECK(open_folder::mode_of(folder.path("prices")) == 0644);
}
