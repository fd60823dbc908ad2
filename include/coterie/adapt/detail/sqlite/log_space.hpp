// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reserves disk space for commits that must not fail later.
//
// A commit in WAL mode only appends frames to the write-ahead log. So it needs no new space if the log's file already
// extends beyond those frames. SQLite ignores the zeros that are there, because they are no valid frame. A file system
// that copies on write needs new space anyway.
//
// Source: "WAL File Format" in "Database File Format", sqlite.org.

#include <sqlite3.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coterie/adapt/detail/sqlite/file.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Extends the write-ahead log of a file. Requires: the connection has read.
class log_space {
public:
    /// Makes sure that later commits can write so many bytes. Returns: SQLite's code. Requires: no transaction.
    int reserve(sqlite_file& file, std::int64_t bytes) {
        if (const auto end = file.log_end(); end && *end + bytes <= size_) return SQLITE_OK;
        if (extend(file, bytes) == SQLITE_OK) return SQLITE_OK;
        file.checkpoint(SQLITE_CHECKPOINT_PASSIVE);
        return extend(file, bytes);
    }

private:
    static constexpr int chunk_bytes = 64 << 10;

    int extend(const sqlite_file& file, std::int64_t bytes) {
        sqlite3_file* const log = file.log();
        if (log == nullptr) return SQLITE_IOERR;
        errno = 0;  // The caller may read it.
        int result = log->pMethods->xFileSize(log, &size_);
        if (result != SQLITE_OK) return result;
        // Before the first commit, the frames of an earlier process may fill the whole file.
        if (!first_size_) first_size_ = size_;
        const std::int64_t end = file.log_end().value_or(*first_size_);
        while (result == SQLITE_OK && size_ < end + bytes) {
            result = log->pMethods->xWrite(log, zeros_.data(), chunk_bytes, size_);
            if (result == SQLITE_OK) size_ += chunk_bytes;
        }
        return result;
    }

    std::optional<std::int64_t> first_size_;
    sqlite3_int64 size_ = 0;  // The file has at least so many bytes.
    std::vector<std::byte> zeros_ = std::vector<std::byte>(chunk_bytes);
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
