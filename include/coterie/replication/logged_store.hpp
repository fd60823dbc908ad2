// SPDX-License-Identifier: BSL-1.0
#pragma once

// A store of a replica with its keys in memory and its changes in a log: for as many keys as fit in memory.
//
//   sim::disk or adapt::posix_files files;
//   auto store = logged_store<std::string, last_writer_wins<std::string>, adapt::posix_files>::open(files, "/var/lib/orders/copies");

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A store of a replica: its keys are in memory, and its changes in a log.
///
/// It is a key_value_store. Opening it reads everything. When the log has grown to twice the size of the keys, `sync`
/// writes all keys once more and begins a new log.
/// If a value throws meanwhile, that one sync fails, and the log grows until you overwrite the key.
/// Complexity: as memory_store; a commit is linear in its bytes. Thread safety: none.
template <class Key, replicated_value Value, file_system Files>
class logged_store {
public:
    /// Opens a store, or makes a new one. Errors: those of record_log::open; damaged, if a record is not of this store;
    /// unsupported_version, if the codec of a key or a value says so. A store that is refused is not changed.
    [[nodiscard]] static expected<logged_store, record_log_error> open(
        Files& files, std::string directory, const record_log_options& options = {}) {
        record_log_options deferred = options;
        deferred.defer_repair = true;
        auto log = record_log<Files>::open(files, std::move(directory), deferred);
        if (!log.has_value()) return unexpected(log.error());
        logged_store store(*std::move(log));
        if (const auto read = store.recover(); !read.has_value()) return unexpected(read.error());
        return store;
    }

    /// As `key_value_store` asks.
    [[nodiscard]] expected<bool, store_errc> get(std::uint64_t token, const Key& key,
                                                 stored<Value>& into) const {
        return all_.get(token, key, into);
    }
    [[nodiscard]] expected<void, store_errc> put(std::uint64_t token, const Key& key,
                                                 const stored<Value>& what) {
        batch_.push_back({token, key, what});
        return {};
    }
    [[nodiscard]] expected<void, store_errc> erase(std::uint64_t token, const Key& key) {
        batch_.push_back({token, key, std::nullopt});
        return {};
    }
    [[nodiscard]] expected<void, store_errc> set_mark(std::uint64_t n) {
        next_mark_ = n;
        return {};
    }
    [[nodiscard]] std::uint64_t mark() const noexcept { return all_.mark(); }
    [[nodiscard]] expected<void, store_errc> set_label(const store_label& label) {
        next_label_ = label;
        return {};
    }
    [[nodiscard]] store_label label() const noexcept { return all_.label(); }
    [[nodiscard]] expected<void, store_errc> commit() {
        // The batch is taken first, so that it does not join the next one if a key or a value throws.
        const std::vector<change> batch = std::exchange(batch_, {});
        const std::uint64_t new_mark = std::exchange(next_mark_, all_.mark());
        const std::optional<store_label> new_label = std::exchange(next_label_, std::nullopt);
        record_.clear();
        writer w(record_);
        if (new_label.has_value()) encode(w, *new_label);
        w.varint(new_mark);
        for (const change& c : batch) encode(w, c);
        if (const auto logged = log_.append(record_); !logged.has_value()) return code_of(logged);
        logged_bytes_ += record_.size();
        for (const change& c : batch) apply(c);
        if (new_label.has_value()) (void)all_.set_label(*new_label);
        next_mark_ = new_mark;
        return all_.set_mark(new_mark);
    }
    template <class Visit>
    [[nodiscard]] expected<void, store_errc> scan(std::uint64_t first, std::uint64_t last,
                                                  const Key* after, Visit&& visit) const {
        return all_.scan(first, last, after, visit);
    }
    [[nodiscard]] expected<void, store_errc> sync() {
        if (const auto done = log_.sync(); !done.has_value()) return code_of(done);
        if (logged_bytes_ < 2 * snapshot_bytes_ + least_log) return {};
        // A key or a value that has thrown will probably throw again, and must not fail every later sync.
        const auto postpone = [this] { logged_bytes_ = 0; };
        const auto done = coterie::detail::on_exception([this] { return write_all(); }, postpone);
        // Without room for a snapshot the log grows on.
        if (!done.has_value() && can_repeat(done.error().code)) return {};
        return code_of(done);
    }

    /// Returns the keys and their values.
    [[nodiscard]] const memory_store<Key, Value>& keys() const noexcept { return all_; }

private:
    static constexpr std::size_t least_log = std::size_t{1} << 20;
    // A record begins with these bytes if it has a label. No mark is encoded so, and 0.3.0 therefore refuses the store.
    static constexpr std::array label_prefix{std::byte{0x80}, std::byte{0}};

    struct change {
        std::uint64_t token;
        Key key;
        std::optional<stored<Value>> what;  // nothing: erased
    };

    explicit logged_store(record_log<Files> log) : log_(std::move(log)) {}

    template <class T>
    static expected<void, store_errc> code_of(const expected<T, record_log_error>& r) {
        if (r.has_value()) return {};
        if (can_repeat(r.error().code)) return unexpected(store_errc::no_space);
        const bool is_large = r.error().code == record_log_errc::record_too_large;
        return unexpected(is_large ? store_errc::too_large : store_errc::failed);
    }

    static void encode(writer& w, const store_label& label) {
        w.raw(label_prefix);
        encode_to(w, label);
    }
    static void encode(writer& w, const change& c) {
        w.fixed(c.token);
        encode_to(w, c.key);
        w.boolean(c.what.has_value());
        if (!c.what.has_value()) return;
        w.varint(c.what->life);
        w.boolean(c.what->is_held);
        encode_to(w, c.what->value);
    }
    static change decode(reader& r) {
        change c{.token = r.fixed<std::uint64_t>(), .key = r.value<Key>(), .what = {}};
        if (!r.boolean()) return c;
        const std::uint64_t life = r.varint();
        const bool is_held = r.boolean();
        c.what = stored<Value>{.value = r.value<Value>(), .life = life, .is_held = is_held};
        return c;
    }
    void apply(const change& c) {
        if (c.what.has_value())
            (void)all_.put(c.token, c.key, *c.what);
        else
            (void)all_.erase(c.token, c.key);
    }

    /// Applies what some bytes say: an optional label, a mark, and changes. Errors: damaged, unsupported_version.
    expected<void, record_log_error> read(std::span<const std::byte> bytes) {
        const bool has_label = bytes.size() >= label_prefix.size() &&
                               std::ranges::equal(bytes.first(label_prefix.size()), label_prefix);
        reader r(bytes.subspan(has_label ? label_prefix.size() : 0), limits);
        if (has_label) (void)all_.set_label(r.value<store_label>());
        next_mark_ = r.varint();
        (void)all_.set_mark(next_mark_);
        while (r.ok() && r.remaining() > 0) {
            const change c = decode(r);
            if (r.ok()) apply(c);
        }
        if (r.ok()) return {};
        const bool is_newer = r.error().code == decode_errc::unsupported_version;
        return unexpected(record_log_error{
            is_newer ? record_log_errc::unsupported_version : record_log_errc::damaged, "store"});
    }
    expected<void, record_log_error> recover() {
        const auto snapshot = log_.read_snapshot();
        if (!snapshot.has_value()) return unexpected(snapshot.error());
        expected<void, record_log_error> decoded;
        if (!snapshot->empty()) decoded = read(*snapshot);
        snapshot_bytes_ = snapshot->size();
        const auto replayed = log_.replay([&](std::uint64_t, std::span<const std::byte> record) {
            logged_bytes_ += record.size();
            if (decoded.has_value()) decoded = read(record);
            return decoded.has_value();
        });
        if (!decoded.has_value()) return decoded;
        return replayed.has_value() ? log_.repair() : replayed;
    }
    expected<void, record_log_error> write_all() {
        if (const auto begun = log_.begin_snapshot(log_.next() - 1); !begun.has_value())
            return begun;
        record_.clear();
        writer head(record_);
        if (all_.label() != store_label()) encode(head, all_.label());
        head.varint(all_.mark());
        snapshot_bytes_ = record_.size();
        if (const auto added = log_.add_to_snapshot(record_); !added.has_value()) return added;
        for (const auto& [place, what] : all_.all()) {
            record_.clear();
            writer w(record_);
            encode(w, change{place.first, place.second, what});
            snapshot_bytes_ += record_.size();
            if (const auto added = log_.add_to_snapshot(record_); !added.has_value()) return added;
        }
        logged_bytes_ = 0;
        return log_.finish_snapshot();
    }

    // What this store wrote itself is not held to limits.
    static constexpr decode_limits limits = coterie::detail::stored_limits();

    record_log<Files> log_;
    memory_store<Key, Value> all_;
    std::vector<change> batch_;
    std::uint64_t next_mark_ = 0;
    std::optional<store_label> next_label_;
    std::vector<std::byte> record_;
    std::size_t logged_bytes_ = 0;
    std::size_t snapshot_bytes_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
