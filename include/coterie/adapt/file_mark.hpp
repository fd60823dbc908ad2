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
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <coterie/adapt/detail/posix/descriptor.hpp>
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
/// gone, or the new one cannot be written, synced or renamed. Complexity: a store writes and syncs a file of one line
/// and its directory, which takes milliseconds on most disks. Thread safety: none.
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

    /// Stores a mark. Returns when it is on disk.
    [[nodiscard]] expected<void, mark_errc> store(sys_milliseconds t) const {
        return replace(t, false);
    }

    /// Stores a mark, but keeps a later one that another writer has stored. Generators call this function.
    [[nodiscard]] expected<void, mark_errc> store_at_least(sys_milliseconds t) const {
        return replace(t, true);
    }

    /// Returns the path of the file.
    [[nodiscard]] const std::string& path() const noexcept { return path_; }

private:
    [[nodiscard]] expected<void, mark_errc> replace(sys_milliseconds t, bool keeps_later) const;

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
        return descriptor(::openat(directory_.get(), name.c_str(),
                                   flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0644));
    }

    /// Writes a file, through to the disk. Its name is durable once the directory is synced.
    [[nodiscard]] bool write(const std::string& name, std::string_view text, int flags) const {
        const descriptor file = open(name, O_WRONLY | O_CREAT | flags);
        if (!file.is_open() || !file.is_regular()) return false;
        if (file.write_all(std::as_bytes(std::span(text))) && file.sync()) return true;
        remove(name);
        return false;
    }

    /// Creates or opens a file, and locks it while the result lives. Returns no open file if that fails, or if other
    /// writers keep the lock for about ten seconds. On a file system without locks, it only opens the file.
    [[nodiscard]] descriptor lock(const std::string& name) const {
        constexpr int most_attempts = 10'000;
        for (int attempt = 0; attempt < most_attempts; ++attempt) {
            descriptor file = open(name, O_WRONLY | O_CREAT);
            if (!file.is_open()) break;
            const bool is_locked = ::flock(file.get(), LOCK_EX | LOCK_NB) == 0;
            if (!is_locked && errno != EWOULDBLOCK) return file;
            // The previous holder may have renamed the file since it was opened here.
            if (is_locked && has_name(file.get(), directory_.get(), name)) return file;
            blocking_sleeper().sleep_for(std::chrono::milliseconds(1));
        }
        return descriptor(-1);
    }

    /// Whether there is a regular file of the name; a link is none.
    [[nodiscard]] bool holds(const std::string& name) const noexcept {
        return S_ISREG(mode_of(name).value_or(0));
    }

    /// Whether there is anything of the name.
    [[nodiscard]] bool is_taken(const std::string& name) const noexcept {
        return mode_of(name).has_value();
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
    /// What has the name, as stat() says; a link is not followed.
    [[nodiscard]] std::optional<mode_t> mode_of(const std::string& name) const noexcept {
        struct stat found = {};
        if (::fstatat(directory_.get(), name.c_str(), &found, AT_SYMLINK_NOFOLLOW) != 0) return {};
        return found.st_mode;
    }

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

}  // namespace detail

inline expected<file_mark, mark_errc> file_mark::create(std::string path, mark_format format) {
    const detail::place at(path);
    if (!at.write(at.name(), detail::mark_text(sys_milliseconds::min(), format), O_EXCL)) {
        return unexpected(at.is_taken(at.name()) ? mark_errc::exists : mark_errc::store_failed);
    }
    if (!at.sync()) {
        at.remove(at.name());
        return unexpected(mark_errc::store_failed);
    }
    return file_mark(std::move(path), format);
}

inline expected<sys_milliseconds, mark_errc> file_mark::load() const {
    const detail::place at(path_);
    const detail::descriptor file = at.open(at.name(), O_RDONLY);
    if (!file.is_open() || !file.is_regular()) return unexpected(mark_errc::load_failed);
    constexpr std::size_t longest_plain = 21;            // a sign, 19 digits, the end of the line
    constexpr std::size_t longest = longest_plain + 14;  // the prefix, a space, 10 digits
    std::string text(longest + 1, '\0');
    const auto size = file.read(0, std::as_writable_bytes(std::span(text)));
    if (!size.has_value() || *size > longest) return unexpected(mark_errc::load_failed);
    text.resize(*size);
    std::chrono::milliseconds::rep ms = 0;
    const char* const end = text.data() + text.size();
    const bool has_sum = text.starts_with(detail::checksummed_mark_prefix);
    const std::size_t skipped = has_sum ? detail::checksummed_mark_prefix.size() : 0;
    const auto [rest, error] = std::from_chars(text.data() + skipped, end, ms);
    const sys_milliseconds mark{std::chrono::milliseconds(ms)};
    const bool is_whole = has_sum ? text == detail::mark_text(mark, mark_format::checksummed)
                                  : *size <= longest_plain && std::string_view(rest, end) == "\n";
    if (error != std::errc{} || !is_whole) return unexpected(mark_errc::load_failed);
    return mark;
}

inline expected<void, mark_errc> file_mark::replace(sys_milliseconds t, bool keeps_later) const {
    const detail::place at(path_);
    const std::string beside = at.name() + ".new";
    if (!at.holds(at.name())) return unexpected(mark_errc::store_failed);
    // The lock is on the new file, because the mark is replaced, and a host may hold the lock of the directory.
    const detail::descriptor locked = at.lock(beside);
    if (!locked.is_open()) return unexpected(mark_errc::store_failed);
    if (keeps_later) {
        const auto stored = load();
        if (stored.has_value() && *stored > t) t = *stored;
    }
    if (!at.write(beside, detail::mark_text(t, format_), O_TRUNC)) {
        return unexpected(mark_errc::store_failed);
    }
    if (!at.rename(beside, at.name())) {
        at.remove(beside);
        return unexpected(mark_errc::store_failed);
    }
    if (!at.sync()) return unexpected(mark_errc::store_failed);
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

template <std::derived_from<coterie::adapt::file_mark> Mark>
struct coterie::detail::mark_lock<Mark> : adapt::detail::process_lock {
    lock_outcome take(const adapt::file_mark& mark, std::uint64_t number) {
        return process_lock::take(mark.path() + '.' + std::to_string(number) + ".lock");
    }
};
