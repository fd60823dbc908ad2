// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events of a causal context that come after gaps, as sorted ranges. Reordered deltas leave many ranges, and each
// would move half of one array. So many ranges are split into chunks.
//
// causal_context::cloud() returns a reference to one vector, which must follow later changes. A cloud whose vector was
// asked for is therefore never split again. The library itself reads by cursors.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/copy_on_write.hpp>
#include <coterie/core/detail/count_leading.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail {

/// Ranges by replica, then by counter. No two of them meet. Thread safety: that of a value.
template <class Range>
class dot_cloud {
    using replica = decltype(Range::replica);
    using chunk = std::vector<Range>;

public:
    /// Walks the ranges in order, until the cloud changes.
    struct cursor {
        const Range* at;
        const chunk* current;
        const chunk* last;

        [[nodiscard]] bool is_valid() const { return at != current->data() + current->size(); }
        [[nodiscard]] bool is_of(const replica& r) const { return is_valid() && at->replica == r; }
        const Range* operator->() const { return at; }
        void next() {
            ++at;
            if (!is_valid() && current != last) at = (++current)->data();
        }
    };

    dot_cloud() = default;
    explicit dot_cloud(chunk&& sorted) noexcept : flat_(std::move(sorted)) {}
    dot_cloud(const dot_cloud& other)
        : flat_(other.is_split() ? chunk() : chunk(other.flat_)), split_(other.split_) {}
    dot_cloud(dot_cloud&& other) noexcept
        : flat_(std::move(other.flat_)), split_(std::move(other.split_)) {}
    dot_cloud& operator=(const dot_cloud& other) { return *this = dot_cloud(other); }
    dot_cloud& operator=(dot_cloud&& other) noexcept {
        flat_ = std::move(other.flat_);
        split_ = std::move(other.split_);
        if (is_split()) rearrange();
        return *this;
    }

    [[nodiscard]] std::size_t size() const {
        return is_split() ? split_.read().size : flat_.size();
    }
    [[nodiscard]] bool empty() const { return !is_split() && flat_.empty(); }
    [[nodiscard]] bool is_exposed() const { return is_exposed_.load(std::memory_order_relaxed); }

    /// Returns all ranges in a vector that follows later changes.
    const chunk& expose() const {
        is_exposed_.store(true, std::memory_order_relaxed);
        if (!is_split()) return flat_;
        // Several readers may come here at once. Others do not look at flat_ while there are chunks.
        while (is_locked_.exchange(true, std::memory_order_acquire)) continue;
        if (flat_.empty())
            for (cursor c = begin(); c.is_valid(); c.next()) flat_.push_back(*c.at);
        is_locked_.store(false, std::memory_order_release);
        return flat_;
    }

    [[nodiscard]] cursor begin() const { return cursor_at({0, 0}); }
    /// Returns the first range that ends at an event, or after it. It may be of a later replica.
    [[nodiscard]] cursor from(const replica& r, std::uint64_t counter) const {
        return cursor_at(empty() ? place{0, 0} : place_of(r, counter));
    }
    /// Returns the last event of a replica, or 0.
    [[nodiscard]] std::uint64_t last_of(const replica& r) const {
        const auto [c, i] = place_of(r, ~std::uint64_t{0});
        if (c == 0 && i == 0) return 0;
        const Range& before = i == 0 ? chunks()[c - 1].back() : chunks()[c][i - 1];
        return before.replica == r ? before.last : 0;
    }

    /// Returns: whether an event was new.
    bool insert(const Range& added) {
        if (is_split()) return join(added);
        const bool is_last = empty() || is_before(flat_.back(), added.replica, added.first - 1);
        if (!is_last) return join(added);
        flat_.reserve(2);  // Most deltas name one event, and the one that it replaces.
        flat_.push_back(added);
        return true;
    }
    /// Removes the ranges that continue the events of a replica up to `last`. Returns: the last event of all these.
    [[gnu::noinline]] std::uint64_t take_run(const replica& r, std::uint64_t last) {
        rearrange();
        return absorb(place_of(r, 0), r, last);
    }

    friend bool operator==(const dot_cloud& a, const dot_cloud& b) {
        if (a.size() != b.size()) return false;
        for (cursor x = a.begin(), y = b.begin(); x.is_valid(); x.next(), y.next())
            if (*x.at != *y.at) return false;
        return true;
    }

private:
    static constexpr std::size_t most_in_chunk = 64;

    struct place {
        std::size_t chunk_index;
        std::size_t index;
    };
    struct pieces {
        std::vector<chunk> chunks;  // There is at least one, and none is empty.
        std::size_t size = 0;
    };

    [[nodiscard]] bool is_split() const { return split_.has_value(); }
    [[nodiscard]] std::span<const chunk> chunks() const {
        if (is_split()) return split_.read().chunks;
        return {&flat_, 1};
    }
    [[nodiscard]] chunk& chunk_at(std::size_t c) {
        return is_split() ? split_.edit().chunks[c] : flat_;
    }
    [[nodiscard]] cursor cursor_at(place p) const {
        const chunk& ranges = chunks()[p.chunk_index];
        return {ranges.data() + p.index, &ranges, &chunks().back()};
    }

    /// As `from`. Only in the last chunk may the place be after all ranges.
    [[nodiscard, gnu::noinline, gnu::flatten]] place place_of(const replica& r,
                                                              std::uint64_t counter) const {
        const auto is_earlier = [&](const Range& x) { return is_before(x, r, counter); };
        const auto ends_before = [&](const chunk& ranges) { return is_earlier(ranges.back()); };
        const auto all = chunks();
        const auto c =
            coterie::detail::count_leading_branchless(all.first(all.size() - 1), ends_before);
        // The search would wait for one cache line after another.
        for (std::size_t i = 0; is_split() && i < all[c].size(); i += 2)
            coterie::detail::prefetch(&all[c][i]);
        return {c, coterie::detail::count_leading_branchless(all[c], is_earlier)};
    }

    static auto nth(auto& all, std::size_t i) { return all.begin() + std::ptrdiff_t(i); }
    static bool is_before(const Range& x, const replica& r, std::uint64_t counter) {
        return x.replica == r ? x.last < counter : x.replica < r;
    }
    static bool continues(const Range& x, const replica& r, std::uint64_t last) {
        return x.replica == r && x.first <= last + 1;
    }

    [[gnu::noinline]] bool join(const Range& added) {
        if (is_split() || flat_.size() > most_in_chunk) rearrange();
        const auto [c, i] = place_of(added.replica, added.first - 1);
        chunk& ranges = chunk_at(c);
        if (i < ranges.size() && continues(ranges[i], added.replica, added.last)) {
            Range& grown = ranges[i];
            if (grown.first <= added.first && added.last <= grown.last) return false;
            grown.first = std::min(grown.first, added.first);
            grown.last = absorb({c, i + 1}, added.replica, std::max(grown.last, added.last));
            return true;
        }
        ranges.insert(nth(ranges, i), added);
        if (!is_split()) return true;
        ++split_.edit().size;
        if (ranges.size() < most_in_chunk) return true;
        chunk upper(ranges.begin() + most_in_chunk / 2, ranges.end());
        split_.edit().chunks.insert(nth(split_.edit().chunks, c + 1), std::move(upper));
        chunk_at(c).resize(most_in_chunk / 2);
        return true;
    }

    /// As take_run, from a place on. No earlier range moves.
    std::uint64_t absorb(place start, const replica& r, std::uint64_t last) {
        auto [c, i] = start;
        for (; c < chunks().size(); ++c, i = 0) {
            chunk& ranges = chunk_at(c);
            const auto first = nth(ranges, i);
            auto end = first;
            for (; end != ranges.end() && continues(*end, r, last); ++end)
                last = std::max(last, end->last);
            if (is_split()) split_.edit().size -= static_cast<std::size_t>(end - first);
            end = ranges.erase(first, end);
            if (end != ranges.end()) break;
        }
        const std::size_t first_empty = start.chunk_index + (start.index == 0 ? 0 : 1);
        if (!is_split() || c <= first_empty) return last;
        auto& all = split_.edit().chunks;
        all.erase(nth(all, first_empty), nth(all, c));
        if (all.empty()) split_ = {};
        return last;
    }

    /// Chooses between one vector and chunks, before a change.
    [[gnu::noinline]] void rearrange() {
        if (is_exposed()) {
            expose();
            split_ = {};
            return;
        }
        if (!is_split() && flat_.size() > most_in_chunk) {
            pieces cut{.chunks = {}, .size = flat_.size()};
            for (std::size_t i = 0; i < cut.size; i += most_in_chunk / 2)
                cut.chunks.emplace_back(&flat_[i],
                                        flat_.data() + std::min(i + most_in_chunk / 2, cut.size));
            split_ = decltype(split_)(std::move(cut));
        }
        if (is_split()) flat_ = chunk();
    }

    mutable chunk flat_;                            // Beside chunks it is empty, or a copy of them.
    coterie::detail::copy_on_write<pieces> split_;  // It is never shared, but is freed out of line.
    // This stays with the object, as the reference does.
    mutable std::atomic<bool> is_exposed_ = false;
    mutable std::atomic<bool> is_locked_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail
