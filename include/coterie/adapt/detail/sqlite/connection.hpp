// SPDX-License-Identifier: BSL-1.0
#pragma once

// An SQLite connection that keeps all others out of its file.
//
// SQLite's own locks belong to the process, which loses them when it closes any descriptor of the file. A backup that
// copies the file does that. Another program would then open the file, and delete the write-ahead log when it ends.
//
// So on Linux the connection takes an open file description lock on the bytes that SQLite locks. That lock belongs to
// one descriptor, and conflicts with SQLite's locks in every process. It would conflict with those of this connection
// too, which therefore uses SQLite's file layer without locks.
//
// Source: "How To Corrupt An SQLite Database File", 2.2, and "Database File Format", 1.4, sqlite.org; fcntl(2).

#include <sqlite3.h>

#ifdef __linux__
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string_view>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#endif

#include <string>

namespace coterie::inline v0::adapt::detail {

/// A connection to a file, with its lock. Another file layer than "unix" keeps its own locks.
class sqlite_connection {
public:
    sqlite_connection() = default;
    sqlite_connection(const sqlite_connection&) = delete;
    sqlite_connection& operator=(const sqlite_connection&) = delete;
    ~sqlite_connection() {
#ifdef __linux__
        // A child of fork() shares the log and the lock with its parent, and must leave both.
        const bool is_child = ::getpid() != process_;
        if (is_child) keep_log(true);
        ::sqlite3_close(db_);
        // Closing the descriptor is not enough while a child has a copy of it.
        if (!is_child && lock_.is_open()) set_lock(F_UNLCK);
#else
        ::sqlite3_close(db_);
#endif
    }

    /// Opens or creates a file, and returns SQLite's result code. Requires: it is called once.
    int open(const std::string& name, const char* vfs) {
        int result = connect(name, vfs);
        if (result != SQLITE_OK) return result;
        if (::sqlite3_db_readonly(db_, "main") != 0) return SQLITE_READONLY;
#ifdef __linux__
        const sqlite3_vfs* const layer = ::sqlite3_vfs_find(vfs);
        if (std::string_view(layer->zName) == "unix") result = lock(name);
#endif
        return result;
    }

    /// Says whether closing leaves the write-ahead log, which SQLite would copy into the file and delete.
    void keep_log(bool keeps) noexcept {
        if (db_ != nullptr)
            ::sqlite3_db_config(db_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, keeps ? 1 : 0, nullptr);
    }

    [[nodiscard]] sqlite3* get() const noexcept { return db_; }
    /// Returns the file as its file layer has it. Requires: `open` has succeeded.
    [[nodiscard]] sqlite3_file* file() const noexcept {
        sqlite3_file* found = nullptr;
        ::sqlite3_file_control(db_, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&found));
        return found;
    }

private:
    int connect(const std::string& name, const char* vfs) {
        ::sqlite3_close(db_);
        return ::sqlite3_open_v2(name.c_str(), &db_,
                                 SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                                 vfs);
    }

    sqlite3* db_ = nullptr;

#ifdef __linux__
    int lock(const std::string& name) {
        // SQLite is asked first, because closing `lock_` would end the locks of another connection of this process.
        sqlite3_file* const probe = file();
        int result = probe->pMethods->xLock(probe, SQLITE_LOCK_SHARED);
        if (result == SQLITE_OK) result = probe->pMethods->xLock(probe, SQLITE_LOCK_EXCLUSIVE);
        probe->pMethods->xUnlock(probe, SQLITE_LOCK_NONE);
        if (result != SQLITE_OK) return result;
        lock_ = descriptor(name, O_RDWR);
        if (!lock_.is_open()) return SQLITE_CANTOPEN;
        if (set_lock(F_WRLCK)) return connect(name, "unix-none");
        if (errno == EINVAL) return SQLITE_OK;  // A kernel without such locks leaves SQLite's own.
        return errno == EAGAIN || errno == EACCES ? SQLITE_BUSY : SQLITE_IOERR_LOCK;
    }

    bool set_lock(short type) noexcept {
        struct flock range = {};
        range.l_type = type;
        range.l_whence = SEEK_SET;
        range.l_start = 0x4000'0000;  // the lock-byte page of the file format
        range.l_len = 512;
        return ::fcntl(lock_.get(), F_OFD_SETLK, &range) == 0;
    }

    descriptor lock_{-1};
    decltype(::getpid()) process_ = ::getpid();
#endif
};

}  // namespace coterie::inline v0::adapt::detail
