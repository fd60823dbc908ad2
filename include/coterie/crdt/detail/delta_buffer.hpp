// SPDX-License-Identifier: BSL-1.0
#pragma once

// The deltas of `anti_entropy` that some peer has not acknowledged. A full buffer joins them instead of dropping them.
// A join is about as large as the state at most, so the memory is bounded at any rate of updates.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <list>
#include <optional>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::crdt::detail {

/// The peers that are to get a delta. By default these are all.
template <class Address>
struct delta_route {
    std::optional<Address> except = std::nullopt;
    std::optional<Address> only = std::nullopt;

    [[nodiscard]] bool leads_to(const Address& peer) const {
        return only.has_value() ? *only == peer : except != peer;
    }

    friend bool operator==(const delta_route&, const delta_route&) = default;
};

/// Holds deltas in the order of their numbers.
template <class State, class Address>
class delta_buffer {
public:
    [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }

    /// Requires: the number is above all earlier ones.
    void append(std::uint64_t number, State delta, delta_route<Address> route) {
        entries_.push_back({number, std::move(delta), std::move(route)});
    }

    void forget_before(std::uint64_t number) noexcept {
        while (!entries_.empty() && entries_.front().number < number) entries_.pop_front();
    }

    /// Returns the join of a peer's deltas from a number on. After `shorten` it may hold earlier ones too.
    [[nodiscard]] std::optional<State> join_from(std::uint64_t first, const Address& peer) const {
        std::optional<State> joined;
        for (auto e = find(entries_, first); e != entries_.end(); ++e) {
            if (!e->route.leads_to(peer)) continue;
            if (joined.has_value()) {
                joined->merge(e->delta);
            } else {
                joined = e->delta;
            }
        }
        return joined;
    }

    /// Joins deltas until one, or fewer than `limit`, are left. If it can, it keeps those before `first_unsent` apart
    /// from the others, so that they are not sent again. Requires: the buffer is not empty.
    void shorten(std::size_t limit, std::uint64_t first_unsent) {
        // Earlier joins are left alone while there is room. One that kept growing would never be acknowledged.
        join_entries(first_unjoined_, first_unsent);
        if (size() > limit / 2) join_entries(0, first_unsent);
        if (size() >= limit) join_entries(0, 0);
        first_unjoined_ = entries_.back().number + 1;
    }

private:
    struct entry {
        std::uint64_t number;  // of the last delta in it
        State delta;
        delta_route<Address> route;
    };

    /// Returns the first entry with at least this number. Callers mostly ask for a recent one.
    [[nodiscard]] static auto find(auto& entries, std::uint64_t number) {
        auto e = entries.end();
        while (e != entries.begin() && std::prev(e)->number >= number) --e;
        return e;
    }

    /// Joins the entries from `first` on into two: those before `boundary`, and the others.
    void join_entries(std::uint64_t first, std::uint64_t boundary) {
        auto older = find(entries_, first);
        if (older == entries_.end()) return;
        for (auto newer = std::next(older); newer != entries_.end(); newer = std::next(older)) {
            if (older->number < boundary && newer->number >= boundary) {
                older = newer;
                continue;
            }
            // If the merge throws, both entries are still there.
            older->delta.merge(newer->delta);
            older->number = newer->number;
            if (older->route != newer->route) older->route = {};
            entries_.erase(newer);
        }
    }

    std::list<entry> entries_;
    std::uint64_t first_unjoined_ = 0;
};

}  // namespace coterie::inline v0::crdt::detail
