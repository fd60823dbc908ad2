// SPDX-License-Identifier: BSL-1.0
#pragma once

// A binary heap of times that knows the place of each row, so that the time of a row can change. For the library's own
// headers.

#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

/// A time for each of the rows 0, 1, 2, ... The order of rows that are due at the same time follows from the calls alone.
/// Complexity: logarithmic; `first` and `due` are constant.
class deadline_heap {
public:
    using row = std::uint32_t;

    /// Adds the next row.
    void push(steady_time due) {
        const auto r = static_cast<row>(rows_.size());
        rows_.push_back({due, heap_.size()});
        heap_.push_back(r);
        settle(r);
    }

    /// Gives a row another time.
    void set(row r, steady_time due) {
        rows_[r].due = due;
        settle(r);
    }

    /// Removes a row; the last one gets its number.
    void erase(row r) {
        const std::size_t free = rows_[r].place;
        const row moved = heap_.back();
        heap_.pop_back();
        if (moved != r) {
            put(moved, free);
            settle(moved);
        }
        const auto last = static_cast<row>(rows_.size() - 1);
        if (r != last) {
            rows_[r] = rows_[last];
            heap_[rows_[r].place] = r;
        }
        rows_.pop_back();
    }

    /// Returns the row that is due first. Requires: there is one.
    [[nodiscard]] row first() const noexcept { return heap_.front(); }

    /// Returns the time when a row is due.
    [[nodiscard]] steady_time due(row r) const noexcept { return rows_[r].due; }

private:
    void put(row r, std::size_t place) {
        heap_[place] = r;
        rows_[r].place = place;
    }

    /// Brings a row to where its time belongs.
    void settle(row r) {
        const steady_time due = rows_[r].due;
        std::size_t place = rows_[r].place;
        for (; place > 0; place = (place - 1) / 2) {
            const row above = heap_[(place - 1) / 2];
            if (rows_[above].due <= due) break;
            put(above, place);
        }
        for (std::size_t below = 2 * place + 1; below < heap_.size(); below = 2 * place + 1) {
            if (below + 1 < heap_.size() && rows_[heap_[below + 1]].due < rows_[heap_[below]].due)
                ++below;
            if (rows_[heap_[below]].due >= due) break;
            put(heap_[below], place);
            place = below;
        }
        put(r, place);
    }

    struct entry {
        steady_time due;
        std::size_t place;  // in heap_
    };

    std::vector<entry> rows_;
    std::vector<row> heap_;  // none is due before the one at half its place
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
