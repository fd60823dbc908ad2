// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of the engine `raft` in memory. A snapshot holds all of them.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <coterie/core/wire.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/scan_order.hpp"

namespace kv {

/// Reads a time, or a difference of times, that can be added to another one.
[[nodiscard]] std::int64_t decode_time(coterie::reader& r);

class memory_table final : public key_table {
public:
    memory_table() = default;
    memory_table(const memory_table& other);
    memory_table(memory_table&&) = default;
    memory_table& operator=(const memory_table& other) { return *this = memory_table(other); }
    memory_table& operator=(memory_table&&) = default;
    ~memory_table() override = default;

    [[nodiscard]] std::int64_t time() const override { return time_; }
    [[nodiscard]] std::size_t size() const override { return entries_.size(); }
    [[nodiscard]] std::optional<key_value> find(std::string_view key) const override;
    [[nodiscard]] bool has_ended(std::string_view key, std::int64_t now) const override;
    [[nodiscard]] key_page scan(std::uint64_t cursor, std::size_t count) const override;
    [[nodiscard]] bool contains(std::string_view key, const std::string& member) const override;
    void each_member(std::string_view key, member_visitor visit) const override;

    void set_text(const std::string& key, const std::string& text,
                  std::optional<std::int64_t> deadline) override;
    void set_deadline(const std::string& key, std::int64_t deadline) override;
    bool erase(const std::string& key) override;
    std::size_t change_set(const std::string& key, std::span<const std::string> members,
                           bool inserts) override;
    void pass_time(std::int64_t now) override;

    /// Writes its time and all keys to an empty table.
    void copy_to(key_table& other) const;
    /// See keys_digest.hpp.
    [[nodiscard]] std::uint64_t digest() const;

private:
    friend struct coterie::codec<memory_table>;

    using set = std::set<std::string>;
    struct entry {
        std::variant<std::string, set> value;
        std::int64_t deadline = 0;  // 0: none
    };
    using entries = std::map<std::string, entry, std::less<>>;

    entries::iterator find_or_add(const std::string& key);
    void set_deadline(entries::iterator at, std::int64_t deadline);
    void erase(entries::iterator at);

    entries entries_;
    scan_order order_;  // of the keys in `entries_`
    std::set<std::pair<std::int64_t, std::string>> deadlines_;
    std::int64_t time_ = 0;
};

}  // namespace kv

template <>
struct coterie::codec<kv::memory_table> {
    static void encode(writer& w, const kv::memory_table& k);
    static std::expected<kv::memory_table, decode_error> decode(reader& r);
};
