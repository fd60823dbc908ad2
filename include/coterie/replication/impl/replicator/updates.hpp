// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `replicator` applies an update of its own node. replication/replicator.hpp includes this header.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <type_traits>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/detail/change_function.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>
#include <coterie/replication/detail/replicator/waiting_updates.hpp>

namespace coterie::inline v0::replication {

template <crdt::delta_lattice State>
template <class Change>
std::expected<std::uint64_t, crdt::crdt_errc> replicator<State>::update(
    Change&& change, const update_options& options, steady_time now, output& out) {
    if (changes_on_stack_ > 0) return std::unexpected(crdt::crdt_errc::update_in_progress);
    const bool awaits_lineage = inheritance::has_shares && may_take_over() && !lineage_.is_owned();
    if (awaits_lineage && now < drafts_until_ && !draft_.has_value())
        draft_.emplace(draft{.state = mesh_.state(), .delta = {}});

    auto delta = apply(change);
    if (!delta.has_value()) return std::unexpected(delta.error());

    is_intact_ = false;
    const std::uint64_t number = ++last_update_;
    const bool is_empty = delta->value == State();
    if (options.replicas > 1 || draft_.has_value()) {
        // A client may repeat an update that this node has from another writer. The peers must then have that one.
        if (is_empty) mesh_.relay_all(now);
        const std::size_t other_replicas = options.replicas > 1 ? options.replicas - 1 : 0;
        waiting_.add(other_replicas, number, commit(*std::move(delta), now, out));
    } else {
        if (!is_empty) commit(*std::move(delta), now, out);
        tell({.acknowledged = number}, out);
    }
    is_intact_ = true;
    return number;
}

/// Changes the value, all or not at all. Returns: the delta.
template <crdt::delta_lattice State>
template <class Change>
auto replicator<State>::apply(Change& change) -> std::expected<shared, crdt::crdt_errc> {
    static_assert(std::invocable<Change&, State&, const causality::replica_id&>,
                  "the function of an update takes the value and the replica id: [](State& value, "
                  "causality::replica_id me)");
    using function = std::remove_const_t<Change>;
    using result = std::invoke_result_t<Change&, State&, const causality::replica_id&>;
    static_assert(
        !crdt::detail::takes_a_copy<function, result, State, causality::replica_id> &&
            !crdt::detail::takes_a_copy<function, result, State, const causality::replica_id&>,
        "the function of an update changes a copy of the value: take it by reference");
    const auto with_id = [&](State& value) -> decltype(auto) { return change(value, own_id()); };

    const coterie::detail::counted_scope changing(changes_on_stack_);
    State& value = current().value;
    crdt::detail::transaction<State> work(value);
    auto changes = crdt::detail::apply_change(work, value, with_id);
    if (!changes.has_value()) return std::unexpected(changes.error());
    shared delta{.value = *std::move(changes)};
    if constexpr (!crdt::detail::is_flat<State>) {
        // One record that does not decode would keep this node from starting, and its peers from catching up.
        if (!decode<shared>(encode(delta), coterie::detail::stored_limits()).has_value())
            return std::unexpected(crdt::crdt_errc::unreadable_value);
    }
    work.keep();
    return delta;
}

/// Stores, announces and sends an own delta. Returns: the position that a peer confirms when it has it.
template <crdt::delta_lattice State>
std::uint64_t replicator<State>::commit(shared delta, steady_time now, output& out) {
    if (draft_.has_value()) {
        draft_->delta.merge(delta);
        return detail::waiting_updates::unpublished;
    }
    move_to_lineage(delta);
    store(delta, out);
    announce(delta.value, out);
    last_position_ = mesh_.publish(std::move(delta), now);
    return last_position_;
}

/// Acknowledges the waiting updates that enough peers have.
template <crdt::delta_lattice State>
void replicator<State>::acknowledge(output& out) {
    if (waiting_.size() == 0 || draft_.has_value()) return;
    waiting_.release(mesh_.confirmed(), [&](std::uint64_t number, std::size_t other_replicas) {
        // An update that a peer has is durable here, so its event need not wait for later records.
        out.events.push_back(
            {.event = {.acknowledged = number}, .after = other_replicas > 0 ? 0 : last_token()});
    });
}

}  // namespace coterie::inline v0::replication
