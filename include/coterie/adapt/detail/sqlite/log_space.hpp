// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reserves disk space for commits that must not fail later.
//
// A commit in WAL mode only appends frames to the write-ahead log. So it needs no new space if the log's file already
// extends beyond those frames. SQLite ignores the zeros that are there, because they are no valid frame. A file system
// that copies on write needs new space anyway.
//
// Source: "WAL File Format" in "Database File Format", and sqlite3_wal_hook, sqlite.org.

#include <sqlite3.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline v0::adapt::detail {

/// Knows where the write-ahead log of a connection ends, and extends its file. Requires: the connection has read.
class log_space {
public:
    /// A checkpoint follows the commit that takes the log beyond `checkpoint_bytes`.
    log_space(sqlite3* db, std::int64_t page_bytes, std::int64_t checkpoint_bytes) noexcept
        : db_(db),
          frame_bytes_(page_bytes + frame_header_bytes),
          checkpoint_bytes_(checkpoint_bytes) {
        // This replaces SQLite's automatic checkpoints, which use the same hook.
        ::sqlite3_wal_hook(db_, on_commit, this);
        // Some builds of SQLite shrink the log after a checkpoint.
        ::sqlite3_exec(db_, "PRAGMA journal_size_limit = -1", nullptr, nullptr, nullptr);
    }
    log_space(const log_space&) = delete;
    log_space& operator=(const log_space&) = delete;
    ~log_space() { ::sqlite3_wal_hook(db_, nullptr, nullptr); }

    /// Makes sure that later commits can write so many bytes. Returns: SQLite's code. Requires: no transaction.
    int reserve(std::int64_t bytes) {
        if (end_ && *end_ + bytes <= size_) return SQLITE_OK;
        if (extend(bytes) == SQLITE_OK) return SQLITE_OK;
        checkpoint();
        return extend(bytes);
    }

private:
    static constexpr std::int64_t log_header_bytes = 32;
    static constexpr std::int64_t frame_header_bytes = 24;
    static constexpr int chunk_bytes = 64 << 10;

    static int on_commit(void* self, sqlite3* /*db*/, const char* /*name*/, int frames) {
        log_space& space = *static_cast<log_space*>(self);
        space.end_ = log_header_bytes + frames * space.frame_bytes_;
        if (*space.end_ > space.checkpoint_bytes_) space.checkpoint();
        return SQLITE_OK;
    }

    /// After a complete checkpoint, the next commit starts at the front of the log. A failed one loses nothing.
    void checkpoint() noexcept {
        int frames = 0;
        int copied = 0;
        const int result =
            ::sqlite3_wal_checkpoint_v2(db_, nullptr, SQLITE_CHECKPOINT_PASSIVE, &frames, &copied);
        if (result == SQLITE_OK && copied == frames) end_ = log_header_bytes;
    }

    int extend(std::int64_t bytes) {
        sqlite3_file* log = nullptr;
        ::sqlite3_file_control(db_, "main", SQLITE_FCNTL_JOURNAL_POINTER, static_cast<void*>(&log));
        if (log == nullptr || log->pMethods == nullptr) return SQLITE_IOERR;
        errno = 0;  // The caller may read it.
        int result = log->pMethods->xFileSize(log, &size_);
        // Before the first commit, the frames of an earlier process may fill the whole file.
        if (result == SQLITE_OK && !end_) end_ = size_;
        while (result == SQLITE_OK && size_ < *end_ + bytes) {
            result = log->pMethods->xWrite(log, zeros_.data(), chunk_bytes, size_);
            if (result == SQLITE_OK) size_ += chunk_bytes;
        }
        return result;
    }

    sqlite3* db_;
    std::int64_t frame_bytes_;
    std::int64_t checkpoint_bytes_;
    std::optional<std::int64_t> end_;  // of the last frame
    sqlite3_int64 size_ = 0;           // The file has at least so many bytes.
    std::vector<std::byte> zeros_ = std::vector<std::byte>(chunk_bytes);
};

}  // namespace coterie::inline v0::adapt::detail
