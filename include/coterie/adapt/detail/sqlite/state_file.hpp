// SPDX-License-Identifier: BSL-1.0
#pragma once

// One connection to the SQLite file of adapt/sqlite_state.hpp: rows with checksums, and the header of the last commit.
//
// The file layer "unix-excl" keeps other processes out, and lets the connections of this one share the index of the
// write-ahead log in memory. Source: "Write-Ahead Logging" and "The SQLite OS Interface", sqlite.org.

#include <sqlite3.h>

#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline v0::adapt::detail {

/// The first error is sticky, and all later calls do nothing. Thread safety: one thread after another may use it.
class sqlite_state_file {
public:
    enum class journal : std::uint8_t {
        write_ahead,
        none,  ///< for a copy, which a crash deletes
    };
    static constexpr std::size_t page_bytes = 4096;

    /// Opens a file, or creates it.
    sqlite_state_file(std::string path, journal mode, std::size_t cache_bytes, const char* vfs);
    sqlite_state_file(const sqlite_state_file&) = delete;
    sqlite_state_file& operator=(const sqlite_state_file&) = delete;
    ~sqlite_state_file() {
        while (sqlite3_stmt* const s = db_ == nullptr ? nullptr : ::sqlite3_next_stmt(db_, nullptr))
            ::sqlite3_finalize(s);
        ::sqlite3_close(db_);
    }

    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    [[nodiscard]] const std::optional<sqlite_error>& error() const noexcept { return error_; }
    /// Returns the size of the write-ahead log at the last commit of this connection.
    [[nodiscard]] std::size_t log_bytes() const noexcept { return log_pages_ * page_bytes; }

    [[nodiscard]] std::optional<std::string> get(std::string_view key) { return find(get_, key); }
    [[nodiscard]] std::optional<std::string> header() { return find(get_header_, {}); }
    template <class Visit>
    void scan(std::string_view from, Visit& visit);

    void write(std::string_view key, std::optional<std::string_view> value) {
        change(value.has_value() ? put_ : erase_, key, value);
    }
    void erase_all() {
        if (begin()) run("DELETE FROM rows");
    }
    void set_header(std::string_view header) { change(put_header_, {}, header); }
    void commit() {
        if (begin()) run("COMMIT");
    }

    /// Copies the write-ahead log into the file, as far as the writer allows. Returns: the size of the log.
    std::size_t copy_log();
    /// Makes all commits durable, and starts the log anew. Requires: no other connection has a write transaction.
    void restart_log();
    void use_log() { run("PRAGMA journal_mode = WAL"); }
    void sync();

private:
    // "cots", and the version of the tables.
    static constexpr int application = 0x636F'7473;
    static constexpr int version = 1;
    static constexpr std::size_t sum_bytes = 4;

    struct reset {
        void operator()(sqlite3_stmt* s) const noexcept { ::sqlite3_reset(s); }
    };
    using running = std::unique_ptr<sqlite3_stmt, reset>;

    static std::uint32_t sum_of(std::string_view key, std::string_view value) noexcept {
        return crc32c(std::as_bytes(std::span(value)), crc32c(std::as_bytes(std::span(key))) ^
                                                           static_cast<std::uint32_t>(key.size()));
    }
    // An empty view may have no address, and that would bind NULL.
    bool bind(sqlite3_stmt* s, int at, std::string_view bytes) {
        return is_ok(::sqlite3_bind_blob64(s, at, bytes.empty() ? "" : bytes.data(), bytes.size(),
                                           SQLITE_STATIC));
    }
    static std::string_view column(sqlite3_stmt* s, int at) noexcept {
        const auto* const data = static_cast<const char*>(::sqlite3_column_blob(s, at));
        return {data,
                data == nullptr ? 0 : static_cast<std::size_t>(::sqlite3_column_bytes(s, at))};
    }

    bool is_ok(int result);
    void fail(sqlite_errc code, std::string detail) {
        if (!error_) error_ = {code, path_, std::move(detail)};
    }
    bool run(const std::string& sql) {
        return !error_ && is_ok(::sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr));
    }
    sqlite3_stmt* prepare(const char* sql);
    int ask(const char* sql);
    bool begin() {
        return !error_ && (::sqlite3_get_autocommit(db_) == 0 || run("BEGIN IMMEDIATE"));
    }
    std::optional<std::string_view> next_value(sqlite3_stmt* s);
    std::optional<std::string> find(sqlite3_stmt* s, std::string_view key);
    void change(sqlite3_stmt* s, std::string_view key, std::optional<std::string_view> value);

    std::string path_;
    sqlite3* db_ = nullptr;
    sqlite3_stmt* get_ = nullptr;
    sqlite3_stmt* scan_ = nullptr;
    sqlite3_stmt* put_ = nullptr;
    sqlite3_stmt* erase_ = nullptr;
    sqlite3_stmt* get_header_ = nullptr;
    sqlite3_stmt* put_header_ = nullptr;
    std::string row_;
    std::size_t log_pages_ = 0;
    std::optional<sqlite_error> error_;
};

inline sqlite_state_file::sqlite_state_file(std::string path, journal mode, std::size_t cache_bytes,
                                            const char* vfs)
    : path_(std::move(path)) {
    if (!is_ok(::sqlite3_open_v2(path_.c_str(), &db_,
                                 SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                                 vfs == nullptr ? "unix-excl" : vfs)))
        return;
    // Closing must neither take long nor change a file that was refused.
    ::sqlite3_db_config(db_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
    if (::sqlite3_db_readonly(db_, "main") != 0) fail(sqlite_errc::read_only, {});
    const bool is_new = ask("SELECT count(*) FROM sqlite_master") == 0;
    if (!is_new && ask("PRAGMA application_id") != application) fail(sqlite_errc::foreign, {});
    if (!is_new && ask("PRAGMA user_version") != version)
        fail(sqlite_errc::unsupported_version, "a later program has written it");
    ::sqlite3_busy_timeout(db_, 60'000);
    run("PRAGMA cache_size = -" + std::to_string(cache_bytes / 1024));
    if (is_new) run("PRAGMA page_size = " + std::to_string(page_bytes));
    // With NORMAL a commit does not sync, and a power failure still leaves a whole commit.
    run(mode == journal::none ? "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF"
                              : "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
    run("PRAGMA checkpoint_fullfsync = ON; PRAGMA secure_delete = OFF");
    // In a table without row ids, each value above a quarter of a page would take a page of its own.
    if (is_new)
        run("BEGIN; CREATE TABLE rows (key BLOB NOT NULL UNIQUE, value BLOB NOT NULL);"
            "CREATE TABLE header (key BLOB NOT NULL UNIQUE, value BLOB NOT NULL);"
            "PRAGMA application_id = " +
            std::to_string(application) + "; PRAGMA user_version = " + std::to_string(version) +
            "; COMMIT");
    // The hook replaces SQLite's own checkpoints, which would run within a commit.
    ::sqlite3_wal_hook(
        db_,
        [](void* self, sqlite3*, const char*, int pages) {
            static_cast<sqlite_state_file*>(self)->log_pages_ = static_cast<std::size_t>(pages);
            return SQLITE_OK;
        },
        this);
    get_ = prepare("SELECT key, value FROM rows WHERE key = ?1");
    scan_ = prepare("SELECT key, value FROM rows WHERE key >= ?1 ORDER BY key");
    put_ = prepare("INSERT INTO rows VALUES (?1, ?2) ON CONFLICT (key) DO UPDATE SET value = ?2");
    erase_ = prepare("DELETE FROM rows WHERE key = ?1");
    get_header_ = prepare("SELECT key, value FROM header WHERE key = ?1");
    put_header_ = prepare("REPLACE INTO header VALUES (?1, ?2)");
}

inline bool sqlite_state_file::is_ok(int result) {
    sqlite_errc code = sqlite_errc::failed;
    switch (result & 0xFF) {
        case SQLITE_OK:
        case SQLITE_ROW:
        case SQLITE_DONE: return true;
        case SQLITE_CANTOPEN: code = sqlite_errc::cannot_open; break;
        case SQLITE_BUSY: code = sqlite_errc::in_use; break;
        case SQLITE_READONLY: code = sqlite_errc::read_only; break;
        case SQLITE_FULL: code = sqlite_errc::no_space; break;
        case SQLITE_NOTADB: code = sqlite_errc::foreign; break;
        case SQLITE_CORRUPT: code = sqlite_errc::damaged; break;
        default: break;
    }
    fail(code, ::sqlite3_errstr(result));
    return false;
}

inline sqlite3_stmt* sqlite_state_file::prepare(const char* sql) {
    sqlite3_stmt* made = nullptr;
    if (!error_)
        is_ok(::sqlite3_prepare_v3(db_, sql, -1, SQLITE_PREPARE_PERSISTENT, &made, nullptr));
    return made;
}

// Returns -1 after an error.
inline int sqlite_state_file::ask(const char* sql) {
    sqlite3_stmt* const s = prepare(sql);
    const int found = s != nullptr && is_ok(::sqlite3_step(s)) ? ::sqlite3_column_int(s, 0) : -1;
    ::sqlite3_finalize(s);
    return found;
}

// Without the checksum a flipped bit would change the results of one node, and a transfer would spread it.
inline std::optional<std::string_view> sqlite_state_file::next_value(sqlite3_stmt* s) {
    const int result = ::sqlite3_step(s);
    if (!is_ok(result) || result != SQLITE_ROW) return std::nullopt;
    const std::string_view row = column(s, 1);
    if (row.size() >= sum_bytes &&
        coterie::detail::load<std::uint32_t, std::endian::little>(
            std::as_bytes(std::span(row)).data()) == sum_of(column(s, 0), row.substr(sum_bytes)))
        return row.substr(sum_bytes);
    fail(sqlite_errc::damaged, "a row does not match its checksum");
    return std::nullopt;
}

inline std::optional<std::string> sqlite_state_file::find(sqlite3_stmt* s, std::string_view key) {
    if (error_ || !bind(s, 1, key)) return std::nullopt;
    const running query(s);
    return std::optional<std::string>(next_value(s));
}

template <class Visit>
void sqlite_state_file::scan(std::string_view from, Visit& visit) {
    if (error_ || !bind(scan_, 1, from)) return;
    const running query(scan_);
    for (auto value = next_value(scan_); value && visit(column(scan_, 0), *value);)
        value = next_value(scan_);
}

inline void sqlite_state_file::change(sqlite3_stmt* s, std::string_view key,
                                      std::optional<std::string_view> value) {
    if (!begin() || !bind(s, 1, key)) return;
    if (value.has_value()) {
        row_.assign(sum_bytes, '\0').append(*value);
        coterie::detail::store<std::endian::little>(sum_of(key, *value),
                                                    std::as_writable_bytes(std::span(row_)).data());
        if (!bind(s, 2, row_)) return;
    }
    const running statement(s);
    is_ok(::sqlite3_step(s));
}

inline std::size_t sqlite_state_file::copy_log() {
    int pages = 0;
    if (!error_)
        is_ok(
            ::sqlite3_wal_checkpoint_v2(db_, nullptr, SQLITE_CHECKPOINT_PASSIVE, &pages, nullptr));
    // SQLite syncs the file only when the whole log is copied, and the writer would wait for that.
    sync();
    return pages < 0 ? 0 : static_cast<std::size_t>(pages) * page_bytes;
}

// Frames are not aligned to pages, so overwriting an old log would make the writer wait for reads.
inline void sqlite_state_file::restart_log() {
    if (!error_)
        is_ok(::sqlite3_wal_checkpoint_v2(db_, nullptr, SQLITE_CHECKPOINT_TRUNCATE, nullptr,
                                          nullptr));
    // The first commit to a restarted log syncs its header. This one does that in place of the writer.
    run("PRAGMA user_version = " + std::to_string(version));
}

inline void sqlite_state_file::sync() {
    sqlite3_file* file = nullptr;
    if (!error_ && is_ok(::sqlite3_file_control(db_, "main", SQLITE_FCNTL_FILE_POINTER,
                                                static_cast<void*>(&file))))
        is_ok(file->pMethods->xSync(file, SQLITE_SYNC_FULL));
}

}  // namespace coterie::inline v0::adapt::detail
