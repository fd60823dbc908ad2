// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `ring_manager` stores its view, spreads it, and collects the progress of a change.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_ring_manager.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

inline ring_manager::ring_manager(std::string name, const ring_view& first,
                                  const ring_manager_options& options)
    : name_(std::move(name)),
      options_(coterie::detail::checked(options)),
      cluster_(detail::cluster_of(first)),
      view_(first),
      durable_view_(first),
      is_recovering_(options.is_restored || !(options.is_new_cluster || options.is_ring_fixed)),
      is_confirmed_(options.is_new_cluster || options.is_ring_fixed) {
    list_progress();
}

inline auto ring_manager::restore(persist_token token, const snapshot& stored)
    -> expected<void, error> {
    if (!stored.view.has_value()) return unexpected(error::invalid_view);
    last_token_ = token;
    cluster_ = stored.cluster;
    view_ = *stored.view;
    durable_view_ = view_;
    is_confirmed_ = true;
    vote_ = stored.vote;
    is_recovering_ = stored.is_recovering || options_.is_restored;
    list_progress();
    return {};
}

inline void ring_manager::start(steady_time now, output& out) {
    next_status_ = now;
    // The next start, without `is_new_cluster`, must find the view.
    if (is_confirmed_ && last_token_ == 0) store(out);
    // The proposer of the stored vote may be dead.
    if (vote_.value.has_value()) plan_round(saturating_add(now, options_.interval));
}

inline void ring_manager::store(output& out) {
    silent_contacts_.clear();
    record state{
        .cluster = cluster_, .view = view_, .is_recovering = is_recovering_, .vote = vote_};
    if (++last_token_ % records_per_snapshot == 0) out.snapshot = {last_token_, state};
    out.records.push_back({last_token_, std::move(state)});
}

// A replica that has acted on a view must not go back to an earlier one after a crash.
inline void ring_manager::persisted(persist_token token, steady_time /*now*/, output& out) {
    if (token < view_token_) return;
    // A node without records writes its first one when it has learned that its view is current.
    if (std::exchange(is_confirmed_, true) && durable_view_.number() == view_.number()) return;
    durable_view_ = view_;
    list_progress();
    out.events.push_back({durable_view_});
}

// A later view may be outdated too, and its nodes may have returned empty. So a node without records serves by it only on
// the word of half its ring, or once no contact can have a later one.
inline bool ring_manager::may_adopt(const std::string& from, const ring_view& later) {
    const auto& ring = later.now().nodes();
    if (last_token_ > 0 || std::ranges::count(ring, name_, &placement::node::name) == 0)
        return true;
    later_views_[from] = later.number();
    const auto agrees = [&](const std::string& node) {
        return later_views_[node] == later.number();
    };
    const auto agreeing = std::ranges::count_if(ring, agrees, &placement::node::name);
    return 2 * static_cast<std::size_t>(agreeing) >= ring.size() ||
           std::ranges::all_of(silent_contacts_, agrees);
}

inline void ring_manager::adopt(ring_view chosen, steady_time now, output& out) {
    view_ = std::move(chosen);
    vote_ = {};
    recovered_from_.clear();
    proposal_.reset();
    missing_.clear();
    round_.reset();
    next_round_.reset();
    if (wants_refresh_) plan_round(now);
    failed_rounds_ = 0;
    store(out);
    view_token_ = last_token_;
    if (is_recovering_) next_status_ = now;
}

inline auto ring_manager::receive(const address& from, const message& m, steady_time now,
                                  output& out) -> expected<void, error> {
    note_running(from, m.cluster == cluster_, now);
    if (is_recovering_ && rank_of(from).has_value())
        last_messages_[from] = {.at = now, .is_same_cluster = m.cluster == cluster_};
    if (m.cluster != cluster_) {
        ++counts_.other_cluster;
        note_progress({.node = from, .stage = change_stage::other_cluster}, now);
        return unexpected(error::other_cluster);
    }
    if (from != name_ && m.number == view_.number()) has_heard_ = true;
    if (last_token_ == 0 && m.number == view_.number()) heard_.insert(from);
    if (heard_.contains(from)) silent_contacts_.erase(from);
    if (m.kind == kind::view) {
        if (!m.vote.value.has_value()) return unexpected(error::invalid_view);
        if (m.vote.value->number() > view_.number() && may_adopt(from, *m.vote.value))
            adopt(*m.vote.value, now, out);
    } else if (m.number < view_.number()) {
        send(from, kind::view, {.value = view_}, out);
    } else if (m.number > view_.number()) {
        send(from, kind::status, {}, out);  // The sender responds with its view.
    } else if (m.kind != kind::status) {
        return on_paxos(from, m, now, out);
    } else if (m.ranges > 0 && m.number == durable_view_.number()) {
        const change_stage stage = m.is_ready ? change_stage::ready : change_stage::copying;
        note_progress({from, stage, m.complete, m.ranges}, now);
    }
    return {};
}

inline void ring_manager::met(const address& peer, steady_time /*now*/, output& out) {
    if (peer == name_) return;
    std::erase(met_, peer);
    met_.push_back(peer);
    if (met_.size() > max_met) met_.pop_front();
    send(peer, is_recovering_ && rank_of(peer).has_value() ? kind::ask_vote : kind::status, {},
         out);
}

inline void ring_manager::send(const std::string& to, kind what, detail::ring_vote vote,
                               output& out) const {
    message m{.kind = what, .cluster = cluster_, .number = view_.number(), .vote = std::move(vote)};
    const auto own = std::ranges::find(progress_, name_, &node_progress::node);
    if (what == kind::status && own != progress_.end() && m.number == durable_view_.number()) {
        m.complete = own->complete;
        m.ranges = own->ranges;
        m.is_ready = own->stage == change_stage::ready;
    }
    if (what == kind::tell_vote && is_recovering_) m.ranges = 1;
    // Only a vote needs the disk. A view was chosen by durable votes, and spreads also from a node whose disk is full.
    const bool is_vote = what == kind::promise || what == kind::accepted || what == kind::tell_vote;
    out.messages.push_back({.to = to, .message = std::move(m), .after = is_vote ? last_token_ : 0});
}

/// Returns the other nodes of both rings.
inline std::vector<std::string> ring_manager::other_nodes() const {
    std::vector<std::string> names;
    for (const placement::node& n : view_.now().nodes()) names.push_back(n.name);
    if (view_.next() != nullptr)
        for (const placement::node& n : view_.next()->nodes())
            if (!rank_of(n.name).has_value()) names.push_back(n.name);
    std::erase(names, name_);
    return names;
}

inline void ring_manager::send_status(output& out) {
    std::vector<std::string> peers = other_nodes();
    if (view_.next() != nullptr) {
        for (const std::string& peer : peers) send(peer, kind::status, {}, out);
        peers.clear();
    }
    // The nodes of the ring tell each other. Any other node must ask for itself.
    if (!view_.has_node(name_)) peers.insert(peers.end(), met_.begin(), met_.end());
    if (!peers.empty()) send(peers[status_turn_++ % peers.size()], kind::status, {}, out);
}

inline void ring_manager::tick(steady_time now, output& out) {
    if (now >= next_status_) {
        next_status_ = saturating_add(now, options_.interval);
        send_status(out);
        expire_progress(now);
        if (is_recovering_) ask_for_votes(out);
        // Each node of the cluster responds to this request, whatever view it has.
        if (proposal_.has_value())
            for (const node_progress& p : missing_) send(p.node, kind::ask_vote, {}, out);
    }
    if (next_round_.has_value() && now >= *next_round_) begin_round(now, out);
}

inline std::optional<steady_time> ring_manager::next_deadline() const {
    return std::min(next_status_, next_round_.value_or(steady_time::max()));
}

// --- details: progress -------------------------------------------------------------------------------

inline void ring_manager::list_progress() {
    progress_.clear();
    if (durable_view_.next() == nullptr) return;
    for (const placement::node& n : durable_view_.next()->nodes())
        progress_.push_back({.node = n.name});
    reported_at_.resize(progress_.size());
}

inline bool ring_manager::is_silent(steady_time heard_at, steady_time now) const {
    const auto silence =
        coterie::detail::saturating_product(options_.interval, intervals_until_silent);
    return now >= saturating_add(heard_at, silence);
}

inline void ring_manager::expire_progress(steady_time now) {
    for (std::size_t i = 0; i < progress_.size(); ++i) {
        node_progress& p = progress_[i];
        // A node of another cluster knows of no change, and so does not report in each interval.
        if (p.node == name_ || p.stage == change_stage::other_cluster) continue;
        if (is_silent(reported_at_[i], now)) p.stage = change_stage::no_response;
    }
}

inline void ring_manager::report(std::uint64_t number, std::uint64_t complete, std::uint64_t ranges,
                                 bool is_ready, steady_time now) {
    const auto own = std::ranges::find(progress_, name_, &node_progress::node);
    if (number != durable_view_.number() || own == progress_.end()) return;
    const change_stage stage = is_ready ? change_stage::ready : change_stage::copying;
    if (stage != own->stage) next_status_ = now;
    note_progress({name_, stage, complete, ranges}, now);
}

inline void ring_manager::note_progress(const node_progress& report, steady_time now) {
    const auto known = std::ranges::find(progress_, report.node, &node_progress::node);
    if (known == progress_.end()) return;
    *known = report;
    reported_at_[static_cast<std::size_t>(known - progress_.begin())] = now;
    const std::optional<std::size_t> rank = rank_of(name_);
    // All acceptors learn at about the same time that the change may end. They take turns, so that their rounds do not
    // collide.
    if (rank.has_value() && count_not_ready() == 0)
        plan_round(
            saturating_add(now, coterie::detail::saturating_product(
                                    options_.interval / 4, static_cast<std::int64_t>(*rank))));
}

inline std::size_t ring_manager::count_not_ready() const {
    const auto ready = std::ranges::count(progress_, change_stage::ready, &node_progress::stage);
    return progress_.size() - static_cast<std::size_t>(ready);
}

inline ring_status ring_manager::status() const {
    ring_status s = counts_;
    s.ring = durable_view_.number();
    s.nodes = durable_view_.now().nodes().size();
    s.is_changing = durable_view_.next() != nullptr;
    s.not_ready = count_not_ready();
    s.is_recovering = is_recovering_;
    return s;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
