// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rows of a replicated state machine in SQLite, for a state that is larger than memory. See
// consensus/stored_machine.hpp.
//
//   auto rows = adapt::sqlite_state::open("data/names.state");
//   if (!rows.has_value()) return fail(to_string(rows.error()));
//   node.add("names", consensus::replicated<names>(identity, {}, names{*std::move(rows)}));
//
// Reads and writes run on the caller's thread, through a cache. One thread of the store does all syncs, and writes the
// rows that arrive from a leader. Another one reads ahead. Link with SQLite (coterie::sqlite).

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

#include <coterie/adapt/detail/sqlite/state_worker.hpp>
#include <coterie/adapt/sqlite_rows.hpp>         // IWYU pragma: export
#include <coterie/consensus/state_store.hpp>     // IWYU pragma: export
#include <coterie/consensus/stored_machine.hpp>  // IWYU pragma: export
#include <coterie/core/text.hpp>

namespace coterie::inline v0::adapt {

/// Options of `sqlite_state`.
struct sqlite_state_options {
    std::size_t cache_bytes = std::size_t{32} << 20;  ///< bytes of the file that are kept in memory
    /// A checkpoint begins when SQLite's write-ahead log has this size in bytes. At four times as much, writes wait for it.
    std::size_t log_bytes = std::size_t{64} << 20;
    const char* vfs = nullptr;  ///< the name of SQLite's file layer; null: that of the system

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        return log_bytes == 0 ? "log_bytes: expected more than 0" : nullptr;
    }
};

/// A `consensus::state_store` in a folder of its own.
///
/// Each row has a checksum, which is verified when the row is read. A key and its value have less than 1 GB together.
/// Thread safety: none; one thread after another may use it.
class sqlite_state final : public consensus::state_store {
public:
    /// Opens a folder, or creates it in one that exists. Nobody else can open it meanwhile. Complexity: linear in SQLite's
    /// write-ahead log, and not in the state.
    static std::expected<sqlite_state, sqlite_error> open(const std::string& directory,
                                                          const sqlite_state_options& options = {});

    /// The functions of `state_store`.
    [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
        std::optional<std::string> value = parts_->writer->get(key);
        adopt_error();
        return value;
    }
    void scan(std::string_view from, visitor visit) const override {
        parts_->writer->scan(from, visit);
        adopt_error();
    }

private:
    // The writer's connection closes first, while the worker still locks the folder.
    struct parts {
        parts(const std::string& directory, const sqlite_state_options& o)
            : worker(directory, o.cache_bytes, o.vfs), log_bytes(o.log_bytes) {}

        detail::sqlite_state_worker worker;
        detail::sqlite_state_worker::file writer;
        std::size_t log_bytes;
        std::uint64_t committed = 0;
    };

    explicit sqlite_state(std::unique_ptr<parts> opened) : parts_(std::move(opened)) {}

    static std::string text_of(std::span<const std::byte> bytes) {
        return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
    }
    void adopt_error() const {
        if (const auto& error = parts_->writer->error()) fail(to_string(*error));
    }

    void write(std::string_view key, std::optional<std::string_view> value) override {
        parts_->writer->write(key, value);
        adopt_error();
    }
    void read_ahead(std::string_view key, std::size_t bytes) override {
        parts_->worker.reader().read(key, bytes);
    }
    void erase_all() override {
        parts_->writer->erase_all();
        adopt_error();
    }
    void commit(std::uint64_t index, std::span<const std::byte> header) override;
    [[nodiscard]] std::vector<std::byte> header() const override;
    void begin_checkpoint() override { parts_->worker.checkpoint(); }
    void add_to_copy(std::vector<consensus::row_change> changes) override {
        parts_->worker.add_to_copy(std::move(changes));
    }
    void finish_copy(std::uint64_t index, std::vector<std::byte> header) override {
        parts_->worker.finish_copy(index, text_of(header));
    }
    void drop_copy() override { parts_->worker.drop_copy(); }
    consensus::store_progress poll() override;

    std::unique_ptr<parts> parts_;
};

// --- details ---------------------------------------------------------------------------------------

inline std::expected<sqlite_state, sqlite_error> sqlite_state::open(
    const std::string& directory, const sqlite_state_options& options) {
    if (const char* const bad = options.find_bad())
        return std::unexpected(sqlite_error{sqlite_errc::bad_option, directory, bad});
    auto opened = std::make_unique<parts>(directory, options);
    auto writer = opened->worker.open();
    if (!writer.has_value()) return std::unexpected(std::move(writer.error()));
    opened->writer = *std::move(writer);
    return sqlite_state(std::move(opened));
}

inline void sqlite_state::commit(std::uint64_t index, std::span<const std::byte> header) {
    parts_->writer->set_header(text_of(header));
    parts_->writer->commit();
    adopt_error();
    if (!failure().empty()) return;
    parts_->committed = index;
    if (parts_->writer->log_bytes() >= parts_->log_bytes) begin_checkpoint();
}

inline std::vector<std::byte> sqlite_state::header() const {
    const std::string found = parts_->writer->header().value_or("");
    adopt_error();
    const auto bytes = std::as_bytes(std::span(found));
    return {bytes.begin(), bytes.end()};
}

inline consensus::store_progress sqlite_state::poll() {
    auto progress = parts_->worker.poll(parts_->writer, parts_->committed);
    if (!progress.has_value()) {
        fail(to_string(progress.error()));
        return {.is_writable = false};
    }
    // A writer that is faster than the disk would let the log grow without bound.
    if (progress->durable < parts_->committed &&
        parts_->writer->log_bytes() / 4 >= parts_->log_bytes)
        progress->is_writable = false;
    return *progress;
}

}  // namespace coterie::inline v0::adapt
