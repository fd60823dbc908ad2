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
// Readers in this process need the layer "unix-excl", which keeps the index of the log in memory. It locks the shared
// bytes once. The descriptor then locks only the two bytes before them, which every other connection must pass.
//
// Source: "How To Corrupt An SQLite Database File", 2.2, and "Database File Format", 1.4, sqlite.org; fcntl(2).

#include <sqlite3.h>

#ifdef __linux__
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#endif

#include <memory>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/sqlite/checked_vfs.hpp>
#include <coterie/adapt/detail/sqlite/page_checksums.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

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
        if (!is_child && lock_.is_open()) set_lock(F_UNLCK, lock_bytes);
#else
        ::sqlite3_close(db_);
#endif
    }

    /// Opens or creates a file, and returns SQLite's result code. Requires: it is called once.
    int open(const std::string& name, const char* vfs, bool has_readers) {
        int result = connect(name, vfs);
        if (result != SQLITE_OK) return result;
        if (::sqlite3_db_readonly(db_, "main") != 0) return SQLITE_READONLY;
        if (std::string_view(::sqlite3_vfs_find(vfs)->zName) != "unix") return join(name, vfs);
#ifdef __linux__
        result = lock(name, has_readers);
        if (result != SQLITE_OK) return result;
        if (lock_.is_open()) vfs = "unix-none";
#endif
        return join(name, has_readers ? "unix-excl" : vfs);
    }
    /// Opens a file that another connection of this process has locked, with the `vfs()` of that one.
    int join(const std::string& name, const char* vfs) {
        vfs_ = std::make_unique<checked_vfs>(*::sqlite3_vfs_find(vfs));
        return connect(name, vfs_->name());
    }

    /// Says whether closing leaves the write-ahead log, which SQLite would copy into the file and delete.
    void keep_log(bool keeps) noexcept {
        if (db_ != nullptr)
            ::sqlite3_db_config(db_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, keeps ? 1 : 0, nullptr);
    }

    [[nodiscard]] sqlite3* get() const noexcept { return db_; }
    /// Returns the name of the file layer below the checksums. Requires: `open` has succeeded, as for the next three.
    [[nodiscard]] const char* vfs() const noexcept { return vfs_->name_below(); }
    [[nodiscard]] page_checksums& checksums() noexcept { return vfs_->checksums(); }
    /// Returns the file as its file layer has it.
    [[nodiscard]] sqlite3_file* file() const noexcept { return file_of(SQLITE_FCNTL_FILE_POINTER); }
    /// Returns the write-ahead log, or null while SQLite has none open.
    [[nodiscard]] sqlite3_file* log() const noexcept {
        return file_of(SQLITE_FCNTL_JOURNAL_POINTER);
    }

private:
    [[nodiscard]] sqlite3_file* file_of(int control) const noexcept {
        sqlite3_file* found = nullptr;
        ::sqlite3_file_control(db_, "main", control, static_cast<void*>(&found));
        return found == nullptr || found->pMethods == nullptr ? nullptr : found;
    }
    int connect(const std::string& name, const char* vfs) {
        ::sqlite3_close(db_);
        return ::sqlite3_open_v2(name.c_str(), &db_,
                                 SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                                 vfs);
    }

    std::unique_ptr<checked_vfs> vfs_;
    sqlite3* db_ = nullptr;

#ifdef __linux__
    int lock(const std::string& name, bool has_readers) {
        // SQLite is asked first, because closing `lock_` would end the locks of another connection of this process.
        sqlite3_file* const probe = file();
        int result = probe->pMethods->xLock(probe, SQLITE_LOCK_SHARED);
        if (result == SQLITE_OK) result = probe->pMethods->xLock(probe, SQLITE_LOCK_EXCLUSIVE);
        probe->pMethods->xUnlock(probe, SQLITE_LOCK_NONE);
        if (result != SQLITE_OK) return result;
        lock_ = descriptor(name, O_RDWR);
        if (!lock_.is_open()) return SQLITE_CANTOPEN;
        if (set_lock(F_WRLCK, has_readers ? 2 : lock_bytes)) return SQLITE_OK;
        if (errno != EINVAL)
            return errno == EAGAIN || errno == EACCES ? SQLITE_BUSY : SQLITE_IOERR_LOCK;
        lock_ = descriptor(-1);  // A kernel without such locks leaves SQLite's own.
        return SQLITE_OK;
    }

    bool set_lock(short type, int bytes) noexcept {
        struct flock range = {};
        range.l_type = type;
        range.l_whence = SEEK_SET;
        range.l_start = 0x4000'0000;  // the lock-byte page of the file format
        range.l_len = bytes;
        return ::fcntl(lock_.get(), F_OFD_SETLK, &range) == 0;
    }

    static constexpr int lock_bytes = 512;

    descriptor lock_{-1};
    decltype(::getpid()) process_ = ::getpid();
#endif
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
