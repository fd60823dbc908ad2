// SPDX-License-Identifier: BSL-1.0
#pragma once

// The ring of a cluster as one node knows it, and the next one while the ring changes.
//
// A change has two steps, and each gives the view a new number. All nodes must learn the same steps; `ring_manager` sees
// to that. A change may end when every node of the next ring has said that it is ready. It may be aborted at any time.
//
//   view.begin_change(next);     // from now on requests need quorums of the old replicas and of the new ones
//   view.end_change();           // the old replicas are out

#include <algorithm>  // IWYU pragma: keep
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The ring of a cluster, and the next one while the ring changes. A regular type.
class ring_view {
public:
    /// Makes the view of a ring that does not change.
    ring_view(placement::hash_ring ring,  // NOLINT(google-explicit-constructor): it is one
              std::uint64_t number = 1)
        : now_(std::move(ring)), number_(number) {}

    /// Returns the number of the view, which grows by one with each step. It must be the same on all nodes.
    [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
    /// Returns the number that the view had when `now()` was settled.
    [[nodiscard]] std::uint64_t settled() const noexcept {
        return next_.has_value() ? number_ - 1 : number_;
    }
    /// Returns the ring whose replicas have the data.
    [[nodiscard]] const placement::hash_ring& now() const noexcept { return now_; }
    /// Returns the ring whose replicas are getting the data, or null.
    [[nodiscard]] const placement::hash_ring* next() const noexcept {
        return next_.has_value() ? &*next_ : nullptr;
    }
    /// Returns whether a node is in `now()` or in `next()`.
    [[nodiscard]] bool has_node(std::string_view name) const noexcept {
        const auto has = [name](const placement::hash_ring& ring) {
            // NOLINTNEXTLINE(misc-include-cleaner): <algorithm> has it
            return std::ranges::binary_search(ring.nodes(), name, {}, &placement::node::name);
        };
        return has(now_) || (next_.has_value() && has(*next_));
    }

    /// Begins a change to another ring. Requires: no change is under way.
    void begin_change(placement::hash_ring next) {
        COTERIE_ASSERT(!next_.has_value());
        next_ = std::move(next);
        ++number_;
    }
    /// Ends the change. Requires: a change is under way.
    void end_change() {
        COTERIE_ASSERT(next_.has_value());
        now_ = *std::move(next_);
        next_.reset();
        ++number_;
    }
    /// Ends the change and keeps the old ring. Requires: a change is under way.
    void abort_change() {
        COTERIE_ASSERT(next_.has_value());
        next_.reset();
        ++number_;
    }

    friend bool operator==(const ring_view&, const ring_view&) = default;

private:
    placement::hash_ring now_;
    std::optional<placement::hash_ring> next_;
    std::uint64_t number_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
