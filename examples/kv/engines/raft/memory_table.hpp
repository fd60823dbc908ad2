// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of the engine `raft` in memory. A snapshot holds all of them.
//
// No command does work in proportion to all keys. A copy shares them, and keys that expire become invisible at once and are
// deleted by later entries of the log. Neither the encoding nor the digest shows how far that has come.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/detail/copy_on_write.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/shared_index.hpp"

namespace kv {

/// Reads a time, or a difference of times, that can be added to another one.
[[nodiscard]] std::int64_t decode_time(coterie::reader& r);

class memory_table final : public key_table {
public:
    [[nodiscard]] std::int64_t time() const override { return time_; }
    [[nodiscard]] std::size_t size() const override;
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

    /// Fetches keys into the processor's cache, by their scan_position: the first `most_prefetched` of them.
    void prefetch(std::span<const std::uint64_t> positions) const;
    /// Writes its time and all keys to an empty table.
    void copy_to(key_table& other) const;
    /// See keys_digest.hpp.
    [[nodiscard]] std::uint64_t digest() const;
    /// Returns about the size of the encoding. Keys that have expired count until they are deleted.
    [[nodiscard]] std::size_t encoded_size() const { return bytes_; }

private:
    friend struct coterie::codec<memory_table>;

    struct name {
        std::string key;
    };
    struct member_set {
        shared_index<name> members;  // All have the rank 0, so they are sorted.
        std::size_t bytes = 0;
    };
    struct entry {
        std::string key;
        std::int64_t deadline = 0;  // 0: none
        std::string text;
        coterie::detail::copy_on_write<member_set> set;  // A string pays only for the pointer.

        [[nodiscard]] const shared_index<name>& members() const;
        [[nodiscard]] member_set& edit_set();
        [[nodiscard]] key_value value() const { return {deadline, members().size(), text}; }
        [[nodiscard]] std::size_t encoded_size() const;
    };

    [[nodiscard]] bool is_live(const entry& e) const {
        return e.deadline == 0 || e.deadline > time_;
    }
    [[nodiscard]] const entry* find_live(std::string_view key) const;
    [[nodiscard]] bool has_deadline_by(std::int64_t time) const;
    [[nodiscard]] std::vector<const entry*> sorted_by_key() const;
    template <class Change>
    void change(const std::string& key, Change apply);

    shared_index<entry> entries_;   // by scan_position
    shared_index<name> deadlines_;  // by deadline
    std::int64_t time_ = 0;
    std::size_t bytes_ = 0;
    std::size_t writes_ = 0;  // in this batch
};

/// Decoding it checks the encoding of a table, and keeps no key. So verifying a snapshot builds no second table.
struct skipped_table {};

}  // namespace kv

template <>
struct coterie::codec<kv::memory_table> {
    static void encode(writer& w, const kv::memory_table& k);
    static std::expected<kv::memory_table, decode_error> decode(reader& r, bool keeps_keys = true);
};

template <>
struct coterie::codec<kv::skipped_table> {
    static void encode(writer& w, kv::skipped_table /*none*/) { encode_to(w, kv::memory_table()); }
    static std::expected<kv::skipped_table, decode_error> decode(reader& r) {
        const auto checked = codec<kv::memory_table>::decode(r, false);
        if (!checked.has_value()) return std::unexpected(checked.error());
        return kv::skipped_table();
    }
};
