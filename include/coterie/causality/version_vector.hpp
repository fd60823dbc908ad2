// SPDX-License-Identifier: BSL-1.0
#pragma once

// A version vector: the number of events of each replica that somebody has seen, without gaps. Two vectors compare as
// sets of events: less, greater, equivalent, or unordered. Unordered means that each has seen an event that the other
// has not.
//
//   causality::version_vector<> seen;
//   seen.raise(r, 17);                       // the first 17 events of r
//   if (seen <= theirs) ...                  // they know all that I know
//
// For events after a gap take causal_context. To stamp your own events take vector_clock.
// Source: Parker et al., "Detection of Mutual Inconsistency in Distributed Systems", IEEE Transactions on Software
// Engineering 9(3), 1983.

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/detail/clock_as_key.hpp>
#include <coterie/causality/detail/counter_table.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/partial_order.hpp>  // IWYU pragma: export
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

// clang 16 needs a declaration of a constrained template before a class names it as a friend.
template <replica_name Replica>
class vector_clock;

/// The number of events of each replica that somebody has seen.
///
/// A regular type, partially ordered: see `happened_before`, `concurrent` and `total_less`.
/// Complexity: look-ups are logarithmic in the number of replicas. Merge and comparison are linear, and fast if both
/// have the same replicas. Thread safety: only concurrent reads are safe.
template <replica_name Replica = replica_id>
class version_vector {
    struct cursor;

public:
    /// A read-only forward iterator. A change of the vector invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    version_vector() = default;

    /// Raises each replica to its counter: `version_vector{{"ann", 2}, {"bob", 1}}`. Requires: counters <= max_counter.
    version_vector(std::initializer_list<std::pair<Replica, std::uint64_t>> counters) {
        for (const auto& [replica, counter] : counters) raise(replica, counter);
    }

    /// Returns the number of seen events of a replica: 0 if the replica is unknown.
    [[nodiscard]] std::uint64_t at(const Replica& r) const { return seen_.at(r); }

    /// Returns true if an event was seen. No event has the number 0.
    [[nodiscard]] bool contains(const dot<Replica>& d) const {
        return d.counter != 0 && d.counter <= at(d.replica);
    }

    /// Notes that the first `counter` events of a replica were seen. Requires: counter <= max_counter.
    void raise(const Replica& r, std::uint64_t counter) {
        COTERIE_ASSERT(counter <= max_counter);
        seen_.raise(r, counter);
    }

    /// Adds all events that `other` has seen.
    void merge(const version_vector& other) { seen_.merge(other.seen_); }

    /// Returns the number of replicas with events.
    [[nodiscard]] std::size_t size() const noexcept { return seen_.size(); }
    [[nodiscard]] bool empty() const noexcept { return seen_.empty(); }

    /// Returns the replicas with events, in their order.
    [[nodiscard]] const std::vector<Replica>& replicas() const noexcept { return seen_.replicas(); }
    /// Returns their counters, in the order of the replicas. None is zero.
    [[nodiscard]] const std::vector<std::uint64_t>& counters() const noexcept {
        return seen_.counters();
    }

    /// Iterates over the pairs of a replica and its counter, in the order of the replicas.
    [[nodiscard]] const_iterator begin() const noexcept { return const_iterator({&seen_, 0}); }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const noexcept { return const_iterator({&seen_, size()}); }

    /// Removes a replica, as if no event of it had been seen. Use it for replicas that are retired everywhere.
    void forget(const Replica& r) { seen_.erase(r); }

    friend bool operator==(const version_vector&, const version_vector&) = default;

    /// Defines the order for `compare`, `happened_before`, `concurrent`, `<=` and `>=`.
    friend std::partial_ordering causal_ordering(const version_vector& a, const version_vector& b) {
        return compare(a.seen_, b.seen_);
    }

private:
    friend struct codec<version_vector>;
    template <replica_name>
    friend class vector_clock;

    struct cursor {
        const detail::counter_table<Replica>* table;
        std::size_t at;

        [[nodiscard]] std::pair<const Replica&, std::uint64_t> get() const {
            return {table->replicas()[at], table->counters()[at]};
        }
        void next() { ++at; }
        bool operator==(const cursor&) const = default;
    };

    detail::counter_table<Replica> seen_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Matches `{"ann", 2}` in a deduction guide. A pair with a string would also match `{0, 2}`, as a null pointer.
struct named_counter {
    template <std::convertible_to<std::string> Name, std::integral Counter>
    named_counter(Name, Counter);
};

template <class Replica>
struct clock_as_key<version_vector<Replica>> {
    /// The first replica whose counters differ decides. An absent replica has the counter zero.
    static bool is_less(const version_vector<Replica>& a, const version_vector<Replica>& b) {
        for (std::size_t i = 0; i < a.size() && i < b.size(); ++i) {
            if (a.replicas()[i] != b.replicas()[i]) return b.replicas()[i] < a.replicas()[i];
            if (a.counters()[i] != b.counters()[i]) return a.counters()[i] < b.counters()[i];
        }
        return a.size() < b.size();
    }

    static std::uint64_t hash(const version_vector<Replica>& vector) {
        std::uint64_t sum = 0;
        for (const auto& [replica, counter] : vector) {
            sum = detail::with_hash_of(detail::with_hash_of(sum, replica), counter);
        }
        return sum;
    }
};

}  // namespace detail

version_vector(std::initializer_list<detail::named_counter>) -> version_vector<std::string>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// A table of replicas and counters, sorted; each state has one encoding.
template <coterie::encodable Replica>
struct coterie::codec<coterie::causality::version_vector<Replica>> {
    using vector = causality::version_vector<Replica>;

    static void encode(writer& w, const vector& v) { v.seen_.encode(w); }
    [[nodiscard]] static expected<vector, decode_error> decode(reader& r) {
        auto table = causality::detail::counter_table<Replica>::decode(r, causality::max_counter);
        if (!table.has_value()) return unexpected(table.error());
        vector v;
        v.seen_ = std::move(*table);
        return v;
    }
};

template <class... T>
struct coterie::detail::printer<coterie::causality::version_vector<T...>>
    : printed_as<printed_shape::map> {};
