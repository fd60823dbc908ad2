// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of a record log (core/record_log.hpp).

#include <cstdint>
#include <string>
#include <string_view>

#include <coterie/core/error.hpp>
#include <coterie/core/file_system.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The reasons why a call of a record log failed.
enum class record_log_errc : std::uint8_t {
    /// The disk is full. Nothing is lost. To do: free some space, and make the same call again.
    no_space,
    /// No file descriptor is left. Nothing is lost. To do: raise the limit (`ulimit -n`), and make the same
    /// call again.
    too_many_open,
    /// The file system failed. To do: look at record_log_error::cause, and reopen the log.
    files_failed,
    /// An earlier call failed. To do: reopen the log.
    unusable,
    /// Bytes that were durable have changed. To do: empty the directory, and rebuild the node from its peers. Deleting only
    /// the bad file, or restoring an older copy of the directory, can lose acknowledged writes.
    damaged,
    /// Records are missing because a file was removed or truncated. To do: restore the newest version of the file, or
    /// rebuild the node from its peers in an empty directory.
    missing,
    /// A later version of the library wrote the file. To do: use that version.
    unsupported_version,
    /// The directory has no log, and the options forbid to make one. To do: check the path.
    no_log,
    /// The record is larger than the options allow. To do: split it, or raise the limit.
    record_too_large,
    /// Too many bytes wait for write(). To do: call write() more often.
    too_much_collected,
    /// An option is invalid. To do: correct the one that record_log_error::option names.
    bad_option,
    /// The function that was passed to replay() returned an error. The log is intact. To do: correct the cause, and
    /// replay again.
    visit_failed,
};

[[nodiscard]] constexpr const char* describe(record_log_errc code) noexcept {
    switch (code) {
        case record_log_errc::no_space: return "the disk is full";
        case record_log_errc::too_many_open: return "too many files are open";
        case record_log_errc::files_failed: return "file system error";
        case record_log_errc::unusable: return "an earlier call failed, reopen the log";
        case record_log_errc::damaged: return "checksum does not match";
        case record_log_errc::missing: return "records are missing";
        case record_log_errc::unsupported_version: return "unsupported format version";
        case record_log_errc::no_log: return "there is no log";
        case record_log_errc::record_too_large: return "the record is too large";
        case record_log_errc::too_much_collected:
            return "too many bytes are buffered, call write()";
        case record_log_errc::bad_option: return "bad option";
        case record_log_errc::visit_failed: return "the visitor of a record returned an error";
    }
    return "unknown record log error";
}

/// Returns true if nothing is lost and the same call may succeed later.
[[nodiscard]] constexpr bool can_repeat(record_log_errc code) noexcept {
    return code == record_log_errc::no_space || code == record_log_errc::too_many_open;
}

/// The reason why a call failed, and the place of the damage.
struct record_log_error {
    record_log_errc code;
    /// The file or the directory, and the byte in it where the damage begins.
    std::string file;
    std::uint64_t offset = 0;
    /// The error of the file layer, for files_failed.
    file_errc cause = file_errc::io_error;
    /// The invalid option and what was expected, for bad_option.
    std::string_view option{};  // NOLINT(readability-redundant-member-init): or g++ warns

    /// Appends "log/00000000000000000012.log, byte 4711: checksum does not match" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const {
        out.append(file);
        if (code == record_log_errc::damaged) {
            out.append(", byte ");
            detail::append_decimal(out, offset);
        }
        if (!file.empty()) out.append(": ");
        out.append(code == record_log_errc::files_failed ? describe(cause) : describe(code));
        if (option.empty()) return;
        out.append(": ");
        out.append(option);
    }

    friend bool operator==(const record_log_error&, const record_log_error&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
