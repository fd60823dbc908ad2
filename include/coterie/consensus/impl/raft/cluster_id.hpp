// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` (consensus/basic_raft.hpp) tells its own cluster and its history from others. consensus/raft.hpp includes this
// header.
//
// Equal terms and indexes imply equal entries only within one cluster. So a leader draws an id, each node stores it,
// and each message carries it. Nodes of 0.1.1 cannot read such messages, so a cluster has an id only once all of its
// members run a later version.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// Stores what this node says of itself in its messages. No message leaves before that is durable.
template <replicable C, class E>
void basic_raft<C, E>::save_identity(steady_time now, output& out) {
    // A longer promise from before the start stays on the disk until it has run out.
    const bool is_over = now >= saturating_add(started_at_, stored_promise_);
    stored_promise_ = is_over ? own_promise() : std::max(stored_promise_, own_promise());
    save_ballot(out);
    record& r = out.records.back().record;
    r.disk = disk_;
    r.cluster_id = cluster_id_;
    if (cluster_id_ != 0) r.promise = stored_promise_;
    identity_token_ = last_token_;
}

template <replicable C, class E>
void basic_raft<C, E>::draw_cluster_id(steady_time now, output& out) {
    cluster_id_ = rng(start_number_, "cluster", term_)() | 1;
    save_identity(now, out);
}

// A member that has an id refuses a leader without one, and responds with its id. So if all members follow this leader,
// none has an id, and no earlier leader can give them one any more.
template <replicable C, class E>
bool basic_raft<C, E>::may_draw_cluster_id(std::uint64_t shared_index) const noexcept {
    return cluster_id_ == 0 && disk_ != 0 &&
           std::all_of(peers_.begin(), peers_.end(), [&](const peer_progress& p) {
               return p.name == identity_.name || (p.reads_version_2 && p.match >= shared_index);
           });
}

template <replicable C, class E>
bool basic_raft<C, E>::is_own_cluster(const std::string& from, const message& m) const noexcept {
    if (m.cluster != identity_.cluster) return false;
    if (m.cluster_id == cluster_id_) return true;
    // An empty log cannot conflict with any other, unless a snapshot is about to fill it.
    if (last_index() == 0) return cluster_id_ == 0 || !arriving_.is_ready;
    // This node has entries from before the id. It believes the voters that these entries name, and a learner whose
    // entries name this node's disk.
    if (cluster_id_ == 0)
        return (m.disk != 0 && detail::disk_number(latest_members(), from) == m.disk) ||
               (is_introduction(m) && m.number == disk_ && latest_members().is_learner(from));
    // A node without an id may be new, but must not lead this one or be elected for its log.
    const bool is_empty = is_vote_request(m) && m.index == 0;
    return m.cluster_id == 0 && (is_empty || !is_for_followers(m.kind));
}

// Requires: is_own_cluster.
template <replicable C, class E>
void basic_raft<C, E>::learn_identity(std::size_t peer, const message& m, steady_time now,
                                      output& out) {
    if (peer != nobody) {
        peer_progress& p = peers_[peer];
        if (m.kind == raft_kind::heartbeat_answer)
            p.reads_version_2 = m.clock >= detail::version_2_bit;
        // A disk that is not in the log may change: nobody counts on it.
        if (m.term >= term_ && m.disk != 0 && m.disk != p.disk && !names_disk_of(p.name) &&
            std::exchange(p.disk, m.disk) != 0)
            begin_progress(peer, now);
    }
    if (m.cluster_id == cluster_id_ || m.cluster_id == 0) return;
    if (last_index() == 0 && !is_from_leader(m)) return;
    cluster_id_ = m.cluster_id;
    save_identity(now, out);
}

// The response lets the sender report the conflict too, or adopt the id if it has none yet.
template <replicable C, class E>
void basic_raft<C, E>::refuse_cluster(const std::string& from, const message& m, steady_time now,
                                      output& out) {
    note_sighting(from, m, now, /*is_foreign=*/true);
    if (is_for_followers(m.kind) && from != identity_.name) introduce(from, now, out).yes = true;
    if (m.cluster == identity_.cluster && m.cluster_id == 0) return;
    const std::size_t peer = find(from);
    steady_time& next = peer == nobody ? report_stranger_at_ : peers_[peer].report_at;
    if (now < next) return;
    next = saturating_add(now, options_.election_timeout);
    tell({.what = raft_event::kind::other_cluster, .node = from}, out);
}

// Every leader has all committed entries, unless a majority was restored from backups. Its log is then another history.
template <replicable C, class E>
bool basic_raft<C, E>::has_reverted(const std::string& leader, const message& m, output& out) {
    if (m.term == reverted_term_) return true;
    if (m.kind != raft_kind::append || m.index > commit_) return false;
    const std::uint64_t index = std::min(m.index + m.entries.size(), commit_);
    const std::uint64_t term = index == m.index ? m.log_term : m.entries.term_at(index);
    if (index + 1 < log_.first() ? term <= base_term_ : term == term_of(index)) return false;
    reverted_term_ = m.term;
    reverted_leader_ = leader;
    reverted_at_commit_ = commit_;
    tell({.what = raft_event::kind::log_reverted, .index = commit_, .node = leader}, out);
    return true;
}

// Tells a node this one's cluster and version, and the disk by which it is known here. The term 0 keeps it out of
// the algorithm. `index` is 0 unless this node's log names disks, and `yes` says that it refuses the other's cluster.
template <replicable C, class E>
auto basic_raft<C, E>::introduce(const std::string& to, steady_time now, output& out) -> message& {
    message& m = send(to, raft_kind::heartbeat_answer, out);
    m.term = 0;
    m.index = latest_members().disks.empty() ? 0 : last_index();
    m.number = detail::disk_number(latest_members(), to);
    m.clock = clock_value(now);
    return m;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
