// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` starts, keeps its timers and reports its status.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// They hold between any two calls, whatever peers have sent.
template <replicable C, class E>
void basic_raft<C, E>::check_invariants() const noexcept {
    COTERIE_ASSERT(log_.first() <= applied_ + 1 && applied_ <= commit_ && commit_ <= last_index());
    COTERIE_ASSERT(durable_ <= last_index());
    COTERIE_ASSERT(acknowledged_.size() == peers_.size());
    COTERIE_ASSERT(role_ == raft_role::leader || successor_.empty());
    COTERIE_ASSERT(role_ != raft_role::leader ||
                   (first_of_term_ <= last_index() && !vote_.empty()));
    COTERIE_ASSERT(role_ != raft_role::candidate || (leader_.empty() && vote_ == identity_.name));
    COTERIE_ASSERT(!is_hibernating_ || (reads_.empty() && successor_.empty()));
}

template <replicable C, class E>
void basic_raft<C, E>::start(steady_time now, output& out) {
    note_start(now);
    // The disk may be a backup. Then later terms were used already, and equal terms would hide different entries.
    if (disk_ != 0 && last_index() > 0) skipped_terms_ = start_number_ >> 48;
    const bool is_new_disk = disk_ == 0;
    if (is_new_disk) disk_ = start_number_;
    if (is_new_disk || (cluster_id_ != 0 && stored_promise_ < own_promise()))
        save_identity(now, out);
    durable_ = last_index();
    waiting_bytes_ = detail::bytes_between(log_, commit_ + 1, log_.next());
    use_members(now);
    wait_for_leader(now);
    if (is_alone()) election_at_ = now;
    if (arriving_.is_installed) tell({.what = raft_event::kind::snapshot_ready}, out);
    if (commit_ > applied_) tell({.what = raft_event::kind::committed, .index = commit_}, out);
    check_invariants();
}

template <replicable C, class E>
void basic_raft<C, E>::tick(steady_time now, output& out) {
    expire_reads(now, out);
    if (role_ == raft_role::leader) {
        tick_leader(now, out);
    } else if (now < election_at_) {
        return;
    } else if (now < promised_until_ && !is_alone()) {
        election_at_ = promised_until_;  // `campaign_after` may have asked for less.
    } else if (may_campaign()) {
        canvassed_at_ = now;
        begin_election(options_.pre_vote ? raft_role::pre_candidate : raft_role::candidate, false,
                       now, out);
    } else {
        follow(term_, {}, now, out);
        wait_for_leader(now);
        canvassed_at_ = now;
        wake_voters(out);
    }
    check_invariants();
    COTERIE_ASSERT(next_deadline().value_or(steady_time::max()) >= now);
}

template <replicable C, class E>
void basic_raft<C, E>::tick_leader(steady_time now, output& out) {
    if (is_hibernating_) return;
    if (options_.check_quorum || options_.leases) {
        if (now >= saturating_add(quorum_at_, options_.election_timeout))
            return follow(term_, {}, now, out);
        if (is_stalled(now)) {
            // Others go first, since this node has the longest log. Both waits grow, in case their timeouts or the link are slow.
            follow(term_, {}, now, out);
            election_at_ =
                saturating_add(election_at_, stall_timeouts_ * options_.election_timeout);
            stall_timeouts_ = std::min(2 * stall_timeouts_, 1'024U);
            return;
        }
    }
    if (now >= transfer_ends_at_) successor_.clear();
    // The successor has not come. It cannot win any more once an entry that it lacked is committed.
    if (options_.leases && successor_.empty() && handed_over_at_ == last_index())
        (void)append_own([this](entry_run<C>& log) { log.push_nothing(term_); }, now, out);
    if (now < heartbeat_at_) return;
    send_heartbeats(now, out);
    expire_snapshots(now, out);
    change_by_itself(now, out);
}

template <replicable C, class E>
std::optional<steady_time> basic_raft<C, E>::next_deadline() const noexcept {
    steady_time next = role_ == raft_role::leader ? heartbeat_at_ : election_at_;
    // Reads expire in the order in which they came.
    for (const waiting_read& r : reads_) {
        if (is_certain(r)) continue;
        next = std::min(next, r.ends_at);
        break;
    }
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL detail::raft_state::raft_state(raft_identity identity, raft_options options)
    : identity_(std::move(identity)),
      options_(options),
      random_(identity_.boot, "raft " + identity_.name) {
    COTERIE_ASSERT(!identity_.name.empty() && identity_.name.size() <= max_name);
    COTERIE_DETAIL_REQUIRE_VALID(options_);
    // A follower adds margins to these limits. "No limit" must not wrap to a small one.
    constexpr std::size_t most = ~std::size_t{0} / 2;
    options_.max_snapshot_bytes = std::min(options_.max_snapshot_bytes, most);
    options_.max_uncommitted_bytes = std::min(options_.max_uncommitted_bytes, most / 2);
}

COTERIE_DETAIL_DECL void detail::raft_state::run_on(const host_traits& host) {
    if (identity_.boot == 0) identity_.boot = host.boot;
    // Groups that drew the same timeouts would all elect the same node.
    random_ = rng(identity_.boot, "raft " + identity_.name, host.instance);
    check_.run_on(host, options_);
}

COTERIE_DETAIL_DECL std::vector<std::string> detail::raft_state::first_voters() const {
    std::vector<std::string> voters = identity_.first_voters;
    std::sort(voters.begin(), voters.end());
    voters.erase(std::unique(voters.begin(), voters.end()), voters.end());
    return voters;
}

COTERIE_DETAIL_DECL std::string detail::raft_state::outdated_option() const {
    const std::vector<std::string> listed = first_voters();
    // An empty list bootstraps no cluster, so it is always safe.
    if (listed.empty() || listed == members_.voters) return {};
    const char* separator = "";
    std::string text = "first_voters differs from the voters (";
    for (const std::string& voter : members_.voters) text += std::exchange(separator, " ") + voter;
    return text +
           "); update it for the next start, or the listed nodes can bootstrap a second cluster on "
           "empty disks";
}

COTERIE_DETAIL_DECL raft_status detail::raft_state::status(std::uint64_t first,
                                                           std::uint64_t last) const {
    raft_status s{
        .role = role_,
        .term = term_,
        .leader = leader_,
        .committed = commit_,
        .applied = applied_,
        .first = first,
        .last = last,
        .durable = durable_,
        .members = {},
        .uncommitted_bytes = waiting_bytes_,
        .followers = {},
        .elections = elections_,
        .refused_messages = refused_messages_,
        .refused_proposals = refused_proposals_,
        .too_large_snapshots = too_large_snapshots_,
        .snapshots_installed = snapshots_installed_,
        .cluster_id = cluster_id_,
        .is_hibernating = is_hibernating_,
        .snapshot_received = arriving_.size != 0 ? arriving_.bytes.size() : rows_received_,
        .snapshot_size = arriving_.size,
        .is_removed = removal_.has_value(),
        .machine_version = machine_version_,
        .cluster_version = members_.version};
    members_.append_to(s.members);
    if (role_ != raft_role::leader) return s;
    // The latest moment that this node knows of.
    steady_time latest = quorum_at_;
    if (!is_hibernating_) latest = std::max(latest, heartbeat_at_ - options_.heartbeat_interval);
    for (const peer_progress& p : peers_) latest = std::max(latest, p.heard_at);
    s.has_quorum = is_hibernating_ || is_recent(quorum_at_, latest);
    s.has_lease = !is_hibernating_ && has_lease(latest);
    for (std::size_t i = 0; i < peers_.size(); ++i) {
        const peer_progress& p = peers_[i];
        if (i == self_) continue;
        const std::uint64_t has = p.new_disk != 0 ? 0 : std::min(p.match, last);
        s.followers.push_back({.node = p.name,
                               .state = p.state,
                               .is_learner = p.is_learner,
                               .matched = has,
                               .lag = last - has,
                               .silent_for = latest - p.heard_at});
        if (p.state != progress_state::snapshot) continue;
        const bool is_in_memory = p.transfer.next() != 0;
        s.followers.back().snapshot_received =
            is_in_memory ? p.transfer.acknowledged() : p.rows_received;
        s.followers.back().snapshot_size = is_in_memory ? leaving_.bytes.size() : 0;
    }
    return s;
}

COTERIE_DETAIL_DECL void detail::raft_state::note_start(steady_time now) {
    started_at_ = now;
    start_number_ = rng(coterie::detail::start_number(identity_.name, identity_.boot, now), "raft",
                        last_token_)() |
                    1;
    // Responses to an earlier start of this node have other numbers. The high bit, which 0.1.1 never sets and sends back
    // unread, tells a leader that this node reads version 2.
    clock_base_ = (random_() ^ start_number_) >> 2 | detail::version_2_bit;
    last_read_ = (random_() ^ start_number_) >> 2;
    // Until it has applied an entry that names others, also after a restart.
    if (applied_ == 0 && !identity_.first_voters.empty()) {
        members_ = {.voters = first_voters(),
                    .election_rule = identity_.election_rule,
                    .commit_rule = identity_.commit_rule};
    }
    // Nobody knows when this node has last made a promise.
    if (last_token_ != 0)
        promised_until_ = saturating_add(now, std::max(stored_promise_, own_promise()));
}

COTERIE_DETAIL_DECL detail::raft_state::raft_state(const raft_state&) = default;
COTERIE_DETAIL_DECL detail::raft_state::raft_state(raft_state&&) noexcept = default;
COTERIE_DETAIL_DECL detail::raft_state::~raft_state() = default;

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
