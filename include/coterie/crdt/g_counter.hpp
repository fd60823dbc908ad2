// SPDX-License-Identifier: BSL-1.0
#pragma once

// A counter that only grows. Each replica counts its own increments, and the value is the sum.
//
//   crdt::g_counter<> visits;
//   auto delta = visits.increment(me, 3);      // expected<g_counter, crdt_errc>
//   visits.merge(theirs);
//   visits.value();
//   for (const auto& [replica, count] : visits) ...
//
// Guarantees: no increment is lost or counted twice. A replica that lost its state needs a new replica id. Under the
// old one, its new increments are taken for old ones.
// Source: Shapiro, Preguiça, Baquero and Zawirski, "A comprehensive study of Convergent and Commutative Replicated
// Data Types", INRIA RR-7506, 2011, section 3.1.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/causality/detail/counter_table.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

namespace detail {

struct counter_access;

}  // namespace detail

template <causality::replica_name Replica>
class pn_counter;

/// A counter that only grows.
///
/// A regular type; a lattice. Complexity: linear in the number of replicas; an increment (amortised) and the merge of a
/// delta are logarithmic. Only a new replica may allocate. Thread safety: only concurrent reads are safe.
template <causality::replica_name Replica = causality::replica_id>
class g_counter {
    struct cursor;

public:
    using replica_type = Replica;
    /// A read-only forward iterator. A change of the counter invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::g_counter;
    /// Says that a copy is cheap. The library does not read it.
    static constexpr bool is_cheap_to_copy = true;

    /// Adds a number of any arithmetic type to the count of `r`. Returns: the delta.
    ///
    /// Errors: invalid_amount if it is negative or not whole; counter_overflow if the replica's count, or the value,
    /// does not fit 64 bits.
    [[nodiscard]] expected<g_counter, crdt_errc> increment(const Replica& r,
                                                           detail::amount amount = 1) {
        expected<g_counter, crdt_errc> delta;
        if (!amount.is_count()) {
            delta = unexpected(crdt_errc::invalid_amount);
        } else if (!count(r, amount.magnitude(), *delta)) {
            delta = unexpected(crdt_errc::counter_overflow);
        }
        return delta;
    }

    /// Returns the sum of all increments; the largest number, if replicas together have counted further.
    [[nodiscard]] std::uint64_t value() const noexcept { return sum().saturated(); }

    /// Returns what one replica has counted.
    [[nodiscard]] std::uint64_t value_of(const Replica& r) const { return counts_.at(r); }

    /// Iterates over the pairs of a replica and its count, in the order of the replicas.
    [[nodiscard]] const_iterator begin() const noexcept { return const_iterator({this, 0}); }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const noexcept {
        return const_iterator({this, counts_.size()});
    }

    /// Brings all increments of another state into this one.
    void merge(const g_counter& other) {
        const std::uint64_t both = bound_ + other.bound_;
        bound_ = both < bound_ ? no_bound : both;
        counts_.merge(other.counts_);
    }

    /// Returns the smallest state that brings `other` up to date with this one: the counts that are larger here.
    [[nodiscard]] g_counter delta_since(const g_counter& other) const {
        g_counter delta;
        delta.counts_ = counts_.larger_than(other.counts_);
        delta.bound_ = delta.value();
        return delta;
    }

    /// Returns whether `b` has counted all that `a` has.
    friend bool operator<=(const g_counter& a, const g_counter& b) {
        return std::is_lteq(compare(a.counts_, b.counts_));
    }
    friend bool operator==(const g_counter& a, const g_counter& b) {
        return a.counts_ == b.counts_;
    }

private:
    friend struct codec<g_counter>;
    friend class pn_counter<Replica>;
    friend struct detail::counter_access;

    struct cursor {
        const g_counter* counter;
        std::size_t at;

        [[nodiscard]] std::pair<const Replica&, std::uint64_t> get() const {
            return {counter->counts_.replicas()[at], counter->counts_.counters()[at]};
        }
        void next() { ++at; }
        bool operator==(const cursor&) const = default;
    };

    static constexpr std::uint64_t no_bound = ~std::uint64_t{0};

    [[nodiscard]] detail::exact_sum sum() const noexcept {
        return detail::sum_of(counts_.counters());
    }

    /// Adds to the count of `r`, and makes an empty counter the delta. Returns: whether the value fits.
    [[nodiscard, COTERIE_DETAIL_ALWAYS_INLINE]] bool count(const Replica& r, std::uint64_t n,
                                                           g_counter& delta) {
        if (n > no_bound - bound_) [[unlikely]] {
            bound_ = value();
            if (n > no_bound - bound_) return false;
        }
        bound_ += n;
        if (const std::uint64_t total = counts_.add(r, n)) {
            delta.counts_.append(r, total);
            delta.bound_ = total;
        }
        return true;
    }

    causality::detail::counter_table<Replica, 2> counts_;
    /// An upper bound of the value, so that an increment rarely has to sum the counts to rule out an overflow.
    std::uint64_t bound_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// Encodes the replicas and their counts, sorted.
template <coterie::encodable Replica>
struct coterie::codec<coterie::crdt::g_counter<Replica>> {
    using counter = crdt::g_counter<Replica>;

    static void encode(writer& w, const counter& c) { c.counts_.encode(w); }
    [[nodiscard]] static expected<counter, decode_error> decode(reader& r) {
        auto table = decltype(counter::counts_)::decode(r, ~std::uint64_t{0});
        if (!table.has_value()) return unexpected(table.error());
        counter c;
        c.counts_ = std::move(*table);
        c.bound_ = c.value();
        return c;
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::g_counter<T...>>
    : printed_as<printed_shape::crdt_value> {};
