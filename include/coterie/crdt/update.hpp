// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs a change of any CRDT, and returns one delta for all of it, or rolls it back. It is for programs that store and
// send deltas themselves.
//
//   auto delta = crdt::update(shop, [&](auto& state) {
//       state.cart.increment(me, "tea").value();
//       state.stock.decrement(me, "tea").value();
//   });

#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// Calls `change(state)`. Returns: the delta of all that it did.
///
/// The function need not return anything. If it returns a State, that is merged. If it returns an error or throws, the
/// state is what it was before.
///
/// Errors: that of the function; reused_dot; update_in_progress if a container of the state is in another update.
/// Complexity: that of the change. Counters, registers and types of your own are copied and compared.
template <delta_lattice State, class Change>
[[nodiscard]] expected<State, crdt_errc> update(State& state, Change&& change) {
    // A container has one undo log. A second one would take its place, and the outer delta would miss changes.
    if (detail::transaction<State>::is_open_on(state))
        return unexpected(crdt_errc::update_in_progress);
    detail::transaction<State> work(state);
    auto delta = detail::apply_change(work, state, change);
    if (delta.has_value()) work.keep();
    return delta;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
