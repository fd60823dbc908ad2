// SPDX-License-Identifier: BSL-1.0
#pragma once

// The tables in the file of adapt/sqlite_state.hpp: the rows, and the header of their last commit.

#include <sqlite3.h>

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/sqlite/file.hpp>
#include <coterie/adapt/detail/sqlite/statement.hpp>
#include <coterie/adapt/sqlite_error.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The first error is sticky, and all later calls do nothing. Thread safety: one thread after another may use it.
class state_rows {
public:
    /// Opens a file, or creates it. Only an unlogged file is created with stamps.
    state_rows(std::string path, const sqlite_settings& settings);

    [[nodiscard]] const sqlite_file& file() const noexcept { return file_; }
    [[nodiscard]] const std::optional<sqlite_error>& error() const noexcept { return error_; }
    /// Returns whether the pages of the file have checksums. Those of 0.2.0 have none.
    [[nodiscard]] bool is_stamped() const noexcept { return file_.version() >= stamped_version; }

    [[nodiscard]] std::optional<std::string> get(std::string_view key) { return find(get_, key); }
    [[nodiscard]] std::optional<std::string> header() { return find(get_header_, {}); }
    template <class Visit>
    void scan(std::string_view from, const Visit& visit);
    /// Checks that the table and its index agree. Then visits all rows in the order of the file, which needs no seeks.
    template <class Visit>
    void verify_and_read_all(const Visit& visit);

    void write(std::string_view key, std::optional<std::string_view> value) {
        change(value.has_value() ? put_ : erase_, key, value);
    }
    void erase_all() {
        if (begin()) is_ok(file_.run("DELETE FROM rows"));
    }
    void set_header(std::string_view header) { change(put_header_, {}, header); }
    /// Ends the transaction, and returns when it is durable.
    void commit();
    /// Copies the write-ahead log into the file and empties it, unless a long read prevents that.
    void checkpoint() {
        if (error_) return;
        const int result = file_.checkpoint(SQLITE_CHECKPOINT_TRUNCATE);
        if ((result & 0xFF) != SQLITE_BUSY) is_ok(result);
    }
    /// Turns an unlogged file into one that can be opened. Nothing is written afterwards.
    void finish() {
        if (begin() && is_ok(file_.accept(stamped_version))) is_ok(file_.sync());
    }

private:
    static constexpr int application = 0x636F'7473;  // "cots"
    static constexpr int stamped_version = 2;
    static constexpr std::size_t sum_bytes = 4;
    // In a table without row ids, each value above a quarter of a page would take a page of its own.
    static constexpr std::array tables = {
        "CREATE TABLE rows (key BLOB NOT NULL UNIQUE, value BLOB NOT NULL)",
        "CREATE TABLE header (key BLOB NOT NULL UNIQUE, value BLOB NOT NULL)"};

    static std::span<const std::byte> bytes_of(std::string_view text) noexcept {
        return std::as_bytes(std::span(text));
    }
    static std::uint32_t sum_of(std::string_view key, std::string_view value) noexcept {
        return crc32c(bytes_of(value),
                      crc32c(bytes_of(key)) ^ static_cast<std::uint32_t>(key.size()));
    }

    bool is_ok(const sqlite_file::outcome& done) {
        if (!done.has_value() && !error_) error_ = done.error();
        return !error_;
    }
    bool is_ok(int result) {
        if (result == SQLITE_OK || result == SQLITE_ROW || result == SQLITE_DONE) return !error_;
        return is_ok(file_.fail(result));
    }
    bool begin() {
        return !error_ && (file_.is_in_transaction() || is_ok(file_.run("BEGIN IMMEDIATE")));
    }
    std::optional<std::string_view> next_value(sqlite_statement& s);
    template <class Visit>
    void visit_rows(sqlite_statement& s, const Visit& visit) {
        for (auto value = next_value(s); value && visit(s.text(0), *value);) value = next_value(s);
    }
    std::optional<std::string> find(sqlite_statement& s, std::string_view key);
    void change(sqlite_statement& s, std::string_view key, std::optional<std::string_view> value);

    sqlite_file file_;
    bool is_unlogged_;
    sqlite_statement get_, scan_, put_, erase_, get_header_, put_header_;
    std::string row_;
    std::optional<sqlite_error> error_;
};

inline state_rows::state_rows(std::string path, const sqlite_settings& settings)
    : file_(std::move(path)), is_unlogged_(settings.access == sqlite_access::unlogged) {
    const sqlite_schema schema{.application = application,
                               .version = stamped_version,
                               .tables = tables,
                               .stamped_since = stamped_version};
    if (!is_ok(file_.open(schema, settings))) return;
    if (settings.access == sqlite_access::with_readers) {
        if (!is_ok(file_.accept(stamped_version - 1))) return;
        // Closing must not take long.
        file_.keep_log_at_end();
    }
    is_ok(file_.prepare(
        {{&get_, "SELECT key, value FROM rows WHERE key = ?1"},
         {&scan_, "SELECT key, value FROM rows WHERE key >= ?1 ORDER BY key"},
         {&put_, "INSERT INTO rows VALUES (?1, ?2) ON CONFLICT (key) DO UPDATE SET value = ?2"},
         {&erase_, "DELETE FROM rows WHERE key = ?1"},
         {&get_header_, "SELECT key, value FROM header WHERE key = ?1"},
         {&put_header_, "REPLACE INTO header VALUES (?1, ?2)"}}));
}

// The checksum of a row also covers its time in SQLite's cache, and it is the only one in a file without stamps.
inline std::optional<std::string_view> state_rows::next_value(sqlite_statement& s) {
    const int result = s.step();
    if (!is_ok(result) || result != SQLITE_ROW) return std::nullopt;
    const std::string_view row = s.text(1);
    if (row.size() >= sum_bytes &&
        coterie::detail::load<std::uint32_t, std::endian::little>(bytes_of(row).data()) ==
            sum_of(s.text(0), row.substr(sum_bytes)))
        return row.substr(sum_bytes);
    is_ok(file_.fail(sqlite_errc::damaged, "a row does not match its checksum"));
    return std::nullopt;
}

inline std::optional<std::string> state_rows::find(sqlite_statement& s, std::string_view key) {
    if (error_) return std::nullopt;
    const sqlite_statement::reading reading(s);
    s.bind(1, bytes_of(key));
    return std::optional<std::string>(next_value(s));
}

template <class Visit>
void state_rows::scan(std::string_view from, const Visit& visit) {
    if (error_) return;
    const sqlite_statement::reading reading(scan_);
    scan_.bind(1, bytes_of(from));
    visit_rows(scan_, visit);
}

template <class Visit>
void state_rows::verify_and_read_all(const Visit& visit) {
    sqlite_statement all;
    if (!error_ && is_ok(file_.run_check("PRAGMA integrity_check(1)")) &&
        is_ok(file_.prepare({{&all, "SELECT key, value FROM rows NOT INDEXED"}})))
        visit_rows(all, visit);
}

inline void state_rows::change(sqlite_statement& s, std::string_view key,
                               std::optional<std::string_view> value) {
    if (!begin()) return;
    s.bind(1, bytes_of(key));
    if (value.has_value()) {
        row_.assign(sum_bytes, '\0').append(*value);
        coterie::detail::store<std::endian::little>(sum_of(key, *value),
                                                    std::as_writable_bytes(std::span(row_)).data());
        s.bind(2, bytes_of(row_));
    }
    is_ok(s.run());
}

inline void state_rows::commit() {
    if (begin() && is_ok(file_.run("COMMIT")) && is_unlogged_) is_ok(file_.sync());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
