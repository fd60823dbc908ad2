// SPDX-License-Identifier: BSL-1.0
#pragma once

// A lock file that belongs to a process. Any number of objects in that process can hold it together. The kernel frees
// it when the process ends, however it ends, and a child of fork() does not inherit it.
//
// Neither lock of POSIX does that alone. A lock of fcntl ends when the process closes any descriptor of the file, as a
// backup routine would. A lock of flock stays with a child, which may outlive its parent. So this class uses flock, and
// keeps a list of the holders: they share one open file, and a child closes its copies.

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/high_water_mark.hpp>

// Both language modes share the list, or one half of a mixed program would lock out the other.
namespace coterie::COTERIE_DETAIL_SHARED_ABI::adapt::detail {

struct lock_holder {
    int file = -1;
    lock_holder* next = nullptr;
};

/// It has no destructor, so it works while the program ends.
struct lock_holders {
    // NOLINTBEGIN(misc-include-cleaner): <pthread.h> has these
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_once_t watches_forks = PTHREAD_ONCE_INIT;
    // NOLINTEND(misc-include-cleaner)
    lock_holder* first = nullptr;
};

COTERIE_DETAIL_PROCESS_WIDE inline lock_holders process_lock_holders;

}  // namespace coterie::COTERIE_DETAIL_SHARED_ABI::adapt::detail

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Holds a lock file for this process, or nothing. The last holder removes the file.
///
/// On a file system without locks, `take` only opens the file. Thread safety: one thread at a time for each object.
class process_lock {
public:
    using outcome = coterie::detail::lock_outcome;

    process_lock() = default;
    process_lock(const process_lock&) = delete;
    process_lock& operator=(const process_lock&) = delete;
    ~process_lock() { release(); }

    /// Releases the present file, and tries once to lock this one. Creates it if it is missing.
    [[nodiscard]] outcome take(std::string path) noexcept;

    /// Returns whether the lock is held, and nobody has removed or replaced its file.
    [[nodiscard]] bool is_held() const noexcept { return is_at(path_, self_.file); }

    void release() noexcept;

private:
    using holder = v0::adapt::detail::lock_holder;

    static v0::adapt::detail::lock_holders& holders() noexcept {
        return v0::adapt::detail::process_lock_holders;
    }

    static void lock_list() noexcept { ::pthread_mutex_lock(&holders().mutex); }
    static void unlock_list() noexcept { ::pthread_mutex_unlock(&holders().mutex); }

    static void close_in_child() noexcept {
        for (holder* each = holders().first; each != nullptr; each = each->next) {
            ::close(std::exchange(each->file, -1));
        }
        holders().first = nullptr;
        unlock_list();
    }

    static int watch_forks() noexcept {
        return ::pthread_once(&holders().watches_forks,
                              [] { ::pthread_atfork(lock_list, unlock_list, close_in_child); });
    }

    // A program's own fork handlers may use a lock. If they are registered later, they run while the list is free.
    static inline const int watching_from_start = watch_forks();

    static bool is_at(const std::string& path, int file) noexcept {
        return file >= 0 && has_name(file, AT_FDCWD, path);
    }

    /// Returns a holder of the file at `path` in this process, or null. Requires: the list is locked.
    static const holder* find_holder(const std::string& path) noexcept {
        const holder* found = holders().first;
        while (found != nullptr && !is_at(path, found->file)) found = found->next;
        return found;
    }

    static descriptor open(const std::string& path) noexcept {
        constexpr int flags = O_CREAT | O_NOFOLLOW | O_NONBLOCK;
        descriptor file(path, O_RDWR | flags);
        if (file.is_open()) return file;
        // A process of another user may have left the file. Only NFS needs write access for a lock.
        return {path, O_RDONLY | flags};
    }

    /// Joins the list with a duplicate of a locked descriptor. Requires: the list is locked.
    outcome share(int locked) noexcept {
        self_.file = ::fcntl(locked, F_DUPFD_CLOEXEC, 0);
        if (self_.file < 0) return outcome::failed;
        self_.next = std::exchange(holders().first, &self_);
        return outcome::held;
    }

    holder self_;
    std::string path_;
};

inline process_lock::outcome process_lock::take(std::string path) noexcept {
    release();
    path_ = std::move(path);
    watch_forks();  // A static object may come here before `watching_from_start` is initialized.
    // A fork waits for the list, so no child gets a descriptor that is not in it.
    lock_list();
    const coterie::detail::scope_exit unlock(unlock_list);
    if (const holder* const other = find_holder(path_)) return share(other->file);

    const descriptor file = open(path_);
    if (!file.is_open() || !file.is_regular()) return outcome::failed;
    if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) return outcome::in_use;
    // The previous holder may have removed the file since it was opened here.
    if (!is_at(path_, file.get())) return outcome::in_use;
    // Whatever the umask, the next holder must be able to open a file that this process leaves behind.
    ::fchmod(file.get(), 0644);
    return share(file.get());
}

inline void process_lock::release() noexcept {
    if (self_.file < 0) return;
    lock_list();
    holder** link = &holders().first;
    while (*link != &self_) link = &(*link)->next;
    *link = self_.next;
    if (is_held() && find_holder(path_) == nullptr) ::unlink(path_.c_str());
    ::close(std::exchange(self_.file, -1));
    unlock_list();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
