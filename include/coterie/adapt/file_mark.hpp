// SPDX-License-Identifier: BSL-1.0
#pragma once

// A high-water mark in a file. With it, a generator does not repeat ids if it is restarted after the clock was set
// back.
//
//   adapt::file_mark::create("/var/lib/orders/worker-3.mark");   // once, when the worker is set up
//
//   id::snowflake_generator ids(id::layouts::discord{}, id::static_lease(3),
//                               adapt::file_mark("/var/lib/orders/worker-3.mark"));
//
// If the mark is missing, that is an error, and there are no ids. Otherwise a volume that is not mounted yet would look
// like a worker that has never made any. So only `create` makes a file, and `store` replaces one.
//
// A Snowflake generator also locks a file beside the mark, such as worker-3.mark.1234.lock. So a second process with
// the same layout and worker id makes no ids until the first has ended.
//
// The mark is one line: the milliseconds since 1970, with a checksum. A new mark is written beside it, synced
// and renamed over it, so that a crash leaves the old one or the new one. For POSIX systems.

#include <fcntl.h>
#include <stdio.h>  // renameat
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/detail/posix/file_lock.hpp>
#include <coterie/adapt/detail/posix/process_lock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/sleeper.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The format in which a `file_mark` writes. It reads both.
enum class mark_format : std::uint8_t {
    plain,        ///< the number alone, for scripts and all releases; a flipped bit can change it
    checksummed,  ///< the default, with a version and a CRC-32C; 0.2.0 and earlier releases refuse it
};

/// Keeps the high-water mark of one worker id in one file.
///
/// The path must name a regular file. A symbolic link in its place is refused; links among its directories are
/// followed. Generators that share a file never lower its mark, if the file system has locks.
///
/// Errors: load_failed if there is no such file, or it cannot be read, or it holds no mark; store_failed if the file is
/// gone, or the new one cannot be locked, written, synced or renamed; busy if another writer does not end in time.
/// Complexity: a store writes and syncs a file of one line and its directory, which takes milliseconds on most disks.
/// Thread safety: none.
class file_mark {
public:
    /// Names a file that exists. Does not open it yet. The file gets this format at the next `store`.
    explicit file_mark(std::string path, mark_format format = mark_format::checksummed)
        : path_(std::move(path)), format_(format) {}

    /// Creates the file of a new worker id, and returns when it is on disk. `load` then returns the minimum.
    ///
    /// Errors: exists if there is something of that name; store_failed if it cannot be written or synced.
    [[nodiscard]] static expected<file_mark, mark_errc> create(
        std::string path, mark_format format = mark_format::checksummed);

    /// Returns the stored mark, or the minimum if nothing was stored since `create`.
    [[nodiscard]] expected<sys_milliseconds, mark_errc> load() const;

    /// Stores a mark. Returns when it is on disk. It waits up to ten seconds for another writer.
    [[nodiscard]] expected<void, mark_errc> store(sys_milliseconds t) const {
        return replace(t, false, longest_wait);
    }

    /// Stores a mark, but keeps a later one that another writer has stored. Generators call this function.
    ///
    /// Errors: store_failed also if the stored mark cannot be read.
    [[nodiscard]] expected<void, mark_errc> store_at_least(
        sys_milliseconds t, std::chrono::nanoseconds max_wait = longest_wait) const {
        return replace(t, true, max_wait);
    }

    /// Returns the path of the file.
    [[nodiscard]] const std::string& path() const noexcept { return path_; }

private:
    static constexpr std::chrono::seconds longest_wait{10};

    [[nodiscard]] expected<void, mark_errc> replace(sys_milliseconds t, bool keeps_later,
                                                    std::chrono::nanoseconds max_wait) const;

    std::string path_;
    mark_format format_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The directory of a file, open, and the file's name in it. All that is done to the file is done there, so
/// that nobody who mounts or renames something meanwhile gets between the steps.
class place {
public:
    explicit place(const std::string& path)
        : name_(path.substr(path.rfind('/') + 1)),
          directory_(directory_of(path), O_RDONLY | O_DIRECTORY) {}

    /// Opens a file here; never by a link, and without waiting for anybody.
    [[nodiscard]] descriptor open(const std::string& name, int flags) const {
        // Without O_NONBLOCK it would wait for the other end of a pipe.
        flags |= O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
        return descriptor(
            uninterrupted([&] { return ::openat(directory_.get(), name.c_str(), flags, 0644); }));
    }

    /// Creates or opens a regular file, and locks it while the result lives.
    [[nodiscard]] expected<descriptor, mark_errc> lock(const std::string& name,
                                                       std::chrono::nanoseconds max_wait) const {
        for (const steady_time start = steady_clock::now();;) {
            descriptor file = open(name, O_WRONLY | O_CREAT);
            if (!file.is_open() || !file.is_regular()) return unexpected(mark_errc::store_failed);
            const lock_outcome locked = try_lock(file.get(), directory_.get(), name);
            if (locked == lock_outcome::held) return file;
            if (locked == lock_outcome::failed) return unexpected(mark_errc::store_failed);
            if (steady_clock::now() - start >= max_wait) return unexpected(mark_errc::busy);
            blocking_sleeper().sleep_for(std::chrono::milliseconds(1));
        }
    }

    /// Whether there is known to be a regular file of the name; a link is none.
    [[nodiscard]] bool holds(const std::string& name) const noexcept {
        struct stat found = {};
        return ::fstatat(directory_.get(), name.c_str(), &found, AT_SYMLINK_NOFOLLOW) == 0 &&
               S_ISREG(found.st_mode);
    }

    [[nodiscard]] bool rename(const std::string& from, const std::string& to) const noexcept {
        return ::renameat(directory_.get(), from.c_str(), directory_.get(), to.c_str()) == 0;
    }

    void remove(const std::string& name) const noexcept {
        static_cast<void>(::unlinkat(directory_.get(), name.c_str(), 0));
    }

    [[nodiscard]] bool sync() const noexcept { return directory_.sync(); }
    [[nodiscard]] const std::string& name() const noexcept { return name_; }

private:
    static std::string directory_of(const std::string& path) {
        const std::size_t slash = path.rfind('/');
        if (slash == std::string::npos) return ".";
        return path.substr(0, slash + 1);
    }

    std::string name_;
    descriptor directory_;
};

/// No flipped bit turns this into a part of a number, so a damaged file never looks like a plain one.
inline constexpr std::string_view checksummed_mark_prefix = "v1 ";

/// The text of a mark.
inline std::string mark_text(sys_milliseconds t, mark_format format) {
    const std::string number = std::to_string(t.time_since_epoch().count());
    if (format == mark_format::plain) return number + '\n';
    const std::uint32_t sum = crc32c(std::as_bytes(std::span(number)));
    return std::string(checksummed_mark_prefix) + number + ' ' + std::to_string(sum) + '\n';
}

/// Makes a mark the durable content of a file that has just been opened.
[[nodiscard]] inline bool write_mark(const descriptor& file, sys_milliseconds t,
                                     mark_format format) {
    const std::string text = mark_text(t, format);
    return file.truncate(0) && file.write_all(std::as_bytes(std::span(text))) && file.sync();
}

[[nodiscard]] inline expected<sys_milliseconds, mark_errc> read_mark(const place& at) {
    const descriptor file = at.open(at.name(), O_RDONLY);
    if (!file.is_open() || !file.is_regular()) return unexpected(mark_errc::load_failed);
    constexpr std::size_t longest_plain = 21;            // a sign, 19 digits, the end of the line
    constexpr std::size_t longest = longest_plain + 14;  // the prefix, a space, 10 digits
    std::string text(longest + 1, '\0');
    const auto size = file.read(0, std::as_writable_bytes(std::span(text)));
    if (!size.has_value() || *size > longest) return unexpected(mark_errc::load_failed);
    text.resize(*size);
    std::chrono::milliseconds::rep ms = 0;
    const char* const end = text.data() + text.size();
    const bool has_sum = text.starts_with(checksummed_mark_prefix);
    const std::size_t skipped = has_sum ? checksummed_mark_prefix.size() : 0;
    const auto [rest, error] = std::from_chars(text.data() + skipped, end, ms);
    const sys_milliseconds mark{std::chrono::milliseconds(ms)};
    const bool is_whole = has_sum ? text == mark_text(mark, mark_format::checksummed)
                                  : *size <= longest_plain && std::string_view(rest, end) == "\n";
    if (error != std::errc{} || !is_whole) return unexpected(mark_errc::load_failed);
    return mark;
}

}  // namespace detail

inline expected<file_mark, mark_errc> file_mark::create(std::string path, mark_format format) {
    const detail::place at(path);
    const detail::descriptor file = at.open(at.name(), O_WRONLY | O_CREAT | O_EXCL);
    if (!file.is_open())
        return unexpected(errno == EEXIST ? mark_errc::exists : mark_errc::store_failed);
    if (!detail::write_mark(file, sys_milliseconds::min(), format) || !at.sync()) {
        at.remove(at.name());
        return unexpected(mark_errc::store_failed);
    }
    return file_mark(std::move(path), format);
}

inline expected<sys_milliseconds, mark_errc> file_mark::load() const {
    return detail::read_mark(detail::place(path_));
}

inline expected<void, mark_errc> file_mark::replace(sys_milliseconds t, bool keeps_later,
                                                    std::chrono::nanoseconds max_wait) const {
    const detail::place at(path_);
    const std::string beside = at.name() + ".new";
    if (!at.holds(at.name())) return unexpected(mark_errc::store_failed);
    {
        // The lock is on the new file, because the mark is replaced, and a host may hold the lock of the directory.
        // On an SMB share, it keeps all other descriptors from the file. So this one writes, and is closed early.
        const auto locked = at.lock(beside, max_wait);
        if (!locked.has_value()) return unexpected(locked.error());
        const auto stored = keeps_later ? detail::read_mark(at) : t;
        if (!stored.has_value() || !detail::write_mark(*locked, std::max(*stored, t), format_) ||
            !at.rename(beside, at.name())) {
            at.remove(beside);
            return unexpected(mark_errc::store_failed);
        }
    }
    if (!at.sync()) return unexpected(mark_errc::store_failed);
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

template <std::derived_from<coterie::adapt::file_mark> Mark>
struct coterie::detail::mark_lock<Mark> : adapt::detail::process_lock {
    lock_outcome take(const adapt::file_mark& mark, std::uint64_t number, bool is_shared) {
        return process_lock::take(mark.path() + '.' + std::to_string(number) + ".lock", is_shared);
    }
};
