// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of the adapters that keep their data in an SQLite file.

#include <cstdint>
#include <string>

#include <coterie/core/text.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Why an SQLite file cannot be opened.
enum class sqlite_errc : std::uint8_t {
    /// There is no such directory, no permission, or no regular file. To do: check the path.
    cannot_open,
    /// Another process has the file open, or another connection of this process. To do: close it there, or take
    /// another path.
    in_use,
    /// The file can be read but not written. To do: check its permissions.
    read_only,
    /// The disk is full. To do: free some space.
    no_space,
    /// The file belongs to another program. To do: take another path.
    foreign,
    /// A later version of the library has written the file. To do: upgrade this program.
    unsupported_version,
    /// Bytes have changed or are missing. To do: delete the file and its `-wal`, and copy the data from other replicas.
    /// Inspect only a copy of the two, because another program that opens them can hide the damage.
    damaged,
    /// The disk has failed, or there is no memory. To do: check the machine.
    failed,
    /// An option is invalid. To do: correct the one that `detail` names.
    bad_option,
};

[[nodiscard]] constexpr const char* describe(sqlite_errc code) noexcept {
    switch (code) {
        case sqlite_errc::cannot_open: return "cannot be opened";
        case sqlite_errc::in_use: return "another process uses it";
        case sqlite_errc::read_only: return "cannot be written";
        case sqlite_errc::no_space: return "the disk is full";
        case sqlite_errc::foreign: return "not a store of this library";
        case sqlite_errc::unsupported_version: return "unsupported format version";
        case sqlite_errc::damaged: return "damaged";
        case sqlite_errc::failed: return "the disk failed";
        case sqlite_errc::bad_option: return "bad option";
    }
    return "unknown error of an SQLite file";
}

/// Why an SQLite file cannot be opened, and which one.
struct sqlite_error {
    sqlite_errc code;
    std::string file;
    std::string detail;  ///< the message of SQLite, or what was found

    /// Appends "copies.sqlite: damaged (database disk image is malformed)" to a string.
    template <class Out>
    void append_to(Out& out) const {
        out.append(file);
        out.append(": ");
        out.append(describe(code));
        if (detail.empty()) return;
        out.append(" (");
        out.append(detail);
        out.append(")");
    }

    friend bool operator==(const sqlite_error&, const sqlite_error&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
