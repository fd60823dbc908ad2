// SPDX-License-Identifier: BSL-1.0
#pragma once

// A counter that never goes below zero, although replicas do not ask each other: for seats, stock or credit. What a
// replica puts in is its quota. A replica takes only from its own quota, and can transfer some of it to another
// replica.
//
//   crdt::bounded_counter<> seats;
//   seats.increment(here, 100);
//   seats.transfer(here, there, 40);           // while both can be reached
//   auto delta = seats.decrement(there, 3);    // not_enough_quota where there are fewer than 3
//
// Guarantees: value() is never below zero, in whatever order states arrive. Costs: a replica may be refused although
// others have quota left; ask them to transfer some. There is an entry for each pair of replicas that transferred
// quota.
// Source: Balegas et al., "Extending Eventually Consistent Cloud Databases for Enforcing Numeric Invariants", SRDS
// 2015, arXiv:1503.09052.

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <coterie/causality/detail/counter_table.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

namespace detail {

template <class Replica>
struct quota_move;

/// Lets an heir take all that a replica holds, also while `value()` is too low for lack of an increment.
struct quota_access {
    static bool move(auto& counter, const auto& from, const auto& to, std::uint64_t amount) {
        return counter.move(from, to, amount).has_value();
    }
};

}  // namespace detail

/// A counter that never goes below zero.
///
/// A regular type; a lattice. Complexity: linear in the number of pairs that transferred quota. Thread safety: that
/// of a value.
template <causality::replica_name Replica = causality::replica_id>
class bounded_counter {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::bounded_counter;
    /// Says that a copy is cheap. The library does not read it.
    static constexpr bool is_cheap_to_copy = true;
    /// Says that an or_map cannot remove it. After a remove the same quota could be spent again.
    static constexpr bool is_removable = false;

    /// Adds an amount to the quota of `r`. Returns: the delta.
    ///
    /// Errors: invalid_amount if it is negative or not whole; counter_overflow if all that was ever put in does not fit
    /// 64 bits.
    [[nodiscard]] expected<bounded_counter, crdt_errc> increment(const Replica& r,
                                                                 detail::amount amount = 1) {
        if (!amount.is_count()) return unexpected(crdt_errc::invalid_amount);
        const std::uint64_t n = amount.magnitude();
        if (n > ~std::uint64_t{0} - put_in().saturated()) {
            return unexpected(crdt_errc::counter_overflow);
        }
        return move(r, r, n);
    }

    /// Takes an amount from the quota of `r`. Returns: the delta.
    ///
    /// Errors: invalid_amount; not_enough_quota; counter_overflow if all that `r` ever took does not fit 64 bits.
    [[nodiscard]] expected<bounded_counter, crdt_errc> decrement(const Replica& r,
                                                                 detail::amount amount = 1) {
        if (!amount.is_count()) return unexpected(crdt_errc::invalid_amount);
        const std::uint64_t n = amount.magnitude();
        if (n > quota(r)) return unexpected(crdt_errc::not_enough_quota);
        const std::uint64_t before = taken_.at(r);
        if (n > ~std::uint64_t{0} - before) return unexpected(crdt_errc::counter_overflow);
        bounded_counter delta;
        delta.taken_.raise(r, before + n);
        taken_.raise(r, before + n);
        return delta;
    }

    /// Moves an amount from the quota of one replica to that of another. Call it at `from`. Returns: the delta.
    ///
    /// Errors: invalid_amount; not_enough_quota; counter_overflow if all that was ever moved between the two does not
    /// fit 64 bits.
    [[nodiscard]] expected<bounded_counter, crdt_errc> transfer(const Replica& from,
                                                                const Replica& to,
                                                                detail::amount amount) {
        if (!amount.is_count()) return unexpected(crdt_errc::invalid_amount);
        const std::uint64_t n = amount.magnitude();
        if (n > quota(from)) return unexpected(crdt_errc::not_enough_quota);
        if (from == to) return bounded_counter();
        return move(from, to, n);
    }

    /// Returns what a replica may take, as far as is known here. It is at most `value()`.
    [[nodiscard]] std::uint64_t quota(const Replica& r) const {
        detail::exact_sum in, out;
        out.add(taken_.at(r));
        for_each_move([&](const Replica& from, const Replica& to, std::uint64_t count) {
            if (to == r) in.add(count);
            if (from == r && !(to == r)) out.add(count);
        });
        // If quota was reissued and its old holder has spent it too, the replicas hold more than is left.
        return std::min(excess(in, out), value());
    }

    /// Returns each replica that has ever had quota with what it holds, sorted. Complexity: that of a sort.
    [[nodiscard]] std::vector<std::pair<Replica, std::uint64_t>> quotas() const {
        std::map<Replica, detail::exact_sum> in, out;
        for_each_move([&](const Replica& from, const Replica& to, std::uint64_t count) {
            in[to].add(count);
            if (!(from == to)) out[from].add(count);
        });
        std::vector<std::pair<Replica, std::uint64_t>> all;
        for (const auto& [replica, received] : in) {
            out[replica].add(taken_.at(replica));
            all.emplace_back(replica, excess(received, out[replica]));
        }
        return all;
    }

    /// Returns all that was put in less all that was taken, as far as is known here.
    ///
    /// The result is zero if a decrement has arrived before the increment that it was taken from. It is at most 2^64
    /// - 1.
    [[nodiscard]] std::uint64_t value() const {
        return excess(put_in(), detail::sum_of(taken_.counters()));
    }

    /// Brings all changes of another state into this one.
    void merge(const bounded_counter& other) {
        moved_.merge(other.moved_);
        taken_.merge(other.taken_);
    }

    /// Returns the smallest state that brings `other` up to date with this one.
    [[nodiscard]] bounded_counter delta_since(const bounded_counter& other) const {
        bounded_counter delta;
        delta.moved_ = moved_.larger_than(other.moved_);
        delta.taken_ = taken_.larger_than(other.taken_);
        return delta;
    }

    /// Returns whether `b` has all changes of `a`.
    friend bool operator<=(const bounded_counter& a, const bounded_counter& b) {
        return std::is_lteq(compare(a.moved_, b.moved_)) &&
               std::is_lteq(compare(a.taken_, b.taken_));
    }
    friend bool operator==(const bounded_counter&, const bounded_counter&) = default;

private:
    friend struct codec<bounded_counter>;
    friend struct detail::quota_access;

    using move_type = detail::quota_move<Replica>;

    [[nodiscard]] detail::exact_sum put_in() const {
        detail::exact_sum sum;
        for_each_move([&sum](const Replica& from, const Replica& to, std::uint64_t count) {
            if (from == to) sum.add(count);
        });
        return sum;
    }

    template <class F>
    void for_each_move(F&& f) const {
        for (std::size_t i = 0; i < moved_.size(); ++i) {
            f(moved_.replicas()[i].from, moved_.replicas()[i].to, moved_.counters()[i]);
        }
    }

    expected<bounded_counter, crdt_errc> move(const Replica& from, const Replica& to,
                                              std::uint64_t n) {
        const move_type m{from, to};
        const std::uint64_t before = moved_.at(m);
        if (n > ~std::uint64_t{0} - before) return unexpected(crdt_errc::counter_overflow);
        bounded_counter delta;
        delta.moved_.raise(m, before + n);
        moved_.raise(m, before + n);
        return delta;
    }

    causality::detail::counter_table<move_type, 1> moved_;
    causality::detail::counter_table<Replica, 1> taken_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// Encodes the transfers, then what was taken.
template <coterie::encodable Replica>
struct coterie::codec<coterie::crdt::bounded_counter<Replica>> {
    using counter = crdt::bounded_counter<Replica>;

    static void encode(writer& w, const counter& c) {
        c.moved_.encode(w);
        c.taken_.encode(w);
    }
    [[nodiscard]] static expected<counter, decode_error> decode(reader& r) {
        counter c;
        constexpr std::uint64_t most = ~std::uint64_t{0};
        auto moved = decltype(c.moved_)::decode(r, most);
        if (!moved.has_value()) return unexpected(moved.error());
        auto taken = decltype(c.taken_)::decode(r, most);
        if (!taken.has_value()) return unexpected(taken.error());
        c.moved_ = std::move(*moved);
        c.taken_ = std::move(*taken);
        return c;
    }
};

// --- details ---------------------------------------------------------------------------------------

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Whose quota went to whom; what a replica put in itself went from it to it.
template <class Replica>
struct quota_move {
    Replica from{};
    Replica to{};
    friend auto operator<=>(const quota_move&, const quota_move&) = default;
    friend bool operator==(const quota_move&, const quota_move&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// Both replicas.
template <coterie::encodable Replica>
struct coterie::codec<coterie::crdt::detail::quota_move<Replica>> {
    static void encode(writer& w, const crdt::detail::quota_move<Replica>& m) {
        encode_to(w, m.from);
        encode_to(w, m.to);
    }
    [[nodiscard]] static expected<crdt::detail::quota_move<Replica>, decode_error> decode(
        reader& r) {
        auto from = r.value<Replica>();
        auto to = r.value<Replica>();
        return r.result(crdt::detail::quota_move<Replica>{std::move(from), std::move(to)});
    }
};

template <class... T>
struct coterie::detail::printer<coterie::crdt::bounded_counter<T...>>
    : printed_as<printed_shape::crdt_value> {};
