// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the records that a snapshot covers. For consensus/raft.hpp.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// A record, and the last entry that is durable with it.
struct record_position {
    persist_token token;
    std::uint64_t last;
};

/// The last entry of each record since the last snapshot. Where there are many, neighbours are taken together: a
/// snapshot then covers a few records less than it could. At most 1,024 are kept.
class record_positions {
public:
    /// A record has this entry, and perhaps earlier ones. Requires: no later record was added.
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void add(persist_token token, std::uint64_t last) {
        if (!all_.empty() && all_.back().token == token) {
            all_.back().last = std::max(all_.back().last, last);
            return;
        }
        if (all_.size() == most) halve();
        all_.push_back({token, last});
    }
    /// The last record that, like all before it, has no entry after this one. It and those before it are forgotten.
    /// Returns: 0 if there is none.
    persist_token cover(std::uint64_t index) noexcept;
    void clear() noexcept { all_.clear(); }

private:
    static constexpr std::size_t most = 1'024;

    void halve() noexcept;

    std::vector<record_position> all_;
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL persist_token record_positions::cover(std::uint64_t index) noexcept {
    std::size_t covered = 0;
    while (covered < all_.size() && all_[covered].last <= index) ++covered;
    if (covered == 0) return 0;
    const persist_token token = all_[covered - 1].token;
    all_.erase(all_.begin(), all_.begin() + static_cast<std::ptrdiff_t>(covered));
    return token;
}

[[gnu::noinline]] COTERIE_DETAIL_DECL void record_positions::halve() noexcept {
    for (std::size_t i = 0; i < most / 2; ++i)
        all_[i] = {all_[2 * i + 1].token, std::max(all_[2 * i].last, all_[2 * i + 1].last)};
    all_.erase(all_.begin() + most / 2, all_.end());
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
