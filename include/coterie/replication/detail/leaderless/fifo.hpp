// SPDX-License-Identifier: BSL-1.0
#pragma once

// A queue that keeps its memory. A std::deque frees and allocates memory all the time.

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Complexity: amortised constant. Thread safety: none.
template <class T>
class fifo {
public:
    void push(T x) { all_.push_back(std::move(x)); }
    /// Requires: !empty().
    [[nodiscard]] T pop() {
        COTERIE_ASSERT(!empty());
        T x = std::move(all_[first_++]);
        // Those that are left move to the front, when no more are left than have gone.
        if (first_ == all_.size() || first_ >= std::max<std::size_t>(size(), 64)) {
            all_.erase(all_.begin(), all_.begin() + static_cast<std::ptrdiff_t>(first_));
            first_ = 0;
        }
        return x;
    }
    [[nodiscard]] std::size_t size() const noexcept { return all_.size() - first_; }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }

private:
    std::vector<T> all_;
    std::size_t first_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
