// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the nodes of `ring_manager` choose the next view: the proposer, the acceptor, and the recovery of a lost vote.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/paxos.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_ring_manager.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Returns the position of a node among the acceptors, if it is one.
inline std::optional<std::size_t> ring_manager::rank_of(const std::string& node) const {
    const auto& nodes = view_.now().nodes();
    // NOLINTNEXTLINE(misc-include-cleaner): <algorithm> has it
    const auto at = std::ranges::lower_bound(nodes, node, {}, &placement::node::name);
    if (at == nodes.end() || at->name != node) return std::nullopt;
    return static_cast<std::size_t>(at - nodes.begin());
}

/// Returns whether a view is one step after the current one: it begins, ends or aborts a change.
inline bool ring_manager::follows(const ring_view& next) const {
    if (next.number() != view_.number() + 1) return false;
    if (view_.next() == nullptr) return next.next() != nullptr && next.now() == view_.now();
    return next.next() == nullptr && (next.now() == *view_.next() || next.now() == view_.now());
}

inline auto ring_manager::on_paxos(const std::string& from, const message& m, steady_time now,
                                   output& out) -> expected<void, error> {
    if (m.vote.value.has_value() ? !follows(*m.vote.value) : m.kind == kind::accept)
        return unexpected(error::invalid_view);
    highest_round_ = std::max(highest_round_, m.vote.promised.round);
    if (m.kind == kind::prepare || m.kind == kind::accept) on_request(from, m, now, out);
    if (m.kind == kind::promise || m.kind == kind::accepted) on_response(from, m, now, out);
    if (m.kind == kind::ask_vote)
        send(from, silent_contacts_.empty() ? kind::tell_vote : kind::status, vote_, out);
    if (m.kind == kind::tell_vote) on_recovered_vote(from, m, out);
    return {};
}

// --- details: the proposer ---------------------------------------------------------------------------

inline auto ring_manager::propose_change(const placement::hash_ring& next, steady_time now)
    -> expected<void, error> {
    if (options_.is_ring_fixed) return unexpected(error::ring_fixed);
    if (durable_view_.next() != nullptr) return unexpected(error::change_in_progress);
    if (proposal_.has_value() && proposal_->next() != nullptr) {
        if (*proposal_->next() != next) return unexpected(error::change_in_progress);
        if (missing_.empty() || now - missing_since_ < wait_for_new_nodes) return {};
        withdraw();
        return unexpected(error::node_missing);
    }
    ring_view changing = durable_view_;
    changing.begin_change(next);
    propose(std::move(changing), now);
    if (!proposal_.has_value()) return {};
    // Once the change has begun, requests need a quorum of the next ring. Misspelled names would make them fail.
    missing_.clear();
    for (const placement::node& n : next.nodes())
        if (n.name != name_ && !view_.has_node(n.name)) missing_.push_back({.node = n.name});
    missing_since_ = now;
    next_status_ = now;
    return {};
}

inline void ring_manager::note_running(const std::string& node, bool is_same_cluster,
                                       steady_time now) {
    const auto awaited = std::ranges::find(missing_, node, &node_progress::node);
    if (awaited == missing_.end()) return;
    if (!is_same_cluster) {
        awaited->stage = change_stage::other_cluster;
        return;
    }
    missing_.erase(awaited);
    if (missing_.empty()) next_round_ = now;
}

inline void ring_manager::propose_abort(steady_time now) {
    if (durable_view_.next() == nullptr || proposal_.has_value()) return;
    ring_view aborted = durable_view_;
    aborted.abort_change();
    propose(std::move(aborted), now);
}

inline void ring_manager::propose(ring_view next, steady_time now) {
    // The next view may be chosen already, and on its way to the disk.
    if (!follows(next)) return;
    proposal_ = std::move(next);
    failed_rounds_ = 0;
    next_round_ = now;
}

// A refresh is phase 1 without a value. If a majority has accepted no next view, none was chosen.
inline void ring_manager::refresh(steady_time now) noexcept {
    wants_refresh_ = true;
    // The promises of a round in flight may be older than this call.
    round_.reset();
    failed_rounds_ = 0;
    next_round_ = now;
}

inline void ring_manager::plan_round(steady_time at) {
    if (!next_round_.has_value()) next_round_ = at;
}

inline std::optional<ring_view> ring_manager::wanted_view() const {
    if (proposal_.has_value() && missing_.empty()) return proposal_;
    const bool is_current = durable_view_.number() == view_.number();
    if (!is_current || view_.next() == nullptr || count_not_ready() > 0) return vote_.value;
    ring_view ended = view_;
    ended.end_change();
    return ended;
}

inline void ring_manager::begin_round(steady_time now, output& out) {
    round_.reset();
    next_round_.reset();
    std::optional<ring_view> wanted = wanted_view();
    if (!wanted.has_value() && !wants_refresh_) return;
    ++counts_.rounds;
    highest_round_ = std::max(highest_round_, vote_.promised.round) + 1;
    const coterie::detail::ballot ballot{highest_round_, hash_of(hash_key(), name_, boot_)};
    round_.emplace(ballot, std::move(wanted));
    for (const placement::node& n : view_.now().nodes())
        send(n.name, kind::prepare, {.promised = ballot}, out);
    // Rounds get more time after each failure, and a jitter keeps two proposers from preempting each other for ever.
    const int factor = 1 << std::min(failed_rounds_++, 3U);
    const auto least = coterie::detail::saturating_product(options_.interval, factor) / 2;
    const std::uint64_t draw = coterie::detail::mix64(ballot.proposer + ballot.round);
    const auto jitter = least / 1024 * static_cast<std::int64_t>(draw % 1024);
    next_round_ = saturating_add(now, std::max(least + jitter, std::chrono::nanoseconds(1)));
}

inline void ring_manager::on_response(const std::string& from, const message& m, steady_time now,
                                      output& out) {
    if (!round_.has_value() || !rank_of(from).has_value()) return;
    auto& own = *round_;
    const bool counts = m.kind == kind::promise ? own.take_promise(from, m.vote)
                                                : own.take_acceptance(from, m.vote.accepted);
    if (!counts || own.voters().size() < majority()) return;
    if (!own.value().has_value()) {
        // A proposal that waits for new nodes may still be chosen, and an abort must not miss it.
        if (!proposal_.has_value()) wants_refresh_ = false;
        round_.reset();
        return;
    }
    if (own.is_phase_2()) return announce(*own.value(), now, out);
    own.begin_phase_2();
    for (const placement::node& n : view_.now().nodes())
        send(n.name, kind::accept, {.promised = own.number(), .value = own.value()}, out);
}

/// Sends a chosen view to the nodes of the old view and of the new one.
inline void ring_manager::announce(ring_view chosen, steady_time now, output& out) {
    for (const std::string& peer : other_nodes())
        if (!chosen.has_node(peer)) send(peer, kind::view, {.value = chosen}, out);
    adopt(std::move(chosen), now, out);
    for (const std::string& peer : other_nodes()) send(peer, kind::view, {.value = view_}, out);
}

// --- details: the acceptor ---------------------------------------------------------------------------

inline void ring_manager::on_request(const std::string& from, const message& m, steady_time now,
                                     output& out) {
    if (is_recovering_) return;
    const detail::ring_vote before = vote_;
    if (vote_.promise(m.vote.promised) && m.kind == kind::accept)
        vote_.accept(m.vote.promised, m.vote.value);
    if (vote_ != before) store(out);
    if (m.kind == kind::prepare) return send(from, kind::promise, vote_, out);
    send(from, kind::accepted, {.promised = vote_.promised, .accepted = vote_.accepted}, out);
    // If the proposer dies now, the view may be chosen although nobody knows it.
    plan_round(saturating_add(now, coterie::detail::saturating_product(options_.interval, 2)));
}

// --- details: recovery -------------------------------------------------------------------------------

// A node with a new disk may have voted for the next view. If that view was chosen, a majority has accepted it. So the
// node asks so many other acceptors that one of them is in that majority, and takes their votes for its own.
//
// Empty acceptors prove nothing: a, b and c may have returned after the ring has moved to d, e and f. Without enough
// witnesses, the first view needs the votes of all its nodes. Each withholds its vote while one of its contacts is silent.

inline void ring_manager::set_contacts(std::set<std::string> names) {
    // NOLINTNEXTLINE(misc-include-cleaner): <set> has erase_if
    std::erase_if(names, [this](const auto& n) { return view_.has_node(n) || heard_.contains(n); });
    if (last_token_ == 0) silent_contacts_ = std::move(names);
}

inline void ring_manager::ask_for_votes(output& out) {
    for (const placement::node& n : view_.now().nodes())
        if (n.name != name_ && !(last_token_ == 0 ? witnesses_ : recovered_from_).contains(n.name))
            send(n.name, kind::ask_vote, {}, out);
    for (const std::string& contact : silent_contacts_) send(contact, kind::ask_vote, {}, out);
    end_recovery_if_possible(out);
}

inline void ring_manager::on_recovered_vote(const std::string& from, const message& m,
                                            output& out) {
    if (!is_recovering_ || from == name_ || !rank_of(from).has_value()) return;
    vote_.merge(m.vote);
    if (last_token_ == 0 && m.ranges == 0) witnesses_.insert(from);
    recovered_from_.insert(from);
    end_recovery_if_possible(out);
}

inline void ring_manager::accept_loss(const std::string& node, output& out) {
    if (last_token_ == 0) heard_.insert(node);
    silent_contacts_.erase(node);
    on_recovered_vote(node, {}, out);
}

inline void ring_manager::end_recovery_if_possible(output& out) {
    const std::size_t acceptors = view_.now().nodes().size();
    const std::size_t others = acceptors - (rank_of(name_).has_value() ? 1 : 0);
    const std::size_t enough = acceptors - majority() + 1;
    if (recovered_from_.size() < std::min(others, enough)) return;
    const bool has_heard_all = recovered_from_.size() == others && silent_contacts_.empty();
    if (last_token_ == 0 && witnesses_.size() < enough && !has_heard_all) return;
    // The only node of a first ring may have lost its disk after the ring has grown. Only another node can tell.
    if (!is_confirmed_ && !has_heard_ && others == 0) return;
    is_recovering_ = false;
    store(out);
}

// A node that runs holds back its vote while it awaits a contact of its own. Its loss must not be advised.
inline wait_cause ring_manager::why_no_vote(const std::string& node, steady_time now) const {
    const auto last = last_messages_.find(node);
    if (last == last_messages_.end() || is_silent(last->second.at, now)) return wait_cause::replica;
    return last->second.is_same_cluster ? wait_cause::catching_up : wait_cause::other_cluster;
}

inline std::vector<peer_wait> ring_manager::waits(steady_time now) const {
    std::vector<peer_wait> all;
    if (!is_recovering_) return all;
    for (const std::string& contact : silent_contacts_)
        all.push_back({.peer = contact, .cause = wait_cause::contact});
    for (const placement::node& n : view_.now().nodes())
        if (n.name != name_ && !recovered_from_.contains(n.name))
            all.push_back({.peer = n.name, .cause = why_no_vote(n.name, now)});
    return all;
}

inline std::string ring_manager::why_not_ready(steady_time /*since*/, steady_time now,
                                               output& /*out*/) const {
    if (!is_recovering_) return is_confirmed_ ? "" : "the view is not durable yet";
    if (const std::vector<peer_wait> all = waits(now); !all.empty()) {
        const bool votes = all.front().cause != wait_cause::contact;
        return (votes ? "waits for the view and the vote of " : "waits for the view of ") +
               all.front().peer;
    }
    return "no other node has confirmed the first ring: a new cluster needs is_new_cluster";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
