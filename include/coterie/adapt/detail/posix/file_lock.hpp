// SPDX-License-Identifier: BSL-1.0
#pragma once

// The lock of a file that its holders may remove or replace.

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/high_water_mark.hpp>

namespace coterie::COTERIE_DETAIL_SHARED_ABI::adapt::detail {

/// Tells a file from all others, for as long as it is open.
struct file_identity {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;

    friend bool operator==(const file_identity&, const file_identity&) = default;
};

}  // namespace coterie::COTERIE_DETAIL_SHARED_ABI::adapt::detail

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

using coterie::detail::lock_outcome;
using v0::adapt::detail::file_identity;

inline file_identity identity_in(const struct stat& status) noexcept {
    return {.device = static_cast<std::uint64_t>(status.st_dev), .inode = status.st_ino};
}

/// Returns the identity of an open file, or nothing with the reason in errno.
inline std::optional<file_identity> identity_of(int file) noexcept {
    struct stat status = {};
    if (::fstat(file, &status) != 0) return std::nullopt;
    return identity_in(status);
}

/// Does the same for a name in a directory. A link is not followed.
inline std::optional<file_identity> identity_of(int directory, const std::string& name) noexcept {
    struct stat status = {};
    if (::fstatat(directory, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0) return std::nullopt;
    return identity_in(status);
}

/// ENOLCK is no such error. NFS gives it while its lock server is down, and the lock may be held then.
inline bool means_no_locks(int error) noexcept {
    // NOLINTNEXTLINE(misc-redundant-expression): The last two differ on macOS.
    return error == ENOSYS || error == ENOTSUP || error == EOPNOTSUPP;
}

/// Tries once to lock a file that was opened as `name` in `directory`. It holds the lock until the file is closed.
/// A file system without locks grants each one.
inline lock_outcome try_lock(int file, int directory, const std::string& name) noexcept {
    if (uninterrupted([&] { return ::flock(file, LOCK_EX | LOCK_NB); }) != 0) {
        // Linux reports a held lock on an SMB share as EACCES.
        if (errno == EWOULDBLOCK || errno == EACCES) return lock_outcome::in_use;
        if (!means_no_locks(errno)) return lock_outcome::failed;
    }
    const auto opened = identity_of(file);
    if (!opened.has_value()) return lock_outcome::failed;
    const auto named = identity_of(directory, name);
    if (!named.has_value() && errno != ENOENT) return lock_outcome::failed;
    // The previous holder may have removed or renamed the file since it was opened here.
    return named == opened ? lock_outcome::held : lock_outcome::in_use;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
