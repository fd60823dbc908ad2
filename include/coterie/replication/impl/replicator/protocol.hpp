// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `replicator` recovers, starts, exchanges messages, and stops. replication/replicator.hpp includes this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>
#include <coterie/replication/detail/replicator/delta_log.hpp>
#include <coterie/replication/detail/replicator/inheritance.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <crdt::delta_lattice State>
void replicator<State>::run_on(const host_traits& host) {
    name_ = host.node;
    me_ = {.id = detail::id_of_node(name_), .incarnation = host.boot};
    // A boot number is unique only among the starts of one node.
    mesh_.run_on(name_, me_.id + coterie::detail::mix64(host.boot), host.max_message);
    if (host.has_storage && options_.is_durable)
        log_.emplace(host.max_record, options_.snapshot_after_bytes);
    if (!log_.has_value()) mesh_.keep_in_memory();
    if (log_.has_value() && !options_.counts_memory) mesh_.count_only_disks();
}

template <crdt::delta_lattice State>
expected<void, std::string> replicator<State>::restore(persist_token token,
                                                       const snapshot& stored) {
    if (!log_.has_value()) return {};
    return log_->read(token, stored, /*is_snapshot=*/true, mesh_.state());
}

template <crdt::delta_lattice State>
expected<void, std::string> replicator<State>::replay(persist_token token, const record& stored) {
    if (!log_.has_value()) return {};
    return log_->read(token, stored, /*is_snapshot=*/false, mesh_.state());
}

template <crdt::delta_lattice State>
void replicator<State>::start(steady_time now, output& out) {
    COTERIE_ASSERT(!name_.empty() && "call run_on with the node's name and boot number first");
    durable_ = last_token();
    alone_until_ = saturating_add(now, time_alone);
    if (!options_.takes_over) mesh_.decline_handoffs();
    const detail::log_header stored = log_.has_value() ? log_->header() : detail::log_header();
    // 0.3.0 has also stored its listed peers. Who takes a name from the list says that the node is gone.
    if (options_.peers.empty() || ledger().starts.contains(stored.start))
        for (const std::string& name : stored.witnesses) add_witness(name);
    register_start(stored.start, now, out);
    claim_earlier_starts(now, out);
}

template <crdt::delta_lattice State>
void replicator<State>::add_peer(const std::string& name) {
    if (name == name_) follows_members_ = true;
    if (name == name_ || mesh_.find_peer(name) != nullptr) return;
    mesh_.add_peer(name);
    add_witness(name);
    are_peers_changed_ = true;
}

template <crdt::delta_lattice State>
expected<void, crdt::anti_entropy_errc> replicator<State>::receive(const std::string& from,
                                                                   const message& m,
                                                                   steady_time now, output& out) {
    commit(now, out);
    const auto taken = mesh_.receive(from, m, now, from_mesh_);
    const bool is_part = m.exchange.has_value() && m.exchange->part.has_value();
    take_changes(is_part ? static_cast<std::size_t>(m.exchange->part->size) : 0, now, out);
    if (waiting_.size() > 0) {
        // An update leaves this node only when it is durable, so these events wait for no record.
        waiting_.release(mesh_.confirmed(), [&out](std::uint64_t number) {
            out.events.push_back({event{.acknowledged = number}});
        });
    }
    return taken;
}

/// Stores and announces what a message has brought. `size` is that of its delta, if that came in parts.
template <crdt::delta_lattice State>
void replicator<State>::take_changes(std::size_t size, steady_time now, output& out) {
    // This comes first for all changes, since a snapshot after the first would have them all.
    for (const auto& change : from_mesh_.events) note_ledger_change(change.event.handoffs);
    std::vector<std::shared_ptr<const State>> deltas;
    for (auto& change : from_mesh_.events) {
        store(change.event, out, std::exchange(size, 0));
        auto delta = announce(std::move(change.event.value), out);
        if (inheritance::has_quota && delta != nullptr) deltas.push_back(std::move(delta));
    }
    pass_messages(out);
    advance_handoffs(now, out);
    for (const auto& delta : deltas) {
        // A disk with a decrement must have the transfer before it too. In a map, each delta has the whole counter.
        const auto relay_own = [&](const causality::replica_id& id, std::uint64_t /*quota*/) {
            if (id == me_) mesh_.relay_all(now);
        };
        detail::for_each_quota(*delta, relay_own, /*enters_maps=*/false);
        collect_quota(*delta, now, out);
    }
}

template <crdt::delta_lattice State>
void replicator<State>::tick(steady_time now, output& out) {
    commit(now, out);
    if (!may_send()) return;
    mesh_.tick(now, from_mesh_);
    pass_messages(out);
    token_of_tick_ = last_token();
    sent_position_ = last_position_;
    if (now >= alone_until_) alone_until_ = steady_time::max();
    advance_handoffs(now, out);
}

template <crdt::delta_lattice State>
bool replicator<State>::may_stop_host() const {
    if (batch_.has_value() || sent_position_ < last_position_) return false;
    if (stop_.position > 0 && mesh_.was_confirmed(last_position_)) return true;
    const std::vector<std::uint64_t> confirmed = mesh_.confirmed();
    return log_.has_value() || confirmed.empty() || confirmed.front() >= last_position_;
}

template <crdt::delta_lattice State>
std::shared_ptr<const State> replicator<State>::announce(State delta, output& out) const {
    if (delta == State()) return nullptr;
    auto change = std::make_shared<const State>(std::move(delta));
    tell({.delta = change}, out);
    return change;
}

/// Each message waits for all records. So an acknowledgement means that a delta is durable, no peer has more of this
/// node's updates than its disk has, and a witness is stored before it gets any.
template <crdt::delta_lattice State>
void replicator<State>::pass_messages(output& out) {
    COTERIE_ASSERT((from_mesh_.messages.empty() || !batch_.has_value()) &&
                   "a state that is sent has no update without a record");
    if (log_.has_value() && log_->header() != header_) store(shared(), out);
    for (auto& m : from_mesh_.messages) {
        m.after = last_token();
        out.messages.push_back(std::move(m));
    }
    from_mesh_.clear();
}

template <crdt::delta_lattice State>
std::optional<steady_time> replicator<State>::next_deadline() const noexcept {
    if (batch_.has_value()) return steady_time::min();
    if (!may_send()) return std::nullopt;
    steady_time due = mesh_.next_deadline();
    if (!has_data_) due = std::min(due, alone_until_);
    if (due == steady_time::max()) return std::nullopt;
    return due;
}

template <crdt::delta_lattice State>
replicator_status replicator<State>::status() const noexcept {
    return {.is_durable = log_.has_value(),
            .is_caught_up = is_ready() && has_heard_peers_,
            .updates = last_update_,
            .waiting = waiting_.size() + peers_wanted_.size(),
            .relayed = mesh_.relayed(),
            .snapshots = log_.has_value() ? log_->snapshots() : 0,
            .exchange = mesh_.status(),
            .claims = estate_.claims.size()};
}

template <crdt::delta_lattice State>
std::string replicator<State>::continue_stop(const stop_progress& stop, steady_time now,
                                             output& out) {
    if (batch_.has_value()) return "updates are not stored yet";
    if (stop.stage == stop_stage::finishing) return {};
    const bool keeps_value = log_.has_value() && !stop.is_leaving;
    const bool has_begun = stop_.position > 0 && stop_.is_leaving == stop.is_leaving;
    if (!has_begun && (!keeps_value || has_estate())) {
        stop_ = {.position = mesh_.begin_stop(!keeps_value, now, from_mesh_),
                 .waits_until = saturating_add(now, options_.relay_delay),
                 .is_leaving = stop.is_leaving,
                 .strands_quota = stop.is_leaving && has_estate() && holds_quota()};
        pass_messages(out);
    }
    const std::string handoff = has_estate() || stop.is_leaving ? hand_off(stop, now, out) : "";
    const std::string unsaved = find_unsaved(keeps_value, stop.is_leaving);
    return unsaved.empty() ? handoff : unsaved;
}

template <crdt::delta_lattice State>
std::string replicator<State>::find_unsaved(bool keeps_value, bool is_leaving) const {
    if (keeps_value && (last_update_ == 0 || mesh_.was_confirmed(last_position_))) return {};
    if (state() == State()) return {};
    const std::uint64_t position = std::max(stop_.position, last_position_);
    if (mesh_.was_confirmed(position)) {
        // After a leave the operator may delete this disk, which must not be the last one with the value.
        const bool is_saved = !is_leaving || mesh_.was_replicated(position);
        return is_saved ? "" : "only peers in memory have acknowledged the value";
    }

    // No peer takes over when a whole cluster stops. Then it is enough that no known node lacks anything.
    const std::string lagging = mesh_.find_lagging();
    if (!lagging.empty()) return "no peer has taken over, and " + lagging + " may lack updates";
    if (is_leaving) return "no peer that stays has acknowledged the value";
    return peers().empty() || mesh_.was_confirmed(last_position_) ? "" : "no peer has all updates";
}

template <crdt::delta_lattice State>
bool replicator<State>::has_cluster_data() const {
    // The directory may be a backup from before the cluster grew, so no peer yet is not the same as no peer at all.
    const bool expects_peers = follows_members_ && alone_until_ != steady_time::max();
    return mesh_.is_complete() || (!expects_peers && mesh_.find_awaited().empty());
}

/// A node is ready with its quota if that takes only a round. It does without if a witness is away or cannot respond.
template <crdt::delta_lattice State>
bool replicator<State>::is_claim_about_to_end() const {
    if (estate_.claims.empty() || !absent_witnesses().empty()) return false;
    const auto responds = [this](const link& p) {
        return !mesh_.is_present(p) || !(p.is_refusing() || p.seems_down());
    };
    return std::ranges::all_of(mesh_.links(), responds);
}

template <crdt::delta_lattice State>
std::string replicator<State>::why_not_ready(steady_time /*since*/, steady_time now, output& out) {
    // A node that joins later, and perhaps dies, must not take a serving node out of service.
    if (has_reported_ready_) return {};
    const std::string awaited = mesh_.find_awaited();
    if (!awaited.empty()) return "waits for the state of " + awaited + ", or for remove_peer";
    advance_handoffs(now, out);
    // The first node of a cluster need not wait until it is sure to be alone.
    has_reported_ready_ = !has_data_ || is_ready();
    if (has_reported_ready_) return {};
    return ready_at_.has_value() ? "the state is not stored yet"
                                 : "its claim to quota has not reached all peers";
}

template <crdt::delta_lattice State>
std::vector<peer_wait> replicator<State>::waits(steady_time /*now*/) const {
    std::vector<peer_wait> all = mesh_.waits();
    if (!all.empty() || estate_.claims.empty()) return all;
    for (const std::string& name : silent_witnesses())
        all.push_back({.peer = name, .cause = wait_cause::quota_witness});
    if (!all.empty()) return all;
    // Nobody must be told to reclaim the quota of a node that responds.
    for (const std::string& name : awaited_nodes())
        all.push_back({.peer = name, .cause = wait_cause::catching_up});
    return all;
}

template <crdt::delta_lattice State>
std::size_t replicator<State>::replicas_read(std::uint64_t round) const {
    // A node that awaits a state may be empty, and proves nothing.
    std::size_t count = mesh_.find_awaited().empty() ? 1 : 0;
    for (const link& peer : mesh_.links()) {
        const detail::round_response& synced = peer.start.synced;
        if (synced.round >= round && synced.level == detail::data_level::complete) ++count;
    }
    return count;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
