// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a causal context has seen of one replica, as the bitmaps of its blocks: so that a block of a store is
// held against the context word by word, and not dot by dot. For the library's own headers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/detail/block_mask.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using causality::causal_context;
using causality::dot_range;
using causality::replica_name;

/// A view of a context: valid until the context changes.
template <replica_name Replica>
class seen_of {
public:
    seen_of(const causal_context<Replica>& context, const Replica& r)
        : contiguous_(context.contiguous().at(r)), cloud_(context.cloud_of(r)) {}

    /// The slots of block `number` that were seen. Complexity: logarithmic in the ranges beyond the contiguous
    /// ones, and linear in those that are in the block.
    [[nodiscard]] block_mask block(std::uint64_t number) const noexcept {
        if (contiguous_ >= (number + 1) * block_dots) return ~block_mask{};
        block_mask mask = slots_between(number, 1, contiguous_);
        const std::uint64_t begin = counter_of(number, 0);
        for (auto range = first_from(begin);
             range != cloud_.end() && range->first < begin + block_dots; ++range) {
            mask = mask | slots_between(number, range->first, range->last);
        }
        return mask;
    }

    /// Removes what was seen from some slots of block `number`.
    void remove_from(std::uint64_t number, block_mask& mask) const noexcept {
        if (number < first_gap() || !cloud_.empty()) {
            mask = mask & ~block(number);
        } else if (number == first_gap()) {
            mask.reset_before(static_cast<std::size_t>(contiguous_ % block_dots));
        }
    }

    [[nodiscard]] bool is_nothing() const noexcept { return contiguous_ == 0 && cloud_.empty(); }

    /// Whether all counters from `first` to `last` were seen.
    [[nodiscard]] bool includes(std::uint64_t first, std::uint64_t last) const noexcept {
        if (last <= contiguous_) return true;
        const auto range = first_from(last);
        return range != cloud_.end() && range->first <= first;
    }

    /// The first block of which a slot was not seen.
    [[nodiscard]] std::uint64_t first_gap() const noexcept { return contiguous_ / block_dots; }

    /// The first block from `number` on of which any slot was seen, or no_block. Complexity: logarithmic in the
    /// ranges beyond the contiguous ones.
    [[nodiscard]] std::uint64_t next_block(std::uint64_t number) const noexcept {
        const std::uint64_t begin = counter_of(number, 0);
        if (begin <= contiguous_) return number;
        const auto range = first_from(begin);
        if (range == cloud_.end()) return no_block;
        return std::max(number, block_number(range->first));
    }
    static constexpr std::uint64_t no_block = ~std::uint64_t{0};

private:
    /// The first range that ends at `counter` or after it.
    [[nodiscard]] auto first_from(std::uint64_t counter) const noexcept {
        return std::lower_bound(
            cloud_.begin(), cloud_.end(), counter,
            [](const dot_range<Replica>& r, std::uint64_t c) { return r.last < c; });
    }

    std::uint64_t contiguous_;
    std::span<const dot_range<Replica>> cloud_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
