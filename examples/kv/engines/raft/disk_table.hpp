// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of the engine `raft` as rows of a state store: see docs/formats.md.
//
// No command does work in proportion to a whole set, or to all keys that have expired. Their rows become invisible at once,
// and each later entry of the log deletes some of them.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/consensus/state_store.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/keys_digest.hpp"

namespace kv {

class disk_table final : public key_table {
public:
    explicit disk_table(std::shared_ptr<coterie::consensus::state_store> rows)
        : rows_(std::move(rows)) {}

    [[nodiscard]] coterie::consensus::state_store& rows() const { return *rows_; }
    /// Reads the totals, at the start and after the rows were replaced.
    void reload();
    /// Begins to read the rows that a command will need.
    void prefetch(const operation& o) const;
    /// Returns whether the rows are of a later format. Then the table must not be used.
    [[nodiscard]] bool is_newer() const;
    /// Begins a scan for the digest of the keys as they are now. Commands may go on between its steps.
    void begin_digest();
    /// Does one short step of the scan. Returns: the digest, at the end.
    [[nodiscard]] std::optional<std::uint64_t> continue_digest();

    [[nodiscard]] std::int64_t time() const override { return time_; }
    /// Keys that have expired count until their rows are deleted.
    [[nodiscard]] std::size_t size() const override { return static_cast<std::size_t>(size_); }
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
    void end_batch() override;

private:
    /// The row of a key.
    struct record {
        key_value value;
        std::uint64_t set = 0;  // The rows of its members have this number.
    };
    static constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();

    [[nodiscard]] static record parse(std::string_view row);
    [[nodiscard]] bool is_live(const record& r) const {
        return r.value.deadline == 0 || r.value.deadline > time_;
    }
    /// Also finds a key that has expired.
    [[nodiscard]] std::optional<record> read(std::string_view key) const;
    void replace(std::string_view key, const std::optional<record>& before,
                 const std::optional<record>& after);
    void delete_expired(std::size_t most);
    void delete_members(std::size_t most);
    void correct_for_key(std::string_view name, const std::optional<record>& before,
                         const std::optional<record>& after);
    void correct_for_member(std::string_view name, std::optional<std::string_view> key,
                            bool inserts);
    void digest_keys(digest_scan& scan, std::size_t& bytes) const;
    void digest_members(digest_scan& scan, std::size_t& bytes) const;

    std::shared_ptr<coterie::consensus::state_store> rows_;
    mutable std::string row_;  // The last record refers to it.
    std::int64_t time_ = 0;
    std::uint64_t size_ = 0;
    std::uint64_t last_set_ = 0;
    std::int64_t first_deadline_ = 0;  // No key has an earlier one.
    std::size_t writes_ = 0;           // in this batch
    std::optional<digest_scan> scan_;
};

}  // namespace kv
