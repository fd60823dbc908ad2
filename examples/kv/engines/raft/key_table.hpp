// SPDX-License-Identifier: BSL-1.0
#pragma once

// Where the engine `raft` keeps its keys: memory_table.hpp or disk_table.hpp. keyspace.hpp carries out commands on either.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coterie/core/callback.hpp>

#include "kv/engines/engine.hpp"

namespace kv {

/// What a key holds. Times are milliseconds since 1970.
struct key_value {
    std::int64_t deadline = 0;  ///< 0: none
    std::size_t members = 0;    ///< of a set, which is never empty; 0 for a string
    std::string_view text;      ///< of a string; valid until the next call of the table
};

/// Strings and sets by key. A key whose deadline is not after `time()` does not exist.
class key_table {
public:
    using member_visitor = coterie::callback<bool(std::string_view)>;

    virtual ~key_table() = default;

    [[nodiscard]] virtual std::int64_t time() const = 0;
    [[nodiscard]] virtual std::size_t size() const = 0;
    [[nodiscard]] virtual std::optional<key_value> find(std::string_view key) const = 0;
    /// Returns whether a key exists, and its deadline is not after `now`.
    [[nodiscard]] virtual bool has_ended(std::string_view key, std::int64_t now) const = 0;
    /// Returns one step of a scan: see scan_order.hpp.
    [[nodiscard]] virtual key_page scan(std::uint64_t cursor, std::size_t count) const = 0;
    /// Requires: the key is a set.
    [[nodiscard]] virtual bool contains(std::string_view key, const std::string& member) const = 0;
    /// Visits the members in order, until `visit` returns false. Requires: the key is a set.
    virtual void each_member(std::string_view key, member_visitor visit) const = 0;

    /// Replaces the value of a key. Without a `deadline` the key keeps its own.
    virtual void set_text(const std::string& key, const std::string& text,
                          std::optional<std::int64_t> deadline) = 0;
    /// Requires: the key exists.
    virtual void set_deadline(const std::string& key, std::int64_t deadline) = 0;
    /// Returns whether the key existed.
    virtual bool erase(const std::string& key) = 0;
    /// Inserts or removes members, and returns how many. Requires: the key is no string.
    virtual std::size_t change_set(const std::string& key, std::span<const std::string> members,
                                   bool inserts) = 0;
    /// Time never steps back.
    virtual void pass_time(std::int64_t now) = 0;
    /// Follows the writes of each entry of the log.
    virtual void end_batch() {}

protected:
    /// Returns how much garbage a batch deletes. That is more than it has written, so the garbage shrinks under any load.
    static constexpr std::size_t most_deleted_after(std::size_t writes) { return 64 + 2 * writes; }

    key_table() = default;
    key_table(const key_table&) = default;
    key_table& operator=(const key_table&) = default;
};

}  // namespace kv
