// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a causal context has seen of one replica, as the bitmaps of its blocks: so that a block of a store is
// held against the context word by word, and not dot by dot. For the library's own headers.

#include <cstddef>
#include <cstdint>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/detail/dot_cloud.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/crdt/detail/block_mask.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using causality::causal_context;
using causality::dot_range;
using causality::replica_name;
using causality::detail::context_access;

/// A view of a context: valid until the context changes, and while the name of the replica exists.
template <replica_name Replica>
class seen_of {
public:
    seen_of(const causal_context<Replica>& context, const Replica& r)
        : seen_of(context, r, context_access::read(context).seen.at(r)) {}
    /// For a caller who has found the replica's counter in the version vector.
    seen_of(const causal_context<Replica>& context, const Replica& r, std::uint64_t contiguous)
        : contiguous_(contiguous), replica_(r), cloud_(context_access::read(context).cloud) {}

    /// The slots of block `number` that were seen. Complexity: logarithmic in the ranges beyond the contiguous
    /// ones, and linear in those that are in the block.
    [[nodiscard]] block_mask block(std::uint64_t number) const noexcept {
        if (contiguous_ >= (number + 1) * block_dots) return ~block_mask{};
        block_mask mask = slots_between(number, 1, contiguous_);
        const std::uint64_t begin = counter_of(number, 0);
        for (auto range = cloud_.from(replica_, begin);
             range.is_of(replica_) && range->first < begin + block_dots; range.next()) {
            mask = mask | slots_between(number, range->first, range->last);
        }
        return mask;
    }

    /// Returns those of some slots of block `number` that were not seen. Requires: number >= first_gap().
    [[COTERIE_DETAIL_ALWAYS_INLINE]] block_mask unseen(std::uint64_t number,
                                                       const block_mask& alive) const noexcept {
        const std::size_t first = number == first_gap() ? slot_of(contiguous_ + 1) : 0;
        if (!alive.any_from(first)) return {};
        block_mask rest = alive;
        rest.reset_before(first);
        return cloud_.empty() ? rest : rest & ~block(number);
    }

    /// Whether all counters from `first` to `last` were seen.
    [[nodiscard]] bool includes(std::uint64_t first, std::uint64_t last) const noexcept {
        if (last <= contiguous_) return true;
        const auto range = cloud_.from(replica_, last);
        return range.is_of(replica_) && range->first <= first;
    }

    /// The first block of which a slot was not seen.
    [[nodiscard]] std::uint64_t first_gap() const noexcept { return contiguous_ / block_dots; }

private:
    std::uint64_t contiguous_;
    const Replica& replica_;
    const causality::detail::dot_cloud<dot_range<Replica>>& cloud_;
};

/// Looks up replicas in ascending order. A search for each would be most of a merge of states with many writers.
template <replica_name Replica>
struct replica_walk {
    const causal_context<Replica>& context;
    const causality::version_vector<Replica>& seen = context_access::read(context).seen;
    std::size_t at = 0;

    [[nodiscard, COTERIE_DETAIL_ALWAYS_INLINE]] seen_of<Replica> seek(const Replica& r) {
        const auto& names = seen.replicas();
        for (int steps = 0; at < names.size(); ++steps) {
            if (names[at] == r) return {context, r, seen.counters()[at]};
            if (r < names[at]) break;
            const auto is_before = [&r](const Replica& name) { return name < r; };
            at = steps < 4 ? at + 1 : coterie::detail::count_leading(names, is_before);
        }
        return {context, r, 0};
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
