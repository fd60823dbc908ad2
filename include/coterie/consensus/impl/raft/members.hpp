// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_raft` (consensus/basic_raft.hpp) changes its members. consensus/raft.hpp includes this header.
//
// An entry holds the whole new configuration. Nodes elect by the last configuration in their log, committed or not. A
// leader commits by the last configuration that it has applied, and begins no other change before. So the two
// configurations are at most one step apart, and their majorities share a voter. A log with the next change holds all that
// the old majority has committed.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/peer_wait.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// The configuration that counts: the last one in the log, but for what a leader changes itself.
template <replicable C, class E>
const configuration& basic_raft<C, E>::counted_members() const noexcept {
    const bool has_applied_old = applied_ + 1 >= first_of_term_;
    return role_ == raft_role::leader && has_applied_old ? members_ : latest_members();
}

// The leader has applied a configuration, or several.
template <replicable C, class E>
void basic_raft<C, E>::lead_members(steady_time now, output& out) {
    for (const peer_progress& p : peers_) tell_if_removed(p.name, now, out);
    use_members(now);
    // A response to an earlier round may come from a disk that these members have replaced.
    for (peer_progress& p : peers_) p.match_round = round_;
    if (!members_.is_voter(identity_.name) && options_.steps_down_when_removed) {
        // So that the others need not wait for the next leader to hear that it is committed.
        for (std::size_t i = 0; i < peers_.size(); ++i) (void)send_append(i, true, now, out);
        name_successor(now, out);
        follow(term_, {}, now, out);
        return take_removal(make_notice(notice_kind::removal), now, out);
    }
    if (!successor_.empty() && !members_.is_voter(successor_)) successor_.clear();
    for (waiting_read& r : reads_)
        if (!r.is_confirmed) r.round = 0;
    (void)try_commit(now, out);
    send_appends(now, out);
    begin_reads(now, out);
}

// Has the voter with the longest log start an election. Unlike a transfer, it waits for nothing, so the leader may step down.
template <replicable C, class E>
void basic_raft<C, E>::name_successor(steady_time now, output& out) {
    const auto rank = [&](const peer_progress& p) {
        const bool keeps_up = p.state == progress_state::replicate && is_recent(p.heard_at, now);
        return std::tuple(!p.is_learner, keeps_up, p.next, p.match, p.offer.priority);
    };
    const peer_progress& best = *std::ranges::max_element(peers_, {}, rank);
    message& request = send(best.name, raft_kind::campaign_now, out);
    request.index = best.next - 1;
    request.log_term = term_of(request.index);
    // The request must arrive after the entries that are in flight.
    out.messages.back().via = channel::stream;
}

// The first disks bind a leader before it has applied them. The others may have elected another leader by that entry,
// and a voter that has lost its disk since then would help this one to commit too.
template <replicable C, class E>
bool basic_raft<C, E>::names_disk_of(const std::string& node) const noexcept {
    const configuration& binding = members_.disks.empty() ? latest_members() : counted_members();
    return detail::disk_number(binding, node) != 0;
}

// Whether the log says that this node had another disk.
template <replicable C, class E>
bool basic_raft<C, E>::has_lost_disk() const noexcept {
    const std::uint64_t known = detail::disk_number(latest_members(), identity_.name);
    return disk_ != 0 && known != 0 && known != disk_;
}

// The last configuration in the log from an index on, or null.
template <replicable C, class E>
const configuration* basic_raft<C, E>::members_from(std::uint64_t index) const noexcept {
    const auto& marks = log_.marks();
    for (auto mark = marks.rbegin(); mark != marks.rend() && mark->index >= index; ++mark)
        if (mark->kind == entry_kind::members) return &mark->members;
    return nullptr;
}

// The last configuration in the log, whether it counts already or not.
template <replicable C, class E>
const configuration& basic_raft<C, E>::latest_members() const noexcept {
    const configuration* const later = members_from(applied_ + 1);
    return later == nullptr ? members_ : *later;
}

template <replicable C, class E>
std::uint64_t basic_raft<C, E>::append_members(configuration members, steady_time now,
                                               output& out) {
    // Otherwise two configurations in use could be more than one step apart.
    COTERIE_ASSERT(!options_.checks_changes || last_index() == 0 ||
                   (has_committed_in_term() && members_from(applied_ + 1) == nullptr));
    pending_change_ = log_.next();
    return append_own([&](entry_run<C>& log) { log.push_members(term_, std::move(members)); }, now,
                      out);
}

template <replicable C, class E>
auto basic_raft<C, E>::change_members(std::span<const member_change> changes, change_path path,
                                      steady_time now, output& out) -> result<std::uint64_t> {
    wake(now, out);
    if (const auto free = check_change(); !free.has_value()) return unexpected(free.error());
    std::vector<member_change> all(changes.begin(), changes.end());
    // A rule names its voters, so one that is down keeps its place, and only its disk is removed.
    for (const member_change& c : changes)
        if (c.what == change_kind::remove && detail::has_rule(members_) &&
            members_.disk_of(c.node) != nullptr && is_down(c.node, now))
            all.push_back({change_kind::add_voter, c.node});
    auto next = change(latest_members(), all, path);
    if (!next.has_value()) return unexpected(raft_errc::bad_change);
    if (const auto fit = check_added(changes, now); !fit.has_value())
        return unexpected(fit.error());
    if (const auto safe = check_responding(*next, now); !safe.has_value()) {
        // A leader that hibernated again before the next attempt could never tell who responds.
        active_at_ = saturating_add(now, std::chrono::minutes(1));
        return unexpected(safe.error());
    }
    return append_members(*std::move(next), now, out);
}

template <replicable C, class E>
auto basic_raft<C, E>::check_added(std::span<const member_change> changes, steady_time now) const
    -> result<void> {
    for (const member_change& c : changes) {
        // A change that also removes the node replaces its disk.
        if (std::ranges::count(changes, member_change{change_kind::remove, c.node}) > 0) continue;
        const auto fault = fault_of(c.node, now - 3 * options_.heartbeat_interval);
        if (fault == wait_cause::other_cluster) return unexpected(raft_errc::other_cluster);
        if (fault == wait_cause::lost_disk && c.what == change_kind::add_voter)
            return unexpected(raft_errc::lost_disk);
    }
    return {};
}

template <replicable C, class E>
auto basic_raft<C, E>::leave_joint(steady_time now, output& out) -> result<std::uint64_t> {
    wake(now, out);
    if (const auto free = check_change(); !free.has_value()) return unexpected(free.error());
    auto next = consensus::leave_joint(latest_members());
    if (!next.has_value()) return unexpected(raft_errc::bad_change);
    return append_members(*std::move(next), now, out);
}

// What a leader changes without being asked: it ends a joint state, writes down the disks of new members, and draws the
// id of a cluster that has none.
template <replicable C, class E>
void basic_raft<C, E>::change_by_itself(steady_time now, output& out) {
    const bool leaves = members_.is_joint() && members_.auto_leave;
    if (applied_ < pending_change_) return;
    if (leaves)
        if (auto next = consensus::leave_joint(members_); next.has_value()) {
            (void)append_members(*std::move(next), now, out);
            return;
        }
    for (const peer_progress& p : peers_)
        if (p.new_disk != 0 && relearn(p, now, out)) return;
    if (!has_unheard_ && may_draw_cluster_id(pending_change_)) {
        draw_cluster_id(now, out);
        wake(now, out);
    }
    if (disk_ == 0 || !has_unheard_) return;
    configuration known = members_with_disks();
    if (known != members_) (void)append_members(std::move(known), now, out);
}

// Makes a member that has come back with an empty disk a learner. Requires: it has a `new_disk`. Returns: whether
// it does.
template <replicable C, class E>
bool basic_raft<C, E>::relearn(const peer_progress& p, steady_time now, output& out) {
    if (options_.on_lost_disk != lost_disk::relearns || members_.is_joint() ||
        members_.disk_of(p.name) == nullptr || !check_change().has_value())
        return false;
    const member_change learner{change_kind::add_learner, p.name};
    auto next = change_one(members_, std::span(&learner, 1));
    if (!next.has_value()) return false;
    (void)append_members(*std::move(next), now, out);
    return true;
}

template <replicable C, class E>
auto basic_raft<C, E>::force_members(std::vector<std::string> voters, steady_time now, output& out)
    -> result<void> {
    std::sort(voters.begin(), voters.end());
    configuration forced{.voters = std::move(voters), .version = latest_members().version};
    if (!forced.is_voter(identity_.name) || !forced.validate().has_value() || term_ >= max_index)
        return unexpected(raft_errc::unknown_member);
    if (disk_ != 0) forced.disks.push_back({identity_.name, disk_});
    wake(now, out);
    follow(term_ + 1, {}, now, out);
    vote_ = identity_.name;
    promised_until_ = steady_time::min();
    lost_until_ = 0;
    removal_.reset();
    if (disk_ != 0 && forced.voters.size() == 1) draw_cluster_id(now, out);
    const std::uint64_t index = log_.next();
    log_.push_members(term_, std::move(forced));
    use_members(now);
    save_entries(index, out);
    set_commit(index, out);
    save_ballot(out);
    tell({.what = raft_event::kind::majority_forced}, out, last_token_);
    return {};
}

#if COTERIE_DETAIL_DEFINITIONS

namespace detail {

/// Names the fault of a `raft_identity` in the way of an options struct.
class bad_first_members {
public:
    explicit bad_first_members(configuration_errc fault)
        : text_(std::string("first_voters, election_rule or commit_rule: ") + describe(fault)) {}
    [[nodiscard]] const char* find_bad() const noexcept { return text_.c_str(); }

private:
    std::string text_;
};

}  // namespace detail

COTERIE_DETAIL_DECL void detail::raft_state::use_members(const configuration& members,
                                                         std::uint64_t last, steady_time now) {
    update_members(peers_, members, std::max<std::uint64_t>(last, 1), now);
    self_ = find(identity_.name);
    has_changed_members_ = true;
    timeouts_outside_ = 0;
    std::vector<std::string> names;
    acknowledged_.clear();
    for (const peer_progress& p : peers_) {
        names.push_back(p.name);
        acknowledged_.push_back(p.match);
    }
    has_unheard_ = std::any_of(names.begin(), names.end(), [&](const std::string& name) {
        return members.is_voter(name) && detail::disk_number(members, name) == 0;
    });
    auto quorums = quorum_config::of(members, names);
    // All other configurations are validated before they reach the log.
    if (!quorums.has_value()) {
        const bad_first_members identity(quorums.error());
        COTERIE_DETAIL_REQUIRE_VALID(identity);
    }
    quorums_ = *std::move(quorums);
    // Their numbers are others now.
    proving_ = {};
    lease_ = {};  // Those who have promised it may be no quorum after the next change.
    granted_ = refused_ = {};
}

COTERIE_DETAIL_DECL auto detail::raft_state::check_change() const -> result<void> {
    if (role_ != raft_role::leader || self_ == nobody) return unexpected(why_not_leader());
    if (!successor_.empty()) return unexpected(raft_errc::handing_over);
    const bool is_pending = applied_ < pending_change_;
    if (is_pending && options_.checks_changes) return unexpected(raft_errc::change_pending);
    return {};
}

COTERIE_DETAIL_DECL bool detail::raft_state::is_down(const std::string& name,
                                                     steady_time now) const noexcept {
    const std::size_t at = find(name);
    if (at == nobody || at == self_) return at == nobody;
    return peers_[at].new_disk != 0 ||
           now >= saturating_add(peers_[at].heard_at, options_.election_timeout);
}

// A configuration without a responding quorum could not even commit the change that undoes it.
COTERIE_DETAIL_DECL auto detail::raft_state::check_responding(const configuration& next,
                                                              steady_time now) const
    -> result<void> {
    const auto stays = [&](const member_disk& d) {
        return d.number == 0 || (detail::has_name(next.voters, d.node) && next.counts(d.node));
    };
    if (!options_.checks_changes ||
        std::all_of(members_.disks.begin(), members_.disks.end(), stays))
        return {};
    // New voters of a joint state count together, once all have caught up. In any other set they are no help yet.
    for (const std::vector<std::string>& voters :
         {next.is_joint() ? next.voters : detail::heard_among(next, next.voters),
          detail::heard_among(next, next.outgoing)}) {
        quorum::node_set kept, up, responding;
        for (unsigned i = 0; i < voters.size(); ++i) {
            const std::string& name = voters[i];
            const bool is_new = next.disk_of(name) == nullptr;
            const peer_progress* const p = is_new ? nullptr : &peers_[find(name)];
            const bool is_replaced = !is_new && detail::disk_number(next, name) == 0;
            if (!is_replaced || p->new_disk != 0) kept.insert(i);
            if (is_replaced || (!is_new && is_down(name, now))) continue;
            // A voter with a full disk still responds to heartbeats.
            if (!is_new && now >= saturating_add(p->stored_at, options_.election_timeout)) continue;
            up.insert(i);
            if (is_new || name == identity_.name ||
                (p->was_heard && now - p->heard_at <= 3 * options_.heartbeat_interval))
                responding.insert(i);
        }
        const auto quorums = quorum_config::of({.voters = voters,
                                                .election_rule = next.election_rule,
                                                .commit_rule = next.commit_rule},
                                               voters);
        if (!quorums.has_value()) continue;
        // A rule may need more voters to elect than to commit. Only a disk that is lost anyway may leave too few.
        if (quorums->votes(kept, {}) != vote_result::won || !quorums->is_commit_quorum(up))
            return unexpected(raft_errc::no_quorum);
        if (!quorums->is_commit_quorum(responding)) return unexpected(raft_errc::change_pending);
    }
    return {};
}

// A new voter does not count before it has the entry that makes it one. So nobody waits for it until then, and its own
// log says that it votes, and not that it has lost a disk.
COTERIE_DETAIL_DECL configuration detail::raft_state::members_with_disks() const {
    std::vector<member_disk> heard;
    for (const peer_progress& p : peers_)
        if (p.disk != 0 && (members_.disks.empty() || p.match >= pending_change_))
            heard.push_back({p.name, p.disk});
    return add_disks(members_, heard);
}

COTERIE_DETAIL_DECL void detail::raft_state::set_members(const configuration& members) {
    members_ = configuration(members);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
