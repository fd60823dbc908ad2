// SPDX-License-Identifier: BSL-1.0
#pragma once

// An open file or directory of a POSIX system. For the headers of adapt/ that have files.

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include <coterie/adapt/detail/posix/private_files.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Calls again what a signal has interrupted.
template <class Call>
auto uninterrupted(Call call) noexcept {
    auto result = call();
    while (result < 0 && errno == EINTR) result = call();
    return result;
}

/// An open file or directory, or none. What fails leaves its reason in errno.
class descriptor {
public:
    explicit descriptor(int fd) noexcept : fd_(fd) {}
    /// Opens a path, so that a program that is started later does not inherit it. `mode` is that of a new file.
    descriptor(const std::string& path, int flags, mode_t mode = private_file_mode) noexcept
        : fd_(uninterrupted([&] { return ::open(path.c_str(), flags | O_CLOEXEC, mode); })) {}
    descriptor(descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    descriptor& operator=(descriptor&& other) noexcept {
        std::swap(fd_, other.fd_);
        return *this;
    }
    ~descriptor() {
        if (fd_ >= 0) ::close(fd_);
    }

    [[nodiscard]] bool is_open() const noexcept { return fd_ >= 0; }
    [[nodiscard]] int get() const noexcept { return fd_; }

    [[nodiscard]] bool is_regular() const noexcept {
        struct stat found = {};
        return ::fstat(fd_, &found) == 0 && S_ISREG(found.st_mode);
    }

    /// Reads from an offset on until `into` is full or the file ends. Returns: how many bytes, or nothing where it
    /// failed.
    [[nodiscard]] std::optional<std::size_t> read(std::uint64_t offset,
                                                  std::span<std::byte> into) const noexcept {
        std::size_t size = 0;
        while (size < into.size()) {
            const auto rest = into.subspan(size);
            const auto got = uninterrupted([&] {
                return ::pread(fd_, rest.data(), rest.size(), static_cast<off_t>(offset + size));
            });
            if (got < 0) return {};
            if (got == 0) break;
            size += static_cast<std::size_t>(got);
        }
        return size;
    }

    /// Returns: whether all was written.
    [[nodiscard]] bool write_all(std::span<const std::byte> data) const noexcept {
        while (!data.empty()) {
            const auto put = uninterrupted([&] { return ::write(fd_, data.data(), data.size()); });
            if (put <= 0) return false;
            data = data.subspan(static_cast<std::size_t>(put));
        }
        return true;
    }

    /// Cuts it. Returns: whether it has that size.
    [[nodiscard]] bool truncate(std::uint64_t size) const noexcept {
        return uninterrupted([&] { return ::ftruncate(fd_, static_cast<off_t>(size)); }) == 0;
    }

    /// Returns when all of it is durable; of a directory, the names in it. What is interrupted has failed: nobody knows
    /// what it did.
    [[nodiscard]] bool sync() const noexcept {
#ifdef F_FULLFSYNC
        // On macOS fsync leaves the data in the drive's cache. It is all that a network file system has.
        if (::fcntl(fd_, F_FULLFSYNC) == 0) return true;
        if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return false;
#endif
        return ::fsync(fd_) == 0;
    }

    /// Returns when what a reader of the file gets is durable, with its size but without its times. Not for
    /// directories.
    [[nodiscard]] bool sync_data() const noexcept {
#if COTERIE_DETAIL_LINUX
        return ::fdatasync(fd_) == 0;
#else
        return sync();
#endif
    }

private:
    int fd_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
