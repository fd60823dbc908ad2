// SPDX-License-Identifier: BSL-1.0
#pragma once

// A vector clock: shows which of two events came first, or that they are concurrent. Two events are concurrent if
// there is no path of messages between them. Their clocks are unordered.
//
//   causality::vector_clock<> mine;
//   auto event = mine.increment(me);         // something happened here
//   mine.merge(theirs);                      // a message has arrived:
//   mine.increment(me);                      // its receipt is an event too
//   if (concurrent(mine, theirs)) ...
//
// A clock grows with the replicas that ever took part. Do not drop entries because there are too many: events that are
// in order would look concurrent (riak_core#613). If many clients write through few servers, take
// dotted_version_vector_set, which counts the servers only.
// Source: Fidge, "Timestamps in Message-Passing Systems That Preserve the Partial Ordering", 1988; Mattern, "Virtual
// Time and Global States of Distributed Systems", 1989.

#include <compare>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>

#include <coterie/causality/detail/clock_as_key.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/partial_order.hpp>  // IWYU pragma: export
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// Shows which of two events knew of the other, or that neither did.
///
/// A regular type, partially ordered by causality: see `happened_before`, `concurrent` and `total_less`.
/// Complexity: as version_vector. Thread safety: only concurrent reads are safe.
template <replica_name Replica = replica_id>
class vector_clock {
public:
    /// A read-only forward iterator. A change of the clock invalidates it.
    using const_iterator = version_vector<Replica>::const_iterator;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    vector_clock() = default;
    explicit vector_clock(version_vector<Replica> events) : events_(std::move(events)) {}

    /// Makes a clock of replicas and counters: `vector_clock{{"ann", 2}, {"bob", 1}}`. Requires: counters <= max_counter.
    vector_clock(std::initializer_list<std::pair<Replica, std::uint64_t>> counters)
        : events_(counters) {}

    /// Counts an event of `r`. Returns: the name of the event. Errors: counter_exhausted; then nothing changes.
    expected<dot<Replica>, causality_errc> increment(const Replica& r) {
        const std::uint64_t counter = events_.seen_.increment(r, max_counter);
        if (counter == 0) return unexpected(causality_errc::counter_exhausted);
        return dot<Replica>{r, counter};
    }

    /// Adds all events that `other` has seen.
    void merge(const vector_clock& other) { events_.merge(other.events_); }

    /// Returns the number of events of a replica that come before this stamp or at it.
    [[nodiscard]] std::uint64_t at(const Replica& r) const { return events_.at(r); }

    /// Returns true if an event comes before this stamp or at it.
    [[nodiscard]] bool contains(const dot<Replica>& d) const { return events_.contains(d); }

    /// Returns the events that come before this stamp or at it, as a version vector.
    [[nodiscard]] const version_vector<Replica>& events() const noexcept { return events_; }

    /// Iterates over the pairs of a replica and its counter, in the order of the replicas.
    [[nodiscard]] const_iterator begin() const noexcept { return events_.begin(); }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const noexcept { return events_.end(); }

    friend bool operator==(const vector_clock&, const vector_clock&) = default;

    /// Defines the order for `compare`, `happened_before`, `concurrent`, `<=` and `>=`.
    friend std::partial_ordering causal_ordering(const vector_clock& a, const vector_clock& b) {
        return causal_ordering(a.events_, b.events_);
    }

private:
    version_vector<Replica> events_;
};

// --- details ---------------------------------------------------------------------------------------

vector_clock(std::initializer_list<detail::named_counter>) -> vector_clock<std::string>;

template <class Replica>
struct detail::clock_as_key<vector_clock<Replica>> {
    static bool is_less(const vector_clock<Replica>& a, const vector_clock<Replica>& b) {
        return total_less()(a.events(), b.events());
    }
    static std::uint64_t hash(const vector_clock<Replica>& clock) {
        return clock_as_key<version_vector<Replica>>::hash(clock.events());
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// As a version vector.
template <coterie::encodable Replica>
struct coterie::codec<coterie::causality::vector_clock<Replica>> {
    using clock = causality::vector_clock<Replica>;

    static void encode(writer& w, const clock& c) { encode_to(w, c.events()); }
    [[nodiscard]] static expected<clock, decode_error> decode(reader& r) {
        auto events = r.read<causality::version_vector<Replica>>();
        if (!events.has_value()) return unexpected(events.error());
        return clock(std::move(*events));
    }
};

template <class... T>
struct coterie::detail::printer<coterie::causality::vector_clock<T...>>
    : printed_as<printed_shape::map> {};
