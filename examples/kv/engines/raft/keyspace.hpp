// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of the engine `raft`: what all nodes have in common. Equal commands in equal order lead to equal states.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/state_store.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/disk_table.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/memory_table.hpp"

namespace kv {

/// Commands that are carried out together. Times are milliseconds since 1970. Copies share the commands: the log, the messages and
/// whoever waits for an answer have one each.
class command_batch {
public:
    command_batch() = default;
    /// Up to `time` all keys may end. The operations name their times by a clock that says `clock`.
    command_batch(std::int64_t time, std::int64_t clock, const std::vector<operation>& operations);

    [[nodiscard]] std::int64_t time() const noexcept { return time_; }
    [[nodiscard]] std::int64_t clock() const noexcept { return clock_; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    /// Whether an operation may add to the keys.
    [[nodiscard]] bool may_grow() const noexcept { return may_grow_; }
    /// The size of the decoded operations, for the limits of the log. Nodes of earlier releases count the same.
    [[nodiscard]] std::size_t held_bytes() const noexcept { return held_bytes_; }

    /// Decodes the operations in order, and calls `visit(span)` with at most so many at a time.
    template <class Visit>
    void in_groups(std::size_t most, Visit visit) const {
        coterie::reader r(encoding(), coterie::detail::stored_limits());
        std::vector<operation> group;
        for (std::size_t left = size_; left > 0; left -= group.size()) {
            group.resize(std::min(left, most));
            for (operation& o : group) coterie::codec<operation>::decode_into(r, o);
            visit(std::span<const operation>(group));
        }
    }

    friend bool operator==(const command_batch& a, const command_batch& b) {
        return a.time_ == b.time_ && a.clock_ == b.clock_ &&
               std::ranges::equal(a.encoding(), b.encoding());
    }

private:
    friend struct coterie::codec<command_batch>;

    [[nodiscard]] std::span<const std::byte> encoding() const noexcept {
        if (encoding_ == nullptr) return {};
        return *encoding_;
    }
    void count(const operation& o);

    std::int64_t time_ = 0;
    std::int64_t clock_ = 0;
    // The log keeps many batches and drops them at once. Decoded, each operation would be four allocations.
    std::shared_ptr<const std::vector<std::byte>> encoding_;
    std::size_t size_ = 0;
    std::size_t held_bytes_ = 0;
    bool may_grow_ = false;
};

/// Texts and sets by key, as Redis has them.
///
/// Its time is the latest of all commands, and never steps back: a key that has ended is gone for all nodes at once. A key lives as
/// long as its client has said, from the moment when the command is carried out: so a node whose clock is late may set one, too.
class keyspace {
public:
    using command = command_batch;
    using answer = std::vector<std::string>;  ///< a reply to each operation
    using in_memory = keyspace;  ///< A state on disk imports the snapshots of one in memory.
    using verified_as = skipped_table;
    static constexpr std::string_view backup_label = "kv keys";
    static constexpr bool copies_on_write = true;  ///< So a snapshot is encoded on another thread.

    /// Keeps the keys in memory.
    keyspace() = default;
    /// Keeps the keys in a store. Copies share it.
    explicit keyspace(std::shared_ptr<coterie::consensus::state_store> rows)
        : disk_(std::in_place, std::move(rows)) {}

    /// As `consensus::replicated` asks. Replies are limited as those of a transaction in read().
    answer apply(const command& batch);

    /// Returns the replies to commands that change nothing; TTL counts from `now`. A reply that would take them above
    /// `most_answer` is an error. In a transaction, so is each later reply with a value. Requires: no command is a write.
    [[nodiscard]] std::string read(std::span<const operation> commands, std::int64_t now) const;
    /// Appends the replies to the first commands: to one, or to a whole transaction, and to more until `is_enough()`. Returns: how
    /// many they are.
    std::size_t read_first(std::span<const operation> commands, std::int64_t now,
                           std::string& replies, coterie::callback<bool()> is_enough) const;
    /// Returns one step of a scan: see scan_order.hpp.
    [[nodiscard]] key_page scan(std::uint64_t cursor, std::size_t count) const {
        return table().scan(cursor, count);
    }
    /// Whether a key has ended by this time, and is still here.
    [[nodiscard]] bool has_ended(std::string_view key, std::int64_t now) const {
        return table().has_ended(key, now);
    }

    /// The latest time that a command has brought.
    [[nodiscard]] std::int64_t time() const { return table().time(); }
    /// The number of keys.
    [[nodiscard]] std::size_t size() const { return table().size(); }

    /// These are for `consensus::replicated`, too.
    [[nodiscard]] static bool may_grow(const command& batch) { return batch.may_grow(); }
    [[nodiscard]] std::size_t encoded_size() const { return memory_.encoded_size(); }
    [[nodiscard]] coterie::consensus::state_store* store() const {
        return disk_.has_value() ? &disk_->rows() : nullptr;
    }
    void prefetch(const command& batch) const {
        if (!disk_.has_value()) return;
        batch.in_groups(1,
                        [this](std::span<const operation> one) { disk_->prefetch(one.front()); });
    }
    void reload() {
        if (disk_.has_value()) disk_->reload();
    }
    void import_state(const keyspace& old) {
        reload();
        old.memory_.copy_to(table());
    }
    /// Equal keys have one digest, in memory and on disk: see keys_digest.hpp.
    [[nodiscard]] std::uint64_t state_digest() const { return memory_.digest(); }
    void begin_state_digest() {
        if (disk_.has_value()) disk_->begin_digest();
    }
    [[nodiscard]] std::optional<std::uint64_t> continue_state_digest() {
        return disk_.has_value() ? disk_->continue_digest() : std::nullopt;
    }

private:
    friend struct coterie::codec<keyspace>;

    [[nodiscard]] key_table& table() {
        return disk_.has_value() ? static_cast<key_table&>(*disk_) : memory_;
    }
    [[nodiscard]] const key_table& table() const {
        return disk_.has_value() ? static_cast<const key_table&>(*disk_) : memory_;
    }
    void prefetch_in_memory(std::span<const operation> commands) const;
    [[nodiscard]] std::int64_t shifted(std::int64_t time) const;
    void read(const operation& o, std::int64_t now, std::size_t& room, std::string& reply) const;
    void write(const operation& o, std::string& reply);
    void write_texts(const operation& o, std::string& reply);
    void add(const operation& o, std::string& reply);

    memory_table memory_;
    std::optional<disk_table> disk_;
    std::int64_t shift_ = 0;  // from the times of the command that is carried out to this one's
};

}  // namespace kv

/// Refuses operations that parse_operation() does not yield.
template <>
struct coterie::codec<kv::command_batch> {
    static void encode(writer& w, const kv::command_batch& c);
    static std::expected<kv::command_batch, decode_error> decode(reader& r);
};

/// For snapshots of keys in memory.
template <>
struct coterie::codec<kv::keyspace> {
    static void encode(writer& w, const kv::keyspace& k);
    static std::expected<kv::keyspace, decode_error> decode(reader& r);
};
