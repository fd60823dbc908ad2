// SPDX-License-Identifier: BSL-1.0
#pragma once

// The SQLite file of every adapter: opening, locking, checksums, checkpoints and errors.
//
// One connection writes a file and makes its checkpoints, and others only read. That avoids the WAL-reset bug of SQLite
// before 3.51.3, which needs a checkpoint and a commit of two connections at once. Each commit is synced.
//
// Source: "Write-Ahead Logging" and "How To Corrupt An SQLite Database File", sqlite.org.

#include <sqlite3.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include <coterie/adapt/detail/sqlite/connection.hpp>
#include <coterie/adapt/detail/sqlite/file_modes.hpp>
#include <coterie/adapt/detail/sqlite/log_format.hpp>
#include <coterie/adapt/detail/sqlite/page_checksums.hpp>
#include <coterie/adapt/detail/sqlite/read_ahead.hpp>
#include <coterie/adapt/detail/sqlite/statement.hpp>
#include <coterie/adapt/sqlite_error.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// What an adapter keeps in its file.
struct sqlite_schema {
    int application;  ///< Each adapter has an id of its own, so that none opens the file of another.
    int version;      ///< the latest one
    std::span<const char* const> tables;
    /// The first version whose pages have stamps. The versions before it did not sync their commits.
    std::optional<int> stamped_since;
    bool shrinks = false;  ///< whether a new file can give its free pages back
};

enum class sqlite_access : std::uint8_t {
    alone,
    with_readers,
    reader,
    unlogged,  ///< a new file with stamps that a crash deletes; it has no log and no syncs
};

struct sqlite_settings {
    sqlite_access access;
    const char* vfs;  ///< for a reader, the `vfs()` of the writer
    std::size_t cache_bytes;
    /// A commit that takes the log beyond this size is followed by a checkpoint.
    std::size_t log_bytes = std::numeric_limits<std::size_t>::max();
};

/// A connection to a file. Thread safety: one thread after another may use it.
class sqlite_file {
public:
    using outcome = expected<void, sqlite_error>;

    explicit sqlite_file(std::string path) : path_(std::move(path)) {}

    /// Locks a file and checks whose it is, or creates one. The caller then checks the rows, and calls `accept`. Until
    /// then its content is not changed. A reader needs no `accept`.
    [[nodiscard]] outcome open(const sqlite_schema& schema, const sqlite_settings& settings);
    /// Gives a file without a version this one, and switches to the write-ahead log.
    [[nodiscard]] outcome accept(int version);
    /// Returns the version at `open`, or 0 for a new file or a restored dump.
    [[nodiscard]] int version() const noexcept { return version_; }
    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    [[nodiscard]] const char* vfs() const noexcept { return connection_.vfs(); }
    /// Says that closing copies the log into the file, and deletes it. Otherwise the log stays as `open` found it.
    void close_log_at_end(bool closes) noexcept { connection_.keep_log(had_log_ && !closes); }
    void keep_log_at_end() noexcept { connection_.keep_log(true); }

    /// Returns an empty statement after an error.
    [[nodiscard]] sqlite_statement prepare(const char* sql) const noexcept {
        return {connection_.get(), sql};
    }
    [[nodiscard]] outcome prepare(
        std::initializer_list<std::pair<sqlite_statement*, const char*>> all) const {
        for (const auto& [statement, sql] : all) {
            *statement = prepare(sql);
            if (!*statement) return fail();
        }
        return {};
    }
    int run(const char* sql) noexcept {
        errno = 0;  // `is_full` may read it.
        return ::sqlite3_exec(connection_.get(), sql, nullptr, nullptr, nullptr);
    }
    [[nodiscard]] bool is_in_transaction() const noexcept {
        return ::sqlite3_get_autocommit(connection_.get()) == 0;
    }
    /// Runs a check such as "PRAGMA quick_check(1)". Complexity: linear in the file.
    [[nodiscard]] outcome run_check(const char* pragma) const;
    [[nodiscard]] page_checksums& checksums() noexcept { return connection_.checksums(); }
    [[nodiscard]] read_ahead& ahead() const noexcept { return connection_.ahead(); }

    /// Returns where the log ends. That is unknown before the first commit or checkpoint.
    [[nodiscard]] std::optional<std::int64_t> log_end() const noexcept { return log_end_; }
    /// Returns the size that the file has after a checkpoint, or 0 after an error.
    [[nodiscard]] std::int64_t size() const noexcept {
        return std::int64_t{ask("PRAGMA page_count").value_or(0)} * page_bytes_;
    }
    [[nodiscard]] sqlite3_file* log() const noexcept { return connection_.log(); }
    /// Copies the log into the file, in one of SQLite's modes. A failure loses nothing. Requires: no transaction.
    int checkpoint(int mode) noexcept;
    /// Makes an unlogged file durable. Requires: no transaction.
    int sync() noexcept {
        sqlite3_file* const file = connection_.file();
        return file->pMethods->xSync(file, SQLITE_SYNC_FULL);
    }

    /// Returns whether a result code of the last call means that the disk is full.
    [[nodiscard]] bool is_full(int result) const noexcept;
    /// Returns the error for a result code of the last call.
    [[nodiscard]] unexpected<sqlite_error> fail(int result) const;
    /// Returns the error of the last call.
    [[nodiscard]] unexpected<sqlite_error> fail() const {
        return fail(::sqlite3_extended_errcode(connection_.get()));
    }
    [[nodiscard]] unexpected<sqlite_error> fail(sqlite_errc code, std::string detail) const {
        // The log may be the only evidence. SQLite drops its commits from the damage on, and deletes it when it closes.
        if (code == sqlite_errc::damaged && had_log_)
            detail +=
                "; inspect only a copy of the file and its -wal, because sqlite3 deletes the -wal "
                "and can hide the damage";
        return unexpected(sqlite_error{code, path_, std::move(detail)});
    }

private:
    /// Returns one number, or nothing after an error.
    [[nodiscard]] std::optional<int> ask(const char* sql) const noexcept {
        sqlite_statement query = prepare(sql);
        if (!query || query.step() != SQLITE_ROW) return std::nullopt;
        return static_cast<int>(query.number(0));
    }
    [[nodiscard]] expected<bool, sqlite_error> is_empty() const;
    [[nodiscard]] expected<bool, sqlite_error> has_log() const;
    outcome connect();
    outcome configure();
    outcome identify(const sqlite_schema& schema);
    outcome verify_log();
    int make_log_durable();
    outcome create(const sqlite_schema& schema);
    outcome verify_tables(const sqlite_schema& schema) const;
    static int wait_for_readers(void* unused, int attempts) noexcept;
    static int after_commit(void* self, sqlite3* db, const char* name, int frames) noexcept;

    std::string path_;
    sqlite_connection connection_;
    sqlite_settings settings_{};
    int application_ = 0;
    int version_ = 0;
    int page_bytes_ = 0;
    bool has_tables_ = false;
    bool is_stamped_ = false;
    bool had_log_ = false;  // before the file was opened
    std::optional<std::int64_t> log_end_;
};

// --- opening ---------------------------------------------------------------------------------------

inline auto sqlite_file::open(const sqlite_schema& schema, const sqlite_settings& settings)
    -> outcome {
    settings_ = settings;
    application_ = schema.application;
    outcome done = connect();
    if (done.has_value()) done = configure();
    if (done.has_value()) done = identify(schema);
    if (!done.has_value()) return done;

    is_stamped_ = settings.access == sqlite_access::unlogged ||
                  (schema.stamped_since && version_ >= *schema.stamped_since);
    const bool is_reader = settings.access == sqlite_access::reader;
    if (!is_reader && (is_stamped_ || !schema.stamped_since)) done = verify_log();
    if (!done.has_value()) return done;
    // The identity was read unchecked, because another version may have other checksums. Its page is read again.
    checksums().start(page_bytes_, is_stamped_);
    ::sqlite3_db_release_memory(connection_.get());
    if (is_reader) return {};
    if (version_ == 0 && !has_tables_) {
        done = create(schema);
    } else {
        if (const int result = run("BEGIN EXCLUSIVE"); result != SQLITE_OK) return fail(result);
        done = verify_tables(schema);
    }
    // Until now it could have been the file of another application.
    if (done.has_value()) close_database_to_others(connection_.get());
    return done;
}

inline auto sqlite_file::connect() -> outcome {
    // Else some names would have a meaning of their own.
    const std::string name = path_.starts_with('/') ? path_ : "./" + path_;
    const int result = settings_.access == sqlite_access::reader
                           ? connection_.join(name, settings_.vfs)
                           : connection_.open(name, settings_.vfs,
                                              settings_.access == sqlite_access::with_readers);
    if (result == SQLITE_READONLY) return fail(sqlite_errc::read_only, "");
    if (result != SQLITE_OK) return fail(result);
    const auto found_log = settings_.access == sqlite_access::reader ? true : has_log();
    had_log_ = found_log.value_or(true);
    // A refused file keeps its log. A log that this process has made is empty, and must go.
    connection_.keep_log(had_log_);
    if (!found_log.has_value()) return unexpected(found_log.error());
    if (!had_log_) return {};
    // SQLite would remove the log of an empty file.
    const auto empty = is_empty();
    if (!empty.has_value()) return unexpected(empty.error());
    if (*empty) return fail(sqlite_errc::damaged, "it is empty, and its write-ahead log is not");
    return {};
}

inline expected<bool, sqlite_error> sqlite_file::has_log() const {
    sqlite3_vfs* const files = ::sqlite3_vfs_find(vfs());
    // The log is beside the target of a symbolic link.
    const std::string name = ::sqlite3_db_filename(connection_.get(), "main") + std::string("-wal");
    int exists = 0;
    errno = 0;
    const int result = files->xAccess(files, name.c_str(), SQLITE_ACCESS_EXISTS, &exists);
    // On Unix, SQLite takes each error of stat for a missing file.
    if (result != SQLITE_OK || (exists == 0 && errno != 0 && errno != ENOENT))
        return fail(sqlite_errc::cannot_open, "cannot tell whether it has a write-ahead log");
    return exists != 0;
}

inline expected<bool, sqlite_error> sqlite_file::is_empty() const {
    sqlite3_file* const file = connection_.file();
    sqlite3_int64 size = 0;
    if (file == nullptr || file->pMethods->xFileSize(file, &size) != SQLITE_OK)
        return fail(sqlite_errc::cannot_open, "cannot read its size");
    return size == 0;
}

inline auto sqlite_file::configure() -> outcome {
    sqlite3* const db = connection_.get();
    ::sqlite3_extended_result_codes(db, 1);
    // The defensive mode forbids a file without a journal.
    if (settings_.access != sqlite_access::unlogged)
        ::sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
    ::sqlite3_db_config(db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
    ::sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
    ::sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_VIEW, 0, nullptr);
    std::string sql;
    switch (settings_.access) {
        case sqlite_access::alone: sql = "PRAGMA locking_mode = EXCLUSIVE;"; break;
        case sqlite_access::with_readers: sql = "PRAGMA secure_delete = OFF;"; break;
        case sqlite_access::reader: sql = "PRAGMA query_only = ON;"; break;
        case sqlite_access::unlogged:
            // Without secure deletion SQLite may read a free page that it has never written, and that has no stamp.
            sql =
                "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = OFF;"
                "PRAGMA secure_delete = ON;";
            break;
    }
    // EXTRA is FULL, and the end of a journal's name is durable as well: it must not come back.
    sql += settings_.access == sqlite_access::unlogged ? "PRAGMA synchronous = OFF;"
                                                       : "PRAGMA synchronous = EXTRA;";
    // Without fullfsync, macOS leaves a commit in the drive's cache. Some builds would shrink the log after a checkpoint.
    sql += "PRAGMA fullfsync = ON; PRAGMA journal_size_limit = -1; PRAGMA cell_size_check = ON;";
    sql += "PRAGMA cache_size = -" + std::to_string(settings_.cache_bytes / 1024 + 1);
    if (const int result = run(sql.c_str()); result != SQLITE_OK) return fail(result);
    return {};
}

inline auto sqlite_file::identify(const sqlite_schema& schema) -> outcome {
    const auto names = ask("SELECT count(*) FROM sqlite_schema");
    const auto owner = names ? ask("PRAGMA application_id") : std::nullopt;
    const auto version = owner ? ask("PRAGMA user_version") : std::nullopt;
    const auto page_bytes = version ? ask("PRAGMA page_size") : std::nullopt;
    if (!names || !owner || !version || !page_bytes) return fail();
    // A new file has neither number, and neither has one that was restored from the output of `.dump`.
    const bool is_unmarked = *owner == 0 && *version == 0;
    if (!is_unmarked && *owner != schema.application)
        return fail(sqlite_errc::foreign, "a database of another application");
    if (*version > schema.version)
        return fail(sqlite_errc::unsupported_version, "version " + std::to_string(*version));
    // The file was writable until SQLite read its header. No check reports that, and each later write would fail.
    const bool is_writer = settings_.access != sqlite_access::reader;
    if (is_writer && ::sqlite3_db_readonly(connection_.get(), "main") != 0)
        return fail(sqlite_errc::damaged, "its header forbids writes");
    version_ = is_unmarked ? 0 : std::max(*version, 1);
    page_bytes_ = *page_bytes;
    has_tables_ = *names > 0;
    return {};
}

inline auto sqlite_file::verify_log() -> outcome {
    sqlite3_file* const file = had_log_ ? log() : nullptr;
    if (file == nullptr) return {};
    // Without powersafe overwrite, SQLite pads each commit with frames that it does not sync.
    sqlite3_file* const main = connection_.file();
    const bool is_padded =
        (main->pMethods->xDeviceCharacteristics(main) & SQLITE_IOCAP_POWERSAFE_OVERWRITE) == 0;
    const int result = is_padded ? SQLITE_OK : log_format(page_bytes_).find_damage(*file);
    if (result == SQLITE_CORRUPT)
        return fail(sqlite_errc::damaged, "a commit in its write-ahead log is damaged");
    if (result != SQLITE_OK) return fail(result);
    return {};
}

// An earlier process may have left a commit that only the kernel has, and the next one must follow a synced one. If
// the sync of that commit has failed, Linux takes its pages for clean. So only a new write gets them to the disk.
inline int sqlite_file::make_log_durable() {
    sqlite3_file* const file = had_log_ ? log() : nullptr;
    if (file == nullptr) return SQLITE_OK;
    errno = 0;  // `is_full` may read it.
    const int result = log_format(page_bytes_).rewrite(*file);
    // A file system that copies on write needs space for this, and a full disk must still serve reads.
    if (result != SQLITE_OK && !is_full(result)) return result;
    return file->pMethods->xSync(file, SQLITE_SYNC_FULL);
}

// The size of a page's reserve, and whether the file can shrink, are fixed by its first write.
inline auto sqlite_file::create(const sqlite_schema& schema) -> outcome {
    int result = SQLITE_OK;
    if (settings_.access == sqlite_access::unlogged) {
        int reserve = page_checksums::stamp_bytes;
        result =
            ::sqlite3_file_control(connection_.get(), "main", SQLITE_FCNTL_RESERVE_BYTES, &reserve);
    }
    const auto empty = is_empty();
    if (!empty.has_value()) return unexpected(empty.error());
    if (result == SQLITE_OK && schema.shrinks && *empty)
        result = run("PRAGMA auto_vacuum = INCREMENTAL");
    if (result == SQLITE_OK) result = run("BEGIN EXCLUSIVE");
    for (const char* const table : schema.tables)
        if (result == SQLITE_OK) result = run(table);
    if (result != SQLITE_OK) return fail(result);
    return {};
}

// SQLite's own tables, such as those of ANALYZE, change no row, and neither does an index that allows duplicates. SQLite
// stores the first words of a definition in capitals.
inline auto sqlite_file::verify_tables(const sqlite_schema& schema) const -> outcome {
    const sqlite_errc code = version_ == 0 ? sqlite_errc::foreign : sqlite_errc::damaged;
    sqlite_statement all = prepare(
        "SELECT name, sql FROM sqlite_schema "
        "WHERE NOT (type = 'table' AND name GLOB 'sqlite_*') AND sql NOT GLOB 'CREATE INDEX *'");
    if (!all) return fail();
    std::size_t count = 0;
    int result = all.step();
    for (; result == SQLITE_ROW; result = all.step(), ++count)
        if (std::find(schema.tables.begin(), schema.tables.end(), all.text(1)) ==
            schema.tables.end())
            return fail(code, "other tables than expected: " + std::string(all.text(0)));
    if (result != SQLITE_DONE) return fail(result);
    if (count != schema.tables.size()) return fail(code, "a table is missing");
    return {};
}

inline auto sqlite_file::run_check(const char* pragma) const -> outcome {
    sqlite_statement query = prepare(pragma);
    if (!query || query.step() != SQLITE_ROW) return fail();
    if (query.text(0) != "ok") return fail(sqlite_errc::damaged, std::string(query.text(0)));
    return {};
}

inline auto sqlite_file::accept(int version) -> outcome {
    if (const int result = make_log_durable(); result != SQLITE_OK) return fail(result);
    std::string sql;
    if (version_ == 0)
        sql = "PRAGMA application_id = " + std::to_string(application_) +
              "; PRAGMA user_version = " + std::to_string(version) + ';';
    if (const int result = run((sql + "COMMIT").c_str()); result != SQLITE_OK) return fail(result);

    sqlite_statement mode = prepare("PRAGMA journal_mode = WAL");
    if (!mode || mode.step() != SQLITE_ROW) return fail();
    if (mode.text(0) != "wal")
        return fail(sqlite_errc::failed, "its file system does not support a write-ahead log");
    // This step writes the new mode.
    if (const int result = mode.step(); result != SQLITE_DONE) return fail(result);
    // The hook replaces SQLite's automatic checkpoints.
    ::sqlite3_wal_hook(connection_.get(), after_commit, this);
    if (settings_.access == sqlite_access::with_readers)
        ::sqlite3_busy_handler(connection_.get(), wait_for_readers, nullptr);
    return {};
}

// --- checkpoints -----------------------------------------------------------------------------------

// Readers hold their locks briefly and often. SQLite's own handler backs off to 100 ms, and would miss the gaps.
inline int sqlite_file::wait_for_readers(void* /*unused*/, int attempts) noexcept {
    constexpr int most_attempts = 1'000;
    ::sqlite3_sleep(1);
    return attempts < most_attempts ? 1 : 0;
}

inline int sqlite_file::after_commit(void* self, sqlite3* /*db*/, const char* /*name*/,
                                     int frames) noexcept {
    sqlite_file& file = *static_cast<sqlite_file*>(self);
    const log_format format(file.page_bytes_);
    format.seal(*file.log(), frames);
    const std::int64_t end = format.end_of(frames);
    file.log_end_ = end;
    // The commit is durable also if the checkpoint fails.
    if (std::cmp_greater(end, file.settings_.log_bytes)) file.checkpoint(SQLITE_CHECKPOINT_PASSIVE);
    return SQLITE_OK;
}

// After a complete checkpoint, the next commit starts at the front of the log.
inline int sqlite_file::checkpoint(int mode) noexcept {
    errno = 0;  // `is_full` may read it.
    int frames = 0;
    int copied = 0;
    const int result =
        ::sqlite3_wal_checkpoint_v2(connection_.get(), nullptr, mode, &frames, &copied);
    if (result == SQLITE_OK && copied == frames) log_end_ = log_format::header_bytes;
    return result;
}

// --- errors ----------------------------------------------------------------------------------------

inline bool sqlite_file::is_full(int result) const noexcept {
    // SQLite does not keep the cause of a write that fails in a commit.
    const int cause =
        result == SQLITE_IOERR_WRITE ? errno : ::sqlite3_system_errno(connection_.get());
    if ((result & 0xFF) != SQLITE_IOERR) return (result & 0xFF) == SQLITE_FULL;
    // NOLINTNEXTLINE(misc-include-cleaner): <cerrno> has it
    return cause == ENOSPC || cause == EDQUOT || cause == EFBIG;
}

inline unexpected<sqlite_error> sqlite_file::fail(int result) const {
    // A page that another program has written cannot be told from a damaged one, so both are refused.
    if (is_stamped_ && connection_.checksums().has_mismatch())
        return fail(sqlite_errc::damaged,
                    "a page does not match its checksum: the disk has changed it, or another "
                    "program has, as VACUUM and .backup do; take backups from the running node, "
                    "or stop it and copy its directory");
    sqlite_errc code = is_full(result) ? sqlite_errc::no_space : sqlite_errc::failed;
    switch (result & 0xFF) {
        case SQLITE_CANTOPEN:
        case SQLITE_PERM: code = sqlite_errc::cannot_open; break;
        case SQLITE_BUSY:
        case SQLITE_LOCKED: code = sqlite_errc::in_use; break;
        case SQLITE_READONLY: code = sqlite_errc::read_only; break;
        case SQLITE_NOTADB: code = sqlite_errc::foreign; break;
        case SQLITE_CORRUPT: code = sqlite_errc::damaged; break;
        default: break;
    }
    sqlite3* const db = connection_.get();
    const bool has_message =
        ::sqlite3_errcode(db) != SQLITE_OK && (::sqlite3_errcode(db) & 0xFF) == (result & 0xFF);
    return fail(code, has_message ? ::sqlite3_errmsg(db) : ::sqlite3_errstr(result));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
