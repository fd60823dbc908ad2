// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_leader_follower` (replication/basic_leader_follower.hpp) treats a peer whose disk is not what it should
// be: the disk of another cluster, or one that has lost entries. replication/leader_follower.hpp includes it.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// --- details: other clusters -----------------------------------------------------------------------

template <class Lazy>
bool basic_leader_follower<Lazy>::is_foreign(const message& m) const noexcept {
    if (m.cluster != identity_.cluster || m.kind == shipping_kind::other_cluster) return true;
    if (m.kind != shipping_kind::append && m.kind != shipping_kind::state) return false;
    if (is_founding_) return false;
    const auto differs = [this](const epoch_start& start) {
        const std::uint64_t own = log_.tag_of(start.epoch);
        return own != 0 && start.tag != 0 && own != start.tag;
    };
    if (differs(m.origin) || differs({.epoch = m.epoch, .tag = m.tag})) return true;
    for (const epoch_start& start : m.entries.starts())
        if (differs(start)) return true;
    if (lacks_committed(m)) return true;
    if (options_.mode == shipping_mode::asynchronous) return has_begun_empty(m);
    // The logs may share no epoch. Unless the mode is asynchronous, a cluster has only one first entry (see
    // found_cluster). An earlier leader may lack it, but then it has committed nothing.
    const std::uint64_t first = log_.epoch_at(1);
    return m.origin.index == 1 && first != 0 && first != m.origin.epoch &&
           (m.epoch >= epoch_ || m.index > 0);
}

// An asynchronous failover may lose the end of the log, but a leader that has lost its disk would erase all of it. Its log
// begins in a later epoch than this one, and so does that of each successor that has followed it.
template <class Lazy>
bool basic_leader_follower<Lazy>::has_begun_empty(const message& m) const noexcept {
    const bool has_commands = log_.last() > log_.starts().size();
    const std::uint64_t first = log_.starts().empty() ? 0 : log_.starts().front().epoch;
    return has_commands && m.origin.index == 1 && m.origin.epoch > first && m.epoch >= epoch_ &&
           m.epoch != accepted_epoch_;
}

template <class Lazy>
auto basic_leader_follower<Lazy>::accept_loss(std::uint64_t epoch, steady_time /*now*/,
                                              output& /*out*/) -> result<void> {
    if (options_.mode != shipping_mode::asynchronous) return no(error::other_mode);
    if (epoch < epoch_) return no(error::outdated);
    accepted_epoch_ = epoch;
    return {};
}

// Returns the followers that reject this leader, unless another one has accepted it.
template <class Lazy>
std::vector<std::string> basic_leader_follower<Lazy>::rejecting_followers() const {
    std::vector<std::string> names;
    for (const follower& f : followers_) {
        if (f.is_foreign) names.push_back(f.name);
        if (!f.is_foreign && f.matched > 0) return {};
    }
    return names;
}

// A leader that lacks a committed entry was promoted while it was dropped or not in sync. A refusal keeps the entry
// until the operator has chosen again. Its heartbeats do not show where the logs differ, so the refusal holds for its
// whole epoch.
template <class Lazy>
bool basic_leader_follower<Lazy>::lacks_committed(const message& m) const noexcept {
    if (options_.mode == shipping_mode::asynchronous || m.epoch < epoch_) return false;
    if (m.tag != 0 && m.tag == refused_tag_) return true;
    for (const epoch_start& start : m.entries.starts()) {
        const std::uint64_t own = log_.epoch_at(start.index);
        if (start.index <= known_commit() && own != 0 && own != start.epoch) return true;
    }
    // An old leader may have so many entries of its earlier epoch that none of its starts is among the committed ones.
    return log_.common_with(m.entries) < std::min(known_commit(), m.entries.last());
}

template <class Lazy>
void basic_leader_follower<Lazy>::turn_away(const std::string& from, const message& m,
                                            steady_time now, output& out) {
    if (m.tag != 0 && lacks_committed(m)) refused_tag_ = m.tag;
    if (m.origin.tag != 0 && m.cluster == identity_.cluster) may_have_only_copy_ = true;
    // Version 1 has no `other_cluster`. But any response shows the leader this node's `cluster`, and its host that it reads tags.
    if (m.origin.tag != 0)
        send(from, shipping_kind::other_cluster, out).tag = m.tag;
    else if (m.kind == shipping_kind::append)
        (void)send(from, shipping_kind::state_answer, out);
    follower* const f = find(from);
    if (!is_leader_ && m.origin.tag != 0 && m.epoch >= epoch_) {
        const bool is_behind =
            m.cluster == identity_.cluster && (lacks_committed(m) || has_begun_empty(m));
        rejected_leader_ = {
            .peer = from,
            .cause = is_behind ? wait_cause::log_reverted : wait_cause::other_cluster};
    }
    if (f == nullptr) return warn(kind::other_cluster, from, now, out);
    if (m.kind == shipping_kind::other_cluster) {
        if (m.tag != tag_) return;
        // A follower may have responded to a heartbeat before it saw that this node lacks entries.
        if (f->matched < begin_) f->matched = 0;
        if (f->matched > 0) take_reverted(*f, out);
        f->is_probed = f->is_asked = true;
    }
    if (!std::exchange(f->is_foreign, true)) tell({.what = kind::other_cluster, .node = from}, out);
}

// A host sends version 1, which has no tags, until it has heard from the peer. A leader of another cluster could
// change this log with such a message. So the follower first sends a response that says nothing, and the next message
// has a tag. If the host says that the leader has tags, the follower waits for one however many responses are lost.
// A leader that runs 0.1.1 never sends one. It is accepted after a second, which covers drivers that tell no version.
template <class Lazy>
bool basic_leader_follower<Lazy>::asks_for_tag(const std::string& from, const message& m,
                                               steady_time now, output& out) {
    if (m.tag != 0 && m.epoch >= untagged_epoch_) untagged_epoch_ = 0;
    if (m.tag != 0 || !host_.has_value() || log_.origin().tag == 0) return false;
    if (m.epoch > untagged_epoch_) {
        untagged_epoch_ = m.epoch;
        untagged_from_ = saturating_add(now, std::chrono::seconds(1));
    }
    // A leader that founds a cluster would take any other response for that of a node without a log.
    const bool may_found = m.entries.last() == 0 && m.index == 0 && m.epoch >= epoch_;
    if (now >= untagged_from_ && !may_found && !sender_has_tags_) return false;
    message& response = send(from, shipping_kind::state_answer, out);
    response.epoch = m.epoch;
    response.tag = response.sequence = 0;
    return true;
}

// --- details: disks that have lost entries ---------------------------------------------------------

// Suppose that a and b have acknowledged entries, and c has none yet. Then a loses its disk, and leads again. With c
// it would begin a second history, whose position might even win the next failover. So a leader with an empty log
// neither stores nor sends entries until all members have accepted it, which no node with a log does.
template <class Lazy>
void basic_leader_follower<Lazy>::found_cluster(steady_time now, output& out) {
    if (!is_founding_ || !awaited_follower().empty()) return;
    is_founding_ = false;
    // Together, the entries may be too large for one record.
    const epoch_log waiting = std::exchange(log_, {});
    for (std::uint64_t before = 0; before < waiting.last(); ++before) {
        log_.add(waiting, before, before + 1);
        write_entries(before, out);
    }
    epoch_token_ = last_token_;
    for (follower& f : followers_) send_entries(f, now, out);
}

template <class Lazy>
std::string basic_leader_follower<Lazy>::awaited_follower() const {
    if (!is_founding_ && doubted_at_ == 0) return {};
    for (const follower& f : followers_)
        if (f.counts && f.answered <= doubted_at_) return f.name;
    return {};
}

// Suppose that b and c have joined epoch 2 while a, the leader of epoch 1, was cut off. Then b loses its disk, and with
// it the epoch. It accepts the entries of a again. If a counted b, it would acknowledge entries that the leader of
// epoch 2 does not have. So b counts only after other followers have shown that they are still in this epoch. A
// synchronous leader waits for these followers anyway.
template <class Lazy>
void basic_leader_follower<Lazy>::take_reverted(follower& f, output& out) {
    tell({.what = kind::log_reverted, .node = f.name}, out);
    f.matched = 0;
    f.ignored_until = sequence_;
    send_members(f, out);
    const bool was_admitted = std::exchange(f.is_admitted, f.is_admitted || f.counts);
    if (was_admitted || !f.counts || options_.mode != shipping_mode::semi_synchronous) return;
    f.counts = f.is_admitted = false;
    f.is_doubted = true;
    doubted_at_ = sequence_;
}

template <class Lazy>
void basic_leader_follower<Lazy>::resolve_doubts() {
    if (doubted_at_ == 0) return;
    std::size_t counting = 0;
    std::size_t confirming = 0;
    for (const follower& f : followers_) {
        if (f.counts) ++counting;
        if (f.counts && f.answered > doubted_at_) ++confirming;
    }
    const bool has_doubts = std::ranges::any_of(followers_, &follower::is_doubted);
    if (has_doubts && confirming < std::min(counting, options_.acknowledging_followers)) return;
    doubted_at_ = 0;
    for (follower& f : followers_)
        if (std::exchange(f.is_doubted, false)) f.is_admitted = true;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
