// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/core/expected.hpp>

#include <signal.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/store_operation.hpp>

#include "adapt/sqlite_disk.hpp"
#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"
#include "support/store_suite.hpp"
#include "support/system_fault.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using adapt::sqlite_errc;
using adapt::sqlite_options;
using replication::store_errc;
using test::content_of;
using test::sqlite_disk;
using test::store_content;
using test::store_writer;

namespace {

namespace fs = std::filesystem;
using store = adapt::sqlite_store<std::string, replication::last_writer_wins<std::string>>;
static_assert(
    replication::key_value_store<store, std::string, replication::last_writer_wins<std::string>>);

std::string file_in(const test::temporary_folder& folder, const char* name = "copies.sqlite") {
    return (folder.path() / name).string();
}

store opened(const std::string& file, const sqlite_options& options = {}) {
    auto made = store::open(file, options);
    if (!made.has_value()) FAIL(to_string(made.error()));
    return *std::move(made);
}

const std::string on_disk = "copies";
const std::string in_disk = "./copies";  // as SQLite is told

/// Moves changes to their places all the time, and copies the log into the file at each sync, so that faults meet that as well.
sqlite_options on(const sqlite_disk& disk) {
    return {.recent_bytes = 1000, .log_bytes = 0, .vfs = disk.name()};
}

/// Runs statements as the shell `sqlite3` would, and returns the result code.
int try_sql(const std::string& file, const char* sql) {
    sqlite3* db = nullptr;
    int result = ::sqlite3_open(file.c_str(), &db);
    if (result == SQLITE_OK) result = ::sqlite3_exec(db, sql, nullptr, nullptr, nullptr);
    ::sqlite3_close(db);
    return result;
}

void run(const std::string& file, const char* sql) { REQUIRE(try_sql(file, sql) == SQLITE_OK); }

std::string bytes_in(const std::string& file) {
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

bool is_in_use(const std::string& file) {
    const auto made = store::open(file);
    return !made.has_value() && made.error().code == sqlite_errc::in_use;
}

void write_and_sync(store& s, store_writer& changes) {
    for (int i = 0; i < 20; ++i) {
        REQUIRE(changes.write(s).has_value());
        REQUIRE(s.sync().has_value());
    }
}

/// Copies an open database and its write-ahead log, as a backup or a crash leaves them.
void copy_with_log(const std::string& from, const std::string& to) {
    for (const char* const suffix : {"", "-wal"}) fs::copy_file(from + suffix, to + suffix);
}

// The output of `.dump` has the tables and their rows, but neither of these two numbers.
const std::string as_restored_dump =
    "PRAGMA application_id = 0; PRAGMA user_version = 0; PRAGMA journal_mode = DELETE;";

/// 0.2.0 encoded its default as one zero byte, as it does an empty string. `encode` now writes the field.
struct shard_key {
    shard_key() noexcept {}  // NOLINT(modernize-use-equals-default): that would be constexpr

    int shard = 3;
    COTERIE_FIELDS(shard)
};

}  // namespace

TEST_CASE("an SQLite store does what stores do", "[sqlite_store]") {
    const test::temporary_folder folder;
    test::check_store(opened(file_in(folder)), test::seed(), [&](store old) {
        {
            const store gone = std::move(old);
        }
        return opened(file_in(folder));
    });
}

TEST_CASE("an SQLite store finds a struct under the bytes that 0.2.0 wrote", "[sqlite_store]") {
    using value = replication::last_writer_wins<std::string>;
    const test::temporary_folder folder;
    {
        store old = opened(file_in(folder));
        REQUIRE(old.put(1, "", test::text_of("old", 1)).has_value());
        REQUIRE(old.commit().has_value());
        REQUIRE(old.sync().has_value());
    }
    auto s = adapt::sqlite_store<shard_key, value>::open(file_in(folder)).value();
    replication::stored<value> found;
    CHECK(s.get(1, shard_key(), found).value());

    REQUIRE(s.put(1, shard_key(), test::text_of("new", 2)).has_value());
    REQUIRE(s.commit().has_value());
    std::vector<std::string> all;
    const auto collect = [&all](std::uint64_t, const shard_key&, const value& v) {
        all.push_back(*v.get_if());
        return true;
    };
    REQUIRE(s.scan(0, 9, nullptr, collect).has_value());
    const shard_key last;
    REQUIRE(s.scan(1, 9, &last, collect).has_value());
    CHECK(all == std::vector<std::string>{"new"});
}

TEST_CASE("an SQLite store has limits", "[sqlite_store]") {
    sqlite_disk disk(test::seed());
    store s =
        opened(on_disk, {.max_row_bytes = 1000, .max_unsynced_bytes = 5000, .vfs = disk.name()});
    CHECK(s.put(1, "a", test::text_of(std::string(1000, 'x'), 1)).error() == store_errc::too_large);
    CHECK(s.put(1, std::string(1000, 'a'), test::text_of("x", 1)).error() == store_errc::too_large);
    // What is not synced is bounded: then it is synced without being asked to.
    const std::uint64_t before = disk.writes();
    for (std::uint64_t i = 1; i < 20; ++i) {
        REQUIRE(s.put(i, "a", test::text_of(std::string(900, 'x'), i)).has_value());
        REQUIRE(s.commit().has_value());
    }
    CHECK(disk.writes() > before);
}

TEST_CASE("an SQLite store keeps what was synced through power failures, and no half batch",
          "[sqlite_store][slow]") {
    for (std::uint64_t run = 0; run < 150; ++run) {
        const std::uint64_t seed = test::seed() + run;
        CAPTURE(seed);
        sqlite_disk disk(seed);
        rng random(seed);
        store_writer changes(seed);
        for (int life = 0; life < 3; ++life) {
            // What may be there: what was synced last, and all since then.
            std::vector<store_content> possible{changes.content};
            {
                disk.fail_after(uniform_below(random, 60), SQLITE_IOERR_WRITE);
                auto s = store::open(on_disk, on(disk));
                for (int i = 0; s.has_value() && i < 30; ++i) {
                    REQUIRE(changes.write(*s).has_value());
                    possible.push_back(changes.content);
                    if (uniform_below(random, 3) != 0) continue;
                    if (!s->sync().has_value()) break;
                    possible = {changes.content};
                }
            }
            disk.crash();
            disk.mend();
            store s = opened(on_disk, on(disk));
            changes.content = content_of(s).value();
            REQUIRE(std::ranges::find(possible, changes.content) != possible.end());
        }
    }
}

TEST_CASE("an SQLite store survives a full disk at each of its writes", "[sqlite_store]") {
    bool is_enough = false;
    for (std::uint64_t n = 0; !is_enough; ++n) {
        CAPTURE(n);
        REQUIRE(n < 500);
        sqlite_disk disk(test::seed() + n);
        store_writer changes(7);
        disk.fail_after(n);
        {
            auto made = store::open(on_disk, on(disk));
            if (!made.has_value()) {
                CHECK(made.error().code == sqlite_errc::no_space);
                CHECK(made.error().file == on_disk);
                disk.mend();
                made = store::open(on_disk, on(disk));
            }
            REQUIRE(made.has_value());
            is_enough = true;
            for (int i = 0; i < 12; ++i) {
                REQUIRE(changes.write(*made).has_value());
                if (i % 3 != 2) continue;
                if (const auto done = made->sync(); !done.has_value()) {
                    is_enough = false;
                    CHECK(done.error() == store_errc::no_space);
                    REQUIRE(content_of(*made) == changes.content);
                    disk.mend();
                    REQUIRE(made->sync().has_value());
                }
            }
            is_enough = is_enough && disk.writes() < n;
        }
        disk.crash();
        disk.mend();
        store again = opened(on_disk, on(disk));
        REQUIRE(content_of(again) == changes.content);
    }
}

TEST_CASE("an SQLite store refuses a damaged file, or reads it as it was", "[sqlite_store][slow]") {
    sqlite_disk disk(test::seed());
    store_writer changes(3);
    {
        store s = opened(on_disk, on(disk));
        for (int i = 0; i < 200; ++i) REQUIRE(changes.write(s).has_value());
        REQUIRE(s.sync().has_value());
    }
    const sqlite_disk::bytes good = disk.content(in_disk);
    REQUIRE(good.size() > std::size_t{3} * 4096);
    std::size_t refused = 0;
    const auto check = [&](const sqlite_disk::bytes& bytes) {
        disk.content(in_disk) = bytes;
        auto s = store::open(on_disk, on(disk));
        if (!s.has_value()) {
            ++refused;
            CHECK(to_string(s.error()).starts_with("copies: "));
            return;
        }
        const auto found = content_of(*s);
        if (found.has_value()) CHECK(*found == changes.content);
    };
    rng random(test::seed());
    for (std::size_t at = 0; at < good.size(); at += at < 200 ? 1 : 1 + uniform_below(random, 32)) {
        CAPTURE(at);
        sqlite_disk::bytes bytes = good;
        bytes[at] ^= static_cast<std::byte>(1 + uniform_below(random, 255));
        check(bytes);
    }
    CHECK(refused > 100);
    for (std::size_t size = 1; size < good.size(); size += 500) {
        CAPTURE(size);
        refused = 0;
        check({good.begin(), good.begin() + static_cast<std::ptrdiff_t>(size)});
        CHECK(refused == 1);
    }
}

TEST_CASE("an SQLite store refuses a log in which a synced commit is damaged", "[sqlite_store]") {
    sqlite_disk disk(test::seed());
    store_writer changes(5);
    {
        store s = opened(on_disk, {.vfs = disk.name()});
        write_and_sync(s, changes);
        disk.fail_after(0, SQLITE_IOERR_WRITE);  // else the log is gone when the store is closed
    }
    disk.mend();
    const std::string log = in_disk + "-wal";
    const sqlite_disk::bytes good = disk.content(log), file = disk.content(in_disk);
    REQUIRE(good.size() > std::size_t{20} * 4096);
    const auto open_with = [&](const sqlite_disk::bytes& bytes) {
        disk.write(in_disk, file);
        disk.write(log, bytes);
        return store::open(on_disk, {.vfs = disk.name()});
    };
    // Each field of the first and the last frame is hit. The seal behind them is 24 bytes.
    const std::size_t frames_end = good.size() - 24;
    const std::size_t last_frame = frames_end - 24 - 4096;
    for (std::size_t at = 0; at < frames_end; ++at) {
        if (at % 211 != 0 && at >= 32 + 24 && (at < last_frame || at >= last_frame + 24)) continue;
        CAPTURE(at);
        sqlite_disk::bytes bytes = good;
        bytes[at] ^= std::byte{0x10};
        const auto refused = open_with(bytes);
        REQUIRE(!refused.has_value());
        CHECK(refused.error().code == sqlite_errc::damaged);
        CHECK((disk.content(log) == bytes));
    }
    // A crash may take the seal. Then the commits that follow the damage give it away.
    sqlite_disk::bytes unsealed = good;
    unsealed.resize(frames_end);
    {
        store whole = open_with(unsealed).value();
        CHECK(content_of(whole) == changes.content);
    }
    {
        // This is the documented limit: damage to the last commit then looks like a torn write.
        sqlite_disk::bytes torn = unsealed;
        torn.back() ^= std::byte{1};
        store reverted = open_with(torn).value();
        CHECK(content_of(reverted) != changes.content);
    }
    unsealed[frames_end / 2] ^= std::byte{1};
    CHECK(open_with(unsealed).error().code == sqlite_errc::damaged);
}

TEST_CASE("an SQLite store takes a failed stat neither for a missing log nor for a whole file",
          "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string file = file_in(folder, "copy.sqlite");
    const std::string log = file + "-wal";
    store_writer changes(5);
    store running = opened(file_in(folder));
    write_and_sync(running, changes);

    // SQLite is a shared library, which has to be handed the functions that can fail.
    sqlite3_vfs* const files = ::sqlite3_vfs_find(nullptr);
    files->xSetSystemCall(files, "stat", reinterpret_cast<sqlite3_syscall_ptr>(&::stat));
    files->xSetSystemCall(files, "fstat", reinterpret_cast<sqlite3_syscall_ptr>(&::fstat));
    const bool is_emptied = GENERATE(false, true);
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        fs::copy_file(file_in(folder), file, fs::copy_options::overwrite_existing);
        fs::copy_file(file_in(folder) + "-wal", log, fs::copy_options::overwrite_existing);
        if (is_emptied) fs::resize_file(file, 0);
        constexpr std::streamoff in_first_page = 100;
        std::fstream(log, std::ios::in | std::ios::out | std::ios::binary).seekp(in_first_page)
            << "damage";
        const bool is_opened = test::under(plan, [&] { return store::open(file).has_value(); });
        CAPTURE(is_emptied, plan.after, test::system_fault::failed());
        CHECK_FALSE(is_opened);
        CHECK(fs::exists(log));
    });
    files->xSetSystemCall(files, nullptr, nullptr);
    CHECK(calls >= 4);
}

TEST_CASE("an SQLite store says why it takes a file not", "[sqlite_store]") {
    const test::temporary_folder folder;
    const auto why = [](const std::string& file, const sqlite_options& options = {}) {
        const auto made = store::open(file, options);
        REQUIRE(!made.has_value());
        CHECK(made.error().file == file);
        return made.error().code;
    };
    CHECK(why(file_in(folder, "no/such/folder")) == sqlite_errc::cannot_open);
    CHECK(why(folder.path().string()) == sqlite_errc::cannot_open);

    std::ofstream(file_in(folder, "text")) << std::string(1000, 'x');
    CHECK(why(file_in(folder, "text")) == sqlite_errc::foreign);
    run(file_in(folder, "other"), "CREATE TABLE prices (a)");
    CHECK(why(file_in(folder, "other")) == sqlite_errc::foreign);

    {
        const store s = opened(file_in(folder));
        CHECK(why(file_in(folder)) == sqlite_errc::in_use);
    }
    run(file_in(folder), "CREATE TRIGGER t AFTER INSERT ON mark BEGIN DELETE FROM copies; END");
    CHECK(why(file_in(folder)) == sqlite_errc::damaged);
    run(file_in(folder), "DROP TRIGGER t; PRAGMA user_version = 2");
    CHECK(why(file_in(folder)) == sqlite_errc::unsupported_version);
    run(file_in(folder), "PRAGMA user_version = 1");
    CHECK(store::open(file_in(folder)).has_value());

    sqlite_disk disk(test::seed());
    (void)opened(on_disk, on(disk));
    disk.set_read_only(true);
    CHECK(why(on_disk, on(disk)) == sqlite_errc::read_only);
    disk.set_read_only(false);
    // The log of a file that somebody has emptied.
    disk.content(in_disk).clear();
    disk.write(in_disk + "-wal", {std::byte{1}});
    CHECK(why(on_disk, on(disk)) == sqlite_errc::damaged);
}

TEST_CASE("an SQLite store keeps its lock while its process copies the file", "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string file = file_in(folder);
    fs::create_symlink(file, file_in(folder, "symbolic"));
    // The other process is forked first, so that it inherits nothing that SQLite knows of the file.
    int go[2] = {};
    REQUIRE(::pipe(go) == 0);
    const auto other = ::fork();
    REQUIRE(other >= 0);
    if (other == 0) {
        ::close(go[1]);
        char unused = 0;
        const bool is_told = ::read(go[0], &unused, 1) == 0;
        // The release ec43dc4 locks the file by the last two statements.
        const bool is_out =
            is_in_use(file) && try_sql(file, "SELECT * FROM mark") == SQLITE_BUSY &&
            try_sql(file, "PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE") == SQLITE_BUSY;
        ::_exit(is_told && is_out ? 0 : 1);
    }
    store s = opened(file);
    fs::create_hard_link(file, file_in(folder, "hard"));
    store_writer changes(1);
    write_and_sync(s, changes);
    copy_with_log(file, file_in(folder, "first"));
    for (const char* const name : {"copies.sqlite", "symbolic", "hard"})
        CHECK(is_in_use(file_in(folder, name)));
    CHECK(try_sql(file, "SELECT * FROM mark") == SQLITE_BUSY);
    for (const int end : go) ::close(end);
    int status = -1;
    REQUIRE(::waitpid(other, &status, 0) == other);
    CHECK(status == 0);

    write_and_sync(s, changes);
    copy_with_log(file, file_in(folder, "second"));
    store backup = opened(file_in(folder, "second"));
    CHECK(content_of(backup) == changes.content);
}

TEST_CASE("an SQLite store leaves another connection its lock", "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string file = file_in(folder);
    (void)opened(file);
    sqlite3* db = nullptr;
    REQUIRE(::sqlite3_open(file.c_str(), &db) == SQLITE_OK);
    const char* const sql =
        GENERATE("SELECT * FROM mark", "PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; COMMIT");
    CHECK(::sqlite3_exec(db, sql, nullptr, nullptr, nullptr) == SQLITE_OK);
    CHECK(is_in_use(file));
    CHECK(is_in_use(file));
    ::sqlite3_close(db);
    CHECK(store::open(file).has_value());
}

TEST_CASE("a forked child that closes an SQLite store leaves its log and its lock",
          "[sqlite_store]") {
    const test::temporary_folder folder;
    std::optional<store> s = opened(file_in(folder));
    store_writer changes(2);
    write_and_sync(*s, changes);
    REQUIRE(test::in_child([&](int) { s.reset(); }).exited_with(0));
    CHECK(is_in_use(file_in(folder)));
    write_and_sync(*s, changes);
    copy_with_log(file_in(folder), file_in(folder, "crashed"));
    store crashed = opened(file_in(folder, "crashed"));
    CHECK(content_of(crashed) == changes.content);
}

TEST_CASE("an SQLite store that is closed or replaced frees its file, though a child lives",
          "[sqlite_store]") {
    const test::temporary_folder folder;
    store s = opened(file_in(folder));
    const auto child = ::fork();
    REQUIRE(child >= 0);
    if (child == 0) ::_exit(::sleep(60) == 0 ? 0 : 1);
    store other = opened(file_in(folder, "other"));
    s = std::move(other);
    CHECK(store::open(file_in(folder)).has_value());
    CHECK(is_in_use(file_in(folder, "other")));
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
}

// Releases up to 0.3.0 take the first row for the mark, and must not use a store whose label they would leave behind.
TEST_CASE("the label of an SQLite store precedes its mark, and has a checksum", "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string file = file_in(folder);
    {
        store s = opened(file);
        REQUIRE((s.set_mark(5) && s.set_label({.cluster_name = 7}) && s.commit() && s.sync()));
    }
    CHECK(opened(file).label().cluster_name == 7);
    run(file, "UPDATE mark SET value = zeroblob(45) WHERE id = 0");
    CHECK(store::open(file).error().code == sqlite_errc::damaged);
    run(file, "DELETE FROM mark WHERE id = 0");
    CHECK(opened(file).mark() == 5);
}

TEST_CASE("an SQLite store opens whole after an operator's maintenance", "[sqlite_store]") {
    const test::temporary_folder folder;
    std::string file = file_in(folder);
    store_writer changes(4);
    {
        store s = opened(file, {.recent_bytes = 100});
        write_and_sync(s, changes);
    }
    SECTION("statistics") { run(file, "ANALYZE; PRAGMA optimize; REINDEX; VACUUM"); }
    SECTION("larger pages") {
        run(file, "PRAGMA journal_mode = DELETE; PRAGMA page_size = 8192; VACUUM");
    }
    SECTION("an index") { run(file, "CREATE INDEX by_size ON copies (length(value)); ANALYZE"); }
    SECTION("an index that lacks the rows") {
        run(file,
            "CREATE INDEX i ON copies (token, key, value) WHERE 0; PRAGMA writable_schema = ON;"
            "UPDATE sqlite_schema SET sql = replace(sql, 'WHERE 0', '') WHERE name = 'i'");
        // The quick check of a newer SQLite counts the rows of each index, and finds this damage.
        if (const auto s = store::open(file); !s.has_value()) {
            CHECK(s.error().code == sqlite_errc::damaged);
            REQUIRE(s.error().detail == "wrong # of entries in index i");
            run(file, "REINDEX");
        }
    }
    SECTION("a copy") {
        run(file, ("VACUUM INTO '" + file + ".copy'").c_str());
        file += ".copy";
    }
    SECTION("a dump") { run(file, as_restored_dump.c_str()); }
    for (int life = 0; life < 2; ++life) {
        store s = opened(file);
        CHECK(content_of(s) == changes.content);
        write_and_sync(s, changes);
    }
    CHECK(bytes_in(file).substr(68, 4) == "cote");  // the application id
}

TEST_CASE("recipe: a backup of a crashed SQLite store is restored", "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string file = file_in(folder, "crashed"), backup = file_in(folder, "backup");
    store_writer changes(5);
    {
        store s = opened(file_in(folder));
        write_and_sync(s, changes);
        copy_with_log(file_in(folder), file);
    }
    const store_content saved = changes.content;
    copy_with_log(file, backup);
    {
        store s = opened(file);
        write_and_sync(s, changes);
    }
    for (const char* const suffix : {"", "-wal"}) fs::remove(file + suffix);
    copy_with_log(backup, file);
    store restored = opened(file);
    CHECK(content_of(restored) == saved);
}

TEST_CASE("an SQLite store does not change a file that it refuses", "[sqlite_store]") {
    const test::temporary_folder folder;
    const std::string source = file_in(folder, "source");
    (void)opened(source);
    const auto [sql, why] = GENERATE(table<std::string, sqlite_errc>(
        {{"PRAGMA application_id = 7", sqlite_errc::foreign},
         {as_restored_dump + "CREATE TABLE prices (a)", sqlite_errc::foreign},
         {as_restored_dump + "DROP TABLE recent", sqlite_errc::foreign},
         {as_restored_dump + "INSERT INTO copies VALUES (1, x'01', x'0102030405')",
          sqlite_errc::damaged},
         {as_restored_dump + "INSERT INTO recent VALUES (1, x'0102030405')", sqlite_errc::damaged},
         // With this index, a new row would replace the rows of other keys.
         {"CREATE UNIQUE INDEX one ON copies (token)", sqlite_errc::damaged},
         {"ALTER TABLE copies ADD COLUMN more", sqlite_errc::damaged}}));
    CAPTURE(sql);
    run(source, sql.c_str());
    sqlite3* db = nullptr;
    REQUIRE(::sqlite3_open(source.c_str(), &db) == SQLITE_OK);
    const char* const logged = "PRAGMA journal_mode = WAL; VACUUM";
    const std::string closed = file_in(folder, "closed"), crashed = file_in(folder, "crashed");
    fs::copy_file(source, closed);
    CHECK(::sqlite3_exec(db, logged, nullptr, nullptr, nullptr) == SQLITE_OK);
    copy_with_log(source, crashed);
    ::sqlite3_close(db);
    for (const std::string& file : {closed, crashed}) {
        const std::string before = bytes_in(file) + bytes_in(file + "-wal");
        fs::create_symlink(file, file + ".link");
        const auto made = store::open(file + ".link");
        REQUIRE(!made.has_value());
        CHECK(made.error().code == why);
        CHECK((bytes_in(file) + bytes_in(file + "-wal") == before));
        CHECK(fs::exists(file + "-wal") == (file == crashed));
    }
}
