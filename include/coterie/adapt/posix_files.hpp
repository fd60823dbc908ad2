// SPDX-License-Identifier: BSL-1.0
#pragma once

// Files of a POSIX system, for a record_log (core/record_log.hpp).
//
//   adapt::posix_files files;
//   auto log = record_log<adapt::posix_files>::open(files, "/var/lib/orders/log");
//
// A file stays open from its first write until it is synced, because only then its sync reports every failed write:
// Corbet, "PostgreSQL's fsync() surprise", LWN, 2018. Symbolic links in place of a file are refused.

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>  // rename
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/detail/posix/private_files.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The files of this machine, for a record_log. See core/file_system.hpp for the functions.
///
/// It locks a directory by flock(2) until it is destroyed. Another process, or another posix_files, gets in_use. So
/// does a process that opens the log while a child of fork() lives that has not started another program. File systems
/// without locks on directories, such as NFS, are refused. Thread safety: none; each thread needs its own.
///
/// New files get the mode 0640 and new directories 0750, less the umask. A directory that exists keeps its mode.
class posix_files {
public:
    /// The functions of a file_system.
    [[nodiscard]] expected<void, file_errc> take_directory(const std::string& directory);
    [[nodiscard]] expected<std::vector<file_entry>, file_errc> list(
        const std::string& directory) const;
    [[nodiscard]] expected<void, file_errc> append(const std::string& path,
                                                   std::span<const std::byte> data);
    [[nodiscard]] expected<std::size_t, file_errc> read(const std::string& path,
                                                        std::uint64_t offset,
                                                        std::span<std::byte> into) const;
    [[nodiscard]] expected<void, file_errc> truncate(const std::string& path, std::uint64_t size);
    [[nodiscard]] expected<void, file_errc> remove(const std::string& path);
    [[nodiscard]] expected<void, file_errc> rename(const std::string& from, const std::string& to);
    [[nodiscard]] expected<void, file_errc> sync(const std::string& path);
    [[nodiscard]] expected<void, file_errc> sync_directory(const std::string& directory);
    /// Takes from other users all rights to a regular file, if this process may. It follows no link.
    static void close_to_others(const std::string& path) noexcept { detail::close_to_others(path); }

private:
    struct open_file {
        std::string path;
        detail::descriptor file;
        bool is_synced;
    };

    open_file* find(std::string_view path);
    expected<open_file*, file_errc> open(const std::string& path, int flags);

    std::vector<open_file> written_;
    std::vector<std::pair<std::string, detail::descriptor>> taken_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// What errno says.
[[nodiscard]] inline file_errc file_error() noexcept {
    switch (errno) {
        case ENOSPC:
        case EDQUOT:  // NOLINT(misc-include-cleaner): <cerrno> has it
        case EFBIG: return file_errc::no_space;
        case EMFILE:
        case ENFILE: return file_errc::too_many_open;
        case ENOENT:
        case ENOTDIR: return file_errc::not_found;
        case EACCES:
        case EPERM:
        case EROFS:
        case ELOOP: return file_errc::not_allowed;
        case EWOULDBLOCK: return file_errc::in_use;
        default: return file_errc::io_error;
    }
}

[[nodiscard]] inline expected<void, file_errc> done_or_error(bool done) noexcept {
    if (!done) return unexpected(file_error());
    return {};
}

/// Whether an error says that this process may not sync a directory, or that its file system is read-only and cannot.
[[nodiscard]] inline bool is_closed_to_writers(int error) noexcept {
    return error == EACCES || error == EPERM || error == EROFS || error == EINVAL;
}

/// The directory that a path is in.
[[nodiscard]] inline std::string parent_of(std::string_view path) {
    while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
    const std::size_t slash = path.rfind('/');
    if (slash == std::string_view::npos) return ".";
    return std::string(path.substr(0, slash + 1));
}

/// The files of an open directory; it is closed then.
struct directory_stream {
    DIR* stream;

    explicit directory_stream(const std::string& path) noexcept : stream(::opendir(path.c_str())) {}
    directory_stream(const directory_stream&) = delete;
    directory_stream& operator=(const directory_stream&) = delete;
    ~directory_stream() {
        if (stream != nullptr) ::closedir(stream);
    }
};

}  // namespace detail

inline expected<void, file_errc> posix_files::take_directory(const std::string& directory) {
    const auto is_it = [&](const auto& taken) { return taken.first == directory; };
    if (std::any_of(taken_.begin(), taken_.end(), is_it)) return {};
    const bool is_new = ::mkdir(directory.c_str(), detail::private_directory_mode) == 0;
    if (!is_new && errno != EEXIST) return unexpected(detail::file_error());
    // An earlier process may have made it and ended here, so the name of an old one is synced too.
    const detail::descriptor parent(detail::parent_of(directory), O_RDONLY | O_DIRECTORY);
    const bool is_kept = parent.is_open() && parent.sync();
    if (!is_kept && (is_new || !detail::is_closed_to_writers(errno)))
        return unexpected(detail::file_error());
    detail::descriptor opened(directory, O_RDONLY | O_DIRECTORY);
    if (!opened.is_open() || ::flock(opened.get(), LOCK_EX | LOCK_NB) != 0)
        return unexpected(detail::file_error());
    taken_.emplace_back(directory, std::move(opened));
    return {};
}

inline expected<std::vector<file_entry>, file_errc> posix_files::list(
    const std::string& directory) const {
    const detail::directory_stream all(directory);
    if (all.stream == nullptr) return unexpected(detail::file_error());
    std::vector<file_entry> found;
    for (;;) {
        errno = 0;
        const dirent* const entry = ::readdir(all.stream);
        if (entry == nullptr) break;
        struct stat status = {};
        if (::fstatat(::dirfd(all.stream), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            return unexpected(detail::file_error());
        if (S_ISREG(status.st_mode))
            found.push_back({entry->d_name, static_cast<std::uint64_t>(status.st_size)});
    }
    if (errno != 0) return unexpected(detail::file_error());
    return found;
}

inline posix_files::open_file* posix_files::find(std::string_view path) {
    const auto found = std::find_if(written_.begin(), written_.end(),
                                    [path](const open_file& f) { return f.path == path; });
    return found == written_.end() ? nullptr : &*found;
}

// The file, open for writing.
inline expected<posix_files::open_file*, file_errc> posix_files::open(const std::string& path,
                                                                      int flags) {
    if (open_file* const found = find(path)) return found;
    std::erase_if(written_, [](const open_file& f) { return f.is_synced; });
    detail::descriptor opened(path, O_WRONLY | O_APPEND | O_NOFOLLOW | flags);
    if (!opened.is_open()) return unexpected(detail::file_error());
    return &written_.emplace_back(path, std::move(opened), true);
}

inline expected<void, file_errc> posix_files::append(const std::string& path,
                                                     std::span<const std::byte> data) {
    const auto found = open(path, O_CREAT);
    if (!found.has_value()) return unexpected(found.error());
    (*found)->is_synced = false;
    return detail::done_or_error((*found)->file.write_all(data));
}

inline expected<std::size_t, file_errc> posix_files::read(const std::string& path,
                                                          std::uint64_t offset,
                                                          std::span<std::byte> into) const {
    const detail::descriptor file(path, O_RDONLY | O_NOFOLLOW);
    if (!file.is_open()) return unexpected(detail::file_error());
    const auto size = file.read(offset, into);
    if (!size.has_value()) return unexpected(detail::file_error());
    return *size;
}

inline expected<void, file_errc> posix_files::truncate(const std::string& path,
                                                       std::uint64_t size) {
    const auto found = open(path, 0);
    if (!found.has_value()) return unexpected(found.error());
    (*found)->is_synced = false;
    return detail::done_or_error((*found)->file.truncate(size));
}

inline expected<void, file_errc> posix_files::remove(const std::string& path) {
    std::erase_if(written_, [&](const open_file& f) { return f.path == path; });
    return detail::done_or_error(::unlink(path.c_str()) == 0);
}

inline expected<void, file_errc> posix_files::rename(const std::string& from,
                                                     const std::string& to) {
    if (::rename(from.c_str(), to.c_str()) != 0) return unexpected(detail::file_error());
    std::erase_if(written_, [&](const open_file& f) { return f.path == to; });
    if (open_file* const renamed = find(from)) renamed->path = to;
    return {};
}

inline expected<void, file_errc> posix_files::sync(const std::string& path) {
    const auto found = open(path, 0);
    if (!found.has_value()) return unexpected(found.error());
    if (!(*found)->file.sync_data()) return unexpected(detail::file_error());
    (*found)->is_synced = true;
    return {};
}

inline expected<void, file_errc> posix_files::sync_directory(const std::string& directory) {
    const detail::descriptor opened(directory, O_RDONLY | O_DIRECTORY);
    if (!opened.is_open()) return unexpected(detail::file_error());
    return detail::done_or_error(opened.sync());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
