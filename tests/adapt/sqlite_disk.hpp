// SPDX-License-Identifier: BSL-1.0
#pragma once

// A disk for SQLite in memory, as a file layer (VFS) of its own. Its writes fail or tear, its syncs fail, its power
// fails, it fills up, its bits flip, and it is slow. Connections on several threads may share a file in WAL mode.
//
// A file with an absolute name also exists in the real file system, where it stays empty. So the code under test can
// list, rename and delete it there. A power failure does not undo such a rename or deletion.
//
// Source: "The SQLite OS Interface or VFS", sqlite.org; Rebello et al., "Can Applications Recover from fsync
// Failures?", ATC 2020.

#include <fcntl.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/random.hpp>

#include "adapt/sqlite_disk_file.hpp"
#include "support/fault_counts.hpp"

namespace coterie::test {

/// What goes wrong on an `sqlite_disk`.
enum class disk_fault : std::uint8_t {
    failed_write,  ///< It changes nothing.
    torn_write,    ///< It fails after some of its sectors.
    failed_sync,   ///< Some of its data never reaches the disk, although a later sync succeeds.
    full_disk,     ///< A file cannot grow.
    delay,         ///< A read, a write or a sync waits, while other threads go on.
    flipped_bit,
    lost_data,  ///< A power failure has taken data that was not synced.
};

/// The names of the faults, in their order.
inline constexpr std::array disk_fault_names{"failed write", "torn write", "failed sync",
                                             "no space",     "disk delay", "flipped bit",
                                             "lost data"};

/// Its files keep what was synced. Of the rest a crash leaves some sectors, whichever.
///
/// Thread safety: any thread may call, but `content` and `files` require that no other thread uses the disk.
class sqlite_disk {
public:
    using bytes = sqlite_disk_file::bytes;
    /// The content of all files, by their names.
    using image = std::map<std::string, bytes>;

    explicit sqlite_disk(std::uint64_t seed);
    sqlite_disk(const sqlite_disk&) = delete;
    sqlite_disk& operator=(const sqlite_disk&) = delete;
    ~sqlite_disk() { ::sqlite3_vfs_unregister(&layer_); }

    [[nodiscard]] const char* name() const noexcept { return name_.c_str(); }
    /// What a file holds. Somebody may change it while nobody has it open, but a crash undoes that.
    bytes& content(const std::string& name) { return all_.at(name)->now; }
    /// Puts a file there, durably.
    void write(const std::string& name, bytes content) {
        const std::scoped_lock lock(mutex_);
        remove(name);
        create(name)->assign(std::move(content));
    }
    [[nodiscard]] const auto& files() const noexcept { return all_; }
    /// Returns the files as a killed process would leave them.
    [[nodiscard]] image copy() {
        const std::scoped_lock lock(mutex_);
        forget_real_deletions();
        image found;
        for (const auto& [name, f] : all_) found[name] = f->now;
        return found;
    }
    /// Replaces all files. Requires: no file is open.
    void restore(const image& other) {
        for (const auto& entry : copy()) remove(entry.first);
        removed_.clear();
        for (const auto& [name, content] : other) write(name, content);
    }

    /// Writes and syncs so far.
    [[nodiscard]] std::uint64_t writes() const {
        const std::scoped_lock lock(mutex_);
        return writes_;
    }
    /// Returns how often a fault has occurred.
    [[nodiscard]] std::uint64_t count(disk_fault fault) const {
        const std::scoped_lock lock(mutex_);
        return counts_.at(static_cast<std::size_t>(fault));
    }

    /// After so many more writes and syncs each one fails with an error, until `mend()`. With another error than
    /// SQLITE_FULL the files do not change at all any more, as if the process had died.
    void fail_after(std::uint64_t writes, int error = SQLITE_FULL) {
        const std::scoped_lock lock(mutex_);
        fails_at_ = writes_ + writes;
        error_ = error;
    }
    /// Lets a fault occur, after it has spared so many of the calls that it could strike. A full disk then stays full
    /// until `mend()`; the others occur once. Requires: neither `flipped_bit` nor `lost_data`.
    void inject(disk_fault fault, std::uint64_t spared = 0) {
        COTERIE_ASSERT(fault != disk_fault::flipped_bit && fault != disk_fault::lost_data);
        const std::scoped_lock lock(mutex_);
        waiting_[fault] = spared;
    }
    /// Ends what `fail_after` and `inject` have begun.
    void mend() {
        const std::scoped_lock lock(mutex_);
        fails_at_.reset();
        waiting_.clear();
    }
    /// No file grows once all of them together have so many bytes.
    void set_capacity(std::size_t capacity) {
        const std::scoped_lock lock(mutex_);
        capacity_ = capacity;
    }
    void set_read_only(bool is_read_only) {
        const std::scoped_lock lock(mutex_);
        is_read_only_ = is_read_only;
    }
    /// From now on a sync succeeds and does nothing. A test that passes with this would not notice a missing sync.
    void drop_syncs() {
        const std::scoped_lock lock(mutex_);
        drops_syncs_ = true;
    }

    /// Flips a bit in a file whose name has this ending, also in an open one. Returns: the name and the offset, or
    /// nothing if there is no such file with content.
    std::optional<std::string> flip_bit(const std::string& ending = "");
    /// The power fails. Requires: no file is open.
    void crash();

private:
    using file = sqlite_disk_file;

    /// The name of a file in the real file system. The descriptor keeps its inode number from being used again.
    struct real_file {
        adapt::detail::descriptor handle;
        std::shared_ptr<file> content;
    };
    struct open_file {
        sqlite3_file base;
        sqlite_disk* disk;
        std::shared_ptr<file> content;
    };

    static sqlite_disk& disk_of(sqlite3_vfs* v) { return *static_cast<sqlite_disk*>(v->pAppData); }
    static open_file& of(sqlite3_file* f) { return *reinterpret_cast<open_file*>(f); }
    /// Calls `action(disk, file)` under the lock.
    template <class Action>
    static int locked(sqlite3_file* f, Action action) {
        const std::scoped_lock lock(of(f).disk->mutex_);
        return action(*of(f).disk, *of(f).content);
    }

    // The caller of these has the lock.
    std::shared_ptr<file> find(const std::string& name);
    std::shared_ptr<file> create(const std::string& name);
    void link(const std::string& name, const std::shared_ptr<file>& content);
    void remove(const std::string& name);
    void forget_real_deletions();
    int open(const char* name, sqlite3_file* f, int flags, int* got);
    int write(file& f, std::size_t offset, std::span<const std::byte> data);
    int sync(file& f);
    bool strikes(disk_fault fault);
    void note(disk_fault fault) { ++counts_.at(static_cast<std::size_t>(fault)); }
    [[nodiscard]] bool has_room(std::size_t more) const;
    int count_write() {
        ++writes_;
        return fails_at_.has_value() && writes_ > *fails_at_ ? error_ : SQLITE_OK;
    }
    [[nodiscard]] bool is_dead() const {
        return fails_at_.has_value() && writes_ >= *fails_at_ && error_ != SQLITE_FULL;
    }

    void wait_if_delayed();

    static const sqlite3_io_methods methods;
    static inline std::atomic<std::uint64_t> disks_made = 0;

    const std::string name_ = "test " + std::to_string(++disks_made);
    sqlite3_vfs layer_{};
    mutable std::mutex mutex_;  // It guards the rest, and the files.
    rng random_;
    std::map<std::string, std::shared_ptr<file>> all_;
    std::map<std::string, std::shared_ptr<file>> removed_;  // not durably
    std::map<std::uint64_t, real_file> real_;               // by inode number
    std::map<disk_fault, std::uint64_t> waiting_;
    std::array<std::uint64_t, disk_fault_names.size()> counts_{};
    std::uint64_t writes_ = 0;
    std::optional<std::uint64_t> fails_at_;
    std::optional<std::size_t> capacity_;
    int error_ = SQLITE_FULL;
    bool is_read_only_ = false;
    bool drops_syncs_ = false;
};

/// Adds the faults that have occurred on a disk to `counts`, by their names.
inline void add_faults(const sqlite_disk& disk, fault_counts& counts) {
    for (std::size_t i = 0; i < disk_fault_names.size(); ++i)
        counts[disk_fault_names.at(i)] += disk.count(static_cast<disk_fault>(i));
}

// --- names -----------------------------------------------------------------------------------------

inline auto sqlite_disk::find(const std::string& name) -> std::shared_ptr<file> {
    if (name.starts_with('/')) {
        all_.erase(name);
        struct stat status = {};
        if (::stat(name.c_str(), &status) == 0 && real_.contains(status.st_ino))
            all_[name] = real_.at(status.st_ino).content;
    }
    const auto found = all_.find(name);
    return found == all_.end() ? nullptr : found->second;
}

inline auto sqlite_disk::create(const std::string& name) -> std::shared_ptr<file> {
    forget_real_deletions();
    link(name, std::make_shared<file>());
    return find(name);
}

// Does nothing if the real folder is missing.
inline void sqlite_disk::link(const std::string& name, const std::shared_ptr<file>& content) {
    if (name.starts_with('/')) {
        adapt::detail::descriptor handle(
            ::open(name.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
        struct stat status = {};
        if (::fstat(handle.get(), &status) != 0) return;
        real_.insert_or_assign(status.st_ino, real_file{std::move(handle), content});
    }
    all_[name] = content;
}

inline void sqlite_disk::remove(const std::string& name) {
    if (name.starts_with('/')) ::unlink(name.c_str());
    all_.erase(name);
    removed_.erase(name);
}

inline void sqlite_disk::forget_real_deletions() {
    std::erase_if(real_, [](const auto& entry) {
        struct stat status = {};
        return ::fstat(entry.second.handle.get(), &status) != 0 || status.st_nlink == 0;
    });
    for (const auto& entry : std::map(all_)) find(entry.first);
}

inline int sqlite_disk::open(const char* name, sqlite3_file* f, int flags, int* got) {
    f->pMethods = nullptr;
    if (is_read_only_) flags = (flags & ~SQLITE_OPEN_READWRITE) | SQLITE_OPEN_READONLY;
    if (got != nullptr) *got = flags;
    std::shared_ptr<file> content = name == nullptr ? std::make_shared<file>() : find(name);
    if (content == nullptr && (flags & SQLITE_OPEN_CREATE) != 0) content = create(name);
    if (content == nullptr) return SQLITE_CANTOPEN;
    ::new (f) open_file{.base = {&methods}, .disk = this, .content = std::move(content)};
    return SQLITE_OK;
}

// --- faults ----------------------------------------------------------------------------------------

inline bool sqlite_disk::strikes(disk_fault fault) {
    const auto found = waiting_.find(fault);
    if (found == waiting_.end()) return false;
    if (found->second > 0) {
        --found->second;
        return false;
    }
    if (fault != disk_fault::full_disk) waiting_.erase(found);
    note(fault);
    return true;
}

inline bool sqlite_disk::has_room(std::size_t more) const {
    if (!capacity_.has_value()) return true;
    std::size_t used = more;
    for (const auto& [name, f] : all_) used += f->now.size();
    return used <= *capacity_;
}

inline int sqlite_disk::write(file& f, std::size_t offset, std::span<const std::byte> data) {
    if (const int error = count_write(); error != SQLITE_OK) return error;
    const std::size_t end = offset + data.size();
    if (end > f.now.size() && (!has_room(end - f.now.size()) || strikes(disk_fault::full_disk)))
        return SQLITE_FULL;
    if (strikes(disk_fault::failed_write)) return SQLITE_IOERR_WRITE;
    // The kernel copies at least a sector at once, so a write tears only where a sector ends.
    const std::size_t first = offset / file::sector;
    const std::size_t ends = data.empty() ? 0 : (end - 1) / file::sector - first;
    const bool is_torn = ends > 0 && strikes(disk_fault::torn_write);
    if (is_torn)
        data = data.first((first + 1 + uniform_below(random_, ends)) * file::sector - offset);
    f.write(offset, data);
    return is_torn ? SQLITE_IOERR_WRITE : SQLITE_OK;
}

inline int sqlite_disk::sync(file& f) {
    const int error = count_write();
    if (error != SQLITE_OK && error != SQLITE_FULL) return SQLITE_IOERR_FSYNC;
    if (strikes(disk_fault::failed_sync)) {
        f.fail_sync(random_);
        return SQLITE_IOERR_FSYNC;
    }
    if (!drops_syncs_) f.sync();
    return SQLITE_OK;
}

inline void sqlite_disk::wait_if_delayed() {
    std::unique_lock lock(mutex_);
    if (!strikes(disk_fault::delay)) return;
    const std::chrono::microseconds time(uniform_below(random_, 10'000));
    lock.unlock();
    std::this_thread::sleep_for(time);
}

inline std::optional<std::string> sqlite_disk::flip_bit(const std::string& ending) {
    const std::scoped_lock lock(mutex_);
    forget_real_deletions();
    std::vector<std::string> names;
    for (const auto& [name, f] : all_)
        if (name.ends_with(ending) && f->used_bytes() > 0) names.push_back(name);
    if (names.empty()) return std::nullopt;
    const std::string& name = names[uniform_below(random_, names.size())];
    file& f = *all_.at(name);
    std::size_t offset = uniform_below(random_, f.used_bytes());
    // A flip in a header does the most harm, and a uniform choice would seldom hit one. So each second flip moves to the
    // start of its page, or of its frame in a write-ahead log.
    if (uniform_below(random_, 2) == 0) {
        const std::size_t stride = name.ends_with("-wal") ? 4096 + 24 : 4096;
        offset = std::min(offset - offset % stride + uniform_below(random_, 112), f.now.size() - 1);
    }
    const std::uint64_t bit = uniform_below(random_, 8);
    f.flip(offset, std::byte{1} << bit);
    note(disk_fault::flipped_bit);
    return name + ", byte " + std::to_string(offset) + " of " + std::to_string(f.now.size()) +
           ", bit " + std::to_string(bit);
}

inline void sqlite_disk::crash() {
    const std::scoped_lock lock(mutex_);
    forget_real_deletions();
    // A file that was renamed in the real file system has no known name until it is opened.
    for (const auto& [inode, real] : real_)
        if (real.content->lose_power(random_)) note(disk_fault::lost_data);
    for (const auto& [name, f] : std::map(all_)) {
        if (f->lose_power(random_)) note(disk_fault::lost_data);
        if (!f->was_synced && uniform_below(random_, 3) == 0) remove(name);
    }
    // The end of a name may not have been durable either.
    for (const auto& [name, f] : std::exchange(removed_, {})) {
        if (find(name) != nullptr || uniform_below(random_, 2) == 0) continue;
        f->lose_power(random_);
        link(name, f);
    }
}

// --- what SQLite calls -----------------------------------------------------------------------------

inline sqlite_disk::sqlite_disk(std::uint64_t seed) : random_(seed) {
    layer_.iVersion = 1;
    layer_.szOsFile = sizeof(open_file);
    layer_.mxPathname = 512;
    layer_.zName = name_.c_str();
    layer_.pAppData = this;
    layer_.xOpen = [](sqlite3_vfs* v, const char* name, sqlite3_file* f, int flags, int* got) {
        const std::scoped_lock lock(disk_of(v).mutex_);
        return disk_of(v).open(name, f, flags, got);
    };
    layer_.xDelete = [](sqlite3_vfs* v, const char* name, int is_durable) {
        sqlite_disk& disk = disk_of(v);
        const std::scoped_lock lock(disk.mutex_);
        if (disk.is_dead()) return SQLITE_IOERR_DELETE;
        const std::shared_ptr<file> found = disk.find(name);
        if (found == nullptr) return SQLITE_OK;
        disk.remove(name);
        if (is_durable == 0) disk.removed_.emplace(name, found);
        return SQLITE_OK;
    };
    layer_.xAccess = [](sqlite3_vfs* v, const char* name, int, int* is_there) {
        const std::scoped_lock lock(disk_of(v).mutex_);
        const std::shared_ptr<file> found = disk_of(v).find(name);
        *is_there = found != nullptr && !found->now.empty() ? 1 : 0;
        return SQLITE_OK;
    };
    layer_.xFullPathname = [](sqlite3_vfs*, const char* name, int size, char* out) {
        ::sqlite3_snprintf(size, out, "%s", name);
        return SQLITE_OK;
    };
    layer_.xRandomness = [](sqlite3_vfs* v, int size, char* out) {
        const std::scoped_lock lock(disk_of(v).mutex_);
        std::generate_n(out, size, [&] { return static_cast<char>(disk_of(v).random_()); });
        return size;
    };
    layer_.xSleep = [](sqlite3_vfs*, int time) {
        std::this_thread::sleep_for(std::chrono::microseconds(time));
        return time;
    };
    layer_.xCurrentTime = [](sqlite3_vfs*, double* days) {
        *days = 2460000;
        return SQLITE_OK;
    };
    layer_.xGetLastError = [](sqlite3_vfs*, int, char*) { return 0; };
    ::sqlite3_vfs_register(&layer_, 0);
}

inline const sqlite3_io_methods sqlite_disk::methods = {
    .iVersion = 2,
    .xClose =
        [](sqlite3_file* f) {
            const std::scoped_lock lock(of(f).disk->mutex_);
            of(f).content->locks.unlock(f, SQLITE_LOCK_NONE);
            of(f).~open_file();
            return SQLITE_OK;
        },
    .xRead =
        [](sqlite3_file* f, void* into, int size, sqlite3_int64 offset) {
            of(f).disk->wait_if_delayed();
            return locked(f, [&](sqlite_disk&, const file& c) {
                const std::span out(static_cast<std::byte*>(into), static_cast<std::size_t>(size));
                return c.read(static_cast<std::size_t>(offset), out) ? SQLITE_OK
                                                                     : SQLITE_IOERR_SHORT_READ;
            });
        },
    .xWrite =
        [](sqlite3_file* f, const void* data, int size, sqlite3_int64 offset) {
            of(f).disk->wait_if_delayed();
            return locked(f, [&](sqlite_disk& disk, file& c) {
                return disk.write(
                    c, static_cast<std::size_t>(offset),
                    {static_cast<const std::byte*>(data), static_cast<std::size_t>(size)});
            });
        },
    .xTruncate =
        [](sqlite3_file* f, sqlite3_int64 size) {
            return locked(f, [&](const sqlite_disk& disk, file& c) {
                if (disk.is_dead()) return SQLITE_IOERR_TRUNCATE;
                c.truncate(static_cast<std::size_t>(size));
                return SQLITE_OK;
            });
        },
    .xSync =
        [](sqlite3_file* f, int) {
            of(f).disk->wait_if_delayed();
            return locked(f, [](sqlite_disk& disk, file& c) { return disk.sync(c); });
        },
    .xFileSize =
        [](sqlite3_file* f, sqlite3_int64* size) {
            return locked(f, [&](sqlite_disk&, const file& c) {
                *size = static_cast<sqlite3_int64>(c.now.size());
                return SQLITE_OK;
            });
        },
    .xLock =
        [](sqlite3_file* f, int level) {
            return locked(f, [&](sqlite_disk&, file& c) { return c.locks.lock(f, level); });
        },
    .xUnlock =
        [](sqlite3_file* f, int level) {
            return locked(f, [&](sqlite_disk&, file& c) { return c.locks.unlock(f, level); });
        },
    .xCheckReservedLock =
        [](sqlite3_file* f, int* is_locked) {
            return locked(f, [&](sqlite_disk&, const file& c) {
                *is_locked = c.locks.has_writer() ? 1 : 0;
                return SQLITE_OK;
            });
        },
    .xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; },
    .xSectorSize = [](sqlite3_file*) { return static_cast<int>(file::sector); },
    .xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE; },
    .xShmMap =
        [](sqlite3_file* f, int region, int size, int extends, volatile void** out) {
            return locked(f, [&](sqlite_disk&, file& c) {
                *out = c.locks.map(f, region, size, extends != 0);
                return SQLITE_OK;
            });
        },
    .xShmLock =
        [](sqlite3_file* f, int first, int count, int flags) {
            return locked(f, [&](sqlite_disk&, file& c) {
                return c.locks.lock_index(f, first, count, flags);
            });
        },
    .xShmBarrier = [](sqlite3_file* f) { const std::scoped_lock fence(of(f).disk->mutex_); },
    .xShmUnmap =
        [](sqlite3_file* f, int) {
            return locked(f, [&](sqlite_disk&, file& c) { return c.locks.unmap(f); });
        },
    .xFetch = nullptr,
    .xUnfetch = nullptr,
};

}  // namespace coterie::test
