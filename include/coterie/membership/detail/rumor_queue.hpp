// SPDX-License-Identifier: BSL-1.0
#pragma once

// The members of whom there is news to send. Those that were sent least often come first, and of these the newest. For
// the library's own headers.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

/// Row numbers, ordered by how often they were sent. Each is there once: newer news of a member replaces the old one.
///
/// Complexity: amortised constant for each that is put or sent. A byte for each row, and four for each that is there.
class rumor_queue {
public:
    using row_id = std::uint32_t;
    /// The largest number of times that anything is sent.
    static constexpr std::size_t most_sent = 32;

    [[nodiscard]] bool is_empty() const noexcept { return size_ == 0; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    /// Returns whether a row is in the queue.
    [[nodiscard]] bool has(row_id id) const noexcept { return sent_[id] != not_there; }

    /// Makes room for rows below `bound`.
    void reserve(std::size_t bound) {
        if (sent_.size() < bound) sent_.resize(bound, not_there);
    }

    /// Puts a row first. Requires: it has room.
    void put(row_id id) {
        take(id);
        ++size_;
        put_back(id, 0);
    }

    /// Removes all rows.
    void clear() noexcept {
        for (std::vector<row_id>& rows : rows_) {
            for (const row_id id : rows) sent_[id] = not_there;
            rows.clear();
        }
        size_ = 0;
    }

    /// Removes a row, if it is there.
    void take(row_id id) {
        if (sent_[id] == not_there) return;
        sent_[id] = not_there;
        --size_;
    }

    /// Returns some rows that are likely to be sent next, in no order, so that their memory can be fetched.
    [[nodiscard]] std::span<const row_id> upcoming(std::size_t most) const noexcept {
        for (const std::vector<row_id>& rows : rows_) {
            if (!rows.empty()) return std::span(rows).last(std::min(rows.size(), most));
        }
        return {};
    }

    /// Calls `send(id)` for one row after another until `is_full()`. If it returns true, the row was sent once more.
    /// Removes a row that was sent `limit` times. Gives up after some rows that were not sent.
    template <class Send, class Full>
    void send(std::size_t limit, Send&& send, Full&& is_full) {
        std::array<sent_row, 64> sent;
        std::array<row_id, 8> missed;
        std::size_t sent_count = 0;
        std::size_t missed_count = 0;
        for (std::uint8_t times = 0; times < most_sent && size_ > sent_count + missed_count;
             ++times) {
            std::vector<row_id>& rows = rows_[times];

            const std::size_t missed_before = missed_count;
            bool is_over = false;
            while (!rows.empty()) {
                is_over = is_full() || sent_count == sent.size() || missed_count == missed.size();
                if (is_over) break;
                const row_id id = rows.back();
                rows.pop_back();
                if (sent_[id] != times) continue;  // newer news of it stand elsewhere, or none
                sent_[id] = taken_out;
                if (send(id)) {
                    sent[sent_count++] = {id, times};
                } else {
                    missed[missed_count++] = id;
                }
            }
            for (std::size_t i = missed_count; i > missed_before; --i)
                put_back(missed[i - 1], times);
            if (is_over) break;
        }
        // Only now, so that no message has the same news twice. The first stays before the others.
        for (std::size_t i = sent_count; i > 0; --i) {
            const auto [id, times] = sent[i - 1];
            if (times + std::size_t{1} < std::min(limit, most_sent)) {
                put_back(id, times + std::size_t{1});
            } else {
                sent_[id] = not_there;
                --size_;
            }
        }
    }

private:
    static constexpr std::uint8_t not_there = 0xFF;
    static constexpr std::uint8_t taken_out = 0xFE;

    struct sent_row {
        row_id id;
        std::uint8_t times;
    };

    void put_back(row_id id, std::size_t times) {
        sent_[id] = static_cast<std::uint8_t>(times);
        rows_[times].push_back(id);
        // Rows that were put again and again have left old places behind.
        if (rows_[times].size() > 2 * size_ + 64) tidy(times);
    }
    void tidy(std::size_t times) {
        std::vector<row_id>& rows = rows_[times];
        std::vector<row_id> kept;
        for (std::size_t i = rows.size(); i > 0; --i) {
            const row_id id = rows[i - 1];
            if (sent_[id] != times) continue;
            sent_[id] = taken_out;
            kept.push_back(id);
        }
        std::ranges::reverse(kept);
        for (const row_id id : kept) sent_[id] = static_cast<std::uint8_t>(times);
        rows = std::move(kept);
    }

    std::array<std::vector<row_id>, most_sent>
        rows_;                        // those that were sent so often, the newest last
    std::vector<std::uint8_t> sent_;  // how often, by row
    std::size_t size_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
