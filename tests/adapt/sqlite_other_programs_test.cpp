// SPDX-License-Identifier: BSL-1.0

// What the three adapters on SQLite do when other connections, in their own process or another, use their files.

#include <sqlite3.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <ios>
#include <optional>
#include <string>
#include <type_traits>

#include <coterie/adapt/detail/sqlite/state_folder.hpp>
#include <coterie/adapt/sqlite_error.hpp>
#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_state.hpp>

#include "adapt/sqlite_disk.hpp"
#include "adapt/sqlite_subjects.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"
#include "support/seed.hpp"
#include "support/temporary_folder.hpp"

namespace {

namespace fs = std::filesystem;
using namespace coterie;

/// A connection of the user's own.
class plain_connection {
public:
    explicit plain_connection(const fs::path& file, const char* vfs = nullptr,
                              int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE) {
        ::sqlite3_open_v2(file.c_str(), &db_, flags, vfs);
    }
    plain_connection(const plain_connection&) = delete;
    plain_connection& operator=(const plain_connection&) = delete;
    ~plain_connection() { ::sqlite3_close(db_); }

    int run(const std::string& sql) {
        return ::sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr);
    }
    /// Writes the pages of an open transaction into the file.
    int spill() { return ::sqlite3_db_cacheflush(db_); }
    /// Does what the shell's command `.backup` does.
    int back_up(const fs::path& file) {
        const plain_connection copy(file);
        sqlite3_backup* const backup = ::sqlite3_backup_init(copy.db_, "main", db_, "main");
        ::sqlite3_backup_step(backup, -1);
        return ::sqlite3_backup_finish(backup);
    }

private:
    sqlite3* db_ = nullptr;
};

/// Returns whether each way to read or write a file through a file layer finds it locked.
bool is_locked_for(const fs::path& file, const char* vfs) {
    const std::array results{
        plain_connection(file, vfs).run("SELECT * FROM sqlite_schema"),
        plain_connection(file, vfs, SQLITE_OPEN_READONLY).run("SELECT * FROM sqlite_schema"),
        plain_connection(file, vfs).run("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE"),
        plain_connection(":memory:", vfs).run("ATTACH '" + file.string() + "' AS other"),
        plain_connection(file, vfs).run("ANALYZE")};
    return results == std::array{SQLITE_BUSY, SQLITE_BUSY, SQLITE_BUSY, SQLITE_BUSY, SQLITE_BUSY};
}

bool is_locked_for_all(const fs::path& file) {
    return is_locked_for(file, "unix") && is_locked_for(file, "unix-excl");
}

/// It must start before the file is opened, so that it inherits nothing that SQLite knows of the file.
class waiting_process {
public:
    explicit waiting_process(const fs::path& file) {
        REQUIRE(::pipe(go_.data()) == 0);
        id_ = ::fork();
        REQUIRE(id_ >= 0);
        if (id_ != 0) return;
        ::close(go_[1]);
        char unused = 0;
        ::_exit(::read(go_[0], &unused, 1) == 0 && is_locked_for_all(file) ? 0 : 1);
    }

    bool finds_it_locked() {
        for (const int end : go_) ::close(end);
        int status = -1;
        return ::waitpid(id_, &status, 0) == id_ && status == 0;
    }

private:
    std::array<int, 2> go_{};
    decltype(::fork()) id_ = -1;
};

/// Calls `check(type, name)` with the subject of each adapter, and the name of its file.
template <class Check>
void for_each_adapter(const Check& check) {
    SECTION("state") { check(std::type_identity<test::state_subject>(), "state-1.sqlite"); }
    SECTION("store") { check(std::type_identity<test::store_subject>(), "copies.sqlite"); }
    SECTION("calls") { check(std::type_identity<test::calls_subject>(), "calls.sqlite"); }
}

const test::subject_rows three_rows{{"a", "first"}, {"b", "second"}, {"c", "third"}};

/// Returns how many of `three_rows` a folder has. Requires: it opens, and no read fails.
template <class Subject>
int rows_kept_in(const fs::path& folder, const char* vfs = nullptr) {
    Subject subject = Subject::open(folder, vfs).value();
    int kept = 0;
    for (const auto& [key, value] : three_rows) kept += subject.get(key).value() == value ? 1 : 0;
    return kept;
}

template <class Subject>
adapt::sqlite_error refusal_of(const fs::path& file) {
    const auto error_of = [](const auto& opened) {
        REQUIRE(!opened.has_value());
        return opened.error();
    };
    if constexpr (std::is_same_v<Subject, test::state_subject>) {
        return error_of(adapt::sqlite_state::open(file.parent_path()));
    } else if constexpr (std::is_same_v<Subject, test::store_subject>) {
        return error_of(adapt::sqlite_rows::open(file, {}));
    } else {
        return error_of(adapt::sqlite_idempotency_table<>::open(file));
    }
}

/// Leaves in a folder what a crash leaves after `three_rows` were written. They are only in the write-ahead log.
template <class Subject>
void crash_into(const fs::path& folder) {
    const test::temporary_folder live;
    Subject subject = Subject::open(live.path(), nullptr).value();
    REQUIRE(subject.write(three_rows));
    fs::copy(live.path(), folder);
}

void damage_first_frame(const fs::path& file) {
    std::fstream log(file.string() + "-wal", std::ios::in | std::ios::out | std::ios::binary);
    const int byte = log.seekg(1'000).get();
    REQUIRE(log.seekp(1'000).put(static_cast<char>(byte ^ 1)).good());
}

/// Sets the number of cells to 0 in each leaf page but the first, which has the schema ("Database File Format", 1.6).
void hide_rows(const fs::path& file) {
    constexpr std::streamoff page_bytes = 4'096;
    constexpr int index_leaf = 10;
    constexpr int table_leaf = 13;
    const auto size = static_cast<std::streamoff>(fs::file_size(file));
    std::fstream pages(file, std::ios::in | std::ios::out | std::ios::binary);
    for (std::streamoff at = page_bytes; at < size; at += page_bytes) {
        const int type = pages.seekg(at).get();
        if (type == index_leaf || type == table_leaf) pages.seekp(at + 3).put(0).put(0);
    }
}

}  // namespace

TEST_CASE("an open SQLite file locks out each connection, also after its process has copied it") {
    const char* const vfs = GENERATE(as<const char*>(), "unix", "unix-excl");
    CAPTURE(vfs);
    for_each_adapter([&]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        const test::temporary_folder copy;
        const fs::path file = folder.path() / name;
        waiting_process other(file);
        {
            Subject subject = Subject::open(folder.path(), vfs).value();
            CHECK(is_locked_for_all(file));
            CHECK(subject.write(three_rows));
            fs::copy(folder.path(), copy.path());
            CHECK(is_locked_for_all(file));
            CHECK(other.finds_it_locked());
        }
        CHECK(rows_kept_in<Subject>(folder.path()) == 3);
        CHECK(rows_kept_in<Subject>(copy.path()) == 3);
    });
}

TEST_CASE("an open SQLite file locks out each connection of a custom file layer") {
    for_each_adapter([]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        const test::sqlite_disk disk(test::seed());
        {
            Subject subject = Subject::open(folder.path(), disk.name()).value();
            CHECK(subject.write(three_rows));
            CHECK(is_locked_for(folder.path() / name, disk.name()));
        }
        CHECK(rows_kept_in<Subject>(folder.path(), disk.name()) == 3);
    });
}

// After its first read, "unix-excl" never asks the kernel for a lock again.
TEST_CASE("an open SQLite file locks out an idle connection that has read it before") {
    const test::temporary_folder folder;
    plain_connection idle(folder.path() / "calls.sqlite", "unix-excl");
    REQUIRE(idle.run("SELECT * FROM sqlite_schema") == SQLITE_OK);
    const auto calls = test::calls_subject::open(folder.path(), nullptr);
    REQUIRE(calls.has_value());
    CHECK(idle.run("SELECT * FROM sqlite_schema") == SQLITE_BUSY);
}

TEST_CASE("an SQLite file that the user's connection reads is refused until that one closes") {
    for_each_adapter([]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        crash_into<Subject>(folder.path());
        {
            plain_connection own(folder.path() / name);
            REQUIRE(own.run("SELECT * FROM sqlite_schema") == SQLITE_OK);
            CHECK(refusal_of<Subject>(folder.path() / name).code == adapt::sqlite_errc::in_use);
            CHECK(own.run("SELECT * FROM sqlite_schema") == SQLITE_OK);
        }
        CHECK(rows_kept_in<Subject>(folder.path()) == 3);
    });
}

TEST_CASE("a state locks each of its files during a transfer, whichever reader closes") {
    const test::temporary_folder folder;
    adapt::detail::state_folder state(folder.path(), nullptr, 0);
    state.add_to_copy("key", "value");
    CHECK(is_locked_for_all(folder.path() / "copy.sqlite"));
    state.install_copy(std::nullopt);
    CHECK(state.open_reader(0)->get("key") == "value");
    CHECK(is_locked_for_all(folder.path() / "state-1.sqlite"));
    CHECK(is_locked_for_all(folder.path() / "state-2.sqlite"));
    CHECK(!state.error().has_value());
}

TEST_CASE("the journal of another program that has crashed is rolled back") {
    const test::temporary_folder folder;
    const test::temporary_folder crashed;
    crash_into<test::store_subject>(folder.path());
    plain_connection other(folder.path() / "copies.sqlite");
    REQUIRE(other.run("PRAGMA journal_mode = DELETE; BEGIN; DELETE FROM recent") == SQLITE_OK);
    REQUIRE(other.spill() == SQLITE_OK);
    fs::copy(folder.path(), crashed.path());
    CHECK(rows_kept_in<test::store_subject>(crashed.path()) == 3);
}

TEST_CASE("the refusal of a damaged SQLite file with a log says to inspect a copy") {
    const bool is_emptied = GENERATE(false, true);
    CAPTURE(is_emptied);
    for_each_adapter([&]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        const test::temporary_folder copy;
        const fs::path file = folder.path() / name;
        crash_into<Subject>(folder.path());
        if (is_emptied) {
            fs::resize_file(file, 0);
        } else {
            damage_first_frame(file);
        }
        const adapt::sqlite_error refusal = refusal_of<Subject>(file);
        CHECK(refusal.code == adapt::sqlite_errc::damaged);
        CHECK(test::has_substring(refusal.detail, "inspect only a copy"));

        fs::copy(folder.path(), copy.path());
        CHECK(plain_connection(copy.path() / name).run("PRAGMA integrity_check") == SQLITE_OK);
        CHECK(refusal_of<Subject>(file) == refusal);
    });
}

TEST_CASE("another program that reads an SQLite file with a damaged log drops its commits") {
    for_each_adapter([]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        const fs::path file = folder.path() / name;
        crash_into<Subject>(folder.path());
        damage_first_frame(file);
        REQUIRE(refusal_of<Subject>(file).code == adapt::sqlite_errc::damaged);
        REQUIRE(plain_connection(file).run("PRAGMA integrity_check") == SQLITE_OK);
        CHECK(rows_kept_in<Subject>(folder.path()) == 0);
    });
}

TEST_CASE("a dump of a damaged SQLite file opens without the rows that the damage has hidden") {
    for_each_adapter([]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        const fs::path file = folder.path() / name;
        crash_into<Subject>(folder.path());
        REQUIRE(plain_connection(file).run("PRAGMA wal_checkpoint") == SQLITE_OK);
        hide_rows(file);
        {
            auto subject = Subject::open(folder.path(), nullptr);
            REQUIRE((!subject.has_value() || !subject->get("a").has_value()));
        }
        // A restored dump has new pages, and neither of the two numbers.
        const char* const restore = "VACUUM; PRAGMA application_id = 0; PRAGMA user_version = 0";
        REQUIRE(plain_connection(file).run(restore) == SQLITE_OK);
        CHECK(rows_kept_in<Subject>(folder.path()) == 0);
    });
}

TEST_CASE("a file that SQLite has copied or rebuilt opens whole, or a state names the cause") {
    const std::string way = GENERATE(".backup", "VACUUM INTO", "VACUUM");
    CAPTURE(way);
    for_each_adapter([&]<class Subject>(std::type_identity<Subject>, const char* name) {
        const test::temporary_folder folder;
        const test::temporary_folder copy;
        const fs::path file = copy.path() / name;
        crash_into<Subject>(folder.path());
        if (way == ".backup") {
            REQUIRE(plain_connection(folder.path() / name).back_up(file) == SQLITE_OK);
        } else if (way == "VACUUM INTO") {
            const std::string sql = "VACUUM INTO '" + file.string() + "'";
            REQUIRE(plain_connection(folder.path() / name).run(sql) == SQLITE_OK);
        } else {
            fs::copy(folder.path(), copy.path());
            REQUIRE(plain_connection(file).run("VACUUM") == SQLITE_OK);
        }
        CHECK(rows_kept_in<Subject>(folder.path()) == 3);
        if constexpr (std::is_same_v<Subject, test::state_subject>) {
            const adapt::sqlite_error refusal = refusal_of<Subject>(file);
            CHECK(refusal.code == adapt::sqlite_errc::damaged);
            CHECK(test::has_substring(refusal.detail, "VACUUM and .backup"));
            CHECK(test::has_substring(refusal.detail, "copy its directory"));
        } else {
            CHECK(rows_kept_in<Subject>(copy.path()) == 3);
        }
    });
}
