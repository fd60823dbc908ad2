// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of a backup: a head, the frames of detail/row_stream.hpp, and a checksum of all. See docs/formats.md.
//
// The checksum of a frame finds damage before its rows are used. The last one also finds frames that are missing or swapped.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/backup_error.hpp>
#include <coterie/consensus/detail/row_stream.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// With the high bit and the line ends, a transfer as text changes it.
inline constexpr std::array backup_magic{std::byte{0x89}, std::byte{'C'},  std::byte{'B'},
                                         std::byte{'K'},  std::byte{'\r'}, std::byte{'\n'},
                                         std::byte{0x1A}, std::byte{'\n'}};
/// Version 2 adds the version of the cluster, and is written only with one.
inline constexpr std::uint8_t backup_version = 2;
/// Every version keeps this size, and the places of the version and the checksum. So damage does not look like a later version.
inline constexpr std::size_t backup_head_bytes = 18;
inline constexpr std::size_t largest_backup_frame = std::size_t{1} << 30;
/// The CRC-32C of any bytes that end with their own CRC-32C.
inline constexpr std::uint32_t crc32c_residue = 0x4867'4BC7;

struct backup_head {
    bool has_rows = false;  // Otherwise the values of the rows are the pieces of an encoding.
    std::uint32_t label = 0;
    bool has_cluster_version = false;
};
struct backup_end {
    std::uint64_t index = 0;
    std::uint64_t cluster_id = 0;
    std::uint32_t cluster_version = 0;
};

template <class Machine>
[[nodiscard]] std::uint32_t backup_label_of() {
    std::string_view label;
    if constexpr (requires { Machine::backup_label; }) label = Machine::backup_label;
    return crc32c(std::as_bytes(std::span(label)));
}

[[nodiscard]] inline std::vector<std::byte> encode_backup_head(const backup_head& head) {
    std::vector<std::byte> bytes(backup_magic.begin(), backup_magic.end());
    writer w(bytes);
    w.version(head.has_cluster_version ? 2 : 1);
    w.boolean(head.has_rows);
    w.fixed(head.label);
    w.fixed(crc32c(bytes));
    return bytes;
}

[[nodiscard]] inline std::vector<std::byte> encode_backup_end(const backup_end& end) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    w.varint(end.index);
    w.varint(end.cluster_id);
    if (end.cluster_version != 0) w.fixed(end.cluster_version);
    return bytes;
}

/// Reads a backup once, from its first byte to its last. `Source` is a `backup_source`.
template <class Source>
class backup_reader {
public:
    template <class T>
    using result = expected<T, backup_error>;

    explicit backup_reader(Source& source) noexcept : source_(&source) {}

    [[nodiscard]] result<backup_head> read_head() {
        std::vector<std::byte> bytes;
        while (bytes.size() < backup_head_bytes) {
            const auto more = read();
            if (!more.has_value()) return unexpected(more.error());
            if (more->empty()) break;
            bytes.insert(bytes.end(), more->begin(), more->end());
        }
        const auto magic = std::span(bytes).first(std::min(bytes.size(), backup_magic.size()));
        if (magic.empty() || !std::equal(magic.begin(), magic.end(), backup_magic.begin()))
            return unexpected(backup_error{backup_errc::not_a_backup});
        if (bytes.size() < backup_head_bytes) return truncated();
        const auto all = std::span<const std::byte>(bytes);
        if (crc32c(all.first(backup_head_bytes)) != crc32c_residue)
            return damaged("wrong checksum in the head", 0);
        reader r(all.subspan(backup_magic.size()));
        const auto version = r.fixed<std::uint8_t>();
        if (version == 0 || version > backup_version)
            return unexpected(backup_error{backup_errc::unsupported_version,
                                           "version " + std::to_string(version)});
        has_cluster_version_ = version == 2;
        const backup_head head{.has_rows = r.boolean(),
                               .label = r.fixed<std::uint32_t>(),
                               .has_cluster_version = has_cluster_version_};
        if (!r.ok()) return damaged("invalid head", 0);
        frames_.add(0, all.subspan(backup_head_bytes));
        return head;
    }

    /// Calls `take(rows)` for each frame. It returns a `result<void>`. Requires: the head was read.
    template <class Take>
    [[nodiscard]] result<backup_end> read_rows(Take take) {
        using kind = row_receiver::frame::kind;
        for (;;) {
            const std::uint64_t offset = consumed();
            row_receiver::frame next = frames_.next(largest_backup_frame);
            if (next.what == kind::invalid) return damaged("invalid frame", offset);
            if (next.what == kind::end) return read_end(next.header, offset);
            const result<void> done =
                next.what == kind::rows ? take(std::move(next.rows)) : read_more();
            if (!done.has_value()) return unexpected(done.error());
        }
    }

    [[nodiscard]] std::uint64_t size() const noexcept { return size_; }
    /// Returns a number that tells backups apart.
    [[nodiscard]] std::uint32_t fingerprint() const noexcept { return last_bytes_; }

private:
    [[nodiscard]] std::uint64_t consumed() const noexcept { return size_ - frames_.waiting(); }
    [[nodiscard]] static unexpected<backup_error> damaged(const char* what, std::uint64_t offset) {
        return unexpected(
            backup_error{backup_errc::damaged, what + (" at byte " + std::to_string(offset))});
    }
    [[nodiscard]] unexpected<backup_error> truncated() const {
        return unexpected(backup_error{backup_errc::truncated,
                                       "expected more after " + std::to_string(size_) + " bytes"});
    }

    result<std::span<const std::byte>> read() {
        auto more = (*source_)();
        if (!more.has_value()) return more;
        size_ += more->size();
        sum_ = crc32c(*more, sum_);
        for (const std::byte b : more->last(std::min(more->size(), sizeof last_bytes_)))
            last_bytes_ = last_bytes_ << 8 | std::to_integer<std::uint32_t>(b);
        return more;
    }
    result<void> read_more() {
        const auto more = read();
        if (!more.has_value()) return unexpected(more.error());
        if (more->empty()) return truncated();
        frames_.add(frames_.end(), *more);
        return {};
    }
    result<backup_end> read_end(std::span<const std::byte> body, std::uint64_t offset) {
        reader r(body);
        backup_end end{.index = r.varint(), .cluster_id = r.varint()};
        if (has_cluster_version_) end.cluster_version = r.fixed<std::uint32_t>();
        if (!r.finish()) return damaged("invalid frame", offset);
        const std::uint64_t size = consumed() + sizeof sum_;
        while (size_ <= size) {
            const auto more = read();
            if (!more.has_value()) return unexpected(more.error());
            if (more->empty()) break;
        }
        if (size_ < size) return truncated();
        if (size_ > size) return damaged("bytes after the end", size);
        if (sum_ != crc32c_residue) return damaged("wrong checksum of all", size - sizeof sum_);
        return end;
    }

    Source* source_;
    row_receiver frames_;
    bool has_cluster_version_ = false;
    std::uint64_t size_ = 0;
    std::uint32_t sum_ = 0;
    std::uint32_t last_bytes_ = 0;  // At the end they are the checksum of all.
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
