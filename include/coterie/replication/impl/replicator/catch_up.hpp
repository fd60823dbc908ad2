// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `replicator` catches up with its peers after a start, and takes over from its earlier starts.
// crdt/detail/replicator/lineage.hpp has the reasons. replication/replicator.hpp includes this header.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/crdt/detail/replicator/take_over.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <crdt::delta_lattice State>
void replicator<State>::begin_lineage() {
    // A node without a log knows its lineage by its own name, and its witnesses only by its list of peers.
    if (!log_.has_value()) recovered_.name = {.id = me_.id};
    lineage_.begin(std::exchange(recovered_, {}), me_);
    const bool is_unused = !lineage_.appears_in(mesh_.state().versions);
    if (log_.has_value() && is_unused) lineage_.renew();
    if constexpr (needs_witnesses) {
        for (const std::string& name : peers()) lineage_.add_witness(name);
    }
}

template <crdt::delta_lattice State>
void replicator<State>::catch_up(steady_time now, output& out) {
    if (!is_caught_up_ && now >= forget_witnesses_at_) {
        forget_witnesses_at_ = saturating_add(now, witness_timeout);
        has_waited_for_peers_ = true;
        if constexpr (needs_witnesses) lineage_.forget_witnesses_but(peers());
    }
    if (!is_caught_up_ && has_state_of_witnesses()) {
        is_caught_up_ = true;
        // The neighbours of a node in memory may have lost their states with it, while a node behind them has not.
        if (!log_.has_value() && !mesh_.is_full_mesh()) options_.takes_over = false;
        if (may_take_over()) take_over();
    }
    if (draft_.has_value() && (is_caught_up_ || now >= drafts_until_)) {
        mesh_.state() = *std::move(draft_);
        draft_.reset();
    }
    commit(now, out);
}

template <crdt::delta_lattice State>
bool replicator<State>::has_state_of_witnesses() const {
    const std::vector<std::string> present = peers();
    // The directory may be a backup from before the cluster grew, so no peer yet is not the same as no peer at all.
    if (present.empty() && !are_peers_fixed_ && !has_waited_for_peers_) return false;
    const auto has_state = [this](const std::string& name) { return mesh_.has_state_of(name); };
    return std::ranges::all_of(present, has_state) &&
           std::ranges::all_of(lineage_.stored().witnesses, has_state);
}

template <crdt::delta_lattice State>
void replicator<State>::take_over() {
    if (has_own_shares_) seal_own_id();
    if (inheritance::has_shares && !lineage_.is_owned()) {
        lineage_.own();
        // The new version tells any copy of this directory that the lineage is taken.
        shared claim;
        raise_version(lineage_.second_name(), claim);
        add_to_batch(std::move(claim));
    }
    if constexpr (inheritance::has_quota) {
        const auto inherit = [](State& value, const causality::replica_id& me) {
            crdt::detail::quota_heir{me}.inherit(value);
        };
        auto delta = apply(inherit);
        if (delta.has_value() && delta->value != State()) add_to_batch(*std::move(delta));
    }
}

/// Goes on under a new id, so that the shares of the old one are final and any owner of the lineage can prune them.
template <crdt::delta_lattice State>
void replicator<State>::seal_own_id() {
    lineage_.add_sealed(me_);
    me_.incarnation = coterie::detail::mix64(~me_.incarnation);
    has_own_shares_ = false;
}

template <crdt::delta_lattice State>
void replicator<State>::move_to_lineage(shared& delta) {
    if (!inheritance::has_shares || !may_take_over()) return;
    // Shares that peers may have seen stay under their id, until `seal_own_id`.
    has_own_shares_ = has_own_shares_ || !lineage_.is_owned();
    if (has_own_shares_) return;
    crdt::detail::share_mover mover(me_, lineage_, current().versions);
    if (mover.move_in(current().value, delta.value)) raise_version(lineage_.name(), delta);
}

template <crdt::delta_lattice State>
void replicator<State>::raise_version(const causality::replica_id& name, shared& delta) {
    if (const auto raised = current().versions.increment(name)) delta.versions.merge(*raised);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
