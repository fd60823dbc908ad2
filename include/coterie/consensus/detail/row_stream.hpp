// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rows of a state on disk as a stream of bytes, for a follower that is far behind. For detail/disk_state.hpp.
//
// The leader scans its rows in the order of their keys while it goes on applying commands. A write to a key that the scan
// has passed joins the stream, and the scan finds the others by itself. So when the scan ends, the stream describes the
// state at that moment exactly. Neither a frozen checkpoint nor the log of the whole transfer has to be kept.
//
// The stream is a sequence of frames: see docs/formats.md.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/state_store.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/snapshot_transfer.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

enum class frame_kind : std::uint8_t {
    rows = 1,
    end = 2
};
inline constexpr std::size_t frame_head_bytes = 13;  // the kind, the size and a checksum
/// One step of a scan reads so many bytes of rows, which pauses the node for about a millisecond.
inline constexpr std::size_t scan_bytes = std::size_t{256} << 10;
/// A scan asks so often whether the rows of its next step have been prefetched.
inline constexpr std::chrono::microseconds scan_poll_interval{250};

class row_sender {
public:
    /// Returns the offset after the last byte that was produced.
    [[nodiscard]] std::uint64_t end() const noexcept { return begin_ + bytes_.size(); }
    [[nodiscard]] bool is_finished() const noexcept { return is_finished_; }

    /// Returns the key at which the next scan begins.
    [[nodiscard]] const std::string& cursor() const noexcept { return cursor_; }

    /// Adds the writes that the scan would miss.
    void add_changes(std::span<const row_change> changes) {
        if (is_finished_) return;
        for (const row_change& c : changes)
            if (c.key < cursor_) add_row(c.key, c.value);
        end_rows();
    }
    /// Adds about `bytes` of rows. Returns: false if the scan has ended. Then call `finish` before the next write.
    bool scan(const state_store& store, std::size_t bytes) {
        bool has_more = false;
        store.scan(std::string(cursor_), [&](std::string_view key, std::string_view value) {
            has_more = body_.size() >= bytes;
            if (has_more)
                cursor_ = key;
            else
                add_row(key, value);
            return !has_more;
        });
        end_rows();
        return has_more;
    }
    /// Adds a piece of a state that has no rows, as the value of the empty key.
    void add_piece(std::span<const std::byte> piece) {
        add_row({}, std::string_view(reinterpret_cast<const char*>(piece.data()), piece.size()));
        end_rows();
    }
    void finish(std::span<const std::byte> header) {
        add_frame(frame_kind::end, header);
        is_finished_ = true;
    }

    /// Returns at most `most` bytes from an offset on. Requires: they were not released.
    [[nodiscard]] std::span<const std::byte> part(std::uint64_t offset, std::size_t most) const {
        const auto rest = std::span(bytes_).subspan(static_cast<std::size_t>(offset - begin_));
        return rest.first(std::min(rest.size(), most));
    }
    /// Releases the bytes before an offset. It moves the rest only when that is cheap.
    void release(std::uint64_t offset) {
        if (2 * (offset - begin_) < bytes_.size()) return;
        bytes_.erase(bytes_.begin(), bytes_.begin() + static_cast<std::ptrdiff_t>(offset - begin_));
        begin_ = offset;
    }

private:
    void add_row(std::string_view key, std::optional<std::string_view> value) {
        writer w(body_);
        w.string(key);
        w.boolean(value.has_value());
        if (value.has_value()) w.string(*value);
    }
    void end_rows() {
        if (!body_.empty()) add_frame(frame_kind::rows, body_);
        body_.clear();
    }
    void add_frame(frame_kind kind, std::span<const std::byte> body) {
        writer w(bytes_);
        w.fixed(static_cast<std::uint8_t>(kind));
        w.fixed(std::uint64_t{body.size()});
        w.fixed(crc32c(body));
        w.raw(body);
    }

    std::vector<std::byte> bytes_;  // from the offset `begin_` on
    std::vector<std::byte> body_;
    std::uint64_t begin_ = 0;
    std::string cursor_;  // The scan has passed all keys before this one.
    bool is_finished_ = false;
};

class row_receiver {
public:
    struct frame {
        enum class kind : std::uint8_t {
            incomplete,
            rows,
            end,
            invalid
        };
        kind what = kind::incomplete;
        std::vector<row_change> rows{};
        std::vector<std::byte> header{};
    };

    /// Returns the offset of the next byte that is needed.
    [[nodiscard]] std::uint64_t end() const noexcept { return end_; }
    /// Returns the number of bytes that `next` has not consumed.
    [[nodiscard]] std::size_t waiting() const noexcept { return bytes_.size() - consumed_; }

    /// Takes a part. One that was sent again may overlap what has arrived, and one after a gap is ignored.
    void add(std::uint64_t offset, std::span<const std::byte> part) {
        part = coterie::detail::new_bytes_of(part, offset, end_);
        if (part.empty()) return;
        bytes_.erase(bytes_.begin(),
                     bytes_.begin() + static_cast<std::ptrdiff_t>(std::exchange(consumed_, 0)));
        bytes_.insert(bytes_.end(), part.begin(), part.end());
        end_ += part.size();
    }
    /// Consumes the next frame, if it is complete. A frame of more than `most` bytes is invalid.
    frame next(std::size_t most) {
        constexpr auto invalid = frame::kind::invalid;
        if (waiting() < frame_head_bytes) return {};
        const auto rest = std::span<const std::byte>(bytes_).subspan(consumed_);
        reader head(rest.first(frame_head_bytes));
        const auto kind = static_cast<frame_kind>(head.fixed<std::uint8_t>());
        const auto size = head.fixed<std::uint64_t>();
        if (size > most || (kind != frame_kind::rows && kind != frame_kind::end)) return {invalid};
        if (size > rest.size() - frame_head_bytes) return {};
        const auto body = rest.subspan(frame_head_bytes, static_cast<std::size_t>(size));
        if (crc32c(body) != head.fixed<std::uint32_t>()) return {invalid};
        consumed_ += frame_head_bytes + body.size();
        if (kind == frame_kind::end)
            return {.what = frame::kind::end, .header = {body.begin(), body.end()}};
        frame found{frame::kind::rows};
        reader r(body, {.max_bytes = most, .max_elements = most});
        while (r.ok() && r.offset() < body.size()) {
            row_change& c = found.rows.emplace_back();
            c.key = r.string();
            if (r.boolean()) c.value = r.string();
        }
        if (!r.ok()) return {invalid};
        return found;
    }

private:
    std::vector<std::byte> bytes_;
    std::size_t consumed_ = 0;
    std::uint64_t end_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
