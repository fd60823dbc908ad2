// SPDX-License-Identifier: BSL-1.0
#pragma once

// Closes SQLite's files to other users. SQLite creates a database with the mode 0644, and gives the mode of the database
// to each log, journal and index that it creates for it.
//
// Source: findCreateFileMode in SQLite's os_unix.c.

#include <sqlite3.h>

#ifndef _WIN32
#include <fcntl.h>

#include <string>
#include <string_view>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/detail/posix/private_files.hpp>
#endif

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Creates a missing database before SQLite does, because whoever has opened a file can read it after a change of its
/// mode. A failure is left for SQLite to report. A file layer that is not SQLite's own may have no real files.
inline void create_private_database([[maybe_unused]] const sqlite3_vfs& layer,
                                    [[maybe_unused]] const char* path) {
#ifndef _WIN32
    if (!std::string_view(layer.zName).starts_with("unix")) return;
    const descriptor created(path, O_WRONLY | O_CREAT | O_EXCL);
#endif
}

/// Closes a database that an older release or another file layer has created, and the files beside it.
inline void close_database_to_others([[maybe_unused]] sqlite3* db) {
#ifndef _WIN32
    const std::string path = ::sqlite3_db_filename(db, "main");  // the target of a symbolic link
    for (const char* suffix : {"", "-wal", "-shm", "-journal"}) close_to_others(path + suffix);
#endif
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
