// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the nodes of `basic_leader_follower` agree on their members. replication/leader_follower.hpp includes it.
//
// A wrong list loses acknowledged entries. A synchronous leader that omits a member acknowledges entries without it, and
// a failover may choose that member. A semi-synchronous leader that still counts a removed node acknowledges entries
// that no other member has. So the leader sends a changed list with its heartbeats, and every node stores it:
//
// - A follower stores the list before it gets an entry of the epoch. The node with the greatest position therefore
//   knows of each removal after which an entry was acknowledged.
// - A synchronous leader emits `in_sync` only after all nodes that a failover may choose have stored the list.
//
// A cluster whose members never change stores no list, so its disks stay readable for earlier releases.

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/leader_follower_members.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

namespace detail {

inline bool has_name(const std::vector<std::string>& names, const std::string& name) {
    return std::find(names.begin(), names.end(), name) != names.end();
}

inline void add_name(std::vector<std::string>& names, const std::string& name) {
    if (!has_name(names, name)) names.push_back(name);
}

}  // namespace detail

// A leader of an earlier release may have admitted a node without sending a list. A synchronous leader loses nothing
// by waiting for too many nodes, so it also waits for those that it was constructed with.
template <class Lazy>
void basic_leader_follower<Lazy>::recover_members() {
    if (options_.mode != shipping_mode::synchronous || planned_.has_value()) return;
    std::vector<std::string> names = current_members();
    for (const std::string& name : identity_.members) detail::add_name(names, name);
    if (names != current_members()) set_members(std::move(names));
}

// --- details: a leader -----------------------------------------------------------------------------

template <class Lazy>
void basic_leader_follower<Lazy>::begin_members(output& out) {
    if (!planned_.has_value() && members_.names.empty()) return;
    members_ = {.epoch = epoch_, .names = members()};
    planned_.reset();
    detail::add_name(members_.names, identity_.name);
    write_members(out);
}

template <class Lazy>
void basic_leader_follower<Lazy>::add_member(const std::string& node, output& out) {
    if (std::exchange(members_.epoch, epoch_) != epoch_) members_.admissions = 0;
    ++members_.admissions;
    if (planned_.has_value()) detail::add_name(planned_->names, node);
    if (!detail::has_name(current_members(), node)) {
        members_.names = std::vector(current_members());
        detail::add_name(members_.names, identity_.name);
        members_.names.push_back(node);
    }
    write_members(out);
}

// Sends the members, if this epoch has any, and nothing else until the follower has responded.
template <class Lazy>
void basic_leader_follower<Lazy>::send_members(follower& f, output& out) {
    if (members_.epoch != epoch_) return;
    f.lacks_members = true;
    f.may_lack_members = false;
    f.members_at = sequence_;
    send_heartbeat(f, out);
}

// Each message after `members_at` has the members, and a follower stores them before it responds. A follower of 0.2.0
// gets the same messages without them, and depends on `set_members`.
template <class Lazy>
void basic_leader_follower<Lazy>::confirm_members(follower& f, const message& m, output& out) {
    if (m.kind == shipping_kind::state_answer) return;
    if (m.tag == 0) {
        // The follower runs 0.1.1, or the host has sent version 1 because it had not heard from the follower.
        if (std::exchange(f.lacks_members, false)) f.may_lack_members = true;
    } else if (f.may_lack_members) {
        send_members(f, out);
    } else if (m.sequence > f.members_at) {
        f.lacks_members = false;
    }
}

// Suppose that a admits c, and b misses the list. If c were in sync now, b could lead the next epoch without c, and a
// later failover to c would lose all entries of that epoch.
template <class Lazy>
bool basic_leader_follower<Lazy>::are_members_known(const follower& admitted) const noexcept {
    if (admitted.lacks_members) return false;
    if (options_.mode != shipping_mode::synchronous) return true;
    return std::none_of(followers_.begin(), followers_.end(),
                        [](const follower& f) { return f.counts && f.lacks_members; });
}

// --- details: all nodes ----------------------------------------------------------------------------

template <class Lazy>
void basic_leader_follower<Lazy>::take_members(const shipping_members& sent, output& out) {
    if (std::tie(sent.epoch, sent.admissions) <= std::tie(members_.epoch, members_.admissions))
        return;
    const bool has_names = !sent.names.empty();
    if (has_names && planned_.has_value() && planned_->epoch < sent.epoch) planned_.reset();
    if (planned_.has_value()) {
        // A list from before an admission must not undo it. In synchronous mode, the admitted node may also be a dropped
        // member that the list omits.
        const bool keeps_all = options_.mode == shipping_mode::synchronous;
        for (const std::string& name : has_names ? sent.names : current_members())
            if (keeps_all || !detail::has_name(current_members(), name))
                detail::add_name(planned_->names, name);
    }
    members_.epoch = sent.epoch;
    members_.admissions = sent.admissions;
    if (has_names) members_.names = sent.names;
    write_members(out);
}

template <class Lazy>
void basic_leader_follower<Lazy>::write_members(output& out) {
    has_changed_members_ = true;
    if (members_.names.empty()) return;
    write_entries(log_.last(), out);
    if (out.snapshot.has_value() && out.snapshot->covers == last_token_)
        out.snapshot->snapshot.members = members_;
    else
        out.records.back().record.members = members_;
    // No message leaves before the list is durable, because a response confirms that it is.
    epoch_token_ = last_token_;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
