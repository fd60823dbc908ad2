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
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/causality/detail/clock_as_key.hpp>
#include <coterie/causality/detail/dot_cloud.hpp>
#include <coterie/causality/detail/pinnable.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/partial_order.hpp>  // IWYU pragma: export
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/detail/printer.hpp>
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
/// A regular type, partially ordered by inclusion: see `compare` and `total_less`. Equal sets are equal values.
/// Complexity: as version_vector, and logarithmic in the number of gaps. Thread safety: only concurrent reads are safe.
template <replica_name Replica = replica_id>
class causal_context {
public:
    using range = dot_range<Replica>;

    /// Returns true if an event is in the set.
    [[nodiscard]] bool contains(const dot<Replica>& d) const {
        const auto& [seen, ranges] = read();
        if (d.counter <= seen.at(d.replica)) return d.counter != 0;
        return !ranges.empty() && is_in_cloud(d.replica, d.counter, d.counter);
    }

    /// Adds an event. Requires: 1 <= counter <= max_counter.
    void insert(const dot<Replica>& d) { insert_range(range{d.replica, d.counter, d.counter}); }

    /// Adds events in a row. Requires: 1 <= first <= last <= max_counter.
    void insert_range(const range& r) { add(r); }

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
    ///
    /// Complexity: from then on this object shares no memory, so `find` of its or_map copies it.
    [[nodiscard]] const version_vector<Replica>& contiguous() const noexcept {
        return parts_.pin().seen;
    }
    /// Returns the events after gaps, ordered by replica, then by counter.
    ///
    /// Complexity: see contiguous. This object then also keeps them in one array, so an insertion is linear in the gaps.
    /// for_each_range has no such effect.
    [[nodiscard]] const std::vector<range>& cloud() const noexcept {
        return parts_.pin().cloud.pin();
    }

    /// Returns the events of one replica after gaps. Complexity: see cloud.
    [[nodiscard]] std::span<const range> cloud_of(const Replica& r) const {
        const auto by_replica = [](const range& a, const range& b) {
            return a.replica < b.replica;
        };
        const auto [first, end] =
            std::equal_range(cloud().begin(), cloud().end(), range{r}, by_replica);
        return {first, end};
    }

    /// Returns true if the set has exactly the first `last` events of a replica.
    [[nodiscard]] bool has_just(const Replica& r, std::uint64_t last) const {
        return read().seen.at(r) == last && read().cloud.last_of(r) == 0;
    }

    /// Returns true if the set is empty.
    [[nodiscard]] bool empty() const noexcept { return range_count() == 0; }

    /// Returns the number of ranges that for_each_range visits. Complexity: constant.
    [[nodiscard]] std::size_t range_count() const noexcept {
        return read().seen.size() + read().cloud.size();
    }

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
        ranges.take_run(r, max_counter);
    }

    friend bool operator==(const causal_context& a, const causal_context& b) {
        return a.read().seen == b.read().seen && a.read().cloud == b.read().cloud;
    }

    /// Defines the order for `compare`, `happened_before`, `concurrent`, `<=` and `>=`.
    friend std::partial_ordering causal_ordering(const causal_context& a, const causal_context& b) {
        const bool less = b.includes(a), greater = a.includes(b);
        if (less) return greater ? std::partial_ordering::equivalent : std::partial_ordering::less;
        return greater ? std::partial_ordering::greater : std::partial_ordering::unordered;
    }

private:
    friend struct codec<causal_context>;
    friend struct detail::context_access;

    struct parts {
        version_vector<Replica> seen;
        detail::dot_cloud<range> cloud;  // No range continues `seen`.
    };

    [[nodiscard]] const parts& read() const noexcept {
        return parts_.heap.has_value() ? parts_.heap.read() : parts_.own;
    }
    [[nodiscard]] parts& edit() { return parts_.heap.has_value() ? edit_shared() : parts_.own; }
    [[nodiscard, gnu::noinline]] parts& edit_shared() {
        if (!parts_.is_pinned()) return parts_.heap.edit();
        parts_.heap = {};
        return parts_.own;
    }

    /// Returns whether one range of the cloud holds all these events.
    [[nodiscard, gnu::noinline]] bool is_in_cloud(const Replica& r, std::uint64_t first,
                                                  std::uint64_t last) const {
        const auto found = read().cloud.from(r, last);
        return found.is_of(r) && found->first <= first;
    }

    [[nodiscard]] std::uint64_t last_of(const Replica& r) const {
        const auto& [seen, ranges] = read();
        return ranges.empty() ? seen.at(r) : std::max(seen.at(r), ranges.last_of(r));
    }

    /// Returns: whether an event was new.
    [[gnu::flatten]] bool add(const range& r);

    detail::pinnable<parts> parts_;
};

// --- details ---------------------------------------------------------------------------------------

/// Lets the library read a context without pinning it, and a map share its context with the values that `find` returns.
struct detail::context_access {
    template <class Replica>
    static const auto& read(const causal_context<Replica>& context) {
        return context.read();
    }

    /// Returns: whether the event was new.
    template <class Replica>
    static bool add(causal_context<Replica>& context, const dot<Replica>& d) {
        return context.add({d.replica, d.counter, d.counter});
    }

    /// Moves a context to the heap if it has more than a few ranges, or more than `most_replicas` in its vector. `share`
    /// cannot do that, because several threads may call it at once.
    template <class Replica>
    static void prepare_to_share(causal_context<Replica>& context, std::size_t most_replicas) {
        const auto& [vector, ranges] = context.parts_.own;
        if (vector.size() > most_replicas || ranges.size() > 4) [[unlikely]]
            move_to_heap(context);
    }

    /// Makes an empty context equal to another. It shares the events of one that was prepared, until either changes.
    template <class Replica>
    static void share(const causal_context<Replica>& context, causal_context<Replica>& same) {
        if (context.parts_.heap.has_value()) {
            same.parts_.heap = context.parts_.heap.share();
        } else {
            same.parts_.own.seen = context.parts_.own.seen;
            if (!context.parts_.own.cloud.empty()) same.parts_.own.cloud = context.parts_.own.cloud;
        }
    }

private:
    template <class Replica>
    [[gnu::noinline]] static void move_to_heap(causal_context<Replica>& context) {
        if (context.parts_.is_pinned()) return;
        context.parts_.heap = decltype(context.parts_.heap)(std::exchange(context.parts_.own, {}));
    }
};

template <replica_name Replica>
bool causal_context<Replica>::add(const range& r) {
    COTERIE_ASSERT(r.first >= 1 && r.first <= r.last && r.last <= max_counter);
    parts& events = edit();
    const std::uint64_t seen = events.seen.at(r.replica);
    if (r.last <= seen) return false;
    if (r.first > seen + 1) return events.cloud.insert(r);
    // A new replica is copied, which may throw. So it is added before the cloud loses anything.
    events.seen.raise(r.replica, r.last);
    if (!events.cloud.empty())
        events.seen.raise(r.replica, events.cloud.take_run(r.replica, r.last));
    return true;
}

template <replica_name Replica>
template <class F>
void causal_context<Replica>::for_each_range(F&& f) const {
    const parts& events = read();
    auto beyond = events.cloud.begin();
    for (std::size_t i = 0; i < events.seen.size(); ++i) {
        const Replica& r = events.seen.replicas()[i];
        for (; beyond.is_valid() && beyond->replica < r; beyond.next()) f(*beyond.at);
        f(range{r, 1, events.seen.counters()[i]});
    }
    // Those of a replica come after its contiguous ones, since they sort before the next replica's.
    for (; beyond.is_valid(); beyond.next()) f(*beyond.at);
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
    const parts& theirs = other.read();
    if (events.cloud.empty() && theirs.cloud.empty()) return events.seen.merge(theirs.seen);
    if (&theirs == &events) return;
    // An insertion may move all replicas after it, and in one array also all ranges.
    constexpr std::size_t few = 8;
    const std::size_t few_ranges = few + (events.cloud.is_pinned() ? 0 : events.cloud.size() / 16);
    if (theirs.seen.size() <= few && theirs.cloud.size() <= few_ranges)
        return other.for_each_range([this](const range& r) { insert_range(r); });
    events.seen.merge(theirs.seen);
    // Each range once more, since the vector may have caught up with it.
    const auto before = std::exchange(events.cloud, {});
    auto own = before.begin();
    for (auto added = theirs.cloud.begin(); added.is_valid(); added.next()) {
        const dot<Replica> start{added->replica, added->first};
        for (; own.is_valid() && dot<Replica>{own->replica, own->first} < start; own.next())
            insert_range(*own.at);
        insert_range(*added.at);
    }
    for (; own.is_valid(); own.next()) insert_range(*own.at);
}

template <replica_name Replica>
bool causal_context<Replica>::includes(const causal_context& other) const {
    const parts& events = read();
    bool all = true;
    other.for_each_range([&](const range& r) {
        if (!all || r.last <= events.seen.at(r.replica)) return;
        // One range of the cloud must hold it: if it began within the vector, that would end at a gap.
        all = is_in_cloud(r.replica, r.first, r.last);
    });
    return all;
}

template <replica_name Replica>
causal_context<Replica> causal_context<Replica>::without(const causal_context& other) const {
    causal_context rest;
    for_each_range([&](const range& r) {
        std::uint64_t next = std::max(r.first, other.read().seen.at(r.replica) + 1);
        auto at = other.read().cloud.from(r.replica, next);
        for (; at.is_of(r.replica) && at->first <= r.last; at.next()) {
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
        encode_to(w, c.read().seen);
        w.varint(c.read().cloud.size());
        const range* before = nullptr;
        for (auto ranges = c.read().cloud.begin(); ranges.is_valid(); ranges.next()) {
            const range& r = *ranges.at;
            const bool goes_on = before != nullptr && before->replica == r.replica;
            encode_to(w, r.replica);
            w.varint(r.first - (goes_on ? before->last : c.read().seen.at(r.replica)));
            w.varint(r.last - r.first);
            before = &r;
        }
    }

    /// Errors: those of the parts; invalid_value where ranges are not in order, meet, or continue the
    /// vector; limit_exceeded where a counter is above max_counter.
    [[nodiscard]] static expected<context, decode_error> decode(reader& r) {
        expected<context, decode_error> result;
        decode_into(r, *result);
        if (!r.ok()) result = unexpected(r.error());
        return result;
    }
    /// Decodes into an existing context. After an error of the reader, discard it.
    static void decode_into(reader& r, context& into) {
        auto& c = into.edit();
        c.seen = r.value<causality::version_vector<Replica>>();
        const std::size_t size = r.count(2);
        if (size == 0 && c.cloud.empty()) return;
        std::vector<range> cloud;
        cloud.reserve(r.reservable(size, sizeof(range)));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto replica = r.value<Replica>();
            const bool goes_on = !cloud.empty() && cloud.back().replica == replica;
            if (r.ok() && !cloud.empty() && replica < cloud.back().replica) {
                r.fail(decode_errc::invalid_value);
            }
            const std::uint64_t before = goes_on ? cloud.back().last : c.seen.at(replica);
            const std::uint64_t distance = r.varint();
            if (r.ok() && distance < 2) r.fail(decode_errc::invalid_value);
            if (r.ok() && distance > causality::max_counter - before)
                r.fail(decode_errc::limit_exceeded);
            const std::uint64_t more = r.varint();
            if (!r.ok()) break;
            if (more > causality::max_counter - before - distance)
                r.fail(decode_errc::limit_exceeded);
            cloud.push_back({std::move(replica), before + distance, before + distance + more});
        }
        c.cloud = decltype(c.cloud)(std::move(cloud));
    }
};

template <class Replica>
struct coterie::detail::printer<coterie::causality::dot_range<Replica>> {
    static void write(can_print<Replica> auto& out, const causality::dot_range<Replica>& x) {
        out(x.replica, ":", x.first);
        if (x.last != x.first) out("-", x.last);
    }
};

template <class Replica>
struct coterie::detail::printer<coterie::causality::causal_context<Replica>> {
    static void write(can_print<Replica> auto& out, const causality::causal_context<Replica>& x) {
        out("{");
        const char* separator = "";
        x.for_each_range([&](const auto& range) { out(std::exchange(separator, ", "), range); });
        out("}");
    }
};

template <class Replica>
struct coterie::causality::detail::clock_as_key<coterie::causality::causal_context<Replica>> {
    /// The first event that only one context has makes that one the greater.
    static bool is_less(const causal_context<Replica>& a, const causal_context<Replica>& b) {
        const std::optional<dot<Replica>> only_in_b = first_of(b.without(a));
        if (!only_in_b.has_value()) return false;
        const std::optional<dot<Replica>> only_in_a = first_of(a.without(b));
        return !only_in_a.has_value() || *only_in_b < *only_in_a;
    }

    static std::uint64_t hash(const causal_context<Replica>& context) {
        std::uint64_t sum = 0;
        context.for_each_range([&sum](const dot_range<Replica>& range) {
            sum = detail::with_hash_of(sum, dot<Replica>{range.replica, range.first});
            sum = detail::with_hash_of(sum, range.last);
        });
        return sum;
    }

    static std::optional<dot<Replica>> first_of(const causal_context<Replica>& events) {
        std::optional<dot<Replica>> first;
        events.for_each_range([&first](const dot_range<Replica>& range) {
            if (!first.has_value()) first = dot<Replica>{range.replica, range.first};
        });
        return first;
    }
};
