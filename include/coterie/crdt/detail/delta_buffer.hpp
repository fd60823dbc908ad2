// SPDX-License-Identifier: BSL-1.0
#pragma once

// The deltas of `anti_entropy` that some peer has not acknowledged. A full buffer joins them instead of dropping them.
// A join is about as large as the state at most, so the memory is bounded at any rate of updates.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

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
    [[nodiscard]] std::size_t size() const noexcept { return entries_.size() - forgotten_; }

    /// Requires: the number is above all earlier ones.
    void append(std::uint64_t number, State delta, delta_route<Address> route) {
        entries_.push_back({number, std::move(delta), std::move(route)});
    }

    void forget_before(std::uint64_t number) {
        forgotten_ = index_of(number);
        // Erasing moves all other entries, so it waits until they are the smaller part.
        if (forgotten_ >= size()) erase(0, std::exchange(forgotten_, 0));
    }

    /// Returns the join of a peer's deltas from a number on. After `shorten` it may hold earlier ones too.
    [[nodiscard]] std::optional<State> join_from(std::uint64_t first, const Address& peer) const {
        std::optional<State> joined;
        for (const entry& e : std::span(entries_).subspan(index_of(first))) {
            if (!e.route.leads_to(peer)) continue;
            if (joined.has_value()) {
                joined->merge(e.delta);
            } else {
                joined = e.delta;
            }
        }
        return joined;
    }

    /// Joins deltas until one for each route, or fewer than `limit`, are left. If it can, it keeps those before `first_unsent` apart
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

    /// Returns the index of the first entry with at least this number.
    [[nodiscard]] std::size_t index_of(std::uint64_t number) const noexcept {
        const auto found =
            std::partition_point(entries_.begin(), entries_.end(),
                                 [number](const entry& e) { return e.number < number; });
        return std::max(forgotten_, static_cast<std::size_t>(found - entries_.begin()));
    }

    /// Joins the entries from the number `first` on into two: those before `boundary`, and the others.
    void join_entries(std::uint64_t first, std::uint64_t boundary) {
        const std::size_t middle = index_of(std::max(first, boundary));
        join_range(middle, entries_.size());
        join_range(index_of(first), middle);
    }

    /// If a merge throws, all entries are still there. The deltas for a single peer stay apart, because the other peers
    /// may lack what came before those.
    void join_range(std::size_t begin, std::size_t end) {
        std::vector<std::size_t> kept;
        for (std::size_t i = begin; i < end; ++i) {
            const delta_route<Address>& route = entries_[i].route;
            const auto fits = [&](std::size_t k) { return entries_[k].route.only == route.only; };
            const auto found = std::find_if(kept.begin(), kept.end(), fits);
            if (found == kept.end()) {
                kept.push_back(i);
                continue;
            }
            entry& joined = entries_[*found];
            if (joined.route != route) joined.route.except.reset();
            joined.delta.merge(entries_[i].delta);
        }
        for (const std::size_t i : kept) {
            entries_[i].number = entries_[end - 1].number;
            if (i != begin) entries_[begin] = std::move(entries_[i]);
            ++begin;
        }
        erase(begin, end);
    }

    void erase(std::size_t begin, std::size_t end) {
        entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(begin),
                       entries_.begin() + static_cast<std::ptrdiff_t>(end));
    }

    std::vector<entry> entries_;
    std::size_t forgotten_ = 0;  // entries at the front that wait to be erased
    std::uint64_t first_unjoined_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
