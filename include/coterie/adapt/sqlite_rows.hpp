// SPDX-License-Identifier: BSL-1.0
#pragma once

// Rows of bytes in an SQLite file, sorted by a number and a key. For sqlite_store.hpp and
// sqlite_idempotency_table.hpp.
//
// Each row has a checksum, and `open` reads the whole file once. So damage is found before a missing row does harm.
//
// Source: "Write-Ahead Logging" and "File Locking And Concurrency In SQLite Version 3", sqlite.org.

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/connection.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline v0::adapt {

/// Why an SQLite file cannot be opened.
enum class sqlite_errc : std::uint8_t {
    /// There is no such directory, no permission, or no regular file. To do: check the path.
    cannot_open,
    /// Another process has the file open, or another store of this process. To do: close it there, or take another
    /// path.
    in_use,
    /// The file can be read but not written. To do: check its permissions.
    read_only,
    /// The disk is full. To do: free some space.
    no_space,
    /// The file belongs to another program. To do: take another path.
    foreign,
    /// A later version of the library has written the file. To do: upgrade this program.
    unsupported_version,
    /// Bytes have changed or are missing. To do: delete the file, and copy the data from other replicas.
    damaged,
    /// The disk has failed, or there is no memory. To do: check the machine.
    failed,
    /// An option is invalid. To do: correct the one that `detail` names.
    bad_option,
};

[[nodiscard]] constexpr const char* describe(sqlite_errc code) noexcept {
    switch (code) {
        case sqlite_errc::cannot_open: return "cannot be opened";
        case sqlite_errc::in_use: return "another process uses it";
        case sqlite_errc::read_only: return "cannot be written";
        case sqlite_errc::no_space: return "the disk is full";
        case sqlite_errc::foreign: return "not a store of this library";
        case sqlite_errc::unsupported_version: return "unsupported format version";
        case sqlite_errc::damaged: return "damaged";
        case sqlite_errc::failed: return "the disk failed";
        case sqlite_errc::bad_option: return "bad option";
    }
    return "unknown error of an SQLite file";
}

/// Why an SQLite file cannot be opened, and which one.
struct sqlite_error {
    sqlite_errc code;
    std::string file;
    std::string detail;  ///< the message of SQLite, or what was found

    /// Appends "copies.sqlite: damaged (database disk image is malformed)" to a string.
    template <class Out>
    void append_to(Out& out) const {
        out.append(file);
        out.append(": ");
        out.append(describe(code));
        if (detail.empty()) return;
        out.append(" (");
        out.append(detail);
        out.append(")");
    }

    friend bool operator==(const sqlite_error&, const sqlite_error&) = default;
};

/// Options of an SQLite file.
struct sqlite_options {
    /// Bytes of a key and its value together; < 1 GB.
    std::size_t max_row_bytes = std::size_t{64} << 20;
    /// Bytes of changes that are kept in memory until a sync. Above them a commit syncs by itself.
    std::size_t max_unsynced_bytes = std::size_t{64} << 20;
    /// Bytes of new changes, in memory and in a list on disk, before each one moves to its sorted place. At times there
    /// are twice as many.
    std::size_t recent_bytes = std::size_t{16} << 20;
    std::size_t cache_bytes = std::size_t{32} << 20;  ///< bytes of the file that are kept in memory
    /// When the log has this size in bytes, it is copied into the file.
    std::size_t log_bytes = std::size_t{16} << 20;
    const char* vfs = nullptr;  ///< the name of SQLite's file layer; null: that of the system

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        // SQLite would refuse a larger row only at the sync, after it was accepted.
        if (max_row_bytes == 0 || max_row_bytes >= 1'000'000'000)
            return "max_row_bytes: expected more than 0 and less than 1 GB";
        return nullptr;
    }
};

namespace detail {
class call_file;
}

/// An open SQLite file of rows. Most functions return the codes of SQLite.
///
/// `code_of` turns them into an error of a store. Thread safety: none; one thread after another may use it.
class sqlite_rows {
public:
    /// A function that tells whether a row is of a later version than this program reads.
    using version_check = bool (*)(const sqlite_options& options, std::span<const std::byte> key,
                                   std::span<const std::byte> value);

    /// Opens a file or creates one. Nobody else can open it meanwhile, in this process or another. A refused file is not
    /// changed. That includes one of a later version, or with a row for which `is_newer` is true. Complexity: linear in
    /// the file.
    static std::expected<sqlite_rows, sqlite_error> open(const std::string& path,
                                                         const sqlite_options& options,
                                                         version_check is_newer = nullptr) {
        return open_as(store_application, path, options, is_newer);
    }

    sqlite_rows(sqlite_rows&&) noexcept = default;
    sqlite_rows& operator=(sqlite_rows&& other) noexcept {
        if (this == &other) return *this;
        // Member by member, the connection would be closed before its statements, which SQLite refuses.
        std::destroy_at(this);
        std::construct_at(this, std::move(other));
        return *this;
    }
    ~sqlite_rows() = default;

    /// Finds a row. Returns: SQLITE_ROW, and `value()` is valid until the next call; or SQLITE_DONE.
    int find(std::uint64_t number, std::span<const std::byte> key);
    /// Begins to read rows, from a number and a key up to the last row of another number. `next` goes to the first row,
    /// and then to each next one. `end` ends the reading.
    void seek(std::uint64_t number, std::span<const std::byte> key, std::uint64_t last);
    /// \copydoc find
    int next() { return step_to_row(scan_.get()); }
    /// \copydoc seek
    void end() noexcept { ::sqlite3_reset(scan_.get()); }

    /// Returns the number of the found row, until the next call.
    [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
    [[nodiscard]] std::span<const std::byte> key() const noexcept { return key_; }
    [[nodiscard]] std::span<const std::byte> value() const noexcept { return value_; }

    /// Returns whether the last `find` or `next` has found a row that does not match its checksum. It has returned
    /// SQLITE_CORRUPT, but `number()` and `key()` of a `next` name the row, and the reading can go on.
    [[nodiscard]] bool is_row_damaged() const noexcept { return is_row_damaged_; }

    /// Begins a transaction. `commit` ends it, and returns when the changes are durable. After any error call
    /// `roll_back`: then none of them has happened.
    int begin() { return run(begin_.get()); }
    int put(std::uint64_t number, std::span<const std::byte> key, std::span<const std::byte> value);
    int erase(std::uint64_t number, std::span<const std::byte> key);
    int set_mark(std::uint64_t mark);
    /// Adds an element to a list, under the next number. Removes the elements with a number up to `last`.
    int add_recent(std::uint64_t number, std::span<const std::byte> what) {
        return write_recent(recent_put_.get(), number, what);
    }
    int drop_recent(std::uint64_t last);
    int commit() { return run(commit_.get()); }
    void roll_back();
    /// Takes the unused pages out of the file, as a part of the transaction. A file that was made by the release ec43dc4
    /// keeps them for later rows.
    int drop_free_pages() { return run("PRAGMA incremental_vacuum"); }
    /// Copies the log into the file, and shrinks both. Requires: no transaction.
    int empty_log() {
        return ::sqlite3_wal_checkpoint_v2(db_->get(), nullptr, SQLITE_CHECKPOINT_TRUNCATE, nullptr,
                                           nullptr);
    }
    /// Calls `visit(number, what)` for each element of the list, in order, until it returns false.
    template <class Visit>
    int each_recent(Visit visit);
    /// Returns the mark that the file had when it was opened.
    [[nodiscard]] std::uint64_t mark() const noexcept { return mark_; }

    /// Returns an error that says that the content of the file makes no sense.
    [[nodiscard]] std::unexpected<sqlite_error> damaged(std::string detail) const {
        return fail(sqlite_errc::damaged, std::move(detail));
    }
    /// Returns an error that says that a later program has written the file. Closing the file then leaves it as it is.
    [[nodiscard]] std::unexpected<sqlite_error> unsupported(std::string detail) {
        db_->keep_log(had_log_);
        return fail(sqlite_errc::unsupported_version, std::move(detail));
    }
    /// Returns the error of a store for a result code of SQLite.
    [[nodiscard]] replication::store_errc code_of(int result) const noexcept;

private:
    friend class detail::call_file;

    struct closer {
        void operator()(sqlite3_stmt* s) const noexcept { ::sqlite3_finalize(s); }
    };
    using statement = std::unique_ptr<sqlite3_stmt, closer>;

    // "cote", and the version of the tables.
    static constexpr int store_application = 0x636F'7465;
    static constexpr int version = 1;
    static constexpr std::size_t sum_bytes = 4;
    static constexpr std::array tables = {
        "CREATE TABLE copies (token INTEGER NOT NULL, key BLOB NOT NULL, value BLOB "
        "NOT NULL, PRIMARY KEY (token, key)) WITHOUT ROWID",
        "CREATE TABLE mark (id INTEGER PRIMARY KEY, value BLOB NOT NULL)",
        "CREATE TABLE recent (id INTEGER PRIMARY KEY, value BLOB NOT NULL)"};

    sqlite_rows() = default;
    // Each use of the rows has an application id of its own, so that none opens the file of another.
    static std::expected<sqlite_rows, sqlite_error> open_as(int application,
                                                            const std::string& path,
                                                            const sqlite_options& options,
                                                            version_check is_newer);

    // The numbers of SQL have a sign.
    static std::int64_t signed_of(std::uint64_t n) noexcept {
        return std::bit_cast<std::int64_t>(n ^ std::uint64_t{1} << 63);
    }
    static std::uint64_t unsigned_of(std::int64_t n) noexcept {
        return std::bit_cast<std::uint64_t>(n) ^ std::uint64_t{1} << 63;
    }
    static std::uint32_t sum_of(std::uint64_t number, std::span<const std::byte> key,
                                std::span<const std::byte> value) noexcept;
    static void bind(sqlite3_stmt* s, int at, std::span<const std::byte> bytes) noexcept;
    static std::span<const std::byte> blob(sqlite3_stmt* s, int column) noexcept;

    static int run(sqlite3_stmt* s) noexcept;
    int run(const char* sql) noexcept {
        return ::sqlite3_exec(db_->get(), sql, nullptr, nullptr, nullptr);
    }
    int step_to_row(sqlite3_stmt* s);
    int find_recent(std::uint64_t number);
    int set_recent(std::uint64_t number, std::span<const std::byte> what) {
        return write_recent(recent_set_.get(), number, what);
    }
    int write_recent(sqlite3_stmt* s, std::uint64_t number, std::span<const std::byte> what);
    static bool matches_sum(std::uint64_t number, std::span<const std::byte> key,
                            std::span<const std::byte> row) noexcept;
    statement prepare(const char* sql);
    std::int64_t ask(const char* sql);

    [[nodiscard]] static bool has_log(const std::string& path, const char* vfs);
    [[nodiscard]] bool is_empty() const;
    std::expected<void, sqlite_error> take(const sqlite_options& options, version_check is_newer);
    std::expected<void, sqlite_error> check_or_create(const sqlite_options& options,
                                                      version_check is_newer);
    std::expected<void, sqlite_error> check_tables(sqlite_errc if_others);
    std::expected<void, sqlite_error> check_rows(const sqlite_options& options,
                                                 version_check is_newer);
    [[nodiscard]] std::unexpected<sqlite_error> fail(int result) const;
    [[nodiscard]] std::unexpected<sqlite_error> fail(sqlite_errc code, std::string detail) const {
        return std::unexpected(sqlite_error{code, file_, std::move(detail)});
    }

    std::unique_ptr<detail::sqlite_connection> db_ = std::make_unique<detail::sqlite_connection>();
    std::string file_;
    int application_ = 0;
    statement find_, scan_, begin_, put_, erase_, mark_put_, recent_put_, recent_set_, recent_find_,
        recent_drop_, commit_, roll_back_;
    std::uint64_t number_ = 0;
    std::span<const std::byte> key_;
    std::span<const std::byte> value_;
    std::vector<std::byte> row_;
    std::uint64_t mark_ = 0;
    bool is_row_damaged_ = false;
    bool had_log_ = false;  // before the file was opened
};

// --- details: rows -----------------------------------------------------------------------------------

inline std::uint32_t sqlite_rows::sum_of(std::uint64_t number, std::span<const std::byte> key,
                                         std::span<const std::byte> value) noexcept {
    std::array<std::byte, 16> head{};
    coterie::detail::store<std::endian::little>(number, head.data());
    coterie::detail::store<std::endian::little>(std::uint64_t{key.size()}, head.data() + 8);
    return crc32c(value, crc32c(key, crc32c(head)));
}

inline bool sqlite_rows::matches_sum(std::uint64_t number, std::span<const std::byte> key,
                                     std::span<const std::byte> row) noexcept {
    return row.size() >= sum_bytes &&
           coterie::detail::load<std::uint32_t, std::endian::little>(row.data()) ==
               sum_of(number, key, row.subspan(sum_bytes));
}

// An empty span may have no address, and that would bind NULL.
inline void sqlite_rows::bind(sqlite3_stmt* s, int at, std::span<const std::byte> bytes) noexcept {
    ::sqlite3_bind_blob64(s, at, bytes.empty() ? "" : static_cast<const void*>(bytes.data()),
                          bytes.size(), SQLITE_STATIC);
}

inline std::span<const std::byte> sqlite_rows::blob(sqlite3_stmt* s, int column) noexcept {
    const auto* const data = static_cast<const std::byte*>(::sqlite3_column_blob(s, column));
    return {data,
            data == nullptr ? 0 : static_cast<std::size_t>(::sqlite3_column_bytes(s, column))};
}

inline int sqlite_rows::run(sqlite3_stmt* s) noexcept {
    errno = 0;  // `code_of` may read it.
    const int result = ::sqlite3_step(s);
    ::sqlite3_reset(s);
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

inline int sqlite_rows::step_to_row(sqlite3_stmt* s) {
    is_row_damaged_ = false;
    const int result = ::sqlite3_step(s);
    if (result != SQLITE_ROW) return result;
    // A text of the same bytes has another place in the order.
    if (::sqlite3_column_type(s, 0) != SQLITE_INTEGER ||
        ::sqlite3_column_type(s, 1) != SQLITE_BLOB || ::sqlite3_column_type(s, 2) != SQLITE_BLOB)
        return SQLITE_CORRUPT;
    number_ = unsigned_of(::sqlite3_column_int64(s, 0));
    key_ = blob(s, 1);
    const auto row = blob(s, 2);
    value_ = row.subspan(std::min(sum_bytes, row.size()));
    is_row_damaged_ = !matches_sum(number_, key_, row);
    return is_row_damaged_ ? SQLITE_CORRUPT : result;
}

inline int sqlite_rows::find(std::uint64_t number, std::span<const std::byte> key) {
    ::sqlite3_reset(find_.get());
    ::sqlite3_bind_int64(find_.get(), 1, signed_of(number));
    bind(find_.get(), 2, key);
    const int result = step_to_row(find_.get());
    // The bytes of a row are there until the statement is reset, and so is a lock that keeps the log from being copied.
    if (result == SQLITE_ROW) {
        row_.assign(value_.begin(), value_.end());
        value_ = row_;
    }
    ::sqlite3_reset(find_.get());
    return result;
}

inline void sqlite_rows::seek(std::uint64_t number, std::span<const std::byte> key,
                              std::uint64_t last) {
    end();
    ::sqlite3_bind_int64(scan_.get(), 1, signed_of(number));
    bind(scan_.get(), 2, key);
    ::sqlite3_bind_int64(scan_.get(), 3, signed_of(last));
}

inline int sqlite_rows::put(std::uint64_t number, std::span<const std::byte> key,
                            std::span<const std::byte> value) {
    row_.resize(sum_bytes + value.size());
    coterie::detail::store<std::endian::little>(sum_of(number, key, value), row_.data());
    std::copy(value.begin(), value.end(), row_.begin() + sum_bytes);
    ::sqlite3_bind_int64(put_.get(), 1, signed_of(number));
    bind(put_.get(), 2, key);
    bind(put_.get(), 3, row_);
    return run(put_.get());
}

inline int sqlite_rows::erase(std::uint64_t number, std::span<const std::byte> key) {
    ::sqlite3_bind_int64(erase_.get(), 1, signed_of(number));
    bind(erase_.get(), 2, key);
    return run(erase_.get());
}

inline int sqlite_rows::set_mark(std::uint64_t mark) {
    std::array<std::byte, sum_bytes + 8> row{};
    coterie::detail::store<std::endian::little>(mark, row.data() + sum_bytes);
    coterie::detail::store<std::endian::little>(crc32c(std::span(row).subspan(sum_bytes)),
                                                row.data());
    bind(mark_put_.get(), 1, row);
    return run(mark_put_.get());
}

inline int sqlite_rows::write_recent(sqlite3_stmt* s, std::uint64_t number,
                                     std::span<const std::byte> what) {
    row_.resize(sum_bytes + what.size());
    coterie::detail::store<std::endian::little>(sum_of(number, {}, what), row_.data());
    std::copy(what.begin(), what.end(), row_.begin() + sum_bytes);
    ::sqlite3_bind_int64(s, 1, static_cast<std::int64_t>(number));
    bind(s, 2, row_);
    return run(s);
}

/// Finds an element of the list, as `find` finds a row.
inline int sqlite_rows::find_recent(std::uint64_t number) {
    ::sqlite3_bind_int64(recent_find_.get(), 1, static_cast<std::int64_t>(number));
    int result = ::sqlite3_step(recent_find_.get());
    if (result == SQLITE_ROW) {
        const auto row = blob(recent_find_.get(), 0);
        if (matches_sum(number, {}, row)) {
            row_.assign(row.begin() + sum_bytes, row.end());
            value_ = row_;
        } else {
            result = SQLITE_CORRUPT;
        }
    }
    ::sqlite3_reset(recent_find_.get());
    return result;
}

inline int sqlite_rows::drop_recent(std::uint64_t last) {
    ::sqlite3_bind_int64(recent_drop_.get(), 1, static_cast<std::int64_t>(last));
    return run(recent_drop_.get());
}

template <class Visit>
int sqlite_rows::each_recent(Visit visit) {
    const statement all = prepare("SELECT id, value FROM recent NOT INDEXED ORDER BY id");
    int result = ::sqlite3_step(all.get());
    std::uint64_t expected = 0;
    for (; result == SQLITE_ROW; result = ::sqlite3_step(all.get())) {
        const auto number = static_cast<std::uint64_t>(::sqlite3_column_int64(all.get(), 0));
        const auto row = blob(all.get(), 1);
        if (expected != 0 && number != expected) return SQLITE_CORRUPT;
        if (!matches_sum(number, {}, row) || !visit(number, row.subspan(sum_bytes)))
            return SQLITE_CORRUPT;
        expected = number + 1;
    }
    return result;
}

// Some errors have rolled back already.
inline void sqlite_rows::roll_back() {
    if (::sqlite3_get_autocommit(db_->get()) == 0) (void)run(roll_back_.get());
}

inline replication::store_errc sqlite_rows::code_of(int result) const noexcept {
    using enum replication::store_errc;
    // SQLite does not keep the cause of a write that fails in a commit.
    const int cause = result == SQLITE_IOERR_WRITE ? errno : ::sqlite3_system_errno(db_->get());
    switch (result & 0xFF) {
        case SQLITE_FULL: return no_space;
        case SQLITE_TOOBIG: return too_large;
        case SQLITE_IOERR:
            // NOLINTNEXTLINE(misc-include-cleaner): <cerrno> has it
            return cause == ENOSPC || cause == EDQUOT || cause == EFBIG ? no_space : failed;
        default: return failed;
    }
}

// --- details: opening --------------------------------------------------------------------------------

inline std::unexpected<sqlite_error> sqlite_rows::fail(int result) const {
    const bool has_message = ::sqlite3_errcode(db_->get()) != SQLITE_OK;
    const char* const why = has_message ? ::sqlite3_errmsg(db_->get()) : ::sqlite3_errstr(result);
    switch (result & 0xFF) {
        case SQLITE_CANTOPEN:
        case SQLITE_PERM: return fail(sqlite_errc::cannot_open, why);
        case SQLITE_BUSY:
        case SQLITE_LOCKED: return fail(sqlite_errc::in_use, why);
        case SQLITE_READONLY: return fail(sqlite_errc::read_only, why);
        case SQLITE_NOTADB: return fail(sqlite_errc::foreign, why);
        case SQLITE_CORRUPT: return fail(sqlite_errc::damaged, why);
        default: break;
    }
    const bool is_full = code_of(result) == replication::store_errc::no_space;
    return fail(is_full ? sqlite_errc::no_space : sqlite_errc::failed, why);
}

inline sqlite_rows::statement sqlite_rows::prepare(const char* sql) {
    sqlite3_stmt* made = nullptr;
    (void)::sqlite3_prepare_v3(db_->get(), sql, -1, SQLITE_PREPARE_PERSISTENT, &made, nullptr);
    return statement(made);
}

/// One number; -1 where there is none.
inline std::int64_t sqlite_rows::ask(const char* sql) {
    const statement s = prepare(sql);
    return ::sqlite3_step(s.get()) == SQLITE_ROW ? ::sqlite3_column_int64(s.get(), 0) : -1;
}

inline bool sqlite_rows::has_log(const std::string& path, const char* vfs) {
    sqlite3_vfs* const files = ::sqlite3_vfs_find(vfs);
    int exists = 0;
    return files != nullptr &&
           files->xAccess(files, (path + "-wal").c_str(), SQLITE_ACCESS_EXISTS, &exists) ==
               SQLITE_OK &&
           exists != 0;
}

inline bool sqlite_rows::is_empty() const {
    sqlite3_file* const file = db_->file();
    sqlite3_int64 size = 0;
    if (file == nullptr || file->pMethods == nullptr) return false;
    return file->pMethods->xFileSize(file, &size) == SQLITE_OK && size == 0;
}

inline std::expected<sqlite_rows, sqlite_error> sqlite_rows::open_as(int application,
                                                                     const std::string& path,
                                                                     const sqlite_options& options,
                                                                     version_check is_newer) {
    if (const char* const bad = options.find_bad())
        return std::unexpected(sqlite_error{sqlite_errc::bad_option, path, bad});
    sqlite_rows rows;
    rows.file_ = path;
    rows.application_ = application;
    // Else some names would have a meaning of their own.
    const std::string name = path.starts_with('/') ? path : "./" + path;
    const int opened = rows.db_->open(name, options.vfs);
    if (opened == SQLITE_READONLY) return rows.fail(sqlite_errc::read_only, "");
    if (opened != SQLITE_OK) return rows.fail(opened);
    sqlite3* const db = rows.db_->get();
    // The log is beside the target of a symbolic link.
    rows.had_log_ = has_log(::sqlite3_db_filename(db, "main"), options.vfs);
    // A refused file keeps its log. A log that this process has made is empty, and must go.
    rows.db_->keep_log(rows.had_log_);
    // SQLite would remove the log of an empty file.
    if (rows.had_log_ && rows.is_empty())
        return rows.fail(sqlite_errc::damaged, "it is empty, and its write-ahead log is not");
    if (const auto taken = rows.take(options, is_newer); !taken.has_value())
        return std::unexpected(taken.error());
    rows.find_ = rows.prepare("SELECT token, key, value FROM copies WHERE token = ? AND key = ?");
    // SQLite might prefer an index that an operator has added, whose content `open` does not check.
    rows.scan_ = rows.prepare(
        "SELECT token, key, value FROM copies INDEXED BY sqlite_autoindex_copies_1 "
        "WHERE (token, key) >= (?, ?) AND token <= ? ORDER BY token, key");
    rows.begin_ = rows.prepare("BEGIN IMMEDIATE");
    rows.put_ = rows.prepare("INSERT OR REPLACE INTO copies VALUES (?, ?, ?)");
    rows.erase_ = rows.prepare("DELETE FROM copies WHERE token = ? AND key = ?");
    rows.mark_put_ = rows.prepare("INSERT OR REPLACE INTO mark VALUES (1, ?)");
    rows.recent_put_ = rows.prepare("INSERT INTO recent VALUES (?, ?)");
    rows.recent_set_ = rows.prepare("INSERT OR REPLACE INTO recent VALUES (?, ?)");
    rows.recent_find_ = rows.prepare("SELECT value FROM recent WHERE id = ?");
    rows.recent_drop_ = rows.prepare("DELETE FROM recent WHERE id <= ?");
    rows.commit_ = rows.prepare("COMMIT");
    rows.roll_back_ = rows.prepare("ROLLBACK");
    for (const statement* s :
         {&rows.find_, &rows.scan_, &rows.begin_, &rows.put_, &rows.erase_, &rows.mark_put_,
          &rows.recent_put_, &rows.recent_set_, &rows.recent_find_, &rows.recent_drop_,
          &rows.commit_, &rows.roll_back_})
        if (*s == nullptr) return rows.fail(::sqlite3_errcode(db));
    rows.db_->keep_log(false);
    return rows;
}

/// Locks the file, and sees whose it is before it changes anything.
inline std::expected<void, sqlite_error> sqlite_rows::take(const sqlite_options& options,
                                                           version_check is_newer) {
    (void)::sqlite3_extended_result_codes(db_->get(), 1);
    (void)::sqlite3_db_config(db_->get(), SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
    (void)::sqlite3_db_config(db_->get(), SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
    (void)::sqlite3_db_config(db_->get(), SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
    (void)::sqlite3_db_config(db_->get(), SQLITE_DBCONFIG_ENABLE_VIEW, 0, nullptr);
    const std::string cache =
        "PRAGMA cache_size = -" + std::to_string(options.cache_bytes / 1024 + 1);
    // EXTRA is FULL, and the end of a journal's name is durable as well: it must not come back. Without mmap a file
    // that somebody cuts off is an error, and no signal. Without fullfsync, macOS leaves a commit in the drive's cache.
    for (const char* sql :
         {"PRAGMA locking_mode = EXCLUSIVE", "PRAGMA synchronous = EXTRA", "PRAGMA fullfsync = ON",
          "PRAGMA mmap_size = 0", "PRAGMA cell_size_check = ON", cache.c_str()})
        if (const int done = run(sql); done != SQLITE_OK) return fail(done);
    // Only a new file can be made to shrink, and this statement would change an old one before it is checked.
    const bool is_to_shrink = is_empty() && application_ == store_application;
    if (const int done = run(is_to_shrink ? "PRAGMA auto_vacuum = INCREMENTAL; BEGIN EXCLUSIVE"
                                          : "BEGIN EXCLUSIVE");
        done != SQLITE_OK)
        return fail(done);
    if (const auto good = check_or_create(options, is_newer); !good.has_value()) return good;
    if (const int done = run("COMMIT"); done != SQLITE_OK) return fail(done);

    const statement log = prepare("PRAGMA journal_mode = WAL");
    int answer = ::sqlite3_step(log.get());
    if (answer != SQLITE_ROW) return fail(answer);
    const auto* const mode = reinterpret_cast<const char*>(::sqlite3_column_text(log.get(), 0));
    if (mode == nullptr || std::string_view(mode) != "wal")
        return fail(sqlite_errc::failed, "its file system does not support a write-ahead log");
    answer = ::sqlite3_step(log.get());  // this writes it
    if (answer != SQLITE_DONE) return fail(answer);
    (void)::sqlite3_wal_autocheckpoint(db_->get(), static_cast<int>(options.log_bytes / 4096 + 1));
    return {};
}

inline std::expected<void, sqlite_error> sqlite_rows::check_or_create(const sqlite_options& options,
                                                                      version_check is_newer) {
    const std::int64_t owner = ask("PRAGMA application_id");
    const std::int64_t found = ask("PRAGMA user_version");
    const std::int64_t names = ask("SELECT count(*) FROM sqlite_schema");
    if (names < 0) return fail(::sqlite3_errcode(db_->get()));
    // A new file has neither number, and neither has one that was restored from the output of `.dump`.
    const bool is_unmarked = owner == 0 && found == 0;
    if (!is_unmarked && owner != application_)
        return fail(sqlite_errc::foreign, "a database of another application");
    if (found > version) return unsupported("version " + std::to_string(found));
    if (is_unmarked && names == 0) {
        for (const char* const table : tables)
            if (const int done = run(table); done != SQLITE_OK) return fail(done);
    } else {
        auto good = check_tables(is_unmarked ? sqlite_errc::foreign : sqlite_errc::damaged);
        if (good.has_value()) good = check_rows(options, is_newer);
        if (!good.has_value() || !is_unmarked) return good;
        if (each_recent([](auto, auto) { return true; }) != SQLITE_DONE)
            return damaged("a change that does not match its checksum");
    }
    const std::string marks = "PRAGMA application_id = " + std::to_string(application_) +
                              "; PRAGMA user_version = " + std::to_string(version);
    if (const int done = run(marks.c_str()); done != SQLITE_OK) return fail(done);
    return {};
}

// SQLite's own tables, such as those of ANALYZE, change no row, and neither does an index that allows duplicates. SQLite
// stores the first words of a definition in capitals.
inline std::expected<void, sqlite_error> sqlite_rows::check_tables(sqlite_errc if_others) {
    const statement all = prepare(
        "SELECT name, sql FROM sqlite_schema "
        "WHERE NOT (type = 'table' AND name GLOB 'sqlite_*') AND sql NOT GLOB 'CREATE INDEX *'");
    const auto text = [&](int column) {
        const auto bytes = blob(all.get(), column);
        return std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    };
    std::size_t count = 0;
    int result = ::sqlite3_step(all.get());
    for (; result == SQLITE_ROW; result = ::sqlite3_step(all.get()), ++count)
        if (std::find(tables.begin(), tables.end(), text(1)) == tables.end())
            return fail(if_others, "other tables than expected: " + std::string(text(0)));
    if (result != SQLITE_DONE) return fail(result);
    if (count != tables.size()) return fail(if_others, "a table is missing");
    return {};
}

// A page that nothing leads to any more is found by SQLite, and a row that has changed by its sum.
inline std::expected<void, sqlite_error> sqlite_rows::check_rows(const sqlite_options& options,
                                                                 version_check is_newer) {
    {
        const statement check = prepare("PRAGMA quick_check(1)");
        if (const int result = ::sqlite3_step(check.get()); result != SQLITE_ROW)
            return fail(result);
        const auto* const text =
            reinterpret_cast<const char*>(::sqlite3_column_text(check.get(), 0));
        if (text == nullptr || std::string_view(text) != "ok")
            return fail(sqlite_errc::damaged, text == nullptr ? "" : text);
    }
    const statement all = prepare(
        "SELECT token, key, value FROM copies INDEXED BY sqlite_autoindex_copies_1 "
        "ORDER BY token, key");
    std::uint64_t number = 0;
    std::vector<std::byte> key;
    int result = step_to_row(all.get());
    for (bool is_first = true; result == SQLITE_ROW;
         result = step_to_row(all.get()), is_first = false) {
        const bool is_behind =
            number_ != number
                ? number_ > number
                : std::lexicographical_compare(key.begin(), key.end(), key_.begin(), key_.end());
        if (!is_first && !is_behind) result = SQLITE_CORRUPT;
        if (result == SQLITE_CORRUPT) break;
        if (is_newer != nullptr && is_newer(options, key_, value_))
            return unsupported("a key or a value");
        number = number_;
        key.assign(key_.begin(), key_.end());
    }
    if (result == SQLITE_CORRUPT)
        return fail(sqlite_errc::damaged, "a row that does not match its checksum");
    if (result != SQLITE_DONE) return fail(result);

    const statement mark = prepare("SELECT value FROM mark NOT INDEXED");
    result = ::sqlite3_step(mark.get());
    if (result == SQLITE_DONE) return {};
    if (result != SQLITE_ROW) return fail(result);
    const auto row = blob(mark.get(), 0);
    if (row.size() != sum_bytes + 8 || coterie::detail::load<std::uint32_t, std::endian::little>(
                                           row.data()) != crc32c(row.subspan(sum_bytes)))
        return fail(sqlite_errc::damaged, "a metadata row that does not match its checksum");
    mark_ = coterie::detail::load<std::uint64_t, std::endian::little>(row.data() + sum_bytes);
    return {};
}

}  // namespace coterie::inline v0::adapt
