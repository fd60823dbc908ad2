// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rows in which a `stored_machine` keeps its state: an ordered map of byte strings on a storage engine.
//
// adapt/sqlite_state.hpp has one on SQLite, and consensus/simulated_state.hpp one for simulations. For another engine,
// derive from this class and override its private functions. Raft's log is the write-ahead log, so a store syncs only at
// checkpoints, and does that in the background.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/row_digest.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

namespace detail {
class disk_state;
class restorer;
}  // namespace detail

/// A write of one row. Without a value it deletes the row.
struct row_change {
    std::string key;
    std::optional<std::string> value;
};

/// The state of the background work of a store.
struct store_progress {
    std::uint64_t durable = 0;  ///< the index of the last commit that survives a crash
    bool is_busy = false;       ///< whether work is in flight; then the store is polled again soon
    bool is_writable = true;    ///< with false the open transaction is committed, and writes wait
    bool copy_has_room = true;  ///< whether the copy takes more rows
    bool is_replaced = false;   ///< true once, when a finished copy has become the state
    /// How many calls of `read_ahead` are done, in their order. The default suits a store that does not read ahead.
    std::uint64_t prefetched = ~std::uint64_t{0};
};

/// An ordered map of byte strings that `replicated` checkpoints, and sends to followers.
///
/// A failure is sticky: `failure()` names it, reads find nothing and writes do nothing. `replicated` then withholds the
/// results of the affected commands and queries, and stops the node. Thread safety: none.
class state_store {
public:
    /// Gets a key and its value, which are valid during the call. Returns false to end the scan.
    using visitor = callback<bool(std::string_view key, std::string_view value)>;

    state_store(const state_store&) = delete;
    state_store& operator=(const state_store&) = delete;
    virtual ~state_store() = default;

    /// Returns the value of a key, if it has one. After a failure it finds nothing.
    [[nodiscard]] virtual std::optional<std::string> get(std::string_view key) const = 0;
    /// Visits the rows from the key `from` on, in the order of unsigned bytes. `visit` must not call the store.
    virtual void scan(std::string_view from, visitor visit) const = 0;
    /// Sets the value of a key. Requires: it is called by the machine's `apply` or `import_state`.
    void put(std::string_view key, std::string_view value) {
        if (is_recording_) changes_.push_back({std::string(key), std::string(value)});
        digest_.before_write(*this, key, value);
        write(key, value);
    }
    /// Deletes a key, if it exists. Requires: as `put`.
    void erase(std::string_view key) {
        if (is_recording_) changes_.push_back({std::string(key), std::nullopt});
        digest_.before_write(*this, key, std::nullopt);
        write(key, std::nullopt);
    }
    /// Reads the row of a key into the cache, in the background. With `bytes`, it reads about so many of the rows from
    /// that key on. Requires: it is called by the machine's `prefetch`.
    void prefetch(std::string_view key, std::size_t bytes = 0) {
        ++prefetches_;
        read_ahead(key, bytes);
    }
    /// Returns the first error of the storage engine, or an empty string.
    [[nodiscard]] const std::string& failure() const noexcept { return failure_; }
    /// Returns a count that is 0 until the first error, and then grows with each refused read.
    [[nodiscard]] std::uint64_t failed_accesses() const noexcept { return failures_; }

protected:
    state_store() = default;
    state_store(state_store&&) noexcept = default;
    state_store& operator=(state_store&&) noexcept = default;

    /// Records an error. Call it again for each read that is refused afterwards.
    void fail(std::string why) const {
        if (failure_.empty()) failure_ = std::move(why);
        if (!failure_.empty()) ++failures_;
    }

private:
    friend detail::disk_state;
    friend detail::restorer;

    // What a storage engine does. None of these may wait for a sync.

    /// Sets or deletes a row in the open transaction. Reads see the change at once.
    virtual void write(std::string_view key, std::optional<std::string_view> value) = 0;
    /// Begins the work of `prefetch`.
    virtual void read_ahead(std::string_view /*key*/, std::size_t /*bytes*/) {}
    /// Deletes all rows in the open transaction.
    virtual void erase_all() = 0;
    /// Ends the transaction, and stores `header` with it. A crash leaves the rows and the header of one commit: the last
    /// durable one or a later one.
    virtual void commit(std::uint64_t index, std::span<const std::byte> header) = 0;
    /// Returns the header of the last commit, or no bytes.
    [[nodiscard]] virtual std::vector<std::byte> header() const = 0;
    /// Begins to make all commits so far durable.
    virtual void begin_checkpoint() = 0;

    /// Adds changes to a copy of another node's state, which begins empty. The copy is invisible until it is finished.
    virtual void add_to_copy(std::vector<row_change> changes) = 0;
    /// Begins to make the copy durable, and to replace the state by it atomically. Nothing is written until `is_replaced`.
    virtual void finish_copy(std::uint64_t index, std::vector<std::byte> header) = 0;
    /// Deletes the copy, if there is an unfinished one.
    virtual void drop_copy() = 0;

    /// Collects the results of the background work.
    virtual store_progress poll() = 0;

    mutable std::string failure_;
    mutable std::uint64_t failures_ = 0;
    std::vector<row_change> changes_;  // For the followers that are getting the rows.
    detail::row_digest digest_;
    std::uint64_t prefetches_ = 0;
    bool is_recording_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
