// SPDX-License-Identifier: BSL-1.0
#pragma once

// Recognises events that were seen before, for a limited time and number. Use it for events that have an id and may
// be delivered more than once. If events are numbered, take sequence_window.hpp, which forgets nothing.
//
//   retry::dedup_window<id::ulid> seen({.remember_for = 10min, .when_full = retry::when_full::refuse});
//   switch (seen.insert(event.id, now)) {
//       case retry::dedup_verdict::accepted: process(event); acknowledge(event); break;
//       case retry::dedup_verdict::duplicate: acknowledge(event); break;
//       case retry::dedup_verdict::full: break;  // The sender delivers it again.
//   }
//
// A repetition that comes after its key was forgotten is taken for new. With `when_full::evict` that can be before
// `remember_for` is over. `forgotten_until` says whether that is possible, and `early_evictions` counts such keys.
//
// To outlive the process, store a snapshot (dedup_wire.hpp):
//
//   bytes = encode(seen.snapshot(now));
//   retry::dedup_window<id::ulid> seen(options, *decode<retry::dedup_snapshot<id::ulid>>(bytes), now);

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/retry/dedup_snapshot.hpp>
#include <coterie/retry/when_full.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// What a dedup_window says of a key.
enum class dedup_verdict : std::uint8_t {
    duplicate,  ///< the key was accepted before; drop the event
    accepted,   ///< the key is new, and is now remembered; process the event
    /// the key is new, but there is no room for it; neither process nor acknowledge the event, so that it comes again
    full,
};

[[nodiscard]] constexpr const char* describe(dedup_verdict v) noexcept {
    switch (v) {
        case dedup_verdict::duplicate: return "duplicate";
        case dedup_verdict::accepted: return "accepted";
        case dedup_verdict::full: return "window full";
    }
    return "not a dedup verdict";
}

/// Options of a dedup_window: how long and how many keys it remembers, and what it does when it is full.
///
/// Requires: remember_for > 0, capacity > 0.
struct dedup_options {
    /// How long a key is remembered.
    std::chrono::nanoseconds remember_for = std::chrono::hours(24);
    /// The number of keys with which the window is full.
    std::size_t capacity = 100'000;
    /// What a full window does with a new key. It has no default.
    retry::when_full when_full;

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(remember_for);
        if (remember_for.count() <= 0) return "remember_for: expected more than 0";
        if (capacity == 0 || capacity > ~std::size_t{0} / 16) {
            return "capacity: expected more than 0, and few enough keys to reserve memory for";
        }
        return nullptr;
    }
};

/// Remembers the keys of events, to recognise repetitions.
///
/// If the clock steps back, the window remembers keys longer. Complexity: amortised constant, whoever chooses the
/// keys, since they are hashed under a secret key. Memory: for `capacity` keys, or for those of a larger snapshot.
/// Thread safety: none.
template <keyed_hashable Key>
class dedup_window {
public:
    // clang-format off: compilers quote this line in their error
    dedup_window() = delete;  // Pass options, with .when_full = retry::when_full::refuse or retry::when_full::evict.
    // clang-format on
    explicit dedup_window(const dedup_options& o, const hash_key& k = default_hash_key())
        : options_(o), seen_(0, {k}) {
        COTERIE_DETAIL_REQUIRE_VALID(o);
        reserve(o.capacity);
    }

    /// Restores a window from a snapshot.
    ///
    /// The time between the two does not count, so keys are remembered longer. A snapshot with more than `capacity`
    /// keys loads whole, and the window is then full. If this window remembers longer than the old one did,
    /// forgotten_until() says from when on it does.
    dedup_window(const dedup_options& o, const dedup_snapshot<Key>& s, steady_time now,
                 const hash_key& k = default_hash_key())
        : dedup_window(o, k) {
        reserve(std::max(o.capacity, s.seen.size()));
        advance(now);
        for (const auto& [age, key] : s.seen) {
            COTERIE_ASSERT(age.count() >= 0);
            if (age >= o.remember_for) continue;
            const auto [at, is_new] = seen_.try_emplace(key, latest_ - age);
            if (is_new) append(*at);
        }
        if (s.forgotten_for && *s.forgotten_for < o.remember_for) {
            const steady_time then = latest_ - *s.forgotten_for;
            if (then > forgotten_until_) forgotten_until_ = then;
        }
    }

    // The order points into the table, whose elements stay in place when it moves.
    dedup_window(const dedup_window&) = delete;
    dedup_window& operator=(const dedup_window&) = delete;
    /// A window that was moved from may only be assigned to, or destroyed.
    dedup_window(dedup_window&&) noexcept = default;
    dedup_window& operator=(dedup_window&&) noexcept = default;

    /// Judges a key, and remembers it if it is accepted. A repetition does not make the key younger.
    ///
    /// A full window still recognises its keys. With `when_full::evict` the verdict is never `full`.
    [[nodiscard]] dedup_verdict insert(const Key& key, steady_time now) {
        advance(now);
        forget_expired();
        if (seen_.size() >= options_.capacity && options_.when_full == when_full::refuse) {
            if (seen_.contains(key)) return dedup_verdict::duplicate;
            ++refusals_;
            return dedup_verdict::full;
        }
        // The copy of the key may throw, so it comes before the evictions.
        const auto [at, is_new] = seen_.try_emplace(key, latest_);
        if (!is_new) return dedup_verdict::duplicate;
        while (seen_.size() > options_.capacity) forget_oldest();
        append(*at);
        return dedup_verdict::accepted;
    }

    /// Returns the keys and their ages.
    [[nodiscard]] dedup_snapshot<Key> snapshot(steady_time now) const {
        const steady_time at = now > latest_ ? now : latest_;
        dedup_snapshot<Key> s;
        s.seen.reserve(seen_.size());
        for (std::size_t i = 0; i < seen_.size(); ++i) {
            const auto& [key, time] = *order_[(oldest_ + i) % ring_size_];
            if (!has_expired(time, at)) s.seen.push_back({at - time, key});
        }
        // What was seen longer ago than remember_for is forgotten as well: the next window may remember longer.
        s.forgotten_for =
            has_expired(forgotten_until_, at) ? options_.remember_for : at - forgotten_until_;
        return s;
    }

    /// Returns the number of keys that it remembers.
    [[nodiscard]] std::size_t size() const noexcept { return seen_.size(); }

    /// Returns when the last key was seen that was forgotten early.
    ///
    /// Keys are forgotten early for lack of room, or by an older window that remembered less long. Keys seen after
    /// this time, and within remember_for, are recognised. Returns the earliest time of all if no key was forgotten
    /// early.
    [[nodiscard]] steady_time forgotten_until() const noexcept { return forgotten_until_; }

    /// Returns the number of keys that this object has evicted for lack of room, before `remember_for` was over.
    [[nodiscard]] std::uint64_t early_evictions() const noexcept { return early_evictions_; }

    /// Returns how often this object has given the verdict `full`.
    [[nodiscard]] std::uint64_t refusals() const noexcept { return refusals_; }

private:
    using table = std::unordered_map<Key, steady_time, coterie::detail::key_hasher<Key>,
                                     coterie::detail::key_equality<Key>>;
    using entry = table::value_type;

    void advance(steady_time now) {
        if (now > latest_) latest_ = now;
    }
    bool has_expired(steady_time seen, steady_time now) const {
        return now >= steady_time::min() + options_.remember_for &&
               seen <= now - options_.remember_for;
    }
    /// Requires: the window has had no key yet.
    void reserve(std::size_t keys) {
        ring_size_ = keys;
        order_.reserve(keys);
        seen_.reserve(keys);
    }
    /// Puts the entry that `seen_` has just taken at the end of the ring.
    void append(const entry& newest) {
        if (order_.size() < ring_size_) {
            order_.push_back(&newest);
        } else {
            order_[(oldest_ + seen_.size() - 1) % ring_size_] = &newest;
        }
    }
    void forget_expired() {
        while (!seen_.empty() && has_expired(order_[oldest_]->second, latest_)) drop();
    }
    void forget_oldest() {
        const steady_time seen = order_[oldest_]->second;
        if (seen > forgotten_until_) forgotten_until_ = seen;
        ++early_evictions_;
        drop();
    }
    void drop() {
        seen_.erase(seen_.find(order_[oldest_]->first));
        oldest_ = (oldest_ + 1) % ring_size_;
    }

    dedup_options options_;
    table seen_;
    std::size_t ring_size_ = 0;
    std::vector<const entry*> order_;  // a ring, from oldest_ on as many as there are in seen_
    std::size_t oldest_ = 0;
    steady_time latest_ = steady_time(std::chrono::nanoseconds::zero());
    steady_time forgotten_until_ = steady_time::min();
    std::uint64_t early_evictions_ = 0;
    std::uint64_t refusals_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
