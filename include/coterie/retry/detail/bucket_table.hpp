// SPDX-License-Identifier: BSL-1.0
#pragma once

// The buckets of a keyed_rate_limiter: a bounded hash table with segmented LRU eviction. A new key is on probation, and
// its second request makes it protected. Only keys on probation are evicted. For the library's own headers.
//
// A bucket is one number, `full_at`, in the units of a token_meter. An evicted bucket raises one cell of a fixed array
// to its `full_at`, and a new bucket starts from its cell. A key's cell is thus never earlier than its last bucket
// was, so eviction adds no token.
//
// Source: Karedla, Love and Wherry, "Caching Strategies to Improve Disk System Performance", 1994.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/core/detail/same_key.hpp>
#include <coterie/retry/detail/recency_list.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// Holds the buckets of at most `capacity` keys.
///
/// The caller hashes keys, and makes and destroys nodes. The other functions allocate nothing, so they can run under
/// a spin lock.
template <class Key>
class bucket_table {
public:
    struct bucket {
        Key key;
        std::size_t hash = 0;
        std::int64_t full_at = 0;
        bool is_protected = false;
        bucket* older = nullptr;
        bucket* newer = nullptr;
    };
    using by_hash = std::unordered_multimap<std::size_t, bucket>;
    using node = by_hash::node_type;

    explicit bucket_table(std::size_t capacity)
        : capacity_(capacity),
          cells_(capacity * cells_per_bucket, std::numeric_limits<std::int64_t>::min()) {
        buckets_.reserve(capacity);
    }

    // The lists point into the hash table, whose elements stay in place when it moves.
    bucket_table(const bucket_table&) = delete;
    bucket_table& operator=(const bucket_table&) = delete;
    bucket_table(bucket_table&&) noexcept = default;
    bucket_table& operator=(bucket_table&&) noexcept = default;

    /// Copies a key into a node for insert().
    [[nodiscard]] static node make_node(const Key& key, std::size_t hash) {
        by_hash staging;
        return staging.extract(staging.emplace(hash, bucket{.key = key, .hash = hash}));
    }

    /// Returns the bucket of a key, or null.
    [[nodiscard]] bucket* find(const Key& key, std::size_t hash) {
        const auto [first, last] = buckets_.equal_range(hash);
        for (auto at = first; at != last; ++at) {
            if (coterie::detail::key_equality<Key>()(at->second.key, key)) return &at->second;
        }
        return nullptr;
    }

    /// Adds the key in `spare`, and leaves the evicted node there, if any. Requires: the key has no bucket.
    bucket& insert(node& spare) {
        node evicted = buckets_.size() == capacity_ ? evict() : node();
        bucket& added = buckets_.insert(std::move(spare))->second;
        added.full_at = cell_of(added);
        probation_.push_newest(added);
        spare = std::move(evicted);
        return added;
    }

    /// Records another request of a key. A protected bucket that was full at `idle_since` may lose its protection.
    void touch(bucket& used, std::int64_t idle_since) noexcept {
        list_of(used).remove(used);
        if (protected_.size() == capacity_ / 2) demote_if_idle(idle_since);
        used.is_protected = protected_.size() < capacity_ / 2;
        list_of(used).push_newest(used);
    }

    [[nodiscard]] std::size_t size() const noexcept { return buckets_.size(); }

private:
    // With this ratio the cells take about as much memory as the buckets of small keys.
    static constexpr std::size_t cells_per_bucket = 8;

    std::int64_t& cell_of(const bucket& b) noexcept { return cells_[b.hash % cells_.size()]; }
    recency_list<bucket>& list_of(const bucket& b) noexcept {
        return b.is_protected ? protected_ : probation_;
    }

    void demote_if_idle(std::int64_t idle_since) noexcept {
        bucket* const oldest = protected_.oldest();
        if (oldest == nullptr || oldest->full_at > idle_since) return;
        protected_.remove(*oldest);
        oldest->is_protected = false;
        probation_.push_oldest(*oldest);
    }

    /// At most half of the keys are protected, so a full table has a key on probation.
    node evict() {
        bucket& victim = *probation_.oldest();
        probation_.remove(victim);
        // A full bucket raises its cell too, because the clock may step back to when it was not full.
        std::int64_t& cell = cell_of(victim);
        if (victim.full_at > cell) cell = victim.full_at;
        auto at = buckets_.equal_range(victim.hash).first;
        while (&at->second != &victim) ++at;
        return buckets_.extract(at);
    }

    std::size_t capacity_;
    by_hash buckets_;
    recency_list<bucket> probation_;
    recency_list<bucket> protected_;
    std::vector<std::int64_t> cells_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
