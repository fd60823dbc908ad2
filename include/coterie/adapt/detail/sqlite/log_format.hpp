// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells damage in SQLite's write-ahead log from a write that a crash has torn.
//
// SQLite takes the first invalid frame for the end of the log, and so drops all later commits without an error. But a
// commit is synced before anything is written behind it. So an invalid frame is damage if a later transaction follows
// its own, or a seal: a frame header that is written behind each synced commit, and that SQLite finds invalid.
//
// Source: "WAL File Format" in "Database File Format", sqlite.org.

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The layout of a write-ahead log with pages of one size.
class log_format {
public:
    static constexpr int header_bytes = 32;
    static constexpr int frame_header_bytes = 24;

    explicit log_format(int page_bytes) noexcept : frame_bytes_(frame_header_bytes + page_bytes) {}

    /// Returns the size of a log with so many frames.
    [[nodiscard]] std::int64_t end_of(std::int64_t frames) const noexcept {
        return header_bytes + frames * frame_bytes_;
    }
    [[nodiscard]] bool is_end_of_frame(std::int64_t offset) const noexcept {
        return offset > header_bytes && (offset - header_bytes) % frame_bytes_ == 0;
    }

    /// Marks a log as synced. The next transaction overwrites the seal. A seal that fails or is lost does no harm.
    void seal(sqlite3_file& log, std::int64_t frames) const noexcept {
        header found{};
        if (log.pMethods->xRead(&log, found.data(), header_bytes, 0) == SQLITE_OK)
            log.pMethods->xWrite(&log, seal_of(found).data(), frame_header_bytes, end_of(frames));
    }

    /// Returns SQLITE_CORRUPT if SQLite would drop a synced commit. Requires: each commit was synced.
    [[nodiscard]] int find_damage(sqlite3_file& log) const;
    /// Keeps the first frame of a transaction valid when its page, at `offset`, has been overwritten. That frame has taken
    /// the place of the seal, and SQLite corrects its checksum only at the commit. A failure does no harm.
    void renew_checksum(sqlite3_file& log, std::span<const std::byte> page,
                        std::int64_t offset) const noexcept;
    /// Writes each byte of a log again. Returns: SQLite's code.
    [[nodiscard]] int rewrite(sqlite3_file& log) const;

private:
    using header = std::array<std::byte, header_bytes>;
    using frame_header = std::array<std::byte, frame_header_bytes>;
    using checksum = std::array<std::uint32_t, 2>;

    static constexpr std::uint32_t seal_word = 0x7365'616C;  // "seal"
    static constexpr int sector_bytes = 512;

    static std::uint32_t word_at(std::span<const std::byte> bytes, std::size_t at) noexcept {
        return coterie::detail::load<std::uint32_t, std::endian::big>(bytes.data() + at);
    }
    static checksum checksum_at(std::span<const std::byte> bytes, std::size_t at) noexcept {
        return {word_at(bytes, at), word_at(bytes, at + 4)};
    }
    static std::span<const std::byte> salts_of(const header& h) noexcept {
        return std::span(h).subspan(16, 8);
    }
    static frame_header seal_of(const header& h) noexcept;
    static checksum add(checksum sum, std::span<const std::byte> bytes, const header& h) noexcept;
    [[nodiscard]] int find_damaged_frame(sqlite3_file& log, const header& h) const;

    int frame_bytes_;
};

// The page number 0 makes it invalid. The salts tie it to one use of the file.
inline auto log_format::seal_of(const header& h) noexcept -> frame_header {
    frame_header seal{};
    coterie::detail::store<std::endian::big>(seal_word, seal.data() + 4);
    std::ranges::copy(salts_of(h), seal.begin() + 8);
    std::ranges::transform(salts_of(h), seal.begin() + 16, [](std::byte b) { return ~b; });
    return seal;
}

inline auto log_format::add(checksum sum, std::span<const std::byte> bytes,
                            const header& h) noexcept -> checksum {
    const bool is_big_endian = word_at(h, 0) % 2 == 1;
    const auto word = [&](std::size_t at) {
        return is_big_endian
                   ? word_at(bytes, at)
                   : coterie::detail::load<std::uint32_t, std::endian::little>(bytes.data() + at);
    };
    for (std::size_t at = 0; at < bytes.size(); at += 8) {
        sum[0] += word(at) + sum[1];
        sum[1] += word(at + 4) + sum[0];
    }
    return sum;
}

inline void log_format::renew_checksum(sqlite3_file& log, std::span<const std::byte> page,
                                       std::int64_t offset) const noexcept {
    const auto read = [&log](auto& into, std::int64_t from) {
        return log.pMethods->xRead(&log, into.data(), static_cast<int>(into.size()), from) ==
               SQLITE_OK;
    };
    const std::int64_t at = offset - frame_header_bytes;
    frame_header before{};
    const bool follows_commit =
        at > header_bytes && read(before, at - frame_bytes_) && word_at(before, 4) != 0;
    header h{};
    frame_header own{};
    if (!follows_commit || !read(h, 0) || !read(own, at)) return;
    const checksum sum = add(add(checksum_at(before, 16), std::span(own).first(8), h), page, h);
    coterie::detail::store<std::endian::big>(sum[0], own.data() + 16);
    coterie::detail::store<std::endian::big>(sum[1], own.data() + 20);
    log.pMethods->xWrite(&log, own.data(), frame_header_bytes, at);
}

// Each call has whole frames, so that `page_checksums` takes none of them for a page.
inline int log_format::rewrite(sqlite3_file& log) const {
    sqlite3_int64 size = 0;
    int result = log.pMethods->xFileSize(&log, &size);
    std::vector<std::byte> buffer(static_cast<std::size_t>(frame_bytes_));
    for (std::int64_t at = 0, frames = 0; at < size && result == SQLITE_OK; at = end_of(frames++)) {
        const auto bytes = static_cast<int>(std::min<std::int64_t>(end_of(frames), size) - at);
        result = log.pMethods->xRead(&log, buffer.data(), bytes, at);
        if (result == SQLITE_OK) result = log.pMethods->xWrite(&log, buffer.data(), bytes, at);
    }
    return result;
}

inline int log_format::find_damage(sqlite3_file& log) const {
    header h{};
    const int result = log.pMethods->xRead(&log, h.data(), header_bytes, 0);
    if (result != SQLITE_OK) return result == SQLITE_IOERR_SHORT_READ ? SQLITE_OK : result;
    // The header lies within one sector, so a crash does not tear it. One that was never written is zero, and matches.
    if (add({}, std::span(h).first(24), h) != checksum_at(h, 24)) return SQLITE_CORRUPT;
    return find_damaged_frame(log, h);
}

// Each frame is checked against the stored checksum of the one before, so that the chain goes on behind the damage.
inline int log_format::find_damaged_frame(sqlite3_file& log, const header& h) const {
    const frame_header seal = seal_of(h);
    std::vector<std::byte> buffer(static_cast<std::size_t>(frame_bytes_));
    const std::span<const std::byte> frame = buffer;
    checksum previous = checksum_at(h, 24);
    bool has_invalid = false;
    bool follows_commit = false;
    for (std::int64_t at = header_bytes;; at += frame_bytes_) {
        const int result = log.pMethods->xRead(&log, buffer.data(), frame_bytes_, at);
        if (result != SQLITE_OK && result != SQLITE_IOERR_SHORT_READ) return result;
        if (std::ranges::equal(frame.first(frame_header_bytes), seal))
            return has_invalid ? SQLITE_CORRUPT : SQLITE_OK;
        if (result != SQLITE_OK) return SQLITE_OK;
        const bool is_current =
            word_at(frame, 0) != 0 && std::ranges::equal(frame.subspan(8, 8), salts_of(h));
        const bool is_valid =
            is_current && add(add(previous, frame.first(8), h), frame.subspan(frame_header_bytes),
                              h) == checksum_at(frame, 16);
        if (is_valid && has_invalid && follows_commit) return SQLITE_CORRUPT;
        // A header across two sectors may have the commit flag of an older frame.
        const bool is_in_one_sector = at % sector_bytes + frame_header_bytes <= sector_bytes;
        follows_commit = word_at(frame, 4) != 0 && is_current && (is_valid || is_in_one_sector);
        has_invalid = has_invalid || !is_valid;
        previous = checksum_at(frame, 16);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
