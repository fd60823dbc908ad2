// SPDX-License-Identifier: BSL-1.0
#pragma once

// An SQLite connection that keeps all others out of its file.
//
// The connection holds SQLite's exclusive lock until it closes. SQLite keeps a record of that lock for each file of the
// process, which stops the process's other connections. Our readers pass it, because `checked_vfs` asks for no lock.
//
// Other processes are stopped by the kernel. But SQLite's lock there belongs to the process, which loses it when it closes
// any descriptor of the file. A backup that copies the file does that. Another program would then open the file, and
// delete the write-ahead log when it ends. So on Linux the connection replaces that lock by an open file description
// lock on the same bytes, which belongs to one descriptor.
//
// Readers need the file layer "unix-excl", which shares the index of the log in memory and not in a third file.
//
// Source: "How To Corrupt An SQLite Database File", 2.2, and "Database File Format", 1.4, sqlite.org; SQLite's os_unix.c;
// fcntl(2).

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
#include <coterie/adapt/detail/sqlite/read_ahead.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A connection to a file, with its lock. Other file layers than "unix" and "unix-excl" keep their own kind of lock.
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
        if (!is_child && lock_.is_open()) set_lock(F_OFD_SETLK, F_UNLCK);
#else
        ::sqlite3_close(db_);
#endif
    }

    /// Opens or creates a file, and returns SQLite's result code. Requires: it is called once.
    int open(const std::string& name, const char* vfs, bool has_readers) {
        const sqlite3_vfs* const layer = ::sqlite3_vfs_find(vfs);
        if (layer == nullptr) return connect(name, vfs);  // SQLite words the error.
        const std::string_view layer_name = layer->zName;
        const bool is_unix = layer_name == "unix" || layer_name == "unix-excl";
        int result = join(name, is_unix && has_readers ? "unix-excl" : vfs);
        if (result != SQLITE_OK) return result;
        if (::sqlite3_db_readonly(db_, "main") != 0) return SQLITE_READONLY;
        result = checked_vfs::lock_until_close(file());
#ifdef __linux__
        if (result == SQLITE_OK && is_unix) result = move_lock_to_descriptor(name);
#endif
        return result;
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
    /// Returns the name of the file layer below the checksums. Requires: `open` has succeeded, as for the next four.
    [[nodiscard]] const char* vfs() const noexcept { return vfs_->name_below(); }
    [[nodiscard]] page_checksums& checksums() const noexcept { return vfs_->checksums(); }
    [[nodiscard]] read_ahead& ahead() const noexcept { return vfs_->ahead(); }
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
        return ::sqlite3_open_v2(name.c_str(), &db_,
                                 SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                                 vfs);
    }

    std::unique_ptr<checked_vfs> vfs_;
    sqlite3* db_ = nullptr;

#ifdef __linux__
    // Requires: SQLite's lock is held. Else closing `lock_` could end the locks of another connection of this process.
    int move_lock_to_descriptor(const std::string& name) {
        lock_ = descriptor(name, O_RDWR);
        if (!lock_.is_open()) return SQLITE_CANTOPEN;
        // The two kinds of lock conflict. A process that comes between them wins, and nothing has been written yet.
        set_lock(F_SETLK, F_UNLCK);
        if (set_lock(F_OFD_SETLK, F_WRLCK)) return SQLITE_OK;
        // A kernel without such locks gets that of the process back.
        if (errno == EINVAL && set_lock(F_SETLK, F_WRLCK)) return SQLITE_OK;
        return errno == EAGAIN || errno == EACCES ? SQLITE_BUSY : SQLITE_IOERR_LOCK;
    }

    bool set_lock(int command, short type) noexcept {
        struct flock range = {};
        range.l_type = type;
        range.l_whence = SEEK_SET;
        range.l_start = 0x4000'0000;  // the lock-byte page of the file format
        range.l_len = 512;
        return ::fcntl(lock_.get(), command, &range) == 0;
    }

    descriptor lock_{-1};
    decltype(::getpid()) process_ = ::getpid();
#endif
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
