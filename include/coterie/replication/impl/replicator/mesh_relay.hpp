// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `delta_mesh` passes on the deltas of others. replication/replicator.hpp includes this header.
//
// `anti_entropy` forwards each delta that it receives, which costs (n - 1)^2 deltas in a full mesh. Here a receiver holds
// the delta instead, and the writer reports which of its peers have acknowledged it. The receiver relays the delta only
// to a peer that the writer does not reach, or that has not acknowledged it after `relay_delay`. So an update still
// gets everywhere in a chain, across a broken link, and after its writer has died.
//
// A report covers only the writer's own updates, because only those go to all its peers. Whole states and relayed deltas
// are second-hand, and whatever is new in them is relayed to all.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/delta_mesh.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <crdt::delta_lattice State>
void delta_mesh<State>::hold(const link& sender, const shared& news, bool came_in_parts,
                             steady_time now) {
    if (news.value != State()) ++version_;
    // The other peers probably have what a start fetches, so a summary from each is cheaper than a large relay.
    const bool is_first_fetch =
        !is_complete() && sender.start.synced.round == 0 && news.is_second_hand;
    if (is_first_fetch && (came_in_parts || coterie::encode(news).size() > 4096)) {
        for (link& p : exchange_.peers())
            if (&p != &sender) p.lose_state();
        return exchange_.wake(now);
    }
    held_.push_back({.delta = news,
                     .sender = sender.at,
                     .session = sender.session.value_or(0),
                     .up_to = sender.received,
                     .relay_at = saturating_add(now, relay_delay_)});
}

/// Returns when a delta is to be relayed to a peer, or nothing if the peer has it.
template <crdt::delta_lattice State>
std::optional<steady_time> delta_mesh<State>::relay_time(const held_delta& held,
                                                         const link& to) const {
    constexpr steady_time at_once = steady_time::min();
    if (held.sender == to.at) return std::nullopt;
    const link* const sender = find_peer(held.sender);
    if (held.delta.is_second_hand || sender == nullptr || !to.session.has_value()) return at_once;

    const std::optional<progress_report>& report = sender->start.report;
    if (!report.has_value() || report->session != held.session) return held.relay_at;
    const auto confirmed = report->confirmed.find(*to.session);
    if (confirmed == report->confirmed.end()) return at_once;
    if (confirmed->second < held.up_to) return held.relay_at;
    return std::nullopt;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::relay(steady_time due_by, steady_time now) {
    std::uint64_t first_needed = end_of_held();
    for (link& p : exchange_.peers()) {
        relay_to(p, due_by, now);
        first_needed = std::min(first_needed, p.next_held);
    }
    for (; first_held_ < first_needed; ++first_held_) held_.pop_front();
}

/// A delta that is due takes all earlier ones with it, so a relay never reorders the updates of a writer.
template <crdt::delta_lattice State>
void delta_mesh<State>::relay_to(link& to, steady_time due_by, steady_time now) {
    std::uint64_t& position = to.next_held;
    // The state that it is going to get has all held deltas.
    if (!to.is_state_sent()) position = end_of_held();
    std::uint64_t end_of_due = end_of_held();
    for (; end_of_due > position; --end_of_due) {
        const std::optional<steady_time> time = relay_time(held_at(end_of_due - 1), to);
        if (time.has_value() && *time <= due_by) break;
    }
    if (position < end_of_due) {
        shared missing{.is_second_hand = true};
        for (; position < end_of_due; ++position) {
            if (relay_time(held_at(position), to).has_value())
                missing.merge(held_at(position).delta);
        }
        enqueue(std::move(missing), to.at, now);
        ++relayed_;
    }
    while (position < end_of_held() && !relay_time(held_at(position), to).has_value()) ++position;
}

/// A silent peer is left out, so that the others relay to it without a delay.
template <crdt::delta_lattice State>
progress_report delta_mesh<State>::progress() const {
    progress_report report;
    report.session = exchange_.session();
    report.confirmed[report.session] = 2;
    report.nodes = id_of_node(name_);
    for (const link& p : links()) {
        if (p.has_left) continue;
        report.nodes += id_of_node(p.at);
        if (p.session.has_value() && !p.is_silent()) report.confirmed[*p.session] = p.position();
    }
    return report;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::report_progress(output& out) {
    progress_report report = progress();
    if (report == reported_) return;
    for (const link& p : links()) {
        if (!p.lacks_state() && !p.is_silent()) send_report(p, report, out);
    }
    reported_ = std::move(report);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
