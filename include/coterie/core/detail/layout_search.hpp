// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the layouts that earlier releases wrote under one version: see `wire_release`.

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

#include <coterie/core/decode_error.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/reader.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Finds the release whose layout some bytes have, by reading them in each.
///
///   for (layout_search search(r);;) {
///       auto x = ...;                        // This asks layout_search::layout(r) where the layouts differ.
///       if (search.is_settled()) return x;   // Otherwise the reader is back at the start.
///   }
///
/// Only the outermost search tries layouts. One release wrote all parts of a value, and a wrong layout often shows
/// only in the bytes after a part. A valid reading wins over an error, then a likely one over an unlikely one, then
/// the one that gets further, then that of 0.1.1. Bytes are read at most three times, and once if no codec asks.
class layout_search {
public:
    explicit constexpr layout_search(reader& r) noexcept
        : r_(&r),
          offset_(r.offset_),
          reserve_(r.reserve_),
          memory_(r.memory_),
          is_outermost_(r.layout_ == wire_release::unknown && r.ok()) {
        if (is_outermost_) begin(wire_release::commit_ec43dc4);
    }

    /// Returns whether the reading that has just ended counts. If it does not, rewinds the reader for the next one.
    [[nodiscard]] constexpr bool is_settled() noexcept {
        if (!is_outermost_) return true;
        if (r_->is_layout_used_ && try_another()) return false;
        r_->layout_ = wire_release::unknown;
        return true;
    }

    /// Returns the release whose layout to read. Requires: a search is running.
    [[nodiscard]] static constexpr wire_release layout(reader& r) noexcept {
        r.is_layout_used_ = true;
        return r.layout_;
    }
    /// Reports that the value read last is valid in this layout, but that the release hardly wrote it.
    static constexpr void mark_unlikely(reader& r) noexcept { r.is_layout_unlikely_ = true; }

private:
    enum class outcome : std::uint8_t {
        error,
        unlikely,
        likely
    };
    using rank = std::pair<outcome, std::size_t>;

    [[nodiscard]] constexpr rank rank_of_reading() const noexcept {
        if (!r_->ok()) return {outcome::error, r_->error_.offset};
        return {r_->is_layout_unlikely_ ? outcome::unlikely : outcome::likely, r_->offset_};
    }

    constexpr bool try_another() noexcept {
        const rank now = rank_of_reading();
        if (r_->layout_ == wire_release::commit_6e15778) {
            return now <= first_ && rewind(wire_release::commit_ec43dc4);
        }
        if (is_repeated_ || now == rank(outcome::likely, r_->input_.size())) return false;
        first_ = now;
        is_repeated_ = true;
        return rewind(wire_release::commit_6e15778);
    }

    constexpr bool rewind(wire_release next) noexcept {
        r_->reread_ += r_->offset_ - offset_;
        r_->offset_ = r_->last_ = offset_;
        r_->reserve_ = reserve_;
        r_->memory_ = memory_;
        r_->failed_ = false;
        // A reader that is used directly searches once for each value. Without this limit, hostile bytes could make
        // each of these searches run to the end of the input.
        if (r_->reread_ / 64 > r_->input_.size()) r_->fail(decode_errc::limit_exceeded);
        begin(next);
        return true;
    }

    constexpr void begin(wire_release next) noexcept {
        r_->layout_ = next;
        r_->is_layout_used_ = r_->is_layout_unlikely_ = false;
    }

    reader* r_;
    std::size_t offset_, reserve_, memory_;
    bool is_outermost_;
    bool is_repeated_ = false;
    rank first_;
};

/// Whether the caller says that 0.1.0 wrote the bytes. Only then does a decoder accept what that release wrote
/// and later ones refuse as hostile.
[[nodiscard]] constexpr bool is_named_6e15778(const reader& r) noexcept {
    return r.limits().written_by == wire_release::commit_6e15778;
}

/// Reads a value from all bytes that are left, in the layout of whichever release wrote them.
template <class T>
[[nodiscard]] constexpr expected<T, decode_error> read_to_end(reader& r) {
    for (layout_search search(r);;) {
        auto x = r.read<T>();
        (void)r.finish();
        if (!search.is_settled()) continue;
        if (!r.ok()) return unexpected(r.error());
        return x;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
