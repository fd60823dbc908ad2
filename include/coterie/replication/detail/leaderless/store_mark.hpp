// SPDX-License-Identifier: BSL-1.0
#pragma once

// The one number that a store keeps for its replica: the view that it was last used with, and whether it is complete
// for the settled ring of that view. The number of a view has a default, so it does not say which keys a store has.
// The mark therefore also has a hash of the node and the ranges. docs/formats.md has the layout.

#include <algorithm>
#include <cstdint>
#include <string>

#include <coterie/core/hash_key.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Makes and reads the marks of one node for one view.
class view_marks {
public:
    view_marks() = default;
    view_marks(const hash_key& secret, const std::string& node, const ring_view& view)
        : number_(view.number()), settled_(view.settled()) {
        std::uint64_t ranges = 0;
        for (std::uint64_t first = 0;;) {
            const std::uint64_t last = view.now().same_until(placement::hash_token(first));
            // A sum does not depend on the order in which the nodes were listed.
            for (const placement::node_index n : view.now().replicas(placement::hash_token(first)))
                ranges += hash_of(secret, last, view.now().nodes()[n].name);
            first = last + 1;
            if (first == 0) break;
        }
        complete_in_0_2_ = (ranges + hash_of(secret, node, settled_)) >> 2 | incomplete_mark;
        // Numbers above the largest one that fits differ by the hash alone.
        const std::uint64_t excess = settled_ - std::min(settled_, largest_number);
        ring_ = (ranges + hash_of(secret, node, excess)) & ring_mask;
    }

    /// Returns the mark of a store that is used with this view.
    [[nodiscard]] std::uint64_t make(bool is_complete) const noexcept {
        return has_view | (number_ != settled_ ? changing : 0) | (is_complete ? complete : 0) |
               std::min(settled_, largest_number) << number_shift | ring_;
    }

    /// Returns whether a mark of any release says that the store is complete for the settled ring.
    [[nodiscard]] bool is_complete(std::uint64_t mark) const noexcept {
        if (!names_view(mark)) return mark != 0 && (mark == complete_in_0_2_ || mark == settled_);
        return (mark | changing) == (make(true) | changing);
    }

    /// Returns the number of the view in a mark, if that is later than this view and places keys elsewhere. Otherwise 0.
    [[nodiscard]] std::uint64_t later_view(std::uint64_t mark) const noexcept {
        if (!names_view(mark)) return 0;
        const bool was_changing = (mark & changing) != 0;
        // A cluster may start with its current ring and the default number.
        if (!was_changing && (mark & ring_mask) == ring_) return 0;
        const std::uint64_t number =
            (mark >> number_shift & largest_number) + (was_changing ? 1 : 0);
        return number > number_ ? number : 0;
    }

private:
    /// The marks of 0.2.0 have bit 62. Those of 0.1.0 are the plain number of the ring, however large.
    [[nodiscard]] bool names_view(std::uint64_t mark) const noexcept {
        return mark >= has_view && mark < incomplete_mark && mark != settled_;
    }

    // A custom store keeps only 63 bits.
    static constexpr std::uint64_t has_view = std::uint64_t{1} << 61;
    static constexpr std::uint64_t changing = std::uint64_t{1} << 60;
    static constexpr std::uint64_t complete = std::uint64_t{1} << 59;
    static constexpr unsigned number_shift = 35;
    static constexpr std::uint64_t largest_number = (std::uint64_t{1} << 24) - 1;
    static constexpr std::uint64_t ring_mask = (std::uint64_t{1} << number_shift) - 1;

    std::uint64_t number_ = 0;
    std::uint64_t settled_ = 0;
    std::uint64_t ring_ = 0;
    std::uint64_t complete_in_0_2_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
