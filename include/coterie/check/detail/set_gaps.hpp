// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the calls on a set that a search can ignore. Reads that overlap form a block. In the gap before a block nobody
// looks, so only the last call on each element counts, and elements do not depend on each other.

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// An add or a remove.
struct set_write {
    steady_time invoked, ended;
    bool adds = false, is_known = false;
    bool is_overwritten = false;  // If it is, the verdict is the same without its effect.
};

/// The reads of a set, and the gaps between them. Elements are numbers.
class set_gaps {
public:
    explicit set_gaps(std::size_t elements) : blocks_with_(elements) {}

    /// Requires: the reads come in the order of their calls, and no element is there twice.
    void add_read(steady_time invoked, steady_time ended,
                  const std::vector<std::size_t>& elements) {
        if (blocks_.empty() || blocks_.back().end < invoked) blocks_.push_back({invoked, ended});
        blocks_.back().end = std::max(blocks_.back().end, ended);
        ++blocks_.back().reads;
        for (const std::size_t x : elements) blocks_with_[x].push_back(blocks_.size() - 1);
    }

    /// Marks the writes of an element that are overwritten. They must be in the order of their calls.
    ///
    /// Returns: whether they explain all that the reads say about the element, whenever the reads happen.
    bool settle(std::size_t element, std::vector<set_write>& writes) const {
        std::map<std::size_t, gap>
            gaps;  // by the block after it; only those where the element may change
        for (const std::size_t b : blocks_with_[element]) {
            ++gaps[b].reads_with;
            if (b + 1 != blocks_.size()) gaps.try_emplace(b + 1);
        }
        bool is_settled = true;
        std::vector<steady_time> unknown[2];  // removes and adds
        for (set_write& w : writes) {
            const auto next = std::partition_point(
                blocks_.begin(), blocks_.end(), [&](const block& b) { return b.end < w.invoked; });
            if (next == blocks_.end()) break;
            if (!w.is_known)
                unknown[w.adds ? 1 : 0].push_back(w.invoked);
            else if (w.ended < next->begin)
                gaps[static_cast<std::size_t>(next - blocks_.begin())].writes.push_back(&w);
            else
                is_settled = false;
        }
        bool was_in = false;
        std::size_t used[2] = {0, 0};
        for (const auto& [b, g] : gaps) {
            const bool is_in = g.reads_with != 0;
            if (is_in && g.reads_with != blocks_[b].reads) {
                is_settled = false;
            } else if (g.writes.empty() ? is_in != was_in : !can_end_with(is_in, g.writes)) {
                // A write of unknown outcome can be the last one in the gap.
                const std::size_t kind = is_in ? 1 : 0, i = used[kind]++;
                if (i >= unknown[kind].size() || unknown[kind][i] > blocks_[b].begin)
                    is_settled = false;
            }
            was_in = is_in;
        }
        return is_settled;
    }

private:
    struct block {
        steady_time begin, end;
        std::size_t reads = 0;
    };

    struct gap {
        std::size_t reads_with = 0;
        std::vector<set_write*> writes;
    };

    /// A write that contradicts the next reads is overwritten if it can come before one that agrees with them.
    static bool can_end_with(bool is_in, const std::vector<set_write*>& writes) {
        const set_write* last = nullptr;
        for (const set_write* w : writes)
            if (w->adds == is_in && (last == nullptr || last->ended < w->ended)) last = w;
        if (last == nullptr) return false;
        for (set_write* w : writes)
            w->is_overwritten = w->adds != is_in && w->invoked <= last->ended;
        return writes.back()->invoked <= last->ended;
    }

    std::vector<block> blocks_;
    std::vector<std::vector<std::size_t>>
        blocks_with_;  // of each element, once for each read that has it
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
