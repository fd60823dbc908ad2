// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a node of `basic_leader_follower` leads, follows and steps down, and which followers count.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Lazy>
auto basic_leader_follower<Lazy>::lead(std::uint64_t epoch, steady_time now, output& out)
    -> result<void> {
    if (epoch < epoch_ || epoch == 0) return no(error::outdated);
    if (epoch > max_log_number) return no(error::contradiction);
    // After a restart it may have lost entries that others have of it. New ones would take their numbers.
    if (epoch == epoch_ && (!leader_.empty() || position().epoch == epoch)) return no(error::taken);
    // A node with an unreadable snapshot may have the only complete log, so it must be able to ship it.
    if (is_state_lost_ && !is_unreadable_) return no(error::no_state);
    // A correct failover never chooses such a node. The others would discard acknowledged entries.
    if (options_.mode != shipping_mode::asynchronous && log_.last() < leader_commit_)
        return no(error::behind);
    rejected_leader_.reset();
    if (is_leader_) step_down(epoch, out);
    if (!arriving_.is_own) arriving_ = {};
    epoch_ = epoch;
    leader_ = identity_.name;
    is_leader_ = true;
    is_founding_ = log_.last() == 0 && options_.mode != shipping_mode::asynchronous;
    state_asked_at_.reset();
    tag_ = coterie::detail::start_number(identity_.name, host_.has_value() ? host_->boot : 0, now);
    sequence_ = doubted_at_ = 0;
    // A leader from a backup must not repeat the number of a state.
    last_state_ = tag_ >> 32;
    log_.begin_epoch(epoch);
    log_.set_tag(epoch, tag_);
    begin_ = log_.last();
    durable_ = 0;
    write_entries(begin_ - 1, out);
    epoch_token_ = last_token_;
    heartbeat_at_ = saturating_add(now, options_.heartbeat_interval);
    begin_members(out);
    for (const std::string& member : members())
        if (member != identity_.name && find(member) == nullptr)
            followers_.push_back(
                {.name = member, .next = begin_, .progress_at = now, .heard_at = now});
    for (follower& f : followers_) {
        send_members(f, out);
        send_entries(f, now, out);
        if (is_founding_ && !f.lacks_members) send_heartbeat(f, out);
    }
    found_cluster(now, out);
    return {};
}

template <class Lazy>
auto basic_leader_follower<Lazy>::follow(std::uint64_t epoch, const std::string& leader,
                                         steady_time /*now*/, output& out) -> result<void> {
    if (epoch < epoch_ || epoch == 0) return no(error::outdated);
    if (epoch > max_log_number || leader == identity_.name) return no(error::contradiction);
    if (epoch > epoch_) {
        join(epoch, leader, out);
        return {};
    }
    if (is_leader_ || (!leader_.empty() && !leader.empty() && leader_ != leader))
        return no(error::taken);
    if (!leader.empty()) leader_ = leader;
    tell_joined(out);
    return {};
}

template <class Lazy>
void basic_leader_follower<Lazy>::join(std::uint64_t epoch, const std::string& leader,
                                       output& out) {
    if (is_leader_) step_down(epoch, out);
    // It may hold what the new leader does not have.
    if (!arriving_.is_own) arriving_ = {};
    epoch_ = epoch;
    leader_ = leader;
    tag_ = 0;
    write_entries(log_.last(), out);
    epoch_token_ = last_token_;
    tell_joined(out);
}

template <class Lazy>
void basic_leader_follower<Lazy>::tell_joined(output& out) const {
    tell({.what = kind::joined, .index = epoch_}, out, last_token_);
}

template <class Lazy>
void basic_leader_follower<Lazy>::step_down(std::uint64_t epoch, output& out) {
    is_leader_ = false;
    may_have_only_copy_ = has_only_copy(may_have_only_copy_);
    followers_.clear();
    writes_.clear();
    leaving_ = {};
    tell({.what = kind::fenced, .index = epoch}, out);
    const std::uint64_t first = std::max(commit_, begin_) + 1;
    if (first <= log_.last())
        tell({.what = kind::unknown, .first = first, .index = log_.last()}, out);
    if (std::exchange(is_founding_, false)) discard_after(0, out);
}

template <class Lazy>
auto basic_leader_follower<Lazy>::drop(std::string_view node, steady_time now, output& out)
    -> result<void> {
    if (!is_leader_) return no(error::not_leader);
    const bool needs_all = options_.mode == shipping_mode::synchronous;
    if (!needs_all && !is_founding_) return no(error::other_mode);
    follower* const f = find(node);
    if (f == nullptr) return no(error::unknown_node);
    f->counts = false;
    f->is_admitted = !needs_all;
    found_cluster(now, out);
    advance(out);
    return {};
}

template <class Lazy>
auto basic_leader_follower<Lazy>::admit(const std::string& node, steady_time now, output& out)
    -> result<void> {
    if (!is_leader_) return no(error::not_leader);
    if (node == identity_.name) return no(error::unknown_node);
    follower* f = find(node);
    if (f == nullptr) {
        followers_.push_back({.name = node,
                              .next = log_.last() + 1,
                              .counts = false,
                              .progress_at = now,
                              .heard_at = now});
        f = &followers_.back();
    }
    f->is_admitted = true;
    f->is_doubted = false;
    // The node may have got another disk since its last response.
    f->ignored_until = sequence_;
    add_member(node, out);
    for (follower& each : followers_) send_members(each, out);
    return {};
}

template <class Lazy>
void basic_leader_follower<Lazy>::stream_changed(const std::string& peer, stream_state state,
                                                 steady_time now, output& out) {
    follower* const f = find(peer);
    if (f == nullptr) return;
    if (state == stream_state::too_large) warn(kind::undeliverable, peer, now, out);
    f->is_full = state == stream_state::full;
    // What was sent may be lost. A probe finds the parts of a state that were.
    if (!f->is_probed) f->next = f->matched + 1;
    f->is_probed = true;
    f->is_asked = false;
    if (state != stream_state::ready) return;
    send_entries(*f, now, out);
    serve_states(now, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
