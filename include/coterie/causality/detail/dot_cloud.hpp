// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events of a causal context that come after gaps, as sorted ranges. Reordered deltas leave many ranges, and each
// would move half of one array. So many ranges are split into chunks, unless their vector is pinned.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/detail/pinnable.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/core/detail/small_vector.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail {

/// Ranges by replica, then by counter. No two of them meet. Thread safety: only concurrent reads are safe.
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
    explicit dot_cloud(chunk&& sorted) noexcept { ranges_.own = std::move(sorted); }

    [[nodiscard]] std::size_t size() const {
        return is_split() ? ranges_.heap.read().size : ranges_.own.size();
    }
    [[nodiscard]] bool empty() const { return !is_split() && ranges_.own.empty(); }
    [[nodiscard]] bool is_pinned() const { return ranges_.is_pinned(); }
    /// Returns all ranges in a vector that follows later changes.
    [[nodiscard]] const chunk& pin() const { return ranges_.pin(); }

    [[nodiscard]] cursor begin() const { return cursor_at({0, 0}); }
    /// Returns the first range that ends at an event, or after it. It may be of a later replica.
    [[nodiscard]] cursor from(const replica& r, std::uint64_t counter) const {
        return cursor_at(empty() ? place{0, 0} : place_of(r, counter));
    }
    /// Returns the last event of a replica, or 0.
    [[nodiscard]] std::uint64_t last_of(const replica& r) const {
        const auto [c, i] = place_of(r, ~std::uint64_t{0});
        if (c == 0 && i == 0) return 0;
        const Range& before = i == 0 ? chunk_at(c - 1).back() : chunk_at(c)[i - 1];
        return before.replica == r ? before.last : 0;
    }

    /// Returns: whether an event was new.
    bool insert(const Range& added) {
        if (is_split()) return join(added);
        const bool is_last =
            empty() || is_before(ranges_.own.back(), added.replica, added.first - 1);
        if (!is_last) return join(added);
        ranges_.own.reserve(2);  // Most deltas name one event, and the one that it replaces.
        ranges_.own.push_back(added);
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
        // There is at least one chunk, and none is empty.
        coterie::detail::heap_vector<chunk> chunks;
        std::size_t size = 0;

        explicit operator chunk() const {
            chunk all;
            for (const chunk& ranges : chunks) {
                for (const Range& x : ranges) all.push_back(x);
            }
            return all;
        }
    };

    [[nodiscard]] bool is_split() const { return ranges_.heap.has_value(); }
    [[nodiscard]] std::size_t chunks() const {
        return is_split() ? ranges_.heap.read().chunks.size() : 1;
    }
    [[nodiscard]] const chunk& chunk_at(std::size_t c) const {
        return is_split() ? ranges_.heap.read().chunks[c] : ranges_.own;
    }
    [[nodiscard]] chunk& chunk_at(std::size_t c) {
        return is_split() ? ranges_.heap.edit().chunks[c] : ranges_.own;
    }
    [[nodiscard]] cursor cursor_at(place p) const {
        const chunk& ranges = chunk_at(p.chunk_index);
        return {ranges.data() + p.index, &ranges, &chunk_at(chunks() - 1)};
    }

    /// As `from`. Only in the last chunk may the place be after all ranges.
    [[nodiscard, gnu::noinline, gnu::flatten]] place place_of(const replica& r,
                                                              std::uint64_t counter) const {
        const auto is_earlier = [&](const Range& x) { return is_before(x, r, counter); };
        const auto ends_before = [&](const chunk& ranges) { return is_earlier(ranges.back()); };
        std::size_t c = 0;
        if (is_split()) {
            const auto& all = ranges_.heap.read().chunks;
            c = std::min(coterie::detail::count_leading_branchless(all, ends_before),
                         all.size() - 1);
            // The search would wait for one cache line after another.
            for (std::size_t i = 0; i < all[c].size(); i += 2)
                coterie::detail::prefetch(&all[c][i]);
        }
        return {c, coterie::detail::count_leading_branchless(chunk_at(c), is_earlier)};
    }

    static auto nth(auto& all, std::size_t i) { return all.begin() + std::ptrdiff_t(i); }
    static bool is_before(const Range& x, const replica& r, std::uint64_t counter) {
        return x.replica == r ? x.last < counter : x.replica < r;
    }
    static bool continues(const Range& x, const replica& r, std::uint64_t last) {
        return x.replica == r && x.first <= last + 1;
    }

    [[gnu::noinline]] bool join(const Range& added) {
        if (is_split() || ranges_.own.size() > most_in_chunk) rearrange();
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
        ++ranges_.heap.edit().size;
        if (ranges.size() < most_in_chunk) return true;
        chunk upper(&ranges[most_in_chunk / 2], ranges.data() + ranges.size());
        ranges_.heap.edit().chunks.insert(nth(ranges_.heap.edit().chunks, c + 1), std::move(upper));
        chunk_at(c).erase(nth(chunk_at(c), most_in_chunk / 2), chunk_at(c).end());
        return true;
    }

    /// As take_run, from a place on. No earlier range moves.
    std::uint64_t absorb(place start, const replica& r, std::uint64_t last) {
        auto [c, i] = start;
        for (; c < chunks(); ++c, i = 0) {
            chunk& ranges = chunk_at(c);
            const auto first = nth(ranges, i);
            auto end = first;
            for (; end != ranges.end() && continues(*end, r, last); ++end)
                last = std::max(last, end->last);
            if (is_split()) ranges_.heap.edit().size -= static_cast<std::size_t>(end - first);
            end = ranges.erase(first, end);
            if (end != ranges.end()) break;
        }
        const std::size_t first_empty = start.chunk_index + (start.index == 0 ? 0 : 1);
        if (!is_split() || c <= first_empty) return last;
        auto& all = ranges_.heap.edit().chunks;
        all.erase(nth(all, first_empty), nth(all, c));
        if (all.empty()) ranges_.heap = {};
        return last;
    }

    /// Chooses between one vector and chunks, before a change.
    [[gnu::noinline]] void rearrange() {
        if (is_pinned()) {
            ranges_.heap = {};
        } else if (ranges_.own.size() > most_in_chunk) {
            pieces cut{.chunks = {}, .size = ranges_.own.size()};
            for (std::size_t i = 0; i < cut.size; i += most_in_chunk / 2)
                cut.chunks.emplace_back(
                    &ranges_.own[i],
                    ranges_.own.data() + std::min(i + most_in_chunk / 2, cut.size));
            ranges_.heap = decltype(ranges_.heap)(std::move(cut));
            ranges_.own = chunk();
        }
    }

    pinnable<chunk, pieces> ranges_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail
