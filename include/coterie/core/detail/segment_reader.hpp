// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the records of one file of a record log (core/record_log.hpp), and tells damage from the traces of a crash.
// For the library's own headers.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/log_files.hpp>
#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A window on a file, which moves forward as it is read.
template <file_system Files>
class file_window {
public:
    file_window(Files& files, std::string path, std::uint64_t size)
        : files_(&files), path_(std::move(path)), size_(size) {}

    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    [[nodiscard]] std::uint64_t size() const noexcept { return size_; }

    /// Some bytes, until the next call. Requires: the file has them. Errors: files_failed.
    [[nodiscard]] log_result<std::span<const std::byte>> view(std::uint64_t offset,
                                                              std::size_t size) {
        if (offset < begin_ || offset + size > begin_ + held_.size()) {
            constexpr std::size_t ahead = 256 * 1024;
            const std::uint64_t most = std::max(size, ahead);
            held_.resize(static_cast<std::size_t>(std::min(most, size_ - offset)));
            begin_ = offset;
            if (const auto done = read(offset, held_); !done.has_value()) {
                held_.clear();
                return unexpected(done.error());
            }
        }
        return std::span<const std::byte>(held_).subspan(static_cast<std::size_t>(offset - begin_),
                                                         size);
    }

    /// Fills `into`. Requires, and errors: as view.
    [[nodiscard]] log_result<void> read(std::uint64_t offset, std::span<std::byte> into) const {
        const auto got = files_->read(path_, offset, into);
        if (got.has_value() && *got == into.size()) return {};
        return unexpected(
            record_log_error{.code = record_log_errc::files_failed,
                             .file = path_,
                             .cause = got.has_value() ? file_errc::io_error : got.error()});
    }

private:
    Files* files_;
    std::string path_;
    std::uint64_t size_;
    std::uint64_t begin_ = 0;
    std::vector<std::byte> held_;
};

/// Checks the beginning of a file of a record log. Returns: its salt.
template <file_system Files>
[[nodiscard]] log_result<std::uint32_t> read_header(file_window<Files>& file, char kind,
                                                    std::uint64_t number) {
    constexpr std::size_t size = log_file_header::size;
    if (file.size() < size) return log_error(record_log_errc::damaged, file.path());
    const auto bytes = file.view(0, size);
    if (!bytes.has_value()) return unexpected(bytes.error());
    const auto found = bytes->template first<size>();
    if (!log_file_header::is_whole(found)) return log_error(record_log_errc::damaged, file.path());
    if (found[7] > log_file_header::version)
        return log_error(record_log_errc::unsupported_version, file.path());
    const auto salt = load<std::uint32_t, std::endian::little>(found.data() + 16);
    const auto expected = log_file_header{.kind = kind, .number = number, .salt = salt}.encode();
    if (!std::ranges::equal(found, expected))
        return log_error(record_log_errc::damaged, file.path());
    return salt;
}

/// Goes through the records of a segment, one by one.
template <file_system Files>
class segment_reader {
public:
    /// Errors: damaged, unsupported_version, files_failed.
    [[nodiscard]] static log_result<segment_reader> open(Files& files, std::string path,
                                                         std::uint64_t size, std::uint64_t first) {
        file_window<Files> file(files, std::move(path), size);
        const auto salt = read_header(file, 'r', first);
        if (!salt.has_value()) return unexpected(salt.error());
        return segment_reader(std::move(file), *salt, first);
    }

    /// The record `number()`, until the next call, and goes on to the one after it. Empty where no whole one stands:
    /// at the end, or before bytes that are damaged.
    [[nodiscard]] log_result<std::optional<std::span<const std::byte>>> next() {
        constexpr std::size_t header_size = record_frame::header_size;
        const std::optional<std::span<const std::byte>> none;
        while (file_.size() - offset_ >= header_size) {
            const auto header = file_.view(offset_, header_size);
            if (!header.has_value()) return unexpected(header.error());
            const auto frame = record_frame::decode(salt_, header->template first<header_size>());
            if (!frame.has_value()) return none;
            if (frame->is_mark()) {
                if (frame->number + 1 != number_) return none;
                synced_ = frame->number;
                offset_ += header_size;
                continue;
            }
            if (frame->number != number_ || frame->size > file_.size() - offset_ - header_size)
                return none;
            const auto whole = file_.view(offset_, header_size + frame->size);
            if (!whole.has_value()) return unexpected(whole.error());
            const auto record = whole->subspan(header_size);
            if (crc32c(record, salt_) != frame->sum) return none;
            synced_ = std::max(synced_, frame->synced());
            offset_ += whole->size();
            ++number_;
            return record;
        }
        return none;
    }

    /// The same of a record that was there before. Errors: damaged, files_failed.
    [[nodiscard]] log_result<std::span<const std::byte>> next_whole() {
        const auto found = next();
        if (!found.has_value()) return unexpected(found.error());
        const std::optional<std::span<const std::byte>>& record = *found;
        if (!record.has_value()) return log_error(record_log_errc::damaged, path(), offset_);
        return *record;
    }

    /// Looks through the bytes after the last whole record for frames. Returns: the last record of which any frame of the
    /// file says that it is durable.
    ///
    /// Complexity: linear in the bytes.
    [[nodiscard]] log_result<std::uint64_t> find_synced() {
        constexpr std::size_t header_size = record_frame::header_size;
        // A frame has a number that so many bytes can have reached.
        const std::uint64_t last = number_ + (file_.size() - offset_) / header_size;
        std::uint64_t synced = synced_;
        for (std::uint64_t at = offset_; file_.size() - at >= header_size; ++at) {
            const auto header = file_.view(at, header_size);
            if (!header.has_value()) return unexpected(header.error());
            const auto number = load<std::uint64_t, std::endian::little>(header->data() + 8);
            if (number < number_ || number > last) continue;
            const auto frame = record_frame::decode(salt_, header->template first<header_size>());
            if (frame.has_value()) synced = std::max(synced, frame->synced());
        }
        return synced;
    }

    /// The number of the next record, and where its frame begins.
    [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
    [[nodiscard]] std::uint64_t offset() const noexcept { return offset_; }
    [[nodiscard]] const std::string& path() const noexcept { return file_.path(); }

private:
    segment_reader(file_window<Files> file, std::uint32_t salt, std::uint64_t first)
        : file_(std::move(file)), salt_(salt), number_(first), synced_(first - 1) {}

    file_window<Files> file_;
    std::uint32_t salt_;
    std::uint64_t number_;
    std::uint64_t offset_ = log_file_header::size;
    // All records up to this one were durable when the last frame was written.
    std::uint64_t synced_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
