// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `replicator` recovers, starts, exchanges messages, and stops. replication/replicator.hpp includes this header.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/basic_replicator.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <crdt::delta_lattice State>
void replicator<State>::run_on(const host_traits& host) {
    name_ = host.node;
    me_ = {.id = hash_of(hash_key(), name_), .incarnation = host.boot};
    // A boot number is unique only among the starts of one node.
    mesh_.run_on(name_, me_.id + coterie::detail::mix64(host.boot), host.max_message);
    if (host.has_storage && options_.is_durable)
        log_.emplace(host.max_record, options_.snapshot_after_bytes);
}

template <crdt::delta_lattice State>
expected<void, std::string> replicator<State>::restore(persist_token token,
                                                       const snapshot& stored) {
    if (!log_.has_value()) return {};
    return log_->read(token, stored, /*is_snapshot=*/true, mesh_.state(), recovered_);
}

template <crdt::delta_lattice State>
expected<void, std::string> replicator<State>::replay(persist_token token, const record& stored) {
    if (!log_.has_value()) return {};
    return log_->read(token, stored, /*is_snapshot=*/false, mesh_.state(), recovered_);
}

template <crdt::delta_lattice State>
void replicator<State>::start(steady_time now, output& /*out*/) {
    COTERIE_ASSERT(!name_.empty() && "call run_on with the node's name and boot number first");
    durable_ = last_token();
    drafts_until_ = saturating_add(now, options_.catch_up_time);
    forget_witnesses_at_ = saturating_add(now, witness_timeout);
    begin_lineage();
}

template <crdt::delta_lattice State>
void replicator<State>::add_peer(const std::string& name) {
    are_peers_fixed_ = false;
    if (name == name_ || mesh_.has_peer(name)) return;
    mesh_.add_peer(name);
    are_peers_changed_ = true;
    if constexpr (needs_witnesses) {
        lineage_.add_witness(name);
        if (lineage_.stored().witnesses.size() > most_witnesses)
            lineage_.forget_witnesses_but(peers());
    }
}

template <crdt::delta_lattice State>
expected<void, crdt::anti_entropy_errc> replicator<State>::receive(const std::string& from,
                                                                   const message& m,
                                                                   steady_time now, output& out) {
    commit(now, out);
    const auto taken = mesh_.receive(from, m, now, from_mesh_);
    take_changes(out);
    pass_messages(out);
    if (m.report.has_value()) catch_up(now, out);
    if (waiting_.size() > 0) {
        // An update leaves this node only when it is durable, so these events wait for no record.
        waiting_.release(mesh_.confirmed(), [&out](std::uint64_t number) {
            out.events.push_back(event{.acknowledged = number});
        });
    }
    return taken;
}

/// Stores and announces what a message has brought.
template <crdt::delta_lattice State>
void replicator<State>::take_changes(output& out) {
    // A node without a log learns its lineage's version from its peers, until it owns the lineage.
    const bool knows_version = log_.has_value() || lineage_.is_owned();
    // This comes first for all changes, since a snapshot after the first would have them all.
    for (const auto& change : from_mesh_.events) {
        if (knows_version && lineage_.appears_in(change.event.versions)) lineage_.renew();
        if (draft_.has_value()) draft_->merge(change.event);
    }
    for (auto& change : from_mesh_.events) {
        store(change.event, out);
        announce(std::move(change.event.value), out);
    }
}

template <crdt::delta_lattice State>
void replicator<State>::tick(steady_time now, output& out) {
    has_ticked_ = true;
    commit(now, out);
    catch_up(now, out);
    if (!may_send()) return;
    mesh_.tick(now, from_mesh_);
    pass_messages(out);
    token_of_tick_ = last_token();
    sent_position_ = last_position_;
}

template <crdt::delta_lattice State>
bool replicator<State>::may_stop_host() const {
    if (batch_.has_value() || sent_position_ < last_position_) return false;
    if (final_position_ > 0 && mesh_.was_confirmed(last_position_)) return true;
    const std::vector<std::uint64_t> confirmed = mesh_.confirmed();
    return log_.has_value() || confirmed.empty() || confirmed.front() >= last_position_;
}

template <crdt::delta_lattice State>
void replicator<State>::announce(State delta, output& out) const {
    if (delta != State()) tell({.delta = std::make_shared<const State>(std::move(delta))}, out);
}

/// Each message waits for all records. So an acknowledgement means that a delta is durable, no peer has more of this
/// node's updates than its disk has, and a witness is stored before it gets any.
template <crdt::delta_lattice State>
void replicator<State>::pass_messages(output& out) {
    if (lineage_.is_changed()) store(shared(), out);
    for (auto& m : from_mesh_.messages) {
        m.after = last_token();
        out.messages.push_back(std::move(m));
    }
    from_mesh_.clear();
}

template <crdt::delta_lattice State>
void replicator<State>::store(const shared& delta, output& out) {
    if (log_.has_value()) log_->append(delta, mesh_.state(), lineage_, out);
    lineage_.mark_stored();
}

template <crdt::delta_lattice State>
std::optional<steady_time> replicator<State>::next_deadline() const noexcept {
    const bool is_batch_due = batch_.has_value() && !draft_.has_value();
    if (!has_ticked_ || is_batch_due) return steady_time::min();
    steady_time due = may_send() ? mesh_.next_deadline() : steady_time::max();
    if (draft_.has_value()) due = std::min(due, drafts_until_);
    if (!is_caught_up_) due = std::min(due, forget_witnesses_at_);
    if (due == steady_time::max()) return std::nullopt;
    return due;
}

template <crdt::delta_lattice State>
replicator_status replicator<State>::status() const noexcept {
    return {.is_durable = log_.has_value(),
            .is_caught_up = is_caught_up_,
            .updates = last_update_,
            .waiting = waiting_.size() + peers_wanted_.size(),
            .relayed = mesh_.relayed(),
            .snapshots = log_.has_value() ? log_->snapshots() : 0,
            .exchange = mesh_.status()};
}

template <crdt::delta_lattice State>
std::string replicator<State>::continue_stop(const stop_progress& stop, steady_time now,
                                             output& out) {
    catch_up_by(now);
    if (batch_.has_value()) return "updates are not stored yet";
    if (stop.stage == stop_stage::finishing) return {};
    const bool keeps_value = log_.has_value() && !stop.is_leaving;
    if (keeps_value && (last_update_ == 0 || mesh_.was_confirmed(last_position_))) return {};
    if (!keeps_value && final_position_ == 0) {
        final_position_ = mesh_.depart(now, from_mesh_);
        pass_messages(out);
    }
    if (mesh_.was_confirmed(std::max(final_position_, last_position_)) || state() == State())
        return {};

    // No peer takes over when a whole cluster stops. Then it is enough that no known node lacks anything.
    const std::string lagging = mesh_.find_lagging();
    if (!lagging.empty()) return "no peer has taken over, and " + lagging + " may lack updates";
    if (stop.is_leaving) return "no peer that stays has acknowledged the value";
    return peers().empty() || mesh_.was_confirmed(last_position_) ? "" : "no peer has all updates";
}

template <crdt::delta_lattice State>
std::string replicator<State>::why_not_ready(steady_time /*since*/, steady_time now, output& out) {
    const std::string awaited = mesh_.find_awaited();
    if (awaited.empty()) return {};
    mesh_.ask_if_complete(now, from_mesh_);
    pass_messages(out);
    return "waits for the state of " + awaited + ", or for remove_peer";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
