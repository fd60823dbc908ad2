// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the quota of a start that has crashed passes to another one. replication/replicator.hpp includes this header.
//
// A start claims the quota of the last start on its directory, and `reclaim_quota` that of any node. The directory may be a
// backup, so the claimant must first learn of all that was spent, and of any rival. It waits until each peer has stored the
// claim, and then fetches all that each has. Every witness, a node that may have acknowledged a decrement, must be among
// these peers. No timeout ends that wait: only the witness's own leave, or `reclaim_quota`. The ledger records both for ever.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/text.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>
#include <coterie/replication/detail/replicator/inheritance.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Makes `me_` the id of this start. Values without quota need no entry, which keeps their directories open to 0.3.0.
template <crdt::delta_lattice State>
void replicator<State>::register_start(const causality::replica_id& previous, steady_time now,
                                       output& out) {
    header_.start = me_;
    mesh_.set_incarnation(me_.incarnation);
    if (!inheritance::has_quota && !ledger().is_gone(name_)) return;
    detail::ledger entries;
    entries.starts[me_].node = name_;
    // A copy of another node's directory gives no claim.
    if (inheritance::has_quota && options_.takes_over && previous != me_ &&
        ledger().at(previous).node == name_)
        entries.starts[previous].quota = detail::succession::claimed_by(me_);
    write_ledger(entries, now, out);
}

/// Returns the starts of a node that have had quota, but no entry of their own in the ledger, as those of 0.3.0.
template <crdt::delta_lattice State>
std::set<causality::replica_id> replicator<State>::unregistered_starts(
    const std::string& name) const {
    const std::uint64_t node = detail::id_of_node(name);
    std::set<causality::replica_id> ids;
    detail::for_each_quota(state(), [&](const causality::replica_id& id, std::uint64_t /*quota*/) {
        if (id.id == node && !ledger().starts.contains(id)) ids.insert(id);
    });
    return ids;
}

/// Quota goes by the name for a start of 0.3.0, which has not recorded its directory. So it does for one that has stopped, in case
/// that its heir has crashed.
template <crdt::delta_lattice State>
void replicator<State>::claim_earlier_starts(steady_time now, output& out) {
    if (!inheritance::has_quota || !options_.takes_over) return;
    detail::ledger entries;
    for (const causality::replica_id& id : unregistered_starts(name_))
        entries.starts[id].quota = detail::succession::claimed_by(me_);
    for (const causality::replica_id& id : ledger().starts_of(name_))
        if (ledger().at(id).shares.has_heir() && !ledger().at(id).quota.has_begun())
            entries.starts[id].quota = detail::succession::claimed_by(me_);
    if (!entries.starts.empty()) write_ledger(entries, now, out);
}

template <crdt::delta_lattice State>
void replicator<State>::add_witnesses(const detail::ledger& entries) {
    for (const auto& [id, start] : entries.starts)
        if (!start.node.empty() && !start.is_gone) add_witness(start.node);
}

/// Keeps the witnesses and the absent nodes current. It comes before the entries are stored, so that one record has both.
template <crdt::delta_lattice State>
void replicator<State>::note_ledger_change(const detail::ledger& entries) {
    if (entries.starts.empty()) return;
    is_ledger_changed_ = true;
    // A member that has joined since a backup is unknown to the directory.
    if (follows_members_) add_witnesses(entries);
    forget_gone_nodes();
}

template <crdt::delta_lattice State>
void replicator<State>::forget_gone_nodes() {
    const auto is_gone = [this](const std::string& name) { return ledger().is_gone(name); };
    std::erase_if(header_.witnesses, is_gone);
    for (const auto& [name, version] : std::map(mesh_.absent()))
        if (is_gone(name)) mesh_.remove_peer(name);
}

template <crdt::delta_lattice State>
void replicator<State>::review_claims(steady_time now) {
    std::set<causality::replica_id> claims =
        ledger().ancestors(me_, &detail::start_record::quota, /*follows_claims=*/true);
    std::erase_if(claims, [this](const auto& id) { return ledger().at(id).quota.is_granted(); });
    if (!std::ranges::includes(estate_.claims, claims)) {
        estate_.claim_position = mesh_.flush(now);
        estate_.claim_round = 0;
        // Without SWIM, another node may have had other peers than this one.
        const auto is_foreign = [this](const auto& id) { return id.id != me_.id; };
        if (!follows_members_ && std::ranges::any_of(claims, is_foreign)) add_witnesses(ledger());
    }
    estate_.claims = std::move(claims);
}

template <crdt::delta_lattice State>
std::vector<std::string> replicator<State>::absent_witnesses() const {
    std::set<std::string> names = header_.witnesses;
    for (const auto& [name, version] : mesh_.absent()) names.insert(name);
    std::erase_if(names, [this](const auto& name) { return mesh_.find_peer(name) != nullptr; });
    return {names.begin(), names.end()};
}

template <crdt::delta_lattice State>
std::vector<std::string> replicator<State>::silent_witnesses() const {
    std::vector<std::string> names = absent_witnesses();
    for (const link& peer : mesh_.links())
        if (mesh_.is_present(peer) && peer.seems_down()) names.push_back(peer.at);
    return names;
}

template <crdt::delta_lattice State>
std::string replicator<State>::why_quota_is_withheld() const {
    if (estate_.claims.empty()) return {};
    std::string text = "the quota of an earlier start is withheld";
    for (const std::string& name : silent_witnesses())
        text += "; " + to_string(peer_wait{.peer = name, .cause = wait_cause::quota_witness});
    return text;
}

template <crdt::delta_lattice State>
std::vector<std::string> replicator<State>::awaited_nodes() const {
    if (estate_.claims.empty()) return {};
    std::vector<std::string> names = absent_witnesses();
    for (std::string& name : mesh_.peers_before(estate_.claim_round, estate_.claim_position))
        names.push_back(std::move(name));
    return names;
}

template <crdt::delta_lattice State>
void replicator<State>::advance_claims(steady_time now, output& out) {
    if (estate_.claims.empty() || !has_data_) return;
    // A round counts only among the same starts, because a decrement can move from one node to another.
    if (std::exchange(estate_.peer_changes, mesh_.peer_changes()) != mesh_.peer_changes())
        estate_.claim_round = 0;
    if (estate_.claim_round == 0 && awaited_nodes().empty())
        estate_.claim_round = mesh_.begin_round();
    if (!awaited_nodes().empty()) return;
    COTERIE_ASSERT(estate_.claim_round > 0 && "a claim is granted after a round, never before");

    detail::ledger entries;
    for (const causality::replica_id& id : estate_.claims) {
        const detail::succession claim = ledger().at(id).quota;
        COTERIE_ASSERT(claim.has_heir() && !claim.is_granted() &&
                       "a claim that a rival has beaten is not granted");
        entries.starts[id].quota = claim.granted_to(claim.heir);
    }
    write_ledger(entries, now, out);
}

template <crdt::delta_lattice State>
std::optional<std::string> replicator<State>::reclaim_quota(const std::string& name,
                                                            std::uint64_t round, steady_time now,
                                                            output& out) {
    const bool is_silent = std::ranges::count(silent_witnesses(), name) > 0;
    if (is_silent) given_up_.insert(name);
    // A listed peer stays a peer, so that a new node can take its name.
    if (mesh_.find_peer(name) == nullptr) remove_peer(name);
    if (is_silent && mesh_.find_peer(name) != nullptr) mesh_.give_up_on(name);
    if (has_handed_off()) return "this node is stopping";
    for (const link& peer : mesh_.links()) {
        // The claim still waits for a silent peer, but two reclaims of dead peers must not wait for each other.
        if (!mesh_.is_present(peer) || peer.seems_down()) continue;
        // Only a response shows that the start of a peer is running, and must be spared.
        if (peer.start.synced.round < round) return "waits for " + peer.at;
    }
    if (!has_data_) {
        const std::string source = mesh_.find_awaited();
        return "waits for " + (source.empty() ? "other members to appear" : source);
    }
    const std::optional<causality::replica_id> running = running_start(name);

    std::set<causality::replica_id> ended = unregistered_starts(name);
    for (const causality::replica_id& id : ledger().starts_of(name)) ended.insert(id);
    // The last start of a listed peer may have died before its own entry arrived.
    if (const auto last = id_of(name); is_silent && last.has_value()) ended.insert(*last);
    if (ended.empty() && !running.has_value()) {
        if (!given_up_.contains(name)) return std::nullopt;
        // The node is a witness without any entry, and the others must learn that it is gone.
        ended.insert({detail::id_of_node(name), 0});
    }
    detail::ledger entries;
    for (const causality::replica_id& id : ended) {
        if (id == running) continue;
        const detail::start_record start = ledger().at(id);
        // The two sides of a partition may have reclaimed from each other, which leaves no last heir.
        if (ledger().holder_of(id) == id) entries.starts[id].quota = start.quota.reclaimed_by(me_);
        if (!start.is_gone) entries.starts[id].is_gone = true;
    }
    if (!entries.starts.empty()) write_ledger(entries, now, out);
    advance_handoffs(now, out);
    if (estate_.claims.empty()) return "";
    const std::vector<std::string> awaited = awaited_nodes();
    return "waits for " + (awaited.empty() ? "its peers" : awaited.front());
}

template <crdt::delta_lattice State>
std::optional<causality::replica_id> replicator<State>::id_of(const std::string& name) const {
    if (name == name_) return me_;
    const link* const peer = mesh_.find_peer(name);
    if (peer == nullptr || !peer->has_id()) return std::nullopt;
    return peer->id();
}

template <crdt::delta_lattice State>
std::optional<causality::replica_id> replicator<State>::running_start(
    const std::string& name) const {
    const link* const peer = mesh_.find_peer(name);
    if (peer != nullptr && (peer->seems_down() || !mesh_.is_present(*peer))) return std::nullopt;
    return id_of(name);
}

template <crdt::delta_lattice State>
std::vector<quota_holder> replicator<State>::quota_holders(
    const crdt::bounded_counter<>& counter) const {
    std::map<std::uint64_t, std::string> names{{me_.id, name_}};
    for (const std::string& name : absent_witnesses()) names[detail::id_of_node(name)] = name;
    for (const link& peer : mesh_.links()) names[detail::id_of_node(peer.at)] = peer.at;
    for (const auto& [id, start] : ledger().starts)
        if (!start.node.empty()) names[id.id] = start.node;

    std::map<std::pair<std::string, bool>, std::uint64_t> sums;
    for (const auto& [id, quota] : counter.quotas()) {
        if (quota == 0) continue;
        const std::string& name = names[ledger().holder_of(id).id];
        sums[{name, running_start(name) == id}] += quota;
    }
    // Even without quota, such a node holds up each claim.
    for (const std::string& name : silent_witnesses()) sums.try_emplace({name, false}, 0);
    std::vector<quota_holder> holders;
    holders.reserve(sums.size());
    for (const auto& [holder, quota] : sums)
        holders.push_back({holder.first, quota, holder.second});
    return holders;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
