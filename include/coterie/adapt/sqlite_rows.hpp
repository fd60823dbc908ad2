// SPDX-License-Identifier: BSL-1.0
#pragma once

// Rows of bytes in an SQLite file, sorted by a number and a key. For sqlite_store.hpp and
// sqlite_idempotency_table.hpp.
//
// Each row has a checksum, and `open` verifies the whole file. A page that changes on the disk afterwards is noticed when
// it is read, and the file is verified again. So damage is found before a missing row does harm.

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/damaged_places.hpp>
#include <coterie/adapt/detail/sqlite/file.hpp>
#include <coterie/adapt/detail/sqlite/statement.hpp>
#include <coterie/adapt/sqlite_error.hpp>  // IWYU pragma: export
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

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
    [[nodiscard]] static expected<sqlite_rows, sqlite_error> open(
        const std::string& path, const sqlite_options& options, version_check is_newer = nullptr) {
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
    int next();
    /// \copydoc seek
    void end() noexcept { scan_.reset(); }
    /// Returns a guard whose destructor does what `end` does. A reading that is not ended blocks all checkpoints.
    [[nodiscard]] auto end_with_scope() noexcept { return statement::reading(scan_); }

    /// Returns the number of the found row, until the next call.
    [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
    [[nodiscard]] std::span<const std::byte> key() const noexcept { return key_; }
    [[nodiscard]] std::span<const std::byte> value() const noexcept { return value_; }

    /// Returns whether the last `find` or `next` has met a row that does not match its checksum. It has returned
    /// SQLITE_CORRUPT, but `number()` and `key()` name the row, and the reading can go on. A `find` also meets a damaged
    /// row that is next to a missing key, because that may have been its key.
    [[nodiscard]] bool is_row_damaged() const noexcept { return is_row_damaged_; }
    /// Returns the number that the damaged row was written with, if one bit of it has flipped. Otherwise `number()`.
    [[nodiscard]] std::uint64_t written_number() const noexcept { return written_number_; }
    /// Says that a row is going to be replaced or erased, so that its damage no longer affects the keys next to it.
    void forget_damage(std::uint64_t number, std::span<const std::byte> key) {
        if (!damaged_.empty()) damaged_.remove({number, key});
    }

    /// Begins a transaction. `commit` ends it, and returns when the changes are durable. After any error call
    /// `roll_back`: then none of them has happened.
    int begin() { return is_trusted() ? begin_.run() : SQLITE_CORRUPT; }
    int put(std::uint64_t number, std::span<const std::byte> key, std::span<const std::byte> value);
    int erase(std::uint64_t number, std::span<const std::byte> key);
    int set_mark(std::uint64_t mark);
    /// Sets the label of a store.
    int set_label(const replication::store_label& label) {
        return write_metadata(label_row, encode(label));
    }
    /// Adds an element to a list, under the next number. Removes the elements with a number up to `last`.
    int add_recent(std::uint64_t number, std::span<const std::byte> what) {
        return write_recent(recent_put_, number, what);
    }
    int drop_recent(std::uint64_t last);
    int commit() { return commit_.run(); }
    void roll_back();
    /// Takes the unused pages out of the file, as a part of the transaction. A file that was made by the release 0.1.1
    /// keeps them for later rows.
    int drop_free_pages() { return after_write(file_->run("PRAGMA incremental_vacuum")); }
    /// Copies the log into the file, and shrinks both. Requires: no transaction.
    int empty_log() { return file_->checkpoint(SQLITE_CHECKPOINT_TRUNCATE); }
    /// Calls `visit(number, what)` for each element of the list, in order, until it returns false.
    template <class Visit>
    int each_recent(Visit visit);
    /// Returns the mark that the file had when it was opened.
    [[nodiscard]] std::uint64_t mark() const noexcept { return mark_; }
    /// Returns the label that the file had when it was opened.
    [[nodiscard]] const replication::store_label& label() const noexcept { return label_; }

    /// Returns an error that says that the content of the file makes no sense.
    [[nodiscard]] unexpected<sqlite_error> damaged(std::string detail) const {
        return file_->fail(sqlite_errc::damaged, std::move(detail));
    }
    /// Returns an error that says that a later program has written the file. Closing the file then leaves it as it is.
    [[nodiscard]] unexpected<sqlite_error> unsupported(std::string detail) {
        file_->close_log_at_end(false);
        return file_->fail(sqlite_errc::unsupported_version, std::move(detail));
    }
    /// Returns the error of a store for a result code of SQLite.
    [[nodiscard]] replication::store_errc code_of(int result) const noexcept;

private:
    friend class detail::call_file;

    using statement = detail::sqlite_statement;

    // "cote", and the version of the tables.
    static constexpr int store_application = 0x636F'7465;
    static constexpr int version = 1;
    static constexpr std::size_t sum_bytes = 4;
    // The rows of the table `mark`. Releases up to 0.3.0 would use the store and leave its label behind, which would
    // later pass for a long absence. They expect the mark in the first row, and so refuse a file with a label.
    static constexpr std::int64_t label_row = 0;
    static constexpr std::int64_t mark_row = 1;
    static constexpr std::array tables = {
        "CREATE TABLE copies (token INTEGER NOT NULL, key BLOB NOT NULL, value BLOB "
        "NOT NULL, PRIMARY KEY (token, key)) WITHOUT ROWID",
        "CREATE TABLE mark (id INTEGER PRIMARY KEY, value BLOB NOT NULL)",
        "CREATE TABLE recent (id INTEGER PRIMARY KEY, value BLOB NOT NULL)"};

    sqlite_rows() = default;
    static expected<sqlite_rows, sqlite_error> open_as(int application, const std::string& path,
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
    static bool matches_sum(std::uint64_t number, std::span<const std::byte> key,
                            std::span<const std::byte> row) noexcept;
    std::span<const std::byte> row_of(std::uint32_t sum, std::span<const std::byte> value);

    int step(statement& s);
    int take_row(const statement& s);
    int find_at(std::uint64_t number, std::span<const std::byte> key);
    int find_recent(std::uint64_t number);
    int set_recent(std::uint64_t number, std::span<const std::byte> what) {
        return write_recent(recent_set_, number, what);
    }
    int write_recent(statement& s, std::uint64_t number, std::span<const std::byte> what);
    int write_metadata(std::int64_t id, std::span<const std::byte> what);
    // A write that has read a changed page may have hidden the damage, and must be rolled back.
    int after_write(int result) {
        return file_->checksums().has_mismatch() ? SQLITE_CORRUPT : result;
    }

    using outcome = expected<void, sqlite_error>;
    bool is_trusted();
    outcome verify_rows(const sqlite_options& options, version_check is_newer);
    outcome verify_at_open(const sqlite_options& options, version_check is_newer);
    outcome read_metadata();
    outcome prepare_all();
    [[nodiscard]] unexpected<sqlite_error> fail(int result) const { return file_->fail(result); }

    std::unique_ptr<detail::sqlite_file> file_;  // SQLite has its address.
    statement find_, scan_, begin_, put_, erase_, mark_put_, recent_put_, recent_set_, recent_find_,
        recent_drop_, commit_, roll_back_;
    detail::row_place scan_from_{0, {}};
    std::uint64_t scan_last_ = 0;
    std::uint64_t number_ = 0;
    std::uint64_t written_number_ = 0;
    std::span<const std::byte> key_;
    std::span<const std::byte> value_;
    std::vector<std::byte> found_key_;
    std::vector<std::byte> row_;
    std::uint64_t mark_ = 0;
    replication::store_label label_;
    bool is_row_damaged_ = false;
    detail::damaged_places damaged_;
    bool is_broken_ = false;  // The damage goes beyond single rows.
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

inline std::span<const std::byte> sqlite_rows::row_of(std::uint32_t sum,
                                                      std::span<const std::byte> value) {
    row_.resize(sum_bytes + value.size());
    coterie::detail::store<std::endian::little>(sum, row_.data());
    std::copy(value.begin(), value.end(), row_.begin() + sum_bytes);
    return row_;
}

inline int sqlite_rows::step(statement& s) {
    const int result = s.step();
    const bool trusts = is_trusted();
    is_row_damaged_ = false;
    return trusts ? result : SQLITE_CORRUPT;
}

inline int sqlite_rows::take_row(const statement& s) {
    is_row_damaged_ = false;
    // A text of the same bytes has another place in the order.
    if (s.type(0) != SQLITE_INTEGER || s.type(1) != SQLITE_BLOB || s.type(2) != SQLITE_BLOB)
        return SQLITE_CORRUPT;
    number_ = written_number_ = unsigned_of(s.number(0));
    key_ = s.blob(1);
    const auto row = s.blob(2);
    value_ = row.subspan(std::min(sum_bytes, row.size()));
    if (matches_sum(number_, key_, row)) return SQLITE_ROW;
    is_row_damaged_ = true;
    for (std::uint64_t bit = 1; bit != 0; bit <<= 1)
        if (matches_sum(number_ ^ bit, key_, row)) written_number_ = number_ ^ bit;
    return SQLITE_CORRUPT;
}

inline int sqlite_rows::find_at(std::uint64_t number, std::span<const std::byte> key) {
    find_.bind(1, signed_of(number));
    find_.bind(2, key);
    int result = step(find_);
    if (result == SQLITE_ROW) result = take_row(find_);
    // The bytes of a row are there until the statement is reset.
    if (result == SQLITE_ROW || is_row_damaged_) {
        found_key_.assign(key_.begin(), key_.end());
        row_.assign(value_.begin(), value_.end());
        key_ = found_key_;
        value_ = row_;
    }
    find_.reset();
    return result;
}

inline int sqlite_rows::find(std::uint64_t number, std::span<const std::byte> key) {
    const int result = find_at(number, key);
    if (result != SQLITE_DONE || damaged_.empty()) return result;
    const auto hiding = damaged_.hiding({number, key});
    if (!hiding) return result;
    (void)find_at(hiding->number, hiding->key);
    return SQLITE_CORRUPT;
}

inline void sqlite_rows::seek(std::uint64_t number, std::span<const std::byte> key,
                              std::uint64_t last) {
    end();
    scan_from_ = {number, key};
    scan_last_ = last;
    scan_.bind(1, signed_of(number));
    scan_.bind(2, key);
    scan_.bind(3, signed_of(last));
}

inline int sqlite_rows::next() {
    const int result = step(scan_);
    if (damaged_.hiding(scan_from_, scan_last_)) return SQLITE_CORRUPT;
    return result == SQLITE_ROW ? take_row(scan_) : result;
}

inline int sqlite_rows::put(std::uint64_t number, std::span<const std::byte> key,
                            std::span<const std::byte> value) {
    forget_damage(number, key);
    put_.bind(1, signed_of(number));
    put_.bind(2, key);
    put_.bind(3, row_of(sum_of(number, key, value), value));
    return after_write(put_.run());
}

inline int sqlite_rows::erase(std::uint64_t number, std::span<const std::byte> key) {
    forget_damage(number, key);
    erase_.bind(1, signed_of(number));
    erase_.bind(2, key);
    return after_write(erase_.run());
}

inline int sqlite_rows::set_mark(std::uint64_t mark) {
    std::array<std::byte, 8> bytes{};
    coterie::detail::store<std::endian::little>(mark, bytes.data());
    return write_metadata(mark_row, bytes);
}

inline int sqlite_rows::write_metadata(std::int64_t id, std::span<const std::byte> what) {
    mark_put_.bind(1, id);
    mark_put_.bind(2, row_of(crc32c(what), what));
    return after_write(mark_put_.run());
}

inline int sqlite_rows::write_recent(statement& s, std::uint64_t number,
                                     std::span<const std::byte> what) {
    s.bind(1, static_cast<std::int64_t>(number));
    s.bind(2, row_of(sum_of(number, {}, what), what));
    return after_write(s.run());
}

/// Finds an element of the list, as `find` finds a row.
inline int sqlite_rows::find_recent(std::uint64_t number) {
    recent_find_.bind(1, static_cast<std::int64_t>(number));
    int result = step(recent_find_);
    if (result == SQLITE_ROW) {
        const auto row = recent_find_.blob(0);
        if (matches_sum(number, {}, row)) {
            row_.assign(row.begin() + sum_bytes, row.end());
            value_ = row_;
        } else {
            result = SQLITE_CORRUPT;
        }
    }
    recent_find_.reset();
    return result;
}

inline int sqlite_rows::drop_recent(std::uint64_t last) {
    recent_drop_.bind(1, static_cast<std::int64_t>(last));
    return after_write(recent_drop_.run());
}

template <class Visit>
int sqlite_rows::each_recent(Visit visit) {
    statement all = file_->prepare("SELECT id, value FROM recent NOT INDEXED ORDER BY id");
    int result = step(all);
    std::uint64_t expected = 0;
    for (; result == SQLITE_ROW; result = step(all)) {
        const auto number = static_cast<std::uint64_t>(all.number(0));
        const auto row = all.blob(1);
        if (expected != 0 && number != expected) return SQLITE_CORRUPT;
        if (!matches_sum(number, {}, row) || !visit(number, row.subspan(sum_bytes)))
            return SQLITE_CORRUPT;
        expected = number + 1;
    }
    return result;
}

// Some errors have rolled back already.
inline void sqlite_rows::roll_back() {
    if (file_->is_in_transaction()) (void)roll_back_.run();
}

inline replication::store_errc sqlite_rows::code_of(int result) const noexcept {
    using enum replication::store_errc;
    if (file_->is_full(result)) return no_space;
    return (result & 0xFF) == SQLITE_TOOBIG ? too_large : failed;
}

// --- details: verifying and opening ------------------------------------------------------------------

// Verifies the file again if a page has changed on the disk. After a failure to read it, the next call tries again.
inline bool sqlite_rows::is_trusted() {
    if (is_broken_) return false;
    if (!file_->checksums().has_mismatch()) return true;
    const outcome verified = verify_rows({}, nullptr);
    if (verified.has_value()) file_->checksums().forget_mismatch();
    is_broken_ = !verified.has_value() && verified.error().code == sqlite_errc::damaged;
    return verified.has_value();
}

// A page that nothing leads to any more is found by SQLite, and a row that has changed by its sum.
inline auto sqlite_rows::verify_rows(const sqlite_options& options, version_check is_newer)
    -> outcome {
    if (outcome whole = file_->run_check("PRAGMA quick_check(1)"); !whole.has_value()) return whole;
    statement all = file_->prepare(
        "SELECT token, key, value FROM copies INDEXED BY sqlite_autoindex_copies_1 "
        "ORDER BY token, key");
    if (!all) return file_->fail();
    damaged_ = {};
    int result = all.step();
    for (; result == SQLITE_ROW; result = all.step()) {
        const bool has_types = take_row(all) == SQLITE_ROW || is_row_damaged_;
        if (!has_types || !damaged_.add(number_, key_, is_row_damaged_))
            return damaged("a row that does not match its checksum");
        if (!is_row_damaged_ && is_newer != nullptr && is_newer(options, key_, value_))
            return unsupported("a key or a value");
    }
    if (result != SQLITE_DONE) return fail(result);
    return {};
}

inline auto sqlite_rows::verify_at_open(const sqlite_options& options, version_check is_newer)
    -> outcome {
    if (outcome rows = verify_rows(options, is_newer); !rows.has_value()) return rows;
    if (!damaged_.empty()) return damaged("a row that does not match its checksum");
    if (file_->version() == 0 && each_recent([](auto, auto) { return true; }) != SQLITE_DONE)
        return damaged("a change that does not match its checksum");
    return read_metadata();
}

inline auto sqlite_rows::read_metadata() -> outcome {
    statement all = file_->prepare("SELECT value FROM mark NOT INDEXED");
    int result = all.step();
    for (; result == SQLITE_ROW; result = all.step()) {
        const auto row = all.blob(0);
        const auto what = row.subspan(std::min(sum_bytes, row.size()));
        if (what.size() < sizeof(mark_) ||
            coterie::detail::load<std::uint32_t, std::endian::little>(row.data()) != crc32c(what))
            return damaged("a metadata row that does not match its checksum");
        // The checksum does not cover the id of the row, so its size tells which one it is.
        if (what.size() == sizeof(mark_)) {
            mark_ = coterie::detail::load<std::uint64_t, std::endian::little>(what.data());
            continue;
        }
        const auto label = decode<replication::store_label>(what);
        if (!label.has_value()) return unsupported("the label of the store");
        label_ = *label;
    }
    if (result != SQLITE_DONE) return file_->fail();
    return {};
}

inline auto sqlite_rows::prepare_all() -> outcome {
    return file_->prepare(
        {{&find_, "SELECT token, key, value FROM copies WHERE token = ? AND key = ?"},
         // SQLite might prefer an index that an operator has added, whose content `open` does not check.
         {&scan_,
          "SELECT token, key, value FROM copies INDEXED BY sqlite_autoindex_copies_1 "
          "WHERE (token, key) >= (?, ?) AND token <= ? ORDER BY token, key"},
         {&begin_, "BEGIN IMMEDIATE"},
         {&put_, "INSERT OR REPLACE INTO copies VALUES (?, ?, ?)"},
         {&erase_, "DELETE FROM copies WHERE token = ? AND key = ?"},
         {&mark_put_, "INSERT OR REPLACE INTO mark VALUES (?, ?)"},
         {&recent_put_, "INSERT INTO recent VALUES (?, ?)"},
         {&recent_set_, "INSERT OR REPLACE INTO recent VALUES (?, ?)"},
         {&recent_find_, "SELECT value FROM recent WHERE id = ?"},
         {&recent_drop_, "DELETE FROM recent WHERE id <= ?"},
         {&commit_, "COMMIT"},
         {&roll_back_, "ROLLBACK"}});
}

inline expected<sqlite_rows, sqlite_error> sqlite_rows::open_as(int application,
                                                                const std::string& path,
                                                                const sqlite_options& options,
                                                                version_check is_newer) {
    if (const char* const bad = options.find_bad())
        return unexpected(sqlite_error{sqlite_errc::bad_option, path, bad});
    sqlite_rows rows;
    rows.file_ = std::make_unique<detail::sqlite_file>(path);
    outcome done = rows.file_->open({.application = application,
                                     .version = version,
                                     .tables = tables,
                                     .stamped_since = std::nullopt,
                                     .shrinks = application == store_application},
                                    {.access = detail::sqlite_access::alone,
                                     .vfs = options.vfs,
                                     .cache_bytes = options.cache_bytes,
                                     .log_bytes = options.log_bytes});
    if (done.has_value()) done = rows.verify_at_open(options, is_newer);
    if (done.has_value()) done = rows.file_->accept(version);
    if (done.has_value()) done = rows.prepare_all();
    if (!done.has_value()) return unexpected(std::move(done.error()));
    rows.file_->close_log_at_end(true);
    return rows;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
