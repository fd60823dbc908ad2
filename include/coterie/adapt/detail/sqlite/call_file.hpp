// SPDX-License-Identifier: BSL-1.0
#pragma once

// The records of an sqlite_idempotency_table in its file.
//
// The list of the file has one element for each claim, under the claim's token: the key and its call_record, whose
// result is the encoded response. So records are appended, and they expire at the front. The rows are an index from each
// key to the token of its last claim. Only these small rows are written at random places.

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/log_space.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/idempotency_wire.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Reads and writes records. Each write is one durable transaction. Thread safety: none.
class call_file {
public:
    using record = retry::call_record<std::string>;
    using outcome = expected<void, sqlite_error>;

    /// Opens a file or creates one. Complexity: linear in the file.
    [[nodiscard]] static expected<call_file, sqlite_error> open(const std::string& path,
                                                                const char* vfs) {
        auto rows = sqlite_rows::open_as(application, path,
                                         {.log_bytes = checkpoint_bytes, .vfs = vfs}, nullptr);
        if (!rows.has_value()) return unexpected(std::move(rows.error()));
        call_file file(*std::move(rows));
        if (auto read = file.read_list(); !read.has_value())
            return unexpected(std::move(read.error()));
        return file;
    }

    /// Returns the latest time in the file when it was opened.
    [[nodiscard]] steady_time latest() const noexcept { return latest_; }

    [[nodiscard]] expected<std::optional<record>, sqlite_error> find(std::string_view key) {
        const auto token = token_of(key);
        if (!token.has_value()) return unexpected(token.error());
        if (*token == 0) return std::nullopt;
        auto found = element_at(*token);
        if (!found.has_value()) return unexpected(std::move(found.error()));
        if (found->first != key) return rows_.damaged("a key with the record of another");
        return std::move(found->second);
    }

    /// Stores a claim, and sets its token. Fails unless this call and `others` in flight have room for their responses.
    [[nodiscard]] outcome claim(std::string_view key, record& claimed, std::size_t others) {
        const auto calls = static_cast<std::int64_t>(others) + 1;
        const int reserved = space_.reserve(*rows_.file_, claim_bytes + calls * response_bytes);
        if (reserved != SQLITE_OK) return rows_.fail(reserved);
        return append(key, claimed);
    }

    /// Stores the record of a call that has ended.
    [[nodiscard]] outcome complete(std::string_view key, record& done) {
        // A call that ran for longer than it is remembered has lost its place in the list.
        if (done.token < first_token_) return append(key, done);
        int result = rows_.begin();
        if (result == SQLITE_OK) result = put(key, done);
        return commit(result);
    }

private:
    using element = std::pair<std::string, record>;

    static constexpr int application = 0x636F'7469;  // "coti"
    // A claim adds one record, so this many drain a backlog. More would delay the request.
    static constexpr std::uint64_t most_erased = 4;
    // These are generous for the pages that the two transactions change, with a response of 64 KiB.
    static constexpr std::int64_t claim_bytes = 256 << 10;
    static constexpr std::int64_t response_bytes = 128 << 10;
    static constexpr std::size_t checkpoint_bytes = 4 << 20;

    explicit call_file(sqlite_rows rows) : rows_(std::move(rows)) {}

    static std::span<const std::byte> bytes_of(std::string_view text) noexcept {
        return std::as_bytes(std::span(text));
    }

    expected<element, sqlite_error> decode_element(std::span<const std::byte> bytes) {
        auto found = decode<element>(bytes, coterie::detail::stored_limits());
        if (found.has_value()) return *std::move(found);
        if (found.error().code == decode_errc::unsupported_version)
            return rows_.unsupported("a record");
        return rows_.damaged("a record: " + to_string(found.error()));
    }

    expected<element, sqlite_error> element_at(std::uint64_t token) {
        const int result = rows_.find_recent(token);
        if (result == SQLITE_DONE) return rows_.damaged("a record is missing");
        if (result != SQLITE_ROW) return rows_.fail(result);
        return decode_element(rows_.value());
    }

    /// Returns the token of a key's last claim, or 0.
    expected<std::uint64_t, sqlite_error> token_of(std::string_view key) {
        const int result = rows_.find(0, bytes_of(key));
        if (result == SQLITE_DONE) return 0;
        if (result != SQLITE_ROW) return rows_.fail(result);
        const auto token = decode<std::uint64_t>(rows_.value());
        if (!token.has_value()) return rows_.damaged("the token of a key");
        return *token;
    }

    // Records are erased only together with a new one. So the list always has the largest token that was given.
    outcome read_list() {
        outcome decoded;
        const int result =
            rows_.each_recent([&](std::uint64_t token, std::span<const std::byte> bytes) {
                const auto found = decode_element(bytes);
                if (!found.has_value()) {
                    decoded = unexpected(found.error());
                    return false;
                }
                if (last_token_ == 0) first_token_ = token;
                last_token_ = token;
                if (found->second.since > latest_) latest_ = found->second.since;
                return true;
            });
        if (decoded.has_value() && result != SQLITE_DONE) return rows_.fail(result);
        return decoded;
    }

    int put(std::string_view key, const record& r) {
        bytes_.clear();
        writer w(bytes_);
        encode_to(w, std::string(key));
        encode_to(w, r);
        return rows_.set_recent(r.token, bytes_);
    }

    /// Stores a record under the next token, and erases a few expired ones.
    outcome append(std::string_view key, record& r) {
        if (const int begun = rows_.begin(); begun != SQLITE_OK) return commit(begun);
        const auto first = erase_expired(r.since);
        if (!first.has_value()) {
            rows_.roll_back();
            return unexpected(first.error());
        }
        const std::uint64_t before = std::exchange(r.token, last_token_ + 1);
        int result = rows_.put(0, bytes_of(key), encode(r.token));
        if (result == SQLITE_OK) result = put(key, r);
        outcome committed = commit(result);
        if (committed.has_value()) {
            first_token_ = *first;
            last_token_ = r.token;
        } else {
            r.token = before;
        }
        return committed;
    }

    /// Returns the first token that is left.
    expected<std::uint64_t, sqlite_error> erase_expired(steady_time now) {
        std::uint64_t token = first_token_;
        for (; token <= last_token_ && token < first_token_ + most_erased && next_expiry_ <= now;
             ++token) {
            const auto oldest = element_at(token);
            if (!oldest.has_value()) return unexpected(oldest.error());
            const auto& [key, expiring] = *oldest;
            next_expiry_ = expiring.until;
            if (next_expiry_ > now) break;
            const auto indexed = token_of(key);
            if (!indexed.has_value()) return unexpected(indexed.error());
            int result = rows_.drop_recent(token);
            // The key may have a later claim.
            if (result == SQLITE_OK && *indexed == token) result = rows_.erase(0, bytes_of(key));
            if (result != SQLITE_OK) return rows_.fail(result);
        }
        return token;
    }

    outcome commit(int result) {
        if (result == SQLITE_OK) result = rows_.commit();
        if (result == SQLITE_OK) return {};
        auto error = rows_.fail(result);  // A rollback would reset SQLite's message.
        rows_.roll_back();
        return error;
    }

    sqlite_rows rows_;
    log_space space_;
    std::uint64_t first_token_ = 1;
    std::uint64_t last_token_ = 0;
    steady_time latest_;
    steady_time next_expiry_ = steady_time::min();  // of the first record, when it was last read
    std::vector<std::byte> bytes_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
