// SPDX-License-Identifier: BSL-1.0
#pragma once

// A store of a replica in an SQLite file: for more keys than fit in memory.
//
//   using store = adapt::sqlite_store<std::string, replication::last_writer_wins<std::string>>;
//   auto opened = store::open("/var/lib/orders/copies.sqlite");
//   if (!opened.has_value()) return complain(to_string(opened.error()));
//
// Committed changes are in memory until a sync writes all of them in one transaction. So a full disk loses nothing
// while the process lives. A sync appends the changes to a list, which takes only a few pages. Later they move to their
// sorted places in order, so that many share a page. Link with coterie::sqlite, or -lsqlite3.
//
// After a power failure, each unsynced batch is whole or absent. A sync shrinks the file once 1 MiB, plus 256 bytes per
// recent change, is free. `open` leaves a rejected file unchanged, except that SQLite rolls back a leftover `-journal`.
// Connections that ignore SQLite's usual locks, such as with `nolock=1` or `unix-dotfile`, cannot be kept out. After a
// `fork`, only one process may use the store. The child may destroy its object, and the lock lasts until it exits or
// calls `exec`.
//
// Source: O'Neil, Cheng, Gawlick and O'Neil, "The Log-Structured Merge-Tree", Acta Informatica 33, 1996.

#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/decoded_rows.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A key_value_store in an SQLite file, for more keys than fit in memory. Keys of one token are sorted by their
/// encodings.
///
/// If a row has changed on the disk since the file was opened, reading it returns store_errc::failed, until
/// `drop_damaged` has erased it. After a failed sync the next one writes the same changes again.
///
/// Complexity: logarithmic in the keys; a sync is linear in the changes. Thread safety: none; one thread after another
/// may use it.
template <encodable_with_default Key, replication::replicated_value Value>
class sqlite_store {
    static_assert(coterie::detail::check_key<Key>());
    using store_errc = replication::store_errc;
    template <class V>
    using stored = replication::stored<V>;

public:
    /// Opens a file or creates one. Reads all of an old file, to find damage. Errors: see sqlite_errc;
    /// unsupported_version also if the codec of a key or a value says so. Such a file is not changed.
    [[nodiscard]] static expected<sqlite_store, sqlite_error> open(
        const std::string& path, const sqlite_options& options = {}) {
        auto rows = sqlite_rows::open(path, options, is_newer);
        if (!rows.has_value()) return unexpected(std::move(rows.error()));
        sqlite_store made(*std::move(rows), options);
        if (!made.recover()) return made.rows_.damaged("a malformed change");
        for (const auto& [at, e] : made.recent_)
            if (e.row.has_value() && is_newer(options, at.key, view_of(e.row)))
                return made.rows_.unsupported("a key or a value");
        return made;
    }

    /// The functions of `key_value_store`.
    [[nodiscard]] expected<bool, store_errc> get(std::uint64_t token, const Key& key,
                                                 stored<Value>& into);
    [[nodiscard]] expected<void, store_errc> put(std::uint64_t token, const Key& key,
                                                 const stored<Value>& what);
    [[nodiscard]] expected<void, store_errc> erase(std::uint64_t token, const Key& key);
    [[nodiscard]] expected<void, store_errc> set_mark(std::uint64_t n) {
        next_head_.mark = n;
        return {};
    }
    [[nodiscard]] std::uint64_t mark() const noexcept { return head_.mark; }
    [[nodiscard]] expected<void, store_errc> set_label(const replication::store_label& label) {
        next_head_.label = label;
        return {};
    }
    [[nodiscard]] replication::store_label label() const noexcept { return head_.label; }
    [[nodiscard]] expected<void, store_errc> commit();
    template <class Visit>
    [[nodiscard]] expected<void, store_errc> scan(std::uint64_t first, std::uint64_t last,
                                                  const Key* after, Visit&& visit);
    [[nodiscard]] expected<void, store_errc> sync();
    std::vector<std::uint64_t> drop_damaged();

private:
    using bytes = std::vector<std::byte>;
    using view = std::span<const std::byte>;
    struct place {
        std::uint64_t token;
        bytes key;
    };
    struct place_ref {
        std::uint64_t token;
        view key;
    };
    struct order {
        using is_transparent = void;
        template <class A, class B>
        bool operator()(const A& a, const B& b) const noexcept {
            return compare(a, b) < 0;
        }
    };
    struct change {
        place at;
        std::optional<bytes> row;  // nothing: erased
    };
    struct entry {
        std::optional<bytes> row;
        bool is_synced = false;
    };
    using entries = std::map<place, entry, order>;
    /// What the store keeps beside its keys.
    struct head {
        std::uint64_t mark;
        replication::store_label label;

        friend bool operator==(const head&, const head&) = default;
    };

    sqlite_store(sqlite_rows rows, const sqlite_options& options)
        : rows_(std::move(rows)),
          options_(options),
          synced_head_{rows_.mark(), rows_.label()},
          head_(synced_head_),
          next_head_(head_) {}

    /// Returns less than 0 if `a` comes before `b` in the order of SQLite.
    template <class A, class B>
    static int compare(const A& a, const B& b) noexcept {
        if (a.token != b.token) return a.token < b.token ? -1 : 1;
        const std::size_t size = std::min(a.key.size(), b.key.size());
        const int order = size == 0 ? 0 : std::memcmp(a.key.data(), b.key.data(), size);
        if (order != 0 || a.key.size() == b.key.size()) return order;
        return a.key.size() < b.key.size() ? -1 : 1;
    }
    static view view_of(const std::optional<bytes>& row) noexcept {
        return row.has_value() ? view(*row) : view();
    }
    static std::size_t size_of(const place& at, const std::optional<bytes>& row) noexcept {
        return at.key.size() + view_of(row).size();
    }
    [[nodiscard]] unexpected<store_errc> fail(int result) const noexcept {
        return unexpected(rows_.code_of(result));
    }

    view encoded(const Key& key) {
        const coterie::detail::key_encoding scope;
        key_.clear();
        writer w(key_);
        encode_to(w, key);
        return key_;
    }
    [[nodiscard]] static reader read(view row, const sqlite_options& options) noexcept {
        // Some values take a hundred times their encoding.
        const std::size_t most = options.max_row_bytes;
        const std::size_t memory = most > ~std::size_t{0} / 128 ? ~std::size_t{0} : 128 * most;
        return reader(row, coterie::detail::stored_limits(most, memory));
    }
    bool decode(view row, stored<Value>& into) const {
        if (const stored<Value>* const known = decoded_.find(row)) {
            into = *known;
            return true;
        }
        reader r = read(row, options_);
        return decode(r, into);
    }
    static bool decode(reader& r, stored<Value>& into) {
        into.life = r.varint();
        into.is_held = r.boolean();
        into.value = r.template value<Value>();
        return r.finish();
    }
    static bool is_newer(const sqlite_options& options, view key, view row) {
        reader r = read(key, options);
        if (r.template read<Key>().has_value()) {
            stored<Value> unused;
            r = read(row, options);
            if (decode(r, unused)) return false;
        }
        return r.error().code == decode_errc::unsupported_version;
    }

    bool recover();
    void apply(change c);
    void note_damage();
    view list_unsynced();
    void note_size(const place& at, std::size_t size);
    int write_head() {
        const int result = rows_.set_mark(head_.mark);
        if (result != SQLITE_OK || head_.label == synced_head_.label) return result;
        return rows_.set_label(head_.label);
    }
    expected<void, store_errc> compact();

    sqlite_rows rows_;
    sqlite_options options_;
    entries recent_;  // hides what the rows have
    std::vector<typename entries::iterator> unsynced_;
    std::size_t unsynced_bytes_ = 0;
    std::uint64_t last_list_ = 0;  // the numbers of the lists in the file
    std::uint64_t first_list_ = 1;
    std::size_t listed_bytes_ = 0;  // since the last pass began
    // A pass goes through the recent entries, in order, and puts each one among the rows.
    bool is_passing_ = false;
    std::optional<place> passed_;    // the last one
    std::uint64_t pass_covers_ = 0;  // the last list when it began
    std::uint64_t unneeded_ = 0;     // lists up to this one
    std::vector<change> batch_;
    head synced_head_;
    head head_;
    head next_head_;
    bytes key_;
    detail::decoded_rows<stored<Value>> decoded_;
    std::optional<place> damaged_;     // the row at which the last failed call has stopped
    std::uint64_t damaged_token_ = 0;  // under which it was written
    bool has_dropped_ = false;      // The file still has a damaged row, which `open` would refuse.
    std::uint64_t read_token_ = 0;  // of the last `get`
    std::size_t read_bytes_ = 0;    // of its row
    std::size_t freed_bytes_ =
        0;  // by rows that were erased or have shrunk, since the last compaction
};

// --- details ---------------------------------------------------------------------------------------

template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::get(std::uint64_t token, const Key& key, stored<Value>& into)
    -> expected<bool, store_errc> {
    const place_ref at{token, encoded(key)};
    read_token_ = token;
    read_bytes_ = 0;
    view row;
    if (const auto fresh = recent_.find(at); fresh != recent_.end()) {
        if (!fresh->second.row.has_value()) return false;
        row = view_of(fresh->second.row);
    } else {
        const int result = rows_.find(token, at.key);
        if (result == SQLITE_DONE) return false;
        note_damage();
        if (result != SQLITE_ROW) return fail(result);
        row = rows_.value();
    }
    if (!decode(row, into)) return unexpected(store_errc::failed);
    decoded_.add(row, into);
    read_bytes_ = row.size();
    return true;
}

/// A replica reads a key before it changes it, so the size of the old row is known without another read.
template <encodable_with_default Key, replication::replicated_value Value>
void sqlite_store<Key, Value>::note_size(const place& at, std::size_t size) {
    const std::size_t before = at.token == read_token_ ? std::exchange(read_bytes_, 0) : 0;
    if (size < before / 2) freed_bytes_ += before - size;
}

// A row that a recent change hides must not be dropped, because that would erase the change.
template <encodable_with_default Key, replication::replicated_value Value>
void sqlite_store<Key, Value>::note_damage() {
    if (!rows_.is_row_damaged() || recent_.contains(place_ref{rows_.number(), rows_.key()})) return;
    damaged_ = place{rows_.number(), bytes(rows_.key().begin(), rows_.key().end())};
    damaged_token_ = rows_.written_number();
}

template <encodable_with_default Key, replication::replicated_value Value>
std::vector<std::uint64_t> sqlite_store<Key, Value>::drop_damaged() {
    if (!damaged_.has_value()) return {};
    batch_.push_back({.at = *std::move(damaged_), .row = std::nullopt});
    damaged_.reset();
    has_dropped_ = true;
    return {damaged_token_};
}

template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::put(std::uint64_t token, const Key& key, const stored<Value>& what)
    -> expected<void, store_errc> {
    const view name = encoded(key);
    bytes row;
    writer w(row);
    w.varint(what.life);
    w.boolean(what.is_held);
    encode_to(w, what.value);
    change c{.at = {token, bytes(name.begin(), name.end())}, .row = std::move(row)};
    if (size_of(c.at, c.row) > options_.max_row_bytes) return unexpected(store_errc::too_large);
    decoded_.add(view_of(c.row), what);
    note_size(c.at, view_of(c.row).size());
    batch_.push_back(std::move(c));
    return {};
}

template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::erase(std::uint64_t token, const Key& key)
    -> expected<void, store_errc> {
    const view at = encoded(key);
    batch_.push_back({.at = {token, bytes(at.begin(), at.end())}, .row = std::nullopt});
    note_size(batch_.back().at, 0);
    return {};
}

template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::commit() -> expected<void, store_errc> {
    expected<void, store_errc> room;
    if (unsynced_bytes_ > options_.max_unsynced_bytes) room = sync();
    if (room.has_value()) {
        for (change& c : batch_) apply(std::move(c));
        head_ = next_head_;
    }
    next_head_ = head_;
    batch_.clear();
    return room;
}

template <encodable_with_default Key, replication::replicated_value Value>
void sqlite_store<Key, Value>::apply(change c) {
    if (damaged_.has_value() && compare(*damaged_, c.at) == 0) damaged_.reset();
    rows_.forget_damage(c.at.token, c.at.key);
    auto at = recent_.lower_bound(c.at);
    if (at == recent_.end() || compare(at->first, c.at) != 0)
        at = recent_.emplace_hint(at, std::move(c.at), entry{.row = {}, .is_synced = true});
    if (std::exchange(at->second.is_synced, false))
        unsynced_.push_back(at);
    else
        unsynced_bytes_ -= size_of(at->first, at->second.row);
    at->second.row = std::move(c.row);
    unsynced_bytes_ += size_of(at->first, at->second.row);
}

/// What has changed since the last sync, as bytes.
template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::list_unsynced() -> view {
    key_.clear();
    writer w(key_);
    for (const auto& c : unsynced_) {
        w.fixed(c->first.token);
        w.bytes(c->first.key);
        w.boolean(c->second.row.has_value());
        if (c->second.row.has_value()) w.bytes(view_of(c->second.row));
    }
    return key_;
}

/// Reads the lists. Returns: whether they are good.
template <encodable_with_default Key, replication::replicated_value Value>
bool sqlite_store<Key, Value>::recover() {
    const int result = rows_.each_recent([&](std::uint64_t number, view list) {
        if (last_list_ == 0) first_list_ = number;
        last_list_ = number;
        listed_bytes_ += list.size();
        const std::size_t most = list.size();
        reader r(list, {.max_bytes = most, .max_elements = most});
        while (r.ok() && r.remaining() > 0) {
            change c{.at = {r.template fixed<std::uint64_t>(), {}}, .row = {}};
            const view key = r.bytes();
            c.at.key.assign(key.begin(), key.end());
            if (r.boolean()) {
                const view row = r.bytes();
                c.row.emplace(row.begin(), row.end());
            }
            if (r.ok()) apply(std::move(c));
        }
        return r.ok();
    });
    for (const auto& c : unsynced_) c->second.is_synced = true;
    unsynced_.clear();
    unsynced_bytes_ = 0;
    return result == SQLITE_DONE;
}

// Both are in order, and what is recent hides what was there before.
template <encodable_with_default Key, replication::replicated_value Value>
template <class Visit>
auto sqlite_store<Key, Value>::scan(std::uint64_t first, std::uint64_t last, const Key* after,
                                    Visit&& visit) -> expected<void, store_errc> {
    // No key lies between a key and the same with a zero at its end. So the row of `after` is not read again.
    bytes behind;
    if (after != nullptr) {
        const view name = encoded(*after);
        behind.assign(name.begin(), name.end());
        behind.push_back(std::byte{0});
    }
    const place_ref from{first, behind};
    auto fresh = recent_.lower_bound(from);
    const auto reading = rows_.end_with_scope();
    rows_.seek(first, behind, last);
    int result = rows_.next();
    for (bool goes_on = true; goes_on;) {
        while (rows_.is_row_damaged() && recent_.contains(place_ref{rows_.number(), rows_.key()}))
            result = rows_.next();
        note_damage();
        const bool has_row = result == SQLITE_ROW;
        if (!has_row && result != SQLITE_DONE) break;
        const bool has_fresh = fresh != recent_.end() && fresh->first.token <= last;
        if (!has_row && !has_fresh) break;
        const place_ref row{rows_.number(), rows_.key()};
        const int which = !has_fresh ? 1 : !has_row ? -1 : compare(fresh->first, row);
        const place_ref at = which <= 0 ? place_ref{fresh->first.token, fresh->first.key} : row;
        const bool is_there = which > 0 || fresh->second.row.has_value();
        if (is_there) {
            reader r = read(at.key, options_);
            const Key key = r.template value<Key>();
            stored<Value> found;
            if (!r.finish() ||
                !decode(which > 0 ? rows_.value() : view_of(fresh->second.row), found)) {
                result = SQLITE_CORRUPT;
                break;
            }
            goes_on = visit(at.token, key, std::as_const(found.value));
        }
        if (which <= 0) ++fresh;
        if (which >= 0 && goes_on) result = rows_.next();
    }
    if (result != SQLITE_ROW && result != SQLITE_DONE) return fail(result);
    return {};
}

/// Puts all recent entries in their places, drops the lists, and gives the free pages back to the file system.
template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::compact() -> expected<void, store_errc> {
    int result = rows_.begin();
    for (const auto& [at, e] : recent_) {
        if (result != SQLITE_OK) break;
        result = e.row.has_value() ? rows_.put(at.token, at.key, view_of(e.row))
                                   : rows_.erase(at.token, at.key);
    }
    if (result == SQLITE_OK) result = write_head();
    if (result == SQLITE_OK) result = rows_.drop_recent(last_list_);
    if (result == SQLITE_OK) result = rows_.drop_free_pages();
    if (result == SQLITE_OK) result = rows_.commit();
    if (result != SQLITE_OK) {
        const auto error = fail(result);
        rows_.roll_back();
        return error;
    }
    unsynced_.clear();
    recent_.clear();
    unsynced_bytes_ = listed_bytes_ = 0;
    first_list_ = last_list_ + 1;
    synced_head_ = head_;
    is_passing_ = false;
    (void)rows_.empty_log();  // The changes are durable also if this fails.
    return {};
}

// An entry that has gone to its place may still be in a list. Then a later start reads it from there, and all that came
// after it.
template <encodable_with_default Key, replication::replicated_value Value>
auto sqlite_store<Key, Value>::sync() -> expected<void, store_errc> {
    if (unsynced_.empty() && head_ == synced_head_) return {};
    // A compaction moves every recent entry, so it must free enough for each one. If it fails, for example for lack of
    // room, the changes are appended as usual.
    if (has_dropped_ || freed_bytes_ >= std::max(std::size_t{1} << 20, 256 * recent_.size())) {
        has_dropped_ = false;
        freed_bytes_ = 0;
        if (compact().has_value()) return {};
    }
    int result = rows_.begin();
    std::size_t listed = 0;
    if (result == SQLITE_OK && !unsynced_.empty()) {
        const view list = list_unsynced();
        listed = list.size();
        result = rows_.add_recent(last_list_ + 1, list);
    }
    if (result == SQLITE_OK && head_ != synced_head_) result = write_head();

    // A pass is faster than what is added meanwhile.
    const auto from = !is_passing_          ? recent_.end()
                      : passed_.has_value() ? recent_.upper_bound(*passed_)
                                            : recent_.begin();
    auto to = from;
    for (std::size_t n = 16 + 2 * unsynced_.size(); n > 0 && to != recent_.end(); --n, ++to) {
        if (result != SQLITE_OK) break;
        const auto& [at, e] = *to;
        result = e.row.has_value() ? rows_.put(at.token, at.key, view_of(e.row))
                                   : rows_.erase(at.token, at.key);
    }
    const std::uint64_t drops = std::min(unneeded_, first_list_ + 7);
    if (result == SQLITE_OK && drops >= first_list_) result = rows_.drop_recent(drops);
    if (result == SQLITE_OK) result = rows_.commit();
    if (result != SQLITE_OK) {
        const auto error = fail(result);
        rows_.roll_back();
        return error;
    }

    for (const auto& c : unsynced_) c->second.is_synced = true;
    if (!unsynced_.empty()) ++last_list_;
    unsynced_.clear();
    unsynced_bytes_ = 0;
    synced_head_ = head_;
    first_list_ = std::max(first_list_, drops + 1);
    listed_bytes_ += listed;
    if (is_passing_ && to == recent_.end()) {
        is_passing_ = false;
        unneeded_ = pass_covers_;
    } else if (is_passing_) {
        passed_ = std::prev(to)->first;
    } else if (listed_bytes_ > options_.recent_bytes) {
        is_passing_ = true;
        passed_.reset();
        pass_covers_ = last_list_;
        listed_bytes_ = 0;
    }
    recent_.erase(from, to);
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
