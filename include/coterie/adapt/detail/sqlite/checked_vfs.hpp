// SPDX-License-Identifier: BSL-1.0
#pragma once

// A file layer (VFS) for one SQLite connection. It reads and writes the database and its write-ahead log through
// `page_checksums`. It grants each lock on the database without asking, because the connection that writes has locked
// the file for itself and its readers. It creates the database closed to other users. All else is passed on to another layer.
//
// Source: "The SQLite OS Interface or VFS", sqlite.org.

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <new>  // IWYU pragma: keep
#include <string>

#include <coterie/adapt/detail/sqlite/file_modes.hpp>
#include <coterie/adapt/detail/sqlite/page_checksums.hpp>
#include <coterie/adapt/detail/sqlite/read_ahead.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Requires: it outlives its connection.
class checked_vfs {
public:
    explicit checked_vfs(sqlite3_vfs& below);
    checked_vfs(const checked_vfs&) = delete;
    checked_vfs& operator=(const checked_vfs&) = delete;
    ~checked_vfs() { ::sqlite3_vfs_unregister(&vfs_); }

    [[nodiscard]] const char* name() const noexcept { return name_.c_str(); }
    [[nodiscard]] const char* name_below() const noexcept { return below_->zName; }
    [[nodiscard]] page_checksums& checksums() noexcept { return checksums_; }
    [[nodiscard]] read_ahead& ahead() noexcept { return ahead_; }

    /// Takes the exclusive lock of the layer below on a database of this layer. Returns: SQLite's code.
    static int lock_until_close(sqlite3_file* file) noexcept {
        sqlite3_file* const below = file_below(file);
        const int result = below->pMethods->xLock(below, SQLITE_LOCK_SHARED);
        if (result != SQLITE_OK) return result;
        of(file).has_lock = true;
        return below->pMethods->xLock(below, SQLITE_LOCK_EXCLUSIVE);
    }

private:
    /// The file of the layer below follows it in SQLite's memory.
    struct alignas(8) open_file {
        sqlite3_file base;
        page_checksums* checksums;
        read_ahead* ahead;
        bool is_log;
        bool has_lock = false;
    };

    static checked_vfs& of(sqlite3_vfs* vfs) noexcept {
        return *static_cast<checked_vfs*>(vfs->pAppData);
    }
    static open_file& of(sqlite3_file* file) noexcept {
        return *reinterpret_cast<open_file*>(file);
    }
    static sqlite3_file* file_below(sqlite3_file* file) noexcept {
        return reinterpret_cast<sqlite3_file*>(&of(file) + 1);
    }
    template <auto Method, class Result, class... Args>
    static Result pass_on(sqlite3_vfs* vfs, Args... args) {
        sqlite3_vfs* const below = of(vfs).below_;
        return (below->*Method)(below, args...);
    }
    template <auto Method, class Result, class... Args>
    static Result pass_on(sqlite3_file* file, Args... args) {
        sqlite3_file* const below = file_below(file);
        return (below->pMethods->*Method)(below, args...);
    }

    static int open(sqlite3_vfs* vfs, const char* name, sqlite3_file* file, int flags, int* got);
    static int read(sqlite3_file* file, void* into, int size, sqlite3_int64 offset) noexcept {
        if (!of(file).is_log) of(file).ahead->before_read(offset, size);
        return of(file).checksums->read(
            *file_below(file), of(file).is_log,
            {static_cast<std::byte*>(into), static_cast<std::size_t>(size)}, offset);
    }
    static int write(sqlite3_file* file, const void* data, int size,
                     sqlite3_int64 offset) noexcept {
        return of(file).checksums->write(
            *file_below(file), of(file).is_log,
            {static_cast<const std::byte*>(data), static_cast<std::size_t>(size)}, offset);
    }
    static int close(sqlite3_file* file) noexcept {
        sqlite3_file* const below = file_below(file);
        if (of(file).has_lock) below->pMethods->xUnlock(below, SQLITE_LOCK_NONE);
        return below->pMethods->xClose(below);
    }
    static constexpr sqlite3_io_methods methods_of(int version) noexcept;

    sqlite3_vfs* below_;
    std::string name_ = "coterie " + std::to_string(reinterpret_cast<std::uintptr_t>(this));
    sqlite3_vfs vfs_{};
    page_checksums checksums_;
    read_ahead ahead_;
};

inline checked_vfs::checked_vfs(sqlite3_vfs& below) : below_(&below) {
    vfs_.iVersion = below.iVersion >= 2 && below.xCurrentTimeInt64 != nullptr ? 2 : 1;
    vfs_.szOsFile = static_cast<int>(sizeof(open_file)) + below.szOsFile;
    vfs_.mxPathname = below.mxPathname;
    vfs_.zName = name_.c_str();
    vfs_.pAppData = this;
    vfs_.xOpen = open;
    vfs_.xDelete = pass_on<&sqlite3_vfs::xDelete>;
    vfs_.xAccess = pass_on<&sqlite3_vfs::xAccess>;
    vfs_.xFullPathname = pass_on<&sqlite3_vfs::xFullPathname>;
    vfs_.xRandomness = pass_on<&sqlite3_vfs::xRandomness>;
    vfs_.xSleep = pass_on<&sqlite3_vfs::xSleep>;
    vfs_.xCurrentTime = pass_on<&sqlite3_vfs::xCurrentTime>;
    if (below.xGetLastError != nullptr) vfs_.xGetLastError = pass_on<&sqlite3_vfs::xGetLastError>;
    if (vfs_.iVersion == 2) vfs_.xCurrentTimeInt64 = pass_on<&sqlite3_vfs::xCurrentTimeInt64>;
    ::sqlite3_vfs_register(&vfs_, 0);
}

// Version 3 would let SQLite map the file, and so read it unchecked.
constexpr sqlite3_io_methods checked_vfs::methods_of(int version) noexcept {
    using io = sqlite3_io_methods;
    io methods{};
    methods.iVersion = version;
    methods.xClose = close;
    methods.xRead = read;
    methods.xWrite = write;
    methods.xTruncate = pass_on<&io::xTruncate>;
    methods.xSync = pass_on<&io::xSync>;
    methods.xFileSize = pass_on<&io::xFileSize>;
    methods.xLock = [](sqlite3_file*, int) { return SQLITE_OK; };
    methods.xUnlock = methods.xLock;
    // The layer below would report our own lock, and SQLite would then not roll back the journal of a crashed writer.
    methods.xCheckReservedLock = [](sqlite3_file*, int* has_other_writer) {
        *has_other_writer = 0;
        return SQLITE_OK;
    };
    methods.xFileControl = pass_on<&io::xFileControl>;
    methods.xSectorSize = pass_on<&io::xSectorSize>;
    methods.xDeviceCharacteristics = pass_on<&io::xDeviceCharacteristics>;
    methods.xShmMap = pass_on<&io::xShmMap>;
    methods.xShmLock = pass_on<&io::xShmLock>;
    methods.xShmBarrier = pass_on<&io::xShmBarrier>;
    methods.xShmUnmap = pass_on<&io::xShmUnmap>;
    return methods;
}

inline int checked_vfs::open(sqlite3_vfs* vfs, const char* name, sqlite3_file* file, int flags,
                             int* got) {
    static constexpr sqlite3_io_methods unshared = methods_of(1);
    static constexpr sqlite3_io_methods shared = methods_of(2);
    sqlite3_vfs* const below = of(vfs).below_;
    if ((flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_WAL)) == 0)
        return below->xOpen(below, name, file, flags, got);
    constexpr int new_database = SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_CREATE;
    if ((flags & new_database) == new_database) create_private_database(*below, name);
    ::new (file) open_file{.base = {nullptr},
                           .checksums = &of(vfs).checksums_,
                           .ahead = &of(vfs).ahead_,
                           .is_log = (flags & SQLITE_OPEN_WAL) != 0};
    const int result = below->xOpen(below, name, file_below(file), flags, got);
    // SQLite closes a file that has methods, also after a failure.
    if (const sqlite3_io_methods* const methods = file_below(file)->pMethods)
        file->pMethods =
            methods->iVersion >= 2 && methods->xShmMap != nullptr ? &shared : &unshared;
    return result;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
