// SPDX-License-Identifier: BSL-1.0
#pragma once

// A backup (consensus/backup.hpp) as a file: a writer that never harms an older file, and a reader for consensus/restore.hpp.
//
//   adapt::posix_files files;
//   consensus::backup_file file(files, "backups/monday", node.boot());
//   ... file.write(part.bytes) for each part, and then file.commit()
//
// These calls wait for the disk. adapt/asio_backup.hpp makes them on another thread than the node's.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/backup_error.hpp>  // IWYU pragma: export
#include <coterie/core/callback.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// Returns the next bytes of a backup, or none at its end. They stay valid until the next call.
using backup_source = callback<expected<std::span<const std::byte>, backup_error>()>;

namespace detail {
[[nodiscard]] inline unexpected<backup_error> backup_file_error(const std::string& path,
                                                                file_errc why) {
    return unexpected(backup_error{backup_errc::storage, path + ": " + describe(why)});
}
}  // namespace detail

/// Returns a source that reads a file, or `size` bytes of it from `offset` on. `files` must outlive it.
template <file_system Files>
[[nodiscard]] backup_source read_backup_file(Files& files, std::string path,
                                             std::uint64_t offset = 0,
                                             std::uint64_t size = ~std::uint64_t{0}) {
    constexpr std::size_t buffer_bytes = std::size_t{256} << 10;
    return [&files, path = std::move(path), offset, size,
            buffer = std::vector<std::byte>(
                buffer_bytes)]() mutable -> expected<std::span<const std::byte>, backup_error> {
        if (size < buffer.size()) buffer.resize(static_cast<std::size_t>(size));
        const auto count = files.read(path, offset, buffer);
        if (!count.has_value()) return detail::backup_file_error(path, count.error());
        offset += *count;
        size -= *count;
        return std::span<const std::byte>(buffer).first(*count);
    };
}

/// Writes a temporary file, which replaces the file at a path only by `commit`. Otherwise the destructor removes it.
///
/// After one error, all later calls return that error. Thread safety: that of `Files`.
template <file_system Files>
class backup_file {
public:
    /// `files` must outlive it. `unique` is a number that no other writer of this path has, such as `host::boot()`.
    backup_file(Files& files, std::string path, std::uint64_t unique)
        : files_(&files),
          path_(std::move(path)),
          temporary_(path_ + '.' + std::to_string(unique) + ".part") {
        (void)files_->remove(temporary_);  // A writer that crashed may have had the number.
    }
    backup_file(const backup_file&) = delete;
    backup_file& operator=(const backup_file&) = delete;
    ~backup_file() { (void)files_->remove(temporary_); }

    /// Returns the path of the bytes until `commit`, for `check_backup`.
    [[nodiscard]] const std::string& temporary_path() const noexcept { return temporary_; }

    /// Appends bytes. Errors: storage.
    [[nodiscard]] expected<void, backup_error> write(std::span<const std::byte> bytes) {
        if (state_.has_value()) note(files_->append(temporary_, bytes));
        unsynced_ += bytes.size();
        if (state_.has_value() && unsynced_ >= sync_bytes) {
            note(files_->sync(temporary_));
            unsynced_ = 0;
        }
        return state_;
    }
    /// Makes the bytes durable, and gives them the path. Call it once, after the last part. Errors: storage.
    [[nodiscard]] expected<void, backup_error> commit() {
        const std::size_t slash = path_.rfind('/');
        const std::string directory =
            slash == std::string::npos ? "." : path_.substr(0, slash == 0 ? 1 : slash);
        if (state_.has_value()) note(files_->sync(temporary_));
        if (state_.has_value()) note(files_->rename(temporary_, path_));
        if (state_.has_value()) note(files_->sync_directory(directory));
        return state_;
    }

private:
    // One sync of a huge file would hold up the log of a node on the same disk.
    static constexpr std::size_t sync_bytes = std::size_t{16} << 20;

    void note(const expected<void, file_errc>& done) {
        if (!done.has_value()) state_ = detail::backup_file_error(path_, done.error());
    }

    Files* files_;
    std::string path_;
    std::string temporary_;
    std::size_t unsynced_ = 0;
    expected<void, backup_error> state_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
