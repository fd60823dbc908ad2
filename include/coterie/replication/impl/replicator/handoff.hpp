// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the shares and the quota of a start pass to another one. replication/replicator.hpp includes this header.
//
// A start that stops names one start of one peer as its heir in the ledger, and writes no more under its id. Only that process
// knows that its counts are final, and only the heir's process has the heir's id. So no crash, clone or backup can repeat a
// handoff. A change of the ledger never overtakes the state of its writer, so an heir has all that it inherits.
//
// A node that leaves hands off its shares and its quota. One that only stops keeps its quota, and the heir passes both to the
// node's next start. An heir that stops passes on all that it has inherited, even what it has not heard of yet.
//
// Without a handoff, the shares of a start stay for ever, and claims.hpp says who gets its quota.
// Source: Almeida and Baquero, "Scalable Eventually Consistent Counters over Unreliable Networks", arXiv:1307.3207.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>
#include <coterie/replication/detail/replicator/inheritance.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Returns the position at which a peer has the entries.
template <crdt::delta_lattice State>
std::uint64_t replicator<State>::write_ledger(const detail::ledger& entries, steady_time now,
                                              output& out) {
    commit(now, out);
    shared delta{.handoffs = entries};
    mesh_.state().handoffs.merge(delta.handoffs);
    note_ledger_change(delta.handoffs);
    store(delta, out);
    mesh_.relay_all(now);
    return mesh_.publish(std::move(delta), now);
}

template <crdt::delta_lattice State>
void replicator<State>::renew_id() noexcept {
    COTERIE_ASSERT(!batch_.has_value() && "the counts of an id are final before it is given up");
    me_.incarnation = coterie::detail::mix64(~me_.incarnation);
    estate_ = {};
}

/// Acts on the ledger, after anything that may have changed it or the peers.
template <crdt::delta_lattice State>
void replicator<State>::advance_handoffs(steady_time now, output& out) {
    if (has_handed_off()) return;
    if (!has_data_ && has_cluster_data()) {
        has_data_ = true;
        // A member that has found nobody is the whole cluster, and must not await a later one that dies while it joins.
        if (follows_members_) mesh_.declare_complete();
        claim_earlier_starts(now, out);
    }
    has_heard_peers_ = has_heard_peers_ || (has_data_ && mesh_.peers_before(1).empty());
    do {
        if (std::exchange(is_ledger_changed_, false)) review_ledger(now, out);
        if (!is_ledger_changed_) return_to_nodes(now, out);
        if (!is_ledger_changed_) advance_claims(now, out);
    } while (is_ledger_changed_);
    if (!ready_at_.has_value() && has_data_ && !is_claim_about_to_end()) ready_at_ = last_token();
}

template <crdt::delta_lattice State>
void replicator<State>::review_ledger(steady_time now, output& out) {
    // Another node has taken this start for dead, and may use its quota.
    const bool is_fenced = ledger().at(me_).quota.has_begun() || ledger().at(me_).is_gone;
    if (is_fenced) renew_id();
    if (is_fenced || ledger().is_gone(name_)) return register_start({}, now, out);

    estate_.shares = ledger().ancestors(me_, &detail::start_record::shares);
    const auto were_parked = std::exchange(estate_.parked, {});
    for (const causality::replica_id& id : estate_.shares) {
        const detail::start_record start = ledger().at(id);
        if (!start.is_gone && start.shares.heir.id != id.id) estate_.parked.insert(id);
    }
    if (!std::ranges::includes(were_parked, estate_.parked)) {
        estate_.parked_after = mesh_.peer_changes();
        estate_.parked_round = mesh_.begin_round();
    }
    // A replica with a fold and without the final counts before it would count an older share twice.
    if (!estate_.shares.empty()) mesh_.relay_all(now);
    COTERIE_ASSERT(!estate_.shares.contains(me_) && "a fold would count the own share twice");

    const auto had_quota_of =
        std::exchange(estate_.quota, ledger().ancestors(me_, &detail::start_record::quota));
    if (estate_.quota != had_quota_of) collect_quota(state(), now, out);
    review_claims(now);
}

/// Takes the inherited quota that a state or a delta shows. A transfer to an ended start may arrive at any time.
template <crdt::delta_lattice State>
void replicator<State>::collect_quota(const State& news, steady_time now, output& out) {
    if constexpr (inheritance::has_quota) {
        bool is_mentioned = false;
        detail::for_each_quota(news, [&](const causality::replica_id& id, std::uint64_t /*quota*/) {
            is_mentioned = is_mentioned || estate_.quota.contains(id);
        });
        if (!is_mentioned) return;
        COTERIE_ASSERT(!has_handed_off() && "only a running start inherits quota");
        const auto collect = [&](State& value, const causality::replica_id& me) {
            detail::collect_quota(value, news, estate_.quota, me);
        };
        auto delta = apply(collect);
        if (!delta.has_value() || delta->value == State()) return;
        mesh_.relay_all(now);
        add_to_batch(*std::move(delta));
        commit(now, out);
    }
}

template <crdt::delta_lattice State>
void replicator<State>::grant_quota(const causality::replica_id& id, const link& heir,
                                    detail::ledger& entries) const {
    if (!inheritance::has_quota) return;
    COTERIE_ASSERT(heir.accepts_handoff() && heir.id() != id &&
                   "an heir is another, running start");
    entries.starts[id].quota = detail::succession().granted_to(heir.id());
    // The heir may crash before its own entry arrives, and `reclaim_quota` must find it by its name.
    entries.starts[heir.id()].node = heir.at;
}

/// Passes what a stopped node has left here to its new start.
template <crdt::delta_lattice State>
void replicator<State>::return_to_nodes(steady_time now, output& out) {
    if (estate_.parked.empty()) return;
    detail::ledger entries;
    for (const link& peer : mesh_.links()) {
        // A start that was last heard before the handoff came may be older than the one that has stopped.
        const bool is_current = peer.start.number > estate_.parked_after ||
                                peer.start.synced.round >= estate_.parked_round;
        if (!peer.accepts_handoff() || !is_current) continue;
        const causality::replica_id heir = peer.id();
        // A late message can bring back a start that has ended.
        if (ledger().at(heir).shares.has_begun() || ledger().at(heir).quota.has_begun()) continue;
        auto id = estate_.parked.lower_bound({heir.id, 0});
        for (; id != estate_.parked.end() && id->id == heir.id; ++id) {
            const detail::start_record start = ledger().at(*id);
            entries.starts[*id].shares = start.shares.granted_to(heir);
            const bool is_uncontested =
                !start.quota.has_begun() || start.quota == detail::succession::claimed_by(heir);
            if (is_uncontested) grant_quota(*id, peer, entries);
        }
    }
    if (!entries.starts.empty()) write_ledger(entries, now, out);
}

/// Prefers the newest of the peers that have inherited least, which in a deployment is this node's replacement.
template <crdt::delta_lattice State>
auto replicator<State>::choose_heir(std::uint64_t position) const -> const link* {
    const link* best = nullptr;
    std::size_t least = 0;
    for (const link& peer : mesh_.links()) {
        if (!peer.accepts_handoff() || peer.seems_down() || peer.position() < position) continue;
        const causality::replica_id heir = peer.id();
        std::size_t handoffs = 0;
        for (const auto& [id, start] : ledger().starts)
            if (start.is_gone && start.shares.heir == heir) ++handoffs;
        if (best == nullptr || handoffs < least ||
            (handoffs == least && peer.start.number > best->start.number)) {
            best = &peer;
            least = handoffs;
        }
    }
    return best;
}

/// Returns whether this start has quota, or a claim to some.
template <crdt::delta_lattice State>
bool replicator<State>::holds_quota() const {
    std::set<causality::replica_id> own =
        ledger().ancestors(header_.start, &detail::start_record::quota, /*follows_claims=*/true);
    own.insert(header_.start);
    bool has_some = false;
    detail::for_each_quota(state(), [&](const causality::replica_id& id, std::uint64_t quota) {
        has_some = has_some || (quota > 0 && own.contains(id));
    });
    return has_some;
}

/// Returns what the handoff waits for. Only quota that would be stranded makes a stop fail.
template <crdt::delta_lattice State>
std::string replicator<State>::hand_off(const stop_progress& stop, steady_time now, output& out) {
    const link* const favourite = choose_heir(0);
    const bool may_wait =
        favourite != nullptr && now < stop_.waits_until && stop.stage != stop_stage::departing;
    std::string awaited;
    if (may_wait) awaited = favourite->at + " has not acknowledged the handoff";
    if (stop_.strands_quota) awaited = "no peer that stays has taken the quota";
    if (stop_.handoff_position > 0)
        return mesh_.was_confirmed(stop_.handoff_position) ? "" : awaited;

    // An heir has responded after this stop began and before its own, so no two starts name each other.
    const link* const heir = choose_heir(stop_.position);
    if (may_wait && heir != favourite) return awaited;
    if (heir == nullptr && (stop_.strands_quota || !stop.is_leaving)) return awaited;
    if (!mesh_.was_confirmed(stop_.position)) return awaited;

    detail::ledger entries;
    detail::start_record& own = entries.starts[header_.start];
    if (heir != nullptr && has_estate()) {
        COTERIE_ASSERT(heir->position() >= stop_.position && "an heir has all that it inherits");
        if (!has_handed_off()) own.shares = own.shares.granted_to(heir->id());
        if (stop.is_leaving) grant_quota(header_.start, *heir, entries);
    }
    if (stop.is_leaving) {
        own.node = name_;
        own.is_gone = true;
        for (const causality::replica_id& id : ledger().starts_of(name_))
            entries.starts[id].is_gone = true;
    }
    stop_.handoff_position = write_ledger(entries, now, out);
    stop_.waits_until = saturating_add(now, options_.relay_delay);
    renew_id();
    return hand_off(stop, now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
