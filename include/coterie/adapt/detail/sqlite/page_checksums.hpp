// SPDX-License-Identifier: BSL-1.0
#pragma once

// A checksum for each page of an SQLite file and of its write-ahead log.
//
// SQLite checks no page. A checksum of a row covers only rows that are found, and a flipped bit in an index makes a row
// look absent. The checksums are kept in one of two places:
// - In a stamp at the end of each page, in bytes that SQLite reserves. No other program may then write the file.
// - In memory, from the first read or write of each page. That suits a file which is verified whole when it is opened.

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <span>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/log_format.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Reads and writes for one connection. It checks nothing until `start`.
class page_checksums {
public:
    static constexpr int stamp_bytes = 12;

    void start(int page_bytes, bool are_stamped) {
        page_bytes_ = page_bytes;
        are_stamped_ = are_stamped;
        page_.resize(static_cast<std::size_t>(page_bytes));
    }

    /// Returns whether a page has failed its checksum. With stamps its read has returned SQLITE_CORRUPT. Without them
    /// the page was passed on and counts as it is now, because its owner can find and repair the rows.
    [[nodiscard]] bool has_mismatch() const noexcept { return has_mismatch_; }
    void forget_mismatch() noexcept { has_mismatch_ = false; }

    int read(sqlite3_file& file, bool is_log, std::span<std::byte> into, std::int64_t offset);
    int write(sqlite3_file& file, bool is_log, std::span<const std::byte> bytes,
              std::int64_t offset);

private:
    using stamp = std::array<std::byte, stamp_bytes>;

    static int read_bytes(sqlite3_file& file, std::span<std::byte> into, std::int64_t offset) {
        return file.pMethods->xRead(&file, into.data(), static_cast<int>(into.size()), offset);
    }
    static int write_bytes(sqlite3_file& file, std::span<const std::byte> bytes,
                           std::int64_t offset) {
        return file.pMethods->xWrite(&file, bytes.data(), static_cast<int>(bytes.size()), offset);
    }
    [[nodiscard]] bool is_end_of_page(bool is_log, std::int64_t offset) const noexcept {
        if (page_bytes_ == 0) return false;
        return is_log ? log_format(page_bytes_).is_end_of_frame(offset) : offset % page_bytes_ == 0;
    }
    static std::uint32_t crc_before_stamp(std::span<const std::byte> page) noexcept {
        return crc32c(page.first(page.size() - stamp_bytes));
    }
    static stamp stamp_of(std::span<const std::byte> page) noexcept;
    std::uint32_t& remembered(bool is_log, std::int64_t offset);
    bool matches(bool is_log, std::span<const std::byte> page, std::int64_t offset);
    int read_page(sqlite3_file& file, bool is_log, std::span<std::byte> page, std::int64_t offset);
    int write_page(sqlite3_file& file, bool is_log, std::span<const std::byte> page,
                   std::int64_t offset);

    int page_bytes_ = 0;
    bool are_stamped_ = false;
    bool has_mismatch_ = false;
    std::int64_t end_of_log_write_ = 0;
    std::vector<std::uint32_t> of_file_;  // 0 stands for a page that was not seen.
    std::vector<std::uint32_t> of_log_;
    std::vector<std::byte> page_;
};

// SQLite has computed the checksum of a frame before the stamp is added. That checksum is linear in the native words of
// the page, and the three words x, -x, -x at the end add nothing to it. So the log stays valid, and a checkpoint by
// another program copies stamped pages.
inline auto page_checksums::stamp_of(std::span<const std::byte> page) noexcept -> stamp {
    std::array<std::byte, 4> crc{};
    coterie::detail::store<std::endian::little>(crc_before_stamp(page), crc.data());
    const auto x = std::bit_cast<std::uint32_t>(crc);
    return std::bit_cast<stamp>(std::array{x, 0 - x, 0 - x});
}

inline std::uint32_t& page_checksums::remembered(bool is_log, std::int64_t offset) {
    std::vector<std::uint32_t>& all = is_log ? of_log_ : of_file_;
    const auto number = static_cast<std::size_t>(offset / page_bytes_);
    if (number >= all.size()) all.resize(number + 1);
    return all[number];
}

inline bool page_checksums::matches(bool is_log, std::span<const std::byte> page,
                                    std::int64_t offset) {
    if (are_stamped_)
        return coterie::detail::load<std::uint32_t, std::endian::little>(
                   page.last(stamp_bytes).data()) == crc_before_stamp(page);
    std::uint32_t& known = remembered(is_log, offset);
    const std::uint32_t found = crc32c(page);
    if (known == 0) known = found;
    return known == found;
}

inline int page_checksums::read_page(sqlite3_file& file, bool is_log, std::span<std::byte> page,
                                     std::int64_t offset) {
    // The second attempt tells a change on the disk from one on the way.
    for (int attempt = 0; attempt < 2; ++attempt) {
        const int result = read_bytes(file, page, offset);
        if (result != SQLITE_OK && result != SQLITE_IOERR_SHORT_READ) return result;
        if (!matches(is_log, page, offset)) continue;
        if (are_stamped_) std::ranges::fill(page.last(stamp_bytes), std::byte{0});
        return result;
    }
    has_mismatch_ = true;
    if (are_stamped_) return SQLITE_CORRUPT;
    remembered(is_log, offset) = crc32c(page);
    return SQLITE_OK;
}

inline int page_checksums::read(sqlite3_file& file, bool is_log, std::span<std::byte> into,
                                std::int64_t offset) {
    if (into.size() == page_.size() && is_end_of_page(is_log, offset + page_bytes_))
        return read_page(file, is_log, into, offset);
    // SQLite checks the whole frames that it reads, and reads the file's header again as a part of the first page.
    if (page_bytes_ == 0 || is_log || offset < page_bytes_) return read_bytes(file, into, offset);
    // Since 3.45, SQLite reads parts of overflow pages past its cache.
    const std::int64_t within = offset % page_bytes_;
    if (within + std::ssize(into) > page_bytes_) return SQLITE_IOERR_READ;
    const int result = read_page(file, is_log, page_, offset - within);
    std::copy_n(page_.begin() + static_cast<std::ptrdiff_t>(within), into.size(), into.begin());
    return result;
}

inline int page_checksums::write_page(sqlite3_file& file, bool is_log,
                                      std::span<const std::byte> page, std::int64_t offset) {
    if (!are_stamped_) {
        remembered(is_log, offset) = crc32c(page);
        return write_bytes(file, page, offset);
    }
    std::memmove(page_.data(), page.data(), page.size());  // It may be that buffer itself.
    std::ranges::copy(stamp_of(page), page_.end() - stamp_bytes);
    return write_bytes(file, page_, offset);
}

inline int page_checksums::write(sqlite3_file& file, bool is_log, std::span<const std::byte> bytes,
                                 std::int64_t offset) {
    const std::int64_t end = offset + std::ssize(bytes);
    const bool follows_last_write = is_log && std::exchange(end_of_log_write_, end) == offset;
    if (bytes.size() > page_.size() || !is_end_of_page(is_log, end))
        return write_bytes(file, bytes, offset);
    if (bytes.size() == page_.size()) {
        const int result = write_page(file, is_log, bytes, offset);
        // The page of a new frame follows its header. Any other replaces one that the transaction has written before.
        if (result == SQLITE_OK && is_log && !follows_last_write)
            log_format(page_bytes_).renew_checksum(file, bytes, offset);
        return result;
    }
    // Without powersafe overwrite, SQLite writes a frame in two parts around a sync.
    int result = write_bytes(file, bytes, offset);
    if (result == SQLITE_OK) result = read_bytes(file, page_, end - page_bytes_);
    return result == SQLITE_OK ? write_page(file, is_log, page_, end - page_bytes_) : result;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
