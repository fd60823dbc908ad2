// SPDX-License-Identifier: BSL-1.0
#pragma once

// A counter that goes up and down. It is two g_counters: one of increments, and one of decrements.
//
//   crdt::pn_counter<> stock;
//   auto delta = stock.increment(me, 3);
//   stock.decrement(me);
//   stock.value();                            // may be below zero: bounded_counter is never
//
// Guarantees: no increment and no decrement is lost or counted twice.
// Source: Shapiro et al., INRIA RR-7506, 2011, section 3.1.3.

#include <array>
#include <cstdint>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A counter that goes up and down. The value may be below zero.
///
/// A regular type; a lattice. Complexity: as g_counter. Thread safety: only concurrent reads are safe.
template <causality::replica_name Replica = causality::replica_id>
class pn_counter {
    struct cursor;

public:
    using replica_type = Replica;
    /// A read-only forward iterator. A change of the counter invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::pn_counter;
    /// Says that a copy is cheap. The library does not read it.
    static constexpr bool is_cheap_to_copy = true;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr pn_counter() noexcept {}

    /// Adds a number of any arithmetic type. A negative one counts as a decrement. Returns: the delta.
    ///
    /// Errors: invalid_amount if it is not whole; counter_overflow if it would move the value out of the range of
    /// std::int64_t, or further out, or if all increments together, or all decrements, would not fit 64 bits.
    [[nodiscard]] expected<pn_counter, crdt_errc> increment(const Replica& r,
                                                            detail::amount amount = 1) {
        return count(r, amount, amount.is_negative());
    }

    /// Subtracts a number of any arithmetic type. A negative one counts as an increment. Returns: the delta.
    ///
    /// Errors: as increment.
    [[nodiscard]] expected<pn_counter, crdt_errc> decrement(const Replica& r,
                                                            detail::amount amount = 1) {
        return count(r, amount, !amount.is_negative());
    }

    /// Returns all increments less all decrements. If merges have taken that out of the type's range, returns
    /// the nearest number in it.
    [[nodiscard]] std::int64_t value() const noexcept { return difference(up_.sum(), down_.sum()); }

    /// Returns the increments of one replica less its decrements, or the nearest number that fits.
    [[nodiscard]] std::int64_t value_of(const Replica& r) const {
        return difference(detail::sum_of(std::array{up_.value_of(r)}),
                          detail::sum_of(std::array{down_.value_of(r)}));
    }

    /// Iterates over the pairs of a replica that has counted and its `value_of`, in the order of the replicas.
    [[nodiscard]] const_iterator begin() const noexcept {
        return const_iterator({this, up_.begin(), down_.begin()});
    }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const noexcept {
        return const_iterator({this, up_.end(), down_.end()});
    }

    /// Brings all changes of another state into this one.
    void merge(const pn_counter& other) {
        up_.merge(other.up_);
        down_.merge(other.down_);
    }

    /// Returns the smallest state that brings `other` up to date with this one.
    [[nodiscard]] pn_counter delta_since(const pn_counter& other) const {
        pn_counter delta;
        delta.up_ = up_.delta_since(other.up_);
        delta.down_ = down_.delta_since(other.down_);
        return delta;
    }

    /// Returns whether `b` has counted all that `a` has.
    friend bool operator<=(const pn_counter& a, const pn_counter& b) {
        return a.up_ <= b.up_ && a.down_ <= b.down_;
    }
    friend bool operator==(const pn_counter&, const pn_counter&) = default;

private:
    friend struct codec<pn_counter>;
    friend struct detail::counter_access;

    struct cursor {
        const pn_counter* counter;
        g_counter<Replica>::const_iterator up;
        g_counter<Replica>::const_iterator down;

        [[nodiscard]] const Replica& replica() const {
            if (up == counter->up_.end()) return down->first;
            if (down == counter->down_.end()) return up->first;
            return down->first < up->first ? down->first : up->first;
        }
        [[nodiscard]] std::pair<const Replica&, std::int64_t> get() const {
            return {replica(), counter->value_of(replica())};
        }
        void next() {
            const Replica& current = replica();
            if (up != counter->up_.end() && up->first == current) ++up;
            if (down != counter->down_.end() && down->first == current) ++down;
        }
        bool operator==(const cursor&) const = default;
    };

    [[COTERIE_DETAIL_ALWAYS_INLINE]] expected<pn_counter, crdt_errc> count(const Replica& r,
                                                                           detail::amount amount,
                                                                           bool is_down) {
        const auto side = is_down ? &pn_counter::down_ : &pn_counter::up_;
        const std::uint64_t n = amount.magnitude();
        // The sum of two numbers below 2^62 is in range, whatever the other side has counted.
        const bool is_small = ((this->*side).bound_ | n) >> 62 == 0;
        expected<pn_counter, crdt_errc> delta;
        if (!amount.is_exact()) {
            delta = unexpected(crdt_errc::invalid_amount);
        } else if ((!is_small && overflows_by(n, is_down)) ||
                   !(this->*side).count(r, n, (*delta).*side)) {
            delta = unexpected(crdt_errc::counter_overflow);
        }
        return delta;
    }

    /// Also tightens the bounds, which merges raise, so that the next update need not ask.
    [[nodiscard, gnu::noinline]] bool overflows_by(std::uint64_t n, bool is_down) noexcept {
        const detail::signed_sum sum{up_.sum(), down_.sum()};
        up_.bound_ = sum.up.saturated();
        down_.bound_ = sum.down.saturated();
        return sum.overflows_by(n, is_down);
    }

    g_counter<Replica> up_;
    g_counter<Replica> down_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// Encodes the increments, then the decrements.
template <coterie::encodable Replica>
struct coterie::codec<coterie::crdt::pn_counter<Replica>> {
    using counter = crdt::pn_counter<Replica>;

    static void encode(writer& w, const counter& c) {
        encode_to(w, c.up_);
        encode_to(w, c.down_);
    }
    [[nodiscard]] static expected<counter, decode_error> decode(reader& r) {
        counter c;
        c.up_ = r.value<crdt::g_counter<Replica>>();
        c.down_ = r.value<crdt::g_counter<Replica>>();
        return r.result(std::move(c));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::pn_counter<T...>>
    : printed_as<printed_shape::crdt_value> {};
