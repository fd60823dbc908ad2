// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` finds out whether it is ready or healthy, and what it waits for. detail/leaderless/replica_readiness.hpp
// has the rules about other nodes.

#include <algorithm>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/replica_readiness.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Returns what is wrong with this node's own store or view, or an empty text.
template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::find_own_fault(steady_time since, steady_time now,
                                                      output& out) {
    if (!label_.is_usable()) return label_.why_not_usable(view_, identity_.name, ranges_, now);
    if (may_have_old_view()) return "waits for the current view of the ring";
    if (compares() && !is_mark_judged_) return "has not read its store yet";
    if (readiness_.begin_probes(since, now)) probe_replicas(since, out);
    if (errors_overcome_ < disk_errors()) return "the store is full or has failed";
    const bool has_store = ranges_.size() == 0 || readiness_.has_responded(identity_.name, since);
    return has_store ? "" : "waits for its store";
}

/// Returns what a node needs besides the responses of its peers, or an empty text.
template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::find_unsettled() const {
    // Without the time, each write with W > 1 times out.
    if (clock_->awaits_time()) return detail::cluster_clock::no_time_text;
    // An operator may now destroy the disk from which the keys were copied.
    if (std::ranges::any_of(unsynced_, [](const held_answer& a) { return a.to.empty(); }))
        return "the store has not synced its ranges";
    const bool is_copying = compares() && !readiness_.has_compared(ranges_);
    return is_copying && blocked_.has_missing() ? "waits for keys that are blocked" : "";
}

/// Returns a peer with which a range has yet to be compared for a majority, or an empty text.
template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::compare_for_majority(steady_time since, steady_time now) {
    if (!compares() || readiness_.has_compared(ranges_)) return {};
    std::string awaited = ranges_.request_quorum(
        [&](const std::string& name) { return readiness_.has_responded(name, since); });
    readiness_.set_compared(awaited.empty() && ranges_.size() > 0);
    if (!awaited.empty() && ranges_.waiting() > 0) next_comparison_ = now;
    return awaited;
}

template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::why_not_healthy(steady_time since, steady_time now,
                                                       output& out) {
    if (std::string fault = find_own_fault(since, now, out); !fault.empty()) return fault;
    const auto responds = [&](const std::string& name) {
        return readiness_.has_responded(name, since);
    };
    if (const auto silent = detail::missing_for_quorum(view_.now(), responds); !silent.empty())
        return "waits for a quorum: no response from " + silent.back();
    if (std::string unsettled = find_unsettled(); !unsettled.empty()) return unsettled;
    if (const std::string peer = compare_for_majority(since, now); !peer.empty())
        return "waits to compare its ranges with " + peer;
    readiness_.note_ready();
    return {};
}

template <class Key, replicated_value Value>
std::string basic_replica<Key, Value>::why_not_ready(steady_time since, steady_time now,
                                                     output& out) {
    if (!readiness_.has_own_keys(ranges_)) return why_not_healthy(since, now, out);
    std::string awaited = find_own_fault(since, now, out);
    if (!awaited.empty()) return awaited;
    if (!readiness_.was_ready()) awaited = find_unsettled();
    // The comparisons with peers that respond are requested, although the silent ones are not awaited.
    if (!readiness_.was_ready() && awaited.empty()) (void)compare_for_majority(since, now);
    if (awaited.empty()) awaited = readiness_.find_awaited(view_.now(), ranges_, compares(), since);
    if (awaited.empty()) readiness_.note_ready();
    return awaited;
}

template <class Key, replicated_value Value>
std::vector<peer_wait> basic_replica<Key, Value>::waits(const auto& is_reachable,
                                                        steady_time now) const {
    if (label_.standing() == standing::awaiting_reports) {
        const std::string name = label_.find_unreported_peer(view_, identity_.name, ranges_, now);
        if (!name.empty()) return {{.peer = name, .cause = wait_cause::replica}};
    }
    // Nobody else is to blame while this node's own view or store is the cause.
    if (!label_.is_usable() || may_have_old_view() || errors_overcome_ < disk_errors()) return {};

    const auto responds = [&](const std::string& name) {
        return readiness_.seems_up(name, is_reachable(name), now);
    };
    std::vector<peer_wait> all;
    if (!responds(identity_.name)) return all;
    for (const std::string& name : detail::missing_for_quorum(view_.now(), responds))
        all.push_back({.peer = name, .cause = wait_cause::quorum});
    if (!compares()) return all;
    for (const held_range& r : ranges_.all()) {
        for (const range_peer& p : r.peers) {
            if (r.is_complete || p.compared.has_value() || ranges_.is_lost(p.name)) continue;
            const auto cause = responds(p.name) ? wait_cause::catching_up : wait_cause::replica;
            all.push_back({.peer = p.name, .cause = cause});
        }
    }
    return all;
}

/// A probe is a fetch without a number. It passes through the store, and every release responds to it.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::probe_replicas(steady_time since, output& out) {
    const auto probe = [&](const std::string& name) {
        if (readiness_.probe(name, since))
            answer(name, message::replica_request, fetch_request{{0}}, out);
    };
    probe(identity_.name);
    for (const placement::node& n : view_.now().nodes())
        if (n.name != identity_.name) probe(n.name);

    // A node that is not ready may get no further write, which would show that its disk works again.
    if (errors_overcome_ == disk_errors() || is_syncing_) return;
    errors_before_probe_ = disk_errors();
    ask({.action = store_action::set_mark, .token = marked_}, {.what = purpose::other}, out);
    begin_sync(out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
