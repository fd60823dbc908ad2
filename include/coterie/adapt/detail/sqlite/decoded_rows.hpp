// SPDX-License-Identifier: BSL-1.0
#pragma once

// The last few large rows of a store, each with its decoded value. A small change of a large CRDT would otherwise spend
// most of its time on decoding the row. A row is found by its bytes, so an entry can never be stale.

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <span>
#include <vector>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A cache of decoded rows. It holds up to 8 rows, of 4 MiB together, and drops the oldest one first.
template <class Decoded>
class decoded_rows {
public:
    /// Returns the value of a row, or null.
    [[nodiscard]] const Decoded* find(std::span<const std::byte> row) const noexcept {
        if (row.size() < least_bytes) return nullptr;
        const auto at = std::ranges::find_if(all_, [row](const entry& e) {
            return e.row.size() == row.size() &&
                   std::memcmp(e.row.data(), row.data(), row.size()) == 0;
        });
        return at == all_.end() ? nullptr : &at->value;
    }

    /// Remembers the value of a row, unless the row is small or very large.
    void add(std::span<const std::byte> row, const Decoded& value) {
        if (row.size() < least_bytes || row.size() > most_bytes || find(row) != nullptr) return;
        while (all_.size() >= most_rows || bytes_ + row.size() > most_bytes) {
            bytes_ -= all_.front().row.size();
            all_.erase(all_.begin());
        }
        all_.push_back({.row = {row.begin(), row.end()}, .value = value});
        bytes_ += row.size();
    }

private:
    static constexpr std::size_t least_bytes = std::size_t{16} << 10;
    static constexpr std::size_t most_bytes = std::size_t{4} << 20;
    static constexpr std::size_t most_rows = 8;

    struct entry {
        std::vector<std::byte> row;
        Decoded value;
    };

    std::vector<entry> all_;
    std::size_t bytes_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
