// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of a record log (core/record_log.hpp), all integers little-endian. For the library's own headers.
//
// A file begins with 24 bytes: "clog" and 'r' (records) or 's' (a snapshot), two zeros, the version; the number in the
// file's name (8), the salt (4), the checksum of all that (4).
//
// A record is a frame: the checksum of the 20 bytes that follow (4), the size of the record (4), its number (8), how many
// records up to this one were not known to be durable when it was appended (4), the checksum of the record (4), the
// record. A frame of size 0 in which none is missing is a mark: it says that all records up to its number are durable.
//
// Both checksums of a frame begin with the salt, which no client knows: so bytes that a client chose are no frame, and
// neither is what was left of an older file.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// The beginning of a file of a record log.
struct log_file_header {
    static constexpr std::size_t size = 24;
    static constexpr std::byte version{1};
    using bytes = std::array<std::byte, size>;

    char kind;
    std::uint64_t number;
    std::uint32_t salt;

    [[nodiscard]] constexpr bytes encode() const noexcept {
        bytes out{std::byte{'c'},
                  std::byte{'l'},
                  std::byte{'o'},
                  std::byte{'g'},
                  static_cast<std::byte>(kind),
                  std::byte{0},
                  std::byte{0},
                  version};
        store<std::endian::little>(number, out.data() + 8);
        store<std::endian::little>(salt, out.data() + 16);
        store<std::endian::little>(crc32c(std::span(out).first(20)), out.data() + 20);
        return out;
    }

    /// Whether these are the bytes of a header, of whatever version.
    [[nodiscard]] static constexpr bool is_whole(std::span<const std::byte, size> in) noexcept {
        return crc32c(in.first(20)) == load<std::uint32_t, std::endian::little>(in.data() + 20);
    }
};

/// What stands before a record.
struct record_frame {
    static constexpr std::size_t header_size = 24;
    static constexpr std::uint32_t max_size = 1024 * 1024 * 1024;

    std::uint64_t number;
    std::uint32_t size;
    std::uint32_t unsynced;
    std::uint32_t sum;

    [[nodiscard]] constexpr bool is_mark() const noexcept { return unsynced == 0; }
    /// The last record of which the frame says that it is durable.
    [[nodiscard]] constexpr std::uint64_t synced() const noexcept { return number - unsynced; }

    constexpr void encode(std::uint32_t salt,
                          std::span<std::byte, header_size> out) const noexcept {
        store<std::endian::little>(size, out.data() + 4);
        store<std::endian::little>(number, out.data() + 8);
        store<std::endian::little>(unsynced, out.data() + 16);
        store<std::endian::little>(sum, out.data() + 20);
        store<std::endian::little>(crc32c(out.subspan(4), salt), out.data());
    }

    /// Empty where the bytes are no frame's. What follows them is not looked at.
    [[nodiscard]] static constexpr std::optional<record_frame> decode(
        std::uint32_t salt, std::span<const std::byte, header_size> in) noexcept {
        if (crc32c(in.subspan(4), salt) != load<std::uint32_t, std::endian::little>(in.data()))
            return {};
        const record_frame f{.number = load<std::uint64_t, std::endian::little>(in.data() + 8),
                             .size = load<std::uint32_t, std::endian::little>(in.data() + 4),
                             .unsynced = load<std::uint32_t, std::endian::little>(in.data() + 16),
                             .sum = load<std::uint32_t, std::endian::little>(in.data() + 20)};
        if (f.size > max_size || f.unsynced > f.number || (f.is_mark() && f.size != 0)) return {};
        return f;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
