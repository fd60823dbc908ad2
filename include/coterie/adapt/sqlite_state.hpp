// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rows of a replicated state machine in SQLite, for a state that is larger than memory. See
// consensus/stored_machine.hpp.
//
//   auto rows = adapt::sqlite_state::open("data/names.state");
//   if (!rows.has_value()) return fail(to_string(rows.error()));
//   node.add("names", consensus::replicated<names>(identity, {}, names{*std::move(rows)}));
//
// The caller's thread only reads the file. Its writes collect in memory, and one thread of the store writes them in
// batches. Another one reads ahead. Link with SQLite (coterie::sqlite).
//
// The store and the Raft log belong together. To move a node, stop it and copy both, with the `-wal` file. A damaged page is
// found when it is read, and a damaged file header gives `foreign` or `unsupported_version`. Damage to the last batch, together
// with a power failure, can pass for a torn write. The node then replays that batch from Raft's log, or refuses to start.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/state_changes.hpp>
#include <coterie/adapt/detail/sqlite/state_rows.hpp>
#include <coterie/adapt/detail/sqlite/state_worker.hpp>
#include <coterie/adapt/sqlite_rows.hpp>         // IWYU pragma: export
#include <coterie/consensus/state_store.hpp>     // IWYU pragma: export
#include <coterie/consensus/stored_machine.hpp>  // IWYU pragma: export
#include <coterie/core/detail/blob.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Options of `sqlite_state`.
struct sqlite_state_options {
    /// Bytes in memory: half for the pages of reads, a quarter for those of writes, and a quarter for writes that wait.
    /// The batch in flight may take another quarter.
    std::size_t cache_bytes = std::size_t{32} << 20;
    /// A checkpoint begins when SQLite's write-ahead log has this size in bytes, or has outgrown both the file and 4 MiB.
    std::size_t log_bytes = std::size_t{64} << 20;
    const char* vfs = nullptr;  ///< the name of SQLite's file layer; null: that of the system

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        return log_bytes == 0 ? "log_bytes: expected more than 0" : nullptr;
    }
};

/// A `consensus::state_store` in a folder of its own.
///
/// Each page has a checksum, so a read returns what was stored or fails. A key and its value have less than 1 GB together.
/// Thread safety: none; one thread after another may use it.
class sqlite_state final : public consensus::state_store {
public:
    /// Opens a folder, or creates it in one that exists. Nobody else can open it meanwhile. Complexity: linear in SQLite's
    /// write-ahead log, and not in the state. Only a state of 0.2.0 is copied, once, to add the checksums.
    [[nodiscard]] static expected<sqlite_state, sqlite_error> open(
        const std::string& directory, const sqlite_state_options& options = {});

    /// The functions of `state_store`.
    [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
    void scan(std::string_view from, visitor visit) const override;

private:
    using changes = detail::state_changes;

    // The reader closes first, while the worker still locks the folder.
    struct parts {
        parts(const std::string& directory, const sqlite_state_options& o)
            : worker(directory, {.vfs = o.vfs,
                                 .write_cache_bytes = o.cache_bytes / 4,
                                 .read_cache_bytes = o.cache_bytes / 2,
                                 .log_bytes = o.log_bytes}),
              most_recent_bytes(
                  std::max(std::min(o.cache_bytes / 4, o.log_bytes), std::size_t{1})) {}

        detail::state_worker worker;
        std::unique_ptr<detail::state_rows> reader;
        // A read looks into `recent`, then into `in_flight`, and then into the file, which may have that batch or not.
        changes recent;
        std::shared_ptr<const changes> in_flight;
        std::size_t most_recent_bytes;  // Then writes wait.
        bool has_uncommitted = false;
        bool wants_checkpoint = false;
        bool is_replacing = false;
    };

    explicit sqlite_state(std::unique_ptr<parts> opened) : parts_(std::move(opened)) {}

    bool is_reader_ok() const {
        if (!failure().empty()) fail(failure());  // Each refused read counts.
        if (const auto& error = parts_->reader->error()) fail(to_string(*error));
        return failure().empty();
    }
    void write_batch_if_due();

    void write(std::string_view key, std::optional<std::string_view> value) override {
        if (failure().empty()) parts_->recent.write(key, value);
        parts_->has_uncommitted = true;
    }
    void read_ahead(std::string_view key, std::size_t bytes) override {
        parts_->worker.prefetcher().read(key, bytes);
    }
    void erase_all() override {
        parts_->recent.erase_all();
        parts_->has_uncommitted = true;
    }
    void commit(std::uint64_t index, std::span<const std::byte> header) override;
    [[nodiscard]] std::vector<std::byte> header() const override;
    void begin_checkpoint() override {
        parts_->wants_checkpoint = true;
        write_batch_if_due();
    }
    void add_to_copy(std::vector<consensus::row_change> rows) override {
        parts_->worker.add_to_copy(std::move(rows));
    }
    void finish_copy(std::uint64_t index, std::vector<std::byte> header) override {
        parts_->is_replacing = true;
        parts_->worker.finish_copy(index, coterie::detail::blob_string(header));
    }
    void drop_copy() override { parts_->worker.drop_copy(); }
    consensus::store_progress poll() override;

    std::unique_ptr<parts> parts_;
};

// --- details ---------------------------------------------------------------------------------------

inline expected<sqlite_state, sqlite_error> sqlite_state::open(
    const std::string& directory, const sqlite_state_options& options) {
    if (const char* const bad = options.find_bad())
        return unexpected(sqlite_error{sqlite_errc::bad_option, directory, bad});
    auto opened = std::make_unique<parts>(directory, options);
    auto report = opened->worker.poll();
    if (!report.has_value()) return unexpected(std::move(report.error()));
    opened->reader = std::move(report->reader);
    return sqlite_state(std::move(opened));
}

inline std::optional<std::string> sqlite_state::get(std::string_view key) const {
    if (!is_reader_ok()) return std::nullopt;
    const parts& p = *parts_;
    const auto in_file = [&] {
        std::optional<std::string> value = p.reader->get(key);
        is_reader_ok();
        return value;
    };
    return p.recent.get(key,
                        [&] { return p.in_flight ? p.in_flight->get(key, in_file) : in_file(); });
}

inline void sqlite_state::scan(std::string_view from, visitor visit) const {
    if (!is_reader_ok()) return;
    const parts& p = *parts_;
    const auto in_file = [&](const auto& visit_row) {
        p.reader->scan(from, visit_row);
        return is_reader_ok();
    };
    const auto before_recent = [&](const auto& visit_row) {
        return p.in_flight ? p.in_flight->scan(from, visit_row, in_file) : in_file(visit_row);
    };
    (void)p.recent.scan(
        from, [&](std::string_view key, std::string_view value) { return visit(key, value); },
        before_recent);
}

inline std::vector<std::byte> sqlite_state::header() const {
    const parts& p = *parts_;
    std::optional<std::string> found = p.recent.header;
    if (!found) found = p.in_flight ? p.in_flight->header : p.reader->header();
    if (!is_reader_ok() || !found) return {};
    const auto bytes = std::as_bytes(std::span(*found));
    return {bytes.begin(), bytes.end()};
}

inline void sqlite_state::commit(std::uint64_t index, std::span<const std::byte> header) {
    parts_->recent.header = coterie::detail::blob_string(header);
    parts_->recent.index = index;
    parts_->has_uncommitted = false;
    write_batch_if_due();
}

// A batch ends with a commit. After a failed read it may hold wrong rows, and after `finish_copy` it would be written
// into the new state.
inline void sqlite_state::write_batch_if_due() {
    parts& p = *parts_;
    if (p.in_flight || p.has_uncommitted || p.is_replacing || !failure().empty()) return;
    // Each batch costs a sync and empties the reader's cache. The rest of the limit takes the writes meanwhile.
    const bool is_due = p.wants_checkpoint || p.recent.bytes >= p.most_recent_bytes / 4;
    if (is_due && p.recent.header) {
        p.in_flight = std::make_shared<const changes>(std::exchange(p.recent, {}));
        p.worker.write(p.in_flight);
    }
    if (std::exchange(p.wants_checkpoint, false)) p.worker.checkpoint();
}

inline consensus::store_progress sqlite_state::poll() {
    parts& p = *parts_;
    auto report = p.worker.poll();
    if (!report.has_value()) {
        fail(to_string(report.error()));
        return {.is_writable = false};
    }
    if (p.in_flight && !report->is_writing) p.worker.discard(std::exchange(p.in_flight, nullptr));
    if (report->reader) {
        p.worker.remove_old_state(std::exchange(p.reader, std::move(report->reader)));
        p.recent = {};
        p.has_uncommitted = false;
        p.wants_checkpoint = false;
        p.is_replacing = false;
    }
    write_batch_if_due();
    const bool needs_commit = p.wants_checkpoint && !p.in_flight;
    consensus::store_progress progress = report->progress;
    progress.is_busy = progress.is_busy || p.in_flight != nullptr;
    progress.is_writable = !needs_commit && p.recent.bytes < p.most_recent_bytes;
    return progress;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
