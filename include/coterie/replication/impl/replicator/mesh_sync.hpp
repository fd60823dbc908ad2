// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `delta_mesh` fetches what it lacks, and knows that it has all. replication/replicator.hpp includes this header.
//
// A peer does not send its state, but offers it. This node accepts one offer at a time, by a summary of its own state. So the
// first peer sends what is missing, and the others next to nothing.
//
// In a round, each peer sends all that it holds, and responds with its position. Readiness, claims and reads wait for rounds.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/delta_mesh.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>
#include <coterie/replication/detail/replicator/peer_link.hpp>
#include <coterie/replication/detail/replicator/state_summary.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <crdt::delta_lattice State>
void delta_mesh<State>::fetch(steady_time now, output& out) {
    // Peers take turns, so one that cannot deliver keeps out no other.
    const auto turn = [](const link& p) {
        return std::pair(p.start.fetches, p.start.heard.level != data_level::complete);
    };
    link* source = nullptr;
    for (link& p : exchange_.peers()) {
        peer_start& start = p.start;
        const bool is_under_way = p.received < start.fetched && start.heard.offer <= start.fetched;
        if (is_under_way && now < fetch_until_) return;
        if (std::exchange(start.fetched, 0) > 0 && start.heard.level == data_level::complete)
            may_be_far_behind_ = false;
        if (p.received < start.heard.offer && (source == nullptr || turn(p) < turn(*source)))
            source = &p;
    }
    fetch_until_ = steady_time::max();
    if (source == nullptr || own_.is_departing) return;

    source->start.fetched = std::exchange(source->start.heard.offer, 0);
    ++source->start.fetches;
    extend_fetch(now);
    state_summary summary = summarizer(exchange_.session()).summarize(state(), may_be_far_behind_);
    if (coterie::encode(summary).size() > max_summary_) summary.clear();
    out.messages.push_back(
        {.to = source->at, .message = {.summary = std::move(summary)}, .via = channel::stream});
}

/// Gives the peer 30 intervals for its next message, since it may have a large state to encode.
template <crdt::delta_lattice State>
void delta_mesh<State>::extend_fetch(steady_time now) {
    fetch_until_ = now;
    for (int i = 0; i < 30; ++i) fetch_until_ = exchange_.after_interval(fetch_until_);
}

template <crdt::delta_lattice State>
void delta_mesh<State>::send_state(link& to, const state_summary& summary, steady_time now,
                                   output& out) {
    if (to.offer == 0 || to.has_left) return;
    to.reads_parts = true;
    to.next_held = end_of_held();
    if (summary.empty()) return exchange_.send_state(to, std::as_const(state()), now, out);
    exchange_.send_state(to, summarizer(to.session.value_or(0)).missing(state(), summary), now,
                         out);
}

/// One round is in flight at a time, or a stream of reads would move its end for ever.
template <crdt::delta_lattice State>
bool delta_mesh<State>::is_round_due(const link& with) const noexcept {
    const peer_start& start = with.start;
    return start.round == start.synced.round &&
           (start.round < wanted_round_ || start.synced.level < start.heard.level);
}

template <crdt::delta_lattice State>
void delta_mesh<State>::advance_rounds(link& with, steady_time now) {
    peer_start& start = with.start;
    if (!start.reads_headers || with.has_left) return;
    if (is_round_due(with)) start.round = ++last_round_;
    if (start.heard.round <= start.given.round) return;
    relay_to(with, steady_time::max(), now);
    start.given = {
        .round = start.heard.round, .position = enqueue({}, with.at, now), .level = own_.level};
}

template <crdt::delta_lattice State>
std::vector<std::string> delta_mesh<State>::peers_before(std::uint64_t round,
                                                         std::uint64_t position) const {
    std::vector<std::string> names;
    for (const link& p : links())
        if ((p.start.synced.round < round || p.position() < position) && is_present(p))
            names.push_back(p.at);
    return names;
}

// The data may have moved from this peer to one that has responded already. So a round counts only among the same starts.
template <crdt::delta_lattice State>
void delta_mesh<State>::note_peer_change() {
    ++peer_changes_;
    if (!is_complete()) round_for_level_ = begin_round();
    review_at_ = steady_time::min();
}

/// Returns the known nodes whose states have not arrived, and are still awaited.
template <crdt::delta_lattice State>
std::vector<std::string> delta_mesh<State>::unheard() const {
    std::vector<std::string> names;
    // A listed peer is awaited even if it has left, because this directory may be a backup from before its return.
    for (const link& p : links())
        if (!p.has_left && p.start.synced.round < round_for_level_) names.push_back(p.at);
    for (const auto& [name, version] : absent_) names.push_back(name);
    for (const auto& [name, is_awaited] : seeds_)
        if (is_awaited) names.push_back(name);
    std::erase_if(names, [this](const std::string& name) { return given_up_.contains(name); });
    return names;
}

template <crdt::delta_lattice State>
std::vector<peer_wait> delta_mesh<State>::waits() const {
    std::vector<peer_wait> all;
    if (is_complete()) return all;
    for (const std::string& name : unheard()) {
        const link* const peer = find_peer(name);
        // A peer that sends and hears nothing is as good as down.
        const bool responds = peer != nullptr && !peer->seems_down() &&
                              peer->start.heard.response.round >= round_for_level_;
        all.push_back(
            {.peer = name, .cause = responds ? wait_cause::catching_up : wait_cause::contact});
    }
    if (!all.empty()) return all;
    for (const link& p : links()) {
        if (p.has_left || p.start.synced.level > own_.level || given_up_.contains(p.at)) continue;
        const auto cause = p.seems_down() ? wait_cause::contact : wait_cause::catching_up;
        all.push_back({.peer = p.at, .cause = cause});
    }
    return all;
}

template <crdt::delta_lattice State>
std::string delta_mesh<State>::find_awaited() const {
    if (is_complete()) return {};
    if (const std::vector<std::string> names = unheard(); !names.empty()) return names.front();
    if (const std::vector<peer_wait> behind = waits(); !behind.empty())
        return "a node that " + behind.front().peer + " knows";
    return peers().empty() ? "" : "its peers";
}

// The peers may all be as new as this node. So unless one is complete, each node that any of them knows must respond.
template <crdt::delta_lattice State>
void delta_mesh<State>::review_level() {
    if (is_complete() || std::ranges::all_of(links(), &link::has_left)) return;
    data_level lowest = data_level::almost_complete;
    bool has_complete_peer = false;
    for (const link& p : links()) {
        if (p.has_left) continue;
        const bool is_late = p.start.synced.round < round_for_level_;
        const bool is_given_up = given_up_.contains(p.at);
        if (is_late && (p.seems_down() || is_given_up)) continue;
        if (is_late) return;
        if (!is_given_up) lowest = std::min(lowest, p.start.synced.level);
        has_complete_peer = has_complete_peer || p.start.synced.level == data_level::complete;
    }
    if (!has_complete_peer && !unheard().empty()) return;

    const auto knows_same_nodes = [own = progress().nodes](const link& p) {
        return p.has_left || (p.start.report.has_value() && p.start.report->nodes == own);
    };
    const bool is_mesh_heard =
        lowest >= data_level::heard_all && std::ranges::all_of(links(), knows_same_nodes);
    const auto next = static_cast<data_level>(static_cast<int>(lowest) + 1);
    own_.level = std::max(own_.level, next);
    if (is_complete() || has_complete_peer || is_mesh_heard) declare_complete();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
