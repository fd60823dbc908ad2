// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the records that a snapshot covers. For consensus/raft.hpp.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// A record, and the last entry that is durable with it.
struct record_position {
    persist_token token;
    std::uint64_t last;
};

/// The last entry of each record since the last snapshot. Where there are many, neighbours are taken together: a
/// snapshot then leaves out up to 1/256 of the records. At most 1,024 are kept.
class record_positions {
public:
    /// A record has this entry, and perhaps earlier ones. Requires: no later record was added.
    void add(persist_token token, std::uint64_t last) {
        if (!all_.empty() && all_.back().token == token) {
            all_.back().last = std::max(all_.back().last, last);
            return;
        }
        if (all_.size() == most) thin_out();
        all_.push_back({token, last});
    }
    /// The last record that, like all before it, has no entry after this one. It and those before it are forgotten.
    /// Returns: 0 if there is none.
    persist_token cover(std::uint64_t index) noexcept;
    void clear() noexcept { all_.clear(); }

private:
    static constexpr std::size_t most = 1'024;

    void thin_out() noexcept;

    coterie::detail::heap_vector<record_position> all_;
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

// Each position gets an equal share of the tokens. A snapshot may be thousands of records old when it is verified, so
// old positions must stay as exact as new ones.
COTERIE_DETAIL_DECL void record_positions::thin_out() noexcept {
    const auto shift = std::bit_width((all_.back().token - all_.front().token) / (most / 2));
    std::size_t kept = 0;
    for (const record_position next : all_) {
        if (next.token >> shift == all_[kept].token >> shift)
            all_[kept] = {next.token, std::max(all_[kept].last, next.last)};
        else
            all_[++kept] = next;
    }
    all_.erase(all_.begin() + static_cast<std::ptrdiff_t>(kept + 1), all_.end());
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
