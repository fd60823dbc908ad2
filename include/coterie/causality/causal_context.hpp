// SPDX-License-Identifier: BSL-1.0
#pragma once

// A causal context: the set of events that a replica has seen. It has two parts. A version vector holds the first
// events of each replica without a gap. A cloud holds events after a gap, and gives them to the vector when the gap is
// closed. So messages may be lost, repeated and reordered, and the set is still exact. With a version vector alone a
// lost event would count as seen.
//
//   causality::causal_context<> seen;
//   seen.insert({r, 1});
//   seen.insert({r, 3});             // 2 is missing: {r: 1} and a cloud {r: 3}
//   seen.insert({r, 2});             // {r: 3}
//
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529.

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/detail/copy_on_write.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// A range of events of one replica, both ends included.
template <replica_name Replica = replica_id>
struct dot_range {
    Replica replica{};
    std::uint64_t first = 1;
    std::uint64_t last = 0;

    friend bool operator==(const dot_range&, const dot_range&) = default;
};

namespace detail {

struct context_access;

}  // namespace detail

/// The set of events that a replica has seen, with gaps.
///
/// A regular type, partially ordered by inclusion. Equal sets are equal values.
/// Complexity: as version_vector, and logarithmic in the number of gaps. Thread safety: that of a value.
template <replica_name Replica = replica_id>
class causal_context {
public:
    /// Says that two of these may be unordered, so that no CRDT sorts by them.
    static constexpr bool is_totally_ordered = false;

    using range = dot_range<Replica>;

    /// Returns true if an event is in the set.
    [[nodiscard]] bool contains(const dot<Replica>& d) const {
        const auto& [seen, ranges] = read();
        if (d.counter <= seen.at(d.replica)) return d.counter != 0;
        if (ranges.empty()) return false;
        const auto after = first_after(d.replica, d.counter);
        return after != ranges.begin() && holds(*(after - 1), d);
    }

    /// Adds an event. Requires: 1 <= counter <= max_counter.
    void insert(const dot<Replica>& d) { insert_range(range{d.replica, d.counter, d.counter}); }

    /// Adds events in a row. Requires: 1 <= first <= last <= max_counter.
    void insert_range(const range& r);

    /// Adds events, in any order. Requires: as insert. Complexity: that of a sort and a merge.
    void insert_all(std::vector<dot<Replica>> events);

    /// Adds all events of another set. Complexity: linear; of a few ranges an insertion for each.
    void merge(const causal_context& other);

    /// Returns the next event of `r`: one after its last event here.
    /// Errors: counter_exhausted.
    [[nodiscard]] expected<dot<Replica>, causality_errc> next(const Replica& r) const {
        const std::uint64_t last = last_of(r);
        if (last >= max_counter) return unexpected(causality_errc::counter_exhausted);
        return dot<Replica>{r, last + 1};
    }

    /// Returns the events of each replica up to its first gap.
    [[nodiscard]] const version_vector<Replica>& contiguous() const noexcept { return read().seen; }
    /// Returns the events after gaps, ordered by replica, then by counter.
    [[nodiscard]] const std::vector<range>& cloud() const noexcept { return read().cloud; }

    /// Returns the events of one replica after gaps.
    [[nodiscard]] std::span<const range> cloud_of(const Replica& r) const {
        if (cloud().empty()) return {};
        return {first_after(r, 0), first_after(r, max_counter)};
    }

    /// Returns true if the set has exactly the first `last` events of a replica.
    [[nodiscard]] bool has_just(const Replica& r, std::uint64_t last) const {
        return contiguous().at(r) == last && cloud_of(r).empty();
    }

    /// Returns true if the set is empty.
    [[nodiscard]] bool empty() const noexcept { return contiguous().empty() && cloud().empty(); }

    /// Calls `f(range)` for all events, in order and in ranges as long as possible.
    template <class F>
    void for_each_range(F&& f) const;

    /// Returns the events that are here and not in `other`.
    [[nodiscard]] causal_context without(const causal_context& other) const;

    /// Returns true if all events of `other` are here.
    [[nodiscard]] bool includes(const causal_context& other) const;

    /// Removes all events of a replica. Use it for replicas that are retired everywhere.
    void forget(const Replica& r) {
        auto& [seen, ranges] = edit();
        seen.forget(r);
        std::erase_if(ranges, [&r](const range& x) { return x.replica == r; });
    }

    friend std::partial_ordering operator<=>(const causal_context& a, const causal_context& b) {
        const bool less = b.includes(a), greater = a.includes(b);
        if (less) return greater ? std::partial_ordering::equivalent : std::partial_ordering::less;
        return greater ? std::partial_ordering::greater : std::partial_ordering::unordered;
    }
    friend bool operator==(const causal_context& a, const causal_context& b) {
        return a.contiguous() == b.contiguous() && a.cloud() == b.cloud();
    }

private:
    friend struct codec<causal_context>;
    friend struct detail::context_access;

    struct parts {
        version_vector<Replica> seen;
        std::vector<range> cloud;  // no two meet, and none continues `seen`
    };

    [[nodiscard]] const parts& read() const noexcept {
        return shared_.has_value() ? shared_.read() : own_;
    }
    [[nodiscard]] parts& edit() { return shared_.has_value() ? edit_shared() : own_; }
    [[nodiscard, gnu::noinline]] parts& edit_shared() { return shared_.edit(); }

    static bool holds(const range& x, const dot<Replica>& d) {
        return x.replica == d.replica && x.first <= d.counter && d.counter <= x.last;
    }

    /// The first range of the cloud that begins after an event.
    [[nodiscard]] auto first_after(const Replica& r, std::uint64_t counter) const {
        return std::upper_bound(cloud().begin(), cloud().end(), counter,
                                [&r](std::uint64_t c, const range& x) {
                                    return r == x.replica ? c < x.first : r < x.replica;
                                });
    }

    [[nodiscard]] std::uint64_t last_of(const Replica& r) const {
        const auto& [seen, ranges] = read();
        if (ranges.empty()) return seen.at(r);
        const auto after = first_after(r, max_counter);
        if (after != ranges.begin() && (after - 1)->replica == r) return (after - 1)->last;
        return seen.at(r);
    }

    /// Adds events that go beyond the `seen` contiguous ones of their replica.
    [[gnu::noinline]] void join_cloud(const range& r, std::uint64_t seen);

    parts own_;
    coterie::detail::copy_on_write<parts> shared_;  // stands for own_, where it has a value
};

// --- details ---------------------------------------------------------------------------------------

/// Lets a map share its context with the values that `find` returns.
struct detail::context_access {
    /// Moves a large context to the heap. `share` cannot do that, because several threads may call it at once.
    template <class Replica>
    static void prepare_to_share(causal_context<Replica>& context) {
        constexpr std::size_t most_copied = 4;
        if (context.own_.seen.size() + context.own_.cloud.size() > most_copied) [[unlikely]]
            move_to_heap(context);
    }

    /// Returns an equal context, which shares the events of one that was prepared, until either changes.
    template <class Replica>
    [[nodiscard]] static causal_context<Replica> share(const causal_context<Replica>& context) {
        if (!context.shared_.has_value()) return context;
        causal_context<Replica> same;
        same.shared_ = context.shared_.share();
        return same;
    }

private:
    template <class Replica>
    [[gnu::noinline]] static void move_to_heap(causal_context<Replica>& context) {
        context.shared_ = decltype(context.shared_)(std::exchange(context.own_, {}));
    }
};

template <replica_name Replica>
void causal_context<Replica>::insert_range(const range& r) {
    COTERIE_ASSERT(r.first >= 1 && r.first <= r.last && r.last <= max_counter);
    parts& events = edit();
    const std::uint64_t seen = events.seen.at(r.replica);
    if (r.last <= seen) return;
    if (!events.cloud.empty()) return join_cloud(r, seen);
    if (r.first <= seen + 1) return events.seen.raise(r.replica, r.last);
    events.cloud.reserve(2);  // Most deltas name one event, and the one that it replaces.
    events.cloud.push_back(r);
}

template <replica_name Replica>
void causal_context<Replica>::join_cloud(const range& r, std::uint64_t seen) {
    parts& events = edit();
    range grown{r.replica, std::max(r.first, seen + 1), r.last};

    // Ranges that overlap it or lie next to it become part of it.
    auto begin = first_after(grown.replica, grown.first);
    if (begin != events.cloud.begin() && (begin - 1)->replica == grown.replica &&
        (begin - 1)->last + 1 >= grown.first) {
        --begin;
        grown.first = begin->first;
    }
    auto end = begin;
    while (end != events.cloud.end() && end->replica == grown.replica &&
           end->first <= grown.last + 1) {
        grown.last = std::max(grown.last, end->last);
        ++end;
    }
    if (grown.first == seen + 1) {
        events.seen.raise(grown.replica, grown.last);
        events.cloud.erase(begin, end);
    } else if (begin == end) {
        events.cloud.insert(begin, grown);
    } else {
        const auto at = events.cloud.erase(begin + 1, end) - 1;
        *at = grown;
    }
}

template <replica_name Replica>
template <class F>
void causal_context<Replica>::for_each_range(F&& f) const {
    const parts& events = read();
    auto beyond = events.cloud.begin();
    for (std::size_t i = 0; i < events.seen.size(); ++i) {
        const Replica& r = events.seen.replicas()[i];
        while (beyond != events.cloud.end() && beyond->replica < r) f(*beyond++);
        f(range{r, 1, events.seen.counters()[i]});
    }
    // Those of a replica come after its contiguous ones, since they sort before the next replica's.
    while (beyond != events.cloud.end()) f(*beyond++);
}

template <replica_name Replica>
void causal_context<Replica>::insert_all(std::vector<dot<Replica>> events) {
    if (events.size() <= 4) {
        for (const dot<Replica>& d : events) insert(d);
        return;
    }
    std::sort(events.begin(), events.end());
    causal_context more;
    for (auto d = events.begin(); d != events.end();) {
        range run{d->replica, d->counter, d->counter};
        for (++d; d != events.end() && d->replica == run.replica && d->counter <= run.last + 1;
             ++d) {
            run.last = d->counter;
        }
        more.insert_range(run);
    }
    if (empty()) {
        *this = std::move(more);
    } else {
        merge(more);
    }
}

template <replica_name Replica>
void causal_context<Replica>::merge(const causal_context& other) {
    parts& events = edit();
    if (events.cloud.empty() && other.cloud().empty()) return events.seen.merge(other.contiguous());
    if (other.contiguous().size() + other.cloud().size() <= 8) {  // each may move those after it
        other.for_each_range([this](const range& r) { insert_range(r); });
        return;
    }
    events.seen.merge(other.contiguous());
    // Each range once more, since the vector may have caught up with it.
    std::vector<range> ranges(events.cloud.size() + other.cloud().size());
    std::merge(events.cloud.begin(), events.cloud.end(), other.cloud().begin(), other.cloud().end(),
               ranges.begin(), [](const range& a, const range& b) {
                   return a.replica == b.replica ? a.first < b.first : a.replica < b.replica;
               });
    events.cloud.clear();
    for (const range& r : ranges) insert_range(r);
}

template <replica_name Replica>
bool causal_context<Replica>::includes(const causal_context& other) const {
    const parts& events = read();
    bool all = true;
    other.for_each_range([&](const range& r) {
        if (!all || r.last <= events.seen.at(r.replica)) return;
        // One range of the cloud must hold it: if it began within the vector, that would end at a gap.
        const auto after = first_after(r.replica, r.first);
        all = after != events.cloud.begin() && (after - 1)->replica == r.replica &&
              r.last <= (after - 1)->last;
    });
    return all;
}

template <replica_name Replica>
causal_context<Replica> causal_context<Replica>::without(const causal_context& other) const {
    causal_context rest;
    for_each_range([&](const range& r) {
        std::uint64_t next = std::max(r.first, other.contiguous().at(r.replica) + 1);
        auto at = other.first_after(r.replica, next);
        if (at != other.cloud().begin()) --at;
        for (; next <= r.last && at != other.cloud().end() && !(r.replica < at->replica); ++at) {
            if (at->replica < r.replica || at->last < next) continue;
            if (at->first > r.last) break;
            if (next < at->first) rest.insert_range(range{r.replica, next, at->first - 1});
            next = at->last + 1;
        }
        if (next <= r.last) rest.insert_range(range{r.replica, next, r.last});
    });
    return rest;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// The version vector; then the cloud: a count, and for each range its replica, the distance of its first
/// event from the range before it (or from the vector), and its length.
template <coterie::encodable Replica>
struct coterie::codec<coterie::causality::causal_context<Replica>> {
    using context = causality::causal_context<Replica>;
    using range = context::range;

    static void encode(writer& w, const context& c) {
        encode_to(w, c.contiguous());
        w.varint(c.cloud().size());
        const range* before = nullptr;
        for (const range& r : c.cloud()) {
            const bool goes_on = before != nullptr && before->replica == r.replica;
            encode_to(w, r.replica);
            w.varint(r.first - (goes_on ? before->last : c.contiguous().at(r.replica)));
            w.varint(r.last - r.first);
            before = &r;
        }
    }

    /// Errors: those of the parts; invalid_value where ranges are not in order, meet, or continue the
    /// vector; limit_exceeded where a counter is above max_counter.
    static expected<context, decode_error> decode(reader& r) {
        expected<context, decode_error> result;
        auto& c = result->own_;
        c.seen = r.value<causality::version_vector<Replica>>();
        const std::size_t size = r.count(2);
        c.cloud.reserve(r.reservable(size, sizeof(range)));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto replica = r.value<Replica>();
            const bool goes_on = !c.cloud.empty() && c.cloud.back().replica == replica;
            if (r.ok() && !c.cloud.empty() && replica < c.cloud.back().replica) {
                r.fail(decode_errc::invalid_value);
            }
            const std::uint64_t before = goes_on ? c.cloud.back().last : c.seen.at(replica);
            const std::uint64_t distance = r.varint();
            if (r.ok() && distance < 2) r.fail(decode_errc::invalid_value);
            if (r.ok() && distance > causality::max_counter - before)
                r.fail(decode_errc::limit_exceeded);
            const std::uint64_t more = r.varint();
            if (!r.ok()) break;
            if (more > causality::max_counter - before - distance)
                r.fail(decode_errc::limit_exceeded);
            c.cloud.push_back({std::move(replica), before + distance, before + distance + more});
        }
        if (!r.ok()) result = unexpected(r.error());
        return result;
    }
};
