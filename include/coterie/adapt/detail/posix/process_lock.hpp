// SPDX-License-Identifier: BSL-1.0
#pragma once

// A lock file that belongs to a process. Any number of objects in that process can hold it together. The kernel frees
// it when the process ends, however it ends, and a child of fork() does not inherit it.
//
// Neither lock of POSIX does that alone. A lock of fcntl ends when the process closes any descriptor of the file, as a
// backup routine would. A lock of flock stays with a child, which may outlive its parent. So this class uses flock, and
// keeps a table of the holders: they share one open file, and a child closes its copies.

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <string>
#include <utility>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/detail/posix/file_lock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/scope_exit.hpp>

// Both language modes share the table, or one half of a mixed program would lock out the other.
namespace coterie::COTERIE_DETAIL_SHARED_ABI::adapt::detail {

struct lock_entry {
    int file = -1;
    file_identity identity;
    bool is_shared = false;
    lock_entry* next = nullptr;
};

/// A hash table that allocates nothing and has no destructor, so it works in a fork handler and while the program ends.
struct lock_table {
    // NOLINTBEGIN(misc-include-cleaner): <pthread.h> has these
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_once_t fork_handlers = PTHREAD_ONCE_INIT;
    // NOLINTEND(misc-include-cleaner)
    bool watches_forks = false;
    std::array<lock_entry*, 1024> buckets{};
};

COTERIE_DETAIL_PROCESS_WIDE inline constinit lock_table process_locks;

}  // namespace coterie::COTERIE_DETAIL_SHARED_ABI::adapt::detail

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Holds a lock file for this process, or nothing. The last holder removes the file.
///
/// On a file system without locks, `take` only opens the file. Thread safety: one thread at a time for each object.
class process_lock {
public:
    process_lock() = default;
    process_lock(const process_lock&) = delete;
    process_lock& operator=(const process_lock&) = delete;
    ~process_lock() { release(); }

    /// Releases the present file, and tries once to lock this one. Creates it if it is missing. Two objects of this
    /// process hold it together only if both say `is_shared`.
    [[nodiscard]] lock_outcome take(std::string path, bool is_shared) noexcept;

    /// Returns whether the lock is known to be held, and nobody has removed or replaced its file.
    [[nodiscard]] bool is_held() const noexcept {
        return self_.file >= 0 && identity_of(AT_FDCWD, path_) == self_.identity;
    }

    void release() noexcept;

private:
    using holder = v0::adapt::detail::lock_entry;

    static constexpr mode_t shared_mode = 0644;

    static v0::adapt::detail::lock_table& table() noexcept {
        return v0::adapt::detail::process_locks;
    }

    static void lock_table() noexcept { ::pthread_mutex_lock(&table().mutex); }
    static void unlock_table() noexcept { ::pthread_mutex_unlock(&table().mutex); }

    static void close_in_child() noexcept {
        for (holder*& first : table().buckets) {
            for (; first != nullptr; first = first->next) ::close(std::exchange(first->file, -1));
        }
        unlock_table();
    }

    /// Returns: whether a child of fork() will close its copies.
    static bool watch_forks() noexcept {
        ::pthread_once(&table().fork_handlers, [] {
            table().watches_forks = ::pthread_atfork(lock_table, unlock_table, close_in_child) == 0;
        });
        return table().watches_forks;
    }

    // A program's own fork handlers may use a lock. If they are registered later, they run while the table is free.
    static inline const bool is_watching_from_start = watch_forks();

    static holder*& bucket_of(const file_identity& file) noexcept {
        auto& buckets = table().buckets;
        return buckets[static_cast<std::size_t>(coterie::detail::mix64(file.inode) %
                                                buckets.size())];
    }

    /// Returns a holder of the file in this process, or null. Requires: the table is locked.
    static const holder* find_holder(const file_identity& file) noexcept {
        const holder* found = bucket_of(file);
        while (found != nullptr && found->identity != file) found = found->next;
        return found;
    }

    static descriptor open(const std::string& path) noexcept {
        constexpr int flags = O_CREAT | O_NOFOLLOW | O_NONBLOCK;
        descriptor file(path, O_RDWR | flags, shared_mode);
        if (file.is_open() || errno != EACCES) return file;
        // A process of another user may have left the file. Only NFS needs write access for a lock.
        return {path, O_RDONLY | flags, shared_mode};
    }

    /// Joins the table with a duplicate of a locked descriptor. Requires: the table is locked.
    lock_outcome share(int locked, const file_identity& identity) noexcept {
        self_.file = ::fcntl(locked, F_DUPFD_CLOEXEC, 0);
        if (self_.file < 0) return lock_outcome::failed;
        self_.identity = identity;
        self_.next = std::exchange(bucket_of(identity), &self_);
        return lock_outcome::held;
    }

    holder self_;
    std::string path_;
};

inline lock_outcome process_lock::take(std::string path, bool is_shared) noexcept {
    release();
    path_ = std::move(path);
    self_.is_shared = is_shared;
    // A static object may come here before `is_watching_from_start` is initialized.
    if (!watch_forks()) return lock_outcome::failed;
    // A fork waits for the table, so no child gets a descriptor that is not in it.
    lock_table();
    const coterie::detail::scope_exit unlock(unlock_table);
    if (const auto named = identity_of(AT_FDCWD, path_); named.has_value()) {
        if (const holder* const other = find_holder(*named))
            return is_shared && other->is_shared ? share(other->file, *named)
                                                 : lock_outcome::in_use;
    } else if (errno != ENOENT) {
        return lock_outcome::failed;
    }

    const descriptor file = open(path_);
    if (!file.is_open() || !file.is_regular()) return lock_outcome::failed;
    const lock_outcome locked = try_lock(file.get(), AT_FDCWD, path_);
    if (locked != lock_outcome::held) return locked;
    // Whatever the umask, the next holder must be able to open a file that this process leaves behind. This fails for
    // the file of another user, who has done it already.
    ::fchmod(file.get(), shared_mode);
    const auto opened = identity_of(file.get());
    return opened.has_value() ? share(file.get(), *opened) : lock_outcome::failed;
}

inline void process_lock::release() noexcept {
    if (self_.file < 0) return;
    lock_table();
    holder** link = &bucket_of(self_.identity);
    while (*link != &self_) link = &(*link)->next;
    *link = self_.next;
    // If this fails, the file stays, and the next holder takes it.
    if (find_holder(self_.identity) == nullptr && is_held()) ::unlink(path_.c_str());
    ::close(std::exchange(self_.file, -1));
    unlock_table();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
