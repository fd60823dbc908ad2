// SPDX-License-Identifier: BSL-1.0
#pragma once

// The high-water mark of a record log (core/record_log.hpp), in a file of its own.
//
// A segment that was cut short looks like one that a crash has torn, and a removed segment leaves no trace at all. So
// the file `durable` says how far the log had come. It is written after what it describes is durable: it may lag, but
// it never leads. A log of 0.1.1 has no such file, and that release leaves an existing one alone, which then lags.
//
// The file has the header of all files of a log, and then entries of 28 bytes. An entry is appended after each sync,
// without a sync of its own, because a `file_system` cannot overwrite. Now and then the file is replaced durably.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/log_files.hpp>
#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/detail/segment_reader.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// What is durable of a record log. None of the numbers ever decreases.
struct log_progress {
    std::uint64_t synced = 0;   ///< the last durable record
    std::uint64_t covered = 0;  ///< the number of the snapshot
    std::uint64_t segment = 0;  ///< the number of the newest segment

    friend bool operator==(const log_progress&, const log_progress&) = default;
};

/// Reads and writes the file that holds the `log_progress` of a log.
template <file_system Files>
class progress_file {
public:
    static constexpr std::string_view name = "durable";
    static constexpr std::string_view new_name = "durable.new";

    /// Returns the last entry that was read or written, or zeros.
    [[nodiscard]] const log_progress& last() const noexcept { return last_; }

    /// Reads the last whole entry. Damage is skipped: it costs no record, so it is no reason to refuse the log.
    /// Errors: unsupported_version, files_failed.
    [[nodiscard]] log_result<void> read(const log_files<Files>& files, std::uint64_t size) {
        file_window<Files> file(files.files(), files.path(name), size);
        const auto salt = read_header(file, kind, 0);
        if (!salt.has_value() && salt.error().code == record_log_errc::damaged) return {};
        if (!salt.has_value()) return unexpected(salt.error());
        for (std::uint64_t at = log_file_header::size; size - at >= entry_size; at += entry_size) {
            const auto entry = file.view(at, entry_size);
            if (!entry.has_value()) return unexpected(entry.error());
            const auto number = [&entry](std::size_t offset) {
                return load<std::uint64_t, std::endian::little>(entry->data() + offset);
            };
            const auto sum = load<std::uint32_t, std::endian::little>(entry->data() + sum_offset);
            // A misdirected write may have put an earlier entry here.
            if (crc32c(entry->first(sum_offset), *salt) == sum && number(0) >= last_.synced)
                last_ = {.synced = number(0), .covered = number(8), .segment = number(16)};
        }
        return {};
    }

    /// Adds an entry without a sync. A failure of the files shows in their next call.
    void append(log_files<Files>& files, const log_progress& now, std::uint32_t salt) {
        if (size_ == 0 || size_ >= max_size) {
            [[maybe_unused]] const auto replaced = replace(files, now, salt);
        } else if (files.put(files.path(name), size_, encode(now, salt)).has_value()) {
            last_ = now;
        }
    }

    /// Adds a durable entry, with one sync where `replace` takes two. Errors: as replace.
    [[nodiscard]] log_result<void> commit(log_files<Files>& files, const log_progress& now,
                                          std::uint32_t salt) {
        append(files, now, salt);
        if (const auto usable = files.usable(); !usable.has_value() || size_ == 0) return usable;
        return files.sync(files.path(name));
    }

    /// Replaces the file durably by one with a single entry. Without room or a descriptor the old file stays, and lags.
    /// Errors: files_failed.
    [[nodiscard]] log_result<void> replace(log_files<Files>& files, const log_progress& now,
                                           std::uint32_t salt) {
        size_ = 0;
        const std::string fresh = files.path(new_name);
        auto size = files.make(fresh, {.kind = kind, .number = 0, .salt = salt});
        auto done = size.has_value() ? files.put(fresh, *size, encode(now, salt))
                                     : unexpected(size.error());
        if (done.has_value()) done = files.publish(fresh, files.path(name));
        if (!done.has_value()) return can_repeat(done.error().code) ? log_result<void>() : done;
        size_ = *size;
        last_ = now;
        return {};
    }

private:
    static constexpr char kind = 'd';
    static constexpr std::size_t sum_offset = 24;
    static constexpr std::size_t entry_size = sum_offset + 4;
    // The two syncs of a replacement are then shared by 2,300 groups of records.
    static constexpr std::uint64_t max_size = 64 * 1024;

    static std::array<std::byte, entry_size> encode(const log_progress& p, std::uint32_t salt) {
        std::array<std::byte, entry_size> out{};
        store<std::endian::little>(p.synced, out.data());
        store<std::endian::little>(p.covered, out.data() + 8);
        store<std::endian::little>(p.segment, out.data() + 16);
        store<std::endian::little>(crc32c(std::span(out).first(sum_offset), salt),
                                   out.data() + sum_offset);
        return out;
    }

    log_progress last_;
    // This is 0 until this process has replaced the file, since an older file may end in a torn entry.
    std::uint64_t size_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
