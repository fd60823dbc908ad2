// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` sends and takes notices (detail/raft_notice.hpp): versions, removals and forwarded changes.
// consensus/raft.hpp includes this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/raft_notice.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

template <replicable C, class E>
auto basic_raft<C, E>::make_notice(notice_kind kind, std::uint64_t number) const -> notice {
    notice n;
    n.kind = kind;
    n.number = number;
    n.start = start_number_;
    n.applied = applied_;
    n.applied_term = term_of(applied_);
    n.members = members_;
    n.machine_version = machine_version_;
    n.priority = options_.priority;
    n.ticket = next_ticket_;
    return n;
}

// Without a cluster id, a notice of another cluster could pass for one of this cluster.
template <replicable C, class E>
void basic_raft<C, E>::send_notice(const std::string& to, const notice& n, output& out) {
    if (cluster_id_ != 0) send(to, raft_kind::notice, out).part = encode(n);
}

template <replicable C, class E>
auto basic_raft<C, E>::take_notice(const std::string& from, const message& m, steady_time now,
                                   output& out) -> result<void> {
    if (cluster_id_ == 0) return {};
    if (m.cluster != identity_.cluster || m.cluster_id != cluster_id_)
        return refuse(raft_errc::other_cluster);
    const auto n = decode<notice>(m.part);
    if (!n.has_value() || from == identity_.name) return refuse(raft_errc::contradiction);

    if (n->kind == notice_kind::removal) {
        take_removal(*n, now, out);
        return {};
    }
    if (!check_version(n->members.version)) return {};
    // A node that is stopping may come back with another version.
    if (n->kind == notice_kind::inquiry && !is_stopping())
        send_notice(from, make_notice(notice_kind::report, n->number), out);

    // A leader that removes itself is no peer any more when its response arrives.
    if (n->kind == notice_kind::change_response && m.term == term_ && from == leader_)
        keep_outcome(n->outcome);

    const std::size_t peer = find(from);
    if (peer == nobody) return {};
    if (n->kind == notice_kind::report) take_report(peer, m, *n, now);

    if (m.term != term_ || role_ != raft_role::leader) return {};
    if (n->kind == notice_kind::offer) take_offer(peer, *n, now, out);
    if (n->kind == notice_kind::change_request) take_change_request(from, *n, now, out);
    return {};
}

// --- reports ---------------------------------------------------------------------------------------

template <replicable C, class E>
void basic_raft<C, E>::inquire(const std::string& node, steady_time now, output& out) {
    send_notice(node, make_notice(notice_kind::inquiry, clock_value(now)), out);
}

template <replicable C, class E>
void basic_raft<C, E>::take_report(std::size_t peer, const message& m, const notice& n,
                                   steady_time now) {
    // The inquiry may be that of an earlier process of this node.
    const std::uint64_t age = clock_value(now) - n.number;
    if (age > static_cast<std::uint64_t>((now - started_at_).count())) return;
    const steady_time asked_at = now - nanoseconds(static_cast<nanoseconds::rep>(age));
    if (asked_at < peers_[peer].report.asked_at) return;
    peers_[peer].report = {.asked_at = asked_at,
                           .disk = m.disk,
                           .term = m.term,
                           .ticket = n.ticket,
                           .machine_version = n.machine_version,
                           .cluster_version = n.members.version};
}

// A follower that is too old cannot decode the appends, so they would never tell it the cluster's version.
template <replicable C, class E>
void basic_raft<C, E>::tell_version(std::size_t peer, steady_time now, output& out) {
    const peer_progress& p = peers_[peer];
    if (members_.version == 0 || is_recent(p.moved_at, now) || is_recent(p.report.asked_at, now))
        return;
    inquire(p.name, now, out);
}

// --- removals --------------------------------------------------------------------------------------

// A follower that is behind could take a new member for a former one, so it says nothing.
template <replicable C, class E>
void basic_raft<C, E>::tell_if_removed(const std::string& node, steady_time now, output& out) {
    if (node == leader_ || members_.contains(node) || latest_members().contains(node)) return;
    if (role_ == raft_role::leader || read_stale(options_.election_timeout, now).has_value())
        send_notice(node, make_notice(notice_kind::removal), out);
}

// A node that a committed configuration lacks counts again only after it has stored the entry that adds it. So no
// quorum needs it as a candidate until `use_members` sees that entry.
template <replicable C, class E>
void basic_raft<C, E>::take_removal(const notice& n, steady_time now, output& out) {
    // An empty node is being repaired or added, and may still change its cluster.
    if (last_index() == 0) return;
    if (is_removed() || n.members.contains(identity_.name) || is_member_after(n)) return;
    removal_.emplace(n);
    follow(term_, {}, now, out);
    fail_reads(out);
    // Then this node's commands before the removal still get their results.
    if (n.applied_term != 0 && term_of(n.applied) == n.applied_term) set_commit(n.applied, out);
    tell({.what = raft_event::kind::removed, .index = n.applied}, out);
}

// The terms come first, because an entry of an earlier term than a committed one is never committed after it.
template <replicable C, class E>
bool basic_raft<C, E>::is_member_after(const notice& removal) const noexcept {
    std::uint64_t index = applied_;
    for (const entry_mark& mark : log_.marks())
        if (mark.kind == entry_kind::members) index = std::max(index, mark.index);
    return latest_members().contains(identity_.name) &&
           std::pair(term_of(index), index) > std::pair(removal.applied_term, removal.applied);
}

// --- forwarded changes -----------------------------------------------------------------------------

template <replicable C, class E>
auto basic_raft<C, E>::begin_change(const notice& request, steady_time now, output& out)
    -> result<std::uint64_t> {
    wake(now, out);
    if (const auto free = check_change(); !free.has_value()) return unexpected(free.error());
    // The sender has asked these members for their versions, and will compare the result with them.
    if (request.members != members_) return unexpected(raft_errc::change_pending);
    if (request.raised_version == 0)
        return change_members(request.changes, change_path::shortest, now, out);

    if (request.raised_version > machine_version_) return unexpected(raft_errc::old_member);
    configuration raised = latest_members();
    raised.version = std::max(raised.version, request.raised_version);
    return append_members(std::move(raised), now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::take_change_request(const std::string& from, const notice& request,
                                           steady_time now, output& out) {
    if (request.ticket == next_ticket_) {
        ++next_ticket_;
        detail::change_outcome outcome{.ticket = request.ticket, .request = request.number};
        if (const auto index = begin_change(request, now, out); index.has_value())
            outcome.index = *index;
        else
            outcome.refusal = index.error();
        keep_outcome(outcome);
    }
    if (const detail::change_outcome* const outcome = find_outcome(term_, request.ticket)) {
        notice response = make_notice(notice_kind::change_response);
        response.outcome = *outcome;
        send_notice(from, response, out);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
