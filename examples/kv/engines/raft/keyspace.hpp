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
    command_batch(std::int64_t time, std::int64_t clock, std::vector<operation> operations);

    [[nodiscard]] std::int64_t time() const noexcept { return time_; }
    [[nodiscard]] std::int64_t clock() const noexcept { return clock_; }
    [[nodiscard]] std::span<const operation> operations() const noexcept {
        if (operations_ == nullptr) return {};
        return *operations_;
    }
    /// What it owns, for the limits of the log.
    [[nodiscard]] std::size_t held_bytes() const noexcept { return held_bytes_; }

    friend bool operator==(const command_batch& a, const command_batch& b) {
        return a.time_ == b.time_ && a.clock_ == b.clock_ &&
               std::ranges::equal(a.operations(), b.operations());
    }

private:
    std::int64_t time_ = 0;
    std::int64_t clock_ = 0;
    std::shared_ptr<const std::vector<operation>> operations_;
    std::size_t held_bytes_ = 0;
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
    static constexpr std::string_view backup_label = "kv keys";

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
    /// Returns one step of a scan: see scan_order.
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
    [[nodiscard]] static bool may_grow(const command& batch);
    [[nodiscard]] coterie::consensus::state_store* store() const {
        return disk_.has_value() ? &disk_->rows() : nullptr;
    }
    void prefetch(const command& batch) const {
        if (!disk_.has_value()) return;
        for (const operation& o : batch.operations()) disk_->prefetch(o);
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
