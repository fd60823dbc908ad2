// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of the engine `raft`: what all nodes have in common. Equal commands in equal order lead to equal states.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/wire.hpp>

#include "kv/engine.hpp"
#include "kv/operation.hpp"
#include "kv/scan_order.hpp"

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
    using set = std::set<std::string>;

    keyspace() = default;
    keyspace(const keyspace& other);
    keyspace(keyspace&&) = default;
    keyspace& operator=(const keyspace& other) { return *this = keyspace(other); }
    keyspace& operator=(keyspace&&) = default;
    ~keyspace() = default;

    /// As `consensus::replicated` asks. Replies are limited as those of a transaction in read().
    answer apply(const command& batch);

    /// Returns the replies to commands that change nothing; TTL counts from `now`. A reply that would take them above
    /// `most_answer` is an error. In a transaction, so is each later reply with a value. Requires: no command is a write.
    [[nodiscard]] std::string read(std::span<const operation> commands, std::int64_t now) const;
    /// Returns one step of a scan: see scan_order.
    [[nodiscard]] key_page scan(std::uint64_t cursor, std::size_t count) const;
    /// Whether a key has ended by this time, and is still here.
    [[nodiscard]] bool has_ended(std::string_view key, std::int64_t now) const;

    /// The latest time that a command has brought.
    [[nodiscard]] std::int64_t time() const noexcept { return time_; }
    /// The number of keys.
    [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }

private:
    friend struct coterie::codec<keyspace>;

    struct entry {
        std::variant<std::string, set> value;
        std::int64_t deadline = 0;  // 0: none
    };
    using entries = std::map<std::string, entry, std::less<>>;

    [[nodiscard]] std::int64_t shifted(std::int64_t time) const;
    void pass_time(std::int64_t now);
    void set_deadline(entries::iterator at, std::int64_t deadline);
    entries::iterator find_or_add(const std::string& key);
    void erase(entries::iterator at);
    void read(const operation& o, std::int64_t now, std::size_t& room, std::string& reply) const;
    void write(const operation& o, std::string& reply);
    void write_texts(const operation& o, std::string& reply);
    void add(const operation& o, std::string& reply);
    void change_set(const operation& o, std::string& reply);
    template <class T>
    [[nodiscard]] std::pair<const T*, bool> find(const std::string& key) const;

    entries entries_;
    scan_order order_;  // of the keys in `entries_`
    std::set<std::pair<std::int64_t, std::string>> deadlines_;
    std::int64_t time_ = 0;
    std::int64_t shift_ = 0;  // from the times of the command that is carried out to this one's
};

}  // namespace kv

/// Refuses operations that parse_operation() does not yield.
template <>
struct coterie::codec<kv::command_batch> {
    static void encode(writer& w, const kv::command_batch& c);
    static std::expected<kv::command_batch, decode_error> decode(reader& r);
};

/// For snapshots.
template <>
struct coterie::codec<kv::keyspace> {
    static void encode(writer& w, const kv::keyspace& k);
    static std::expected<kv::keyspace, decode_error> decode(reader& r);
};
