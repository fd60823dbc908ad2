// SPDX-License-Identifier: BSL-1.0
#pragma once

// Who may use the files with users' data: their owner, and for reading their group, such as a backup job. The umask can
// take more away.

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <string>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

inline constexpr mode_t private_file_mode = 0640;
inline constexpr mode_t private_directory_mode = 0750;

/// Takes from other users all rights to a regular file, and follows no link. A failure is ignored, because a file of
/// another owner or on a read-only disk must still open.
///
/// It opens no descriptor, whose closing would end this process's locks of fcntl on the file.
inline void close_to_others(const std::string& path) noexcept {
    struct stat found = {};
    if (::lstat(path.c_str(), &found) != 0 || !S_ISREG(found.st_mode)) return;
    if ((found.st_mode & S_IRWXO) == 0) return;
    const auto mode = static_cast<mode_t>(found.st_mode & 07770);
    if (::fchmodat(AT_FDCWD, path.c_str(), mode, AT_SYMLINK_NOFOLLOW) == 0) return;
    // Some C libraries lack the flag, or need /proc for it.
    if (errno == ENOTSUP) ::fchmodat(AT_FDCWD, path.c_str(), mode, 0);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
