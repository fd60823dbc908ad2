// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `replicator` applies an update of its own node. replication/replicator.hpp includes this header.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/detail/change_function.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>
#include <coterie/replication/detail/replicator/inheritance.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <crdt::delta_lattice State>
template <class Change>
expected<std::uint64_t, crdt::crdt_errc> replicator<State>::update(Change&& change,
                                                                   const update_options& options,
                                                                   steady_time now, output& out) {
    if (changes_on_stack_ > 0) return unexpected(crdt::crdt_errc::update_in_progress);
    auto delta = apply(change);
    if (!delta.has_value()) return unexpected(delta.error());

    is_intact_ = false;
    // A client may repeat an update that this node has from another writer. The peers must then have that one.
    if (options.replicas > 1 && delta->value == State()) mesh_.relay_all(now);
    add_to_batch(*std::move(delta));
    peers_wanted_.push_back(options.replicas > 1 ? options.replicas - 1 : 0);
    ++last_update_;
    if (peers_wanted_.size() >= largest_batch) commit(now, out);
    is_intact_ = true;
    return last_update_;
}

/// Changes the value, all or not at all. Returns: the delta.
template <crdt::delta_lattice State>
template <class Change>
auto replicator<State>::apply(Change& change) -> expected<shared, crdt::crdt_errc> {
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
    State& value = mesh_.state().value;
    crdt::detail::transaction<State> work(value);
    auto changes = crdt::detail::apply_change(work, value, with_id);
    if (!changes.has_value()) return unexpected(changes.error());
    shared delta{.value = *std::move(changes)};
    if constexpr (!crdt::detail::is_flat<State>) {
        // One record that does not decode would keep this node from starting, and its peers from catching up.
        if (!try_encode(delta, coterie::detail::stored_limits()).has_value())
            return unexpected(crdt::crdt_errc::unreadable_value);
    }
    work.keep();
    return delta;
}

template <crdt::delta_lattice State>
void replicator<State>::add_to_batch(shared delta) {
    if (batch_.has_value()) {
        batch_->merge(delta);
    } else {
        batch_ = std::move(delta);
    }
}

/// Stores, announces and publishes the batch. It comes before all else that may store or send the state.
template <crdt::delta_lattice State>
void replicator<State>::commit(steady_time now, output& out) {
    if (!batch_.has_value()) return;
    shared delta = *std::move(batch_);
    batch_.reset();
    const bool is_empty = delta == shared();
    std::shared_ptr<const State> change;
    if (!is_empty) {
        if (!estate_.shares.empty())
            detail::share_folder(me_, estate_.shares).fold(mesh_.state().value, delta.value);
        store(delta, out);
        change = announce(delta.value, out);
    }
    const bool is_awaited =
        std::ranges::any_of(peers_wanted_, [](std::size_t wanted) { return wanted > 0; });
    if (!is_empty || is_awaited) last_position_ = mesh_.publish(std::move(delta), now);

    std::uint64_t number = last_update_ - peers_wanted_.size();
    for (const std::size_t wanted : peers_wanted_) {
        ++number;
        if (wanted == 0) {
            tell({.acknowledged = number}, out);
        } else {
            waiting_.add(wanted, number, last_position_);
        }
    }
    peers_wanted_.clear();
    if (change != nullptr) collect_quota(*change, now, out);
}

template <crdt::delta_lattice State>
std::string replicator<State>::abandon_update(std::uint64_t number, output& out) {
    const std::uint64_t later_updates = last_update_ - number;
    if (later_updates < peers_wanted_.size()) {
        peers_wanted_[peers_wanted_.size() - 1 - static_cast<std::size_t>(later_updates)] = 0;
    } else if (const auto position = waiting_.remove(number)) {
        tell({.acknowledged = number}, out);
        return mesh_.describe_holders(*position);
    }
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
