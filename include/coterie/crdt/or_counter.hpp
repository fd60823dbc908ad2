// SPDX-License-Identifier: BSL-1.0
#pragma once

// An observed-remove counter: one that can be cleared, or removed from an or_map. That takes away exactly the updates
// that its replica has seen, so a cart can be checked out while another replica adds to it.
//
//   crdt::or_map<std::string, crdt::or_counter<>> cart;
//   cart.increment(here, "tea", 2);
//   cart.remove(here, "tea");                 // Another replica adds 1 meanwhile. After a merge there is 1.
//
// Costs: an entry for each update, until a remove or a clear. For a count that is never removed, take pn_counter, which
// has one for each replica.

#include <cstdint>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/detail/summed_rows.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A counter whose value is the sum of the updates that no remove has seen. It may be below zero.
///
/// A regular type; a lattice. Complexity: `value` is constant. An update and the merge of its delta are logarithmic in
/// the updates that it holds, and `clear` is linear. Thread safety: only concurrent reads are safe.
template <causality::replica_name Replica = causality::replica_id>
class or_counter
    : public detail::causal_value<or_counter<Replica>, detail::dot_amounts<Replica>, Replica> {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::or_counter;

    /// Adds a number of any arithmetic type. A negative one counts as a decrement. Returns: the delta.
    ///
    /// Errors: invalid_amount if it is not whole; counter_overflow if the change does not fit a std::int64_t, or would
    /// move the value out of that range, or further out; dots_exhausted.
    [[nodiscard]] expected<or_counter, crdt_errc> increment(const Replica& r,
                                                            detail::amount amount = 1) {
        return count(r, amount, amount.is_negative());
    }

    /// Subtracts a number of any arithmetic type. A negative one counts as an increment. Returns: the delta.
    ///
    /// Errors: as increment.
    [[nodiscard]] expected<or_counter, crdt_errc> decrement(const Replica& r,
                                                            detail::amount amount = 1) {
        return count(r, amount, !amount.is_negative());
    }

    /// Takes away all updates that were seen here. Returns: the delta.
    or_counter clear(const Replica& /*r*/) {
        or_counter delta;
        delta.state_.context = this->dots_of(this->state_.store());
        this->take_all();
        return delta;
    }

    /// Returns the sum of the updates. If merges have taken that out of the type's range, returns the nearest number in it.
    [[nodiscard]] std::int64_t value() const noexcept { return sum().value(); }

private:
    [[nodiscard]] const detail::signed_sum& sum() const noexcept {
        return this->state_.store().entries().sum();
    }

    expected<or_counter, crdt_errc> count(const Replica& r, detail::amount amount, bool is_down) {
        const auto change = detail::change_of(sum(), amount, is_down);
        if (!change.has_value()) return unexpected(change.error());
        const auto event = this->next_event(r);
        if (!event.has_value()) return unexpected(event.error());
        or_counter delta;
        delta.state_.store().insert(*event, *change);
        delta.state_.context.insert(*event);
        this->state_.store().insert(*event, *change);
        this->know(*event);
        return delta;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::or_counter<T...>>
    : printed_as<printed_shape::crdt_value> {};
