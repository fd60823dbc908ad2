// SPDX-License-Identifier: BSL-1.0
#pragma once

// The functions that stable storage needs of files (core/record_log.hpp). adapt/posix_files.hpp has them for POSIX,
// and sim/disk.hpp for a simulated world.
//
// Readers see written bytes at once. After a power failure they are there only if they were synced: the content of a
// file by `sync`, its name by `sync_directory`. Each write, new name, rename and removal before that may have happened
// or not, in any order.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The reasons why an operation on files failed.
enum class file_errc : std::uint8_t {
    /// The disk is full. A part of a write may be there. To do: free some space.
    no_space,
    /// The process or the system has no file descriptor left. Nothing was done. To do: raise the limit
    /// (`ulimit -n`), or close files.
    too_many_open,
    /// The file or directory does not exist. To do: check the path.
    not_found,
    /// The system refuses it: missing permission or a read-only disk. To do: check owner and permissions.
    not_allowed,
    /// Another process has the directory. To do: end it, or use another directory.
    in_use,
    /// The disk failed. The result of a write or sync is unknown. To do: reopen the file, and check the
    /// disk.
    io_error,
};

[[nodiscard]] constexpr const char* describe(file_errc code) noexcept {
    switch (code) {
        case file_errc::no_space: return "the disk is full";
        case file_errc::too_many_open: return "too many files are open";
        case file_errc::not_found: return "there is no such file";
        case file_errc::not_allowed: return "permission denied";
        case file_errc::in_use: return "another process uses the directory";
        case file_errc::io_error: return "the disk failed";
    }
    return "unknown file error";
}

/// A file in a directory, with its size.
struct file_entry {
    std::string name;    ///< without the directory
    std::uint64_t size;  ///< in bytes

    friend bool operator==(const file_entry&, const file_entry&) = default;
};

/// The functions that a record log needs of files. A path is a directory, a slash and a name.
///
/// - `take_directory(directory)` creates it if needed, and keeps other processes out while `files` lives.
/// - `list(directory)` returns its files, in any order.
/// - `append(path, bytes)` adds the bytes to the end of a file, and creates the file if needed. After an error some of
///   them may be there.
/// - `read(path, offset, into)` fills `into` up to the end of the file. Returns: the number of bytes.
/// - `truncate(path, size)` cuts a file at its end.
/// - `rename(from, to)` replaces a file that has the new name.
/// - `sync(path)` returns when the content of a file is durable. After an error a second sync may succeed although
///   writes are lost: Rebello et al., "Can applications recover from fsync failures?", ATC 2020.
/// - `sync_directory(directory)` returns when its names are durable.
/// - `close_to_others(path)` is optional, and takes from other users their rights to a file. A log that opens calls it
///   for each of its files.
template <class F>
concept file_system = requires(F& files, const std::string& path, std::uint64_t number,
                               std::span<const std::byte> data, std::span<std::byte> into) {
    { files.take_directory(path) } -> std::same_as<expected<void, file_errc>>;
    { files.list(path) } -> std::same_as<expected<std::vector<file_entry>, file_errc>>;
    { files.append(path, data) } -> std::same_as<expected<void, file_errc>>;
    { files.read(path, number, into) } -> std::same_as<expected<std::size_t, file_errc>>;
    { files.truncate(path, number) } -> std::same_as<expected<void, file_errc>>;
    { files.remove(path) } -> std::same_as<expected<void, file_errc>>;
    { files.rename(path, path) } -> std::same_as<expected<void, file_errc>>;
    { files.sync(path) } -> std::same_as<expected<void, file_errc>>;
    { files.sync_directory(path) } -> std::same_as<expected<void, file_errc>>;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
