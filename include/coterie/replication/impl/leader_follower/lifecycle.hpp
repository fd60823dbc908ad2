// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_leader_follower` takes the calls of its host, and validates messages.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Lazy>
basic_leader_follower<Lazy>::basic_leader_follower(leader_follower_identity identity,
                                                   leader_follower_options options)
    : identity_(std::move(identity)), options_(options) {
    COTERIE_ASSERT(!identity_.name.empty());
    COTERIE_DETAIL_REQUIRE_VALID(options_);
    // A leader waits for a multiple of this time, which must not overflow.
    options_.answer_timeout = std::min(options_.answer_timeout, options_.answer_timeout.max() / 4);
}

template <class Lazy>
void basic_leader_follower<Lazy>::run_on(const host_traits& host) {
    host_ = host;
    const auto room = [](std::size_t limit) { return limit - std::min(limit, header_bytes); };
    message_room_ =
        room(std::min(std::min(host.max_message, host.limits.max_bytes), host.limits.max_memory));
    const std::size_t most = std::min(message_room_, room(host.max_record));
    options_.max_command_bytes = std::min(options_.max_command_bytes, most);
    // The encoding of entries takes less than twice their memory.
    options_.max_message_bytes =
        std::min(std::min(options_.max_message_bytes, most / 2), host.limits.max_elements);
    options_.snapshot_part_bytes = std::min(options_.snapshot_part_bytes, host.limits.max_elements);
}

template <class Lazy>
void basic_leader_follower<Lazy>::start(steady_time /*now*/, output& out) {
    recover_members();
    if (arriving_.is_own) tell({.what = kind::snapshot_ready, .index = saved_}, out);
}

template <class Lazy>
auto basic_leader_follower<Lazy>::find(std::string_view name) noexcept -> follower* {
    for (follower& f : followers_)
        if (f.name == name) return &f;
    return nullptr;
}

// Tells of a fault that every repeated message shows again, at most once in an `answer_timeout`.
template <class Lazy>
void basic_leader_follower<Lazy>::warn(kind what, const std::string& node, steady_time now,
                                       output& out) {
    if (warned_at_.has_value() && now < saturating_add(*warned_at_, options_.answer_timeout))
        return;
    warned_at_ = now;
    tell({.what = what, .node = node}, out);
}

template <class Lazy>
auto basic_leader_follower<Lazy>::send(const std::string& to, shipping_kind what, output& out,
                                       persist_token after) -> message& {
    // Who has forgotten an epoch could take entries of an earlier one, or lead in it twice.
    after = std::max(after, epoch_token_);
    if (after <= durable_token_) after = 0;
    out.messages.push_back({.to = to, .message = {.kind = what}, .after = after});
    message& m = out.messages.back().message;
    m.cluster = identity_.cluster;
    m.epoch = epoch_;
    m.tag = tag_;
    if (what == shipping_kind::append || what == shipping_kind::state) {
        ++sequence_;
        m.origin = log_.origin();
    }
    if (tag_ != 0) m.sequence = sequence_;
    return m;
}

// What no correct node sends is found before it has changed anything.
template <class Lazy>
auto basic_leader_follower<Lazy>::check_message(const std::string& from, const message& m) const
    -> result<void> {
    if (is_foreign(m)) return no(error::other_cluster);
    if (m.epoch == 0 || m.epoch > max_log_number || from == identity_.name)
        return no(error::contradiction);
    const bool is_from_leader = m.kind == shipping_kind::append || m.kind == shipping_kind::state;
    if (!is_from_leader) return {};
    const bool has_later = !m.entries.starts().empty() && m.entries.starts().back().epoch > m.epoch;
    // Two leaders of one epoch: the outside has made a mistake.
    const bool is_second =
        m.epoch == epoch_ && (is_leader_ || (!leader_.empty() && leader_ != from));
    if (has_later || is_second) return no(error::contradiction);
    if (m.members.epoch != 0 && m.members.epoch != m.epoch) return no(error::contradiction);
    if (m.kind == shipping_kind::append) return {};
    if (m.size > options_.max_snapshot_bytes) return no(error::too_large);
    if (m.offset > m.size || m.part.size() > m.size - m.offset || !m.entries.empty())
        return no(error::contradiction);
    // Entries have to follow. Nobody who counts gets there.
    if (m.entries.base() > max_log_number / 2) return no(error::contradiction);
    return {};
}

template <class Lazy>
auto basic_leader_follower<Lazy>::receive(const std::string& from, const message& m,
                                          steady_time now, output& out) -> result<void> {
    if (const auto good = check_message(from, m); !good.has_value()) {
        if (good.error() == error::other_cluster) turn_away(from, m, now, out);
        if (good.error() == error::too_large) warn(kind::undeliverable, from, now, out);
        return refuse(good.error());
    }
    const bool is_from_leader = m.kind == shipping_kind::append || m.kind == shipping_kind::state;
    if (is_from_leader && asks_for_tag(from, m, now, out)) return {};
    if (m.epoch < epoch_) {
        // A leader that was replaced learns it here.
        if (is_from_leader) send(from, shipping_kind::refused, out);
        return refuse(error::outdated);
    }
    if (m.epoch > epoch_) join(m.epoch, is_from_leader ? from : std::string(), out);
    if (is_from_leader) {
        leader_ = from;
        rejected_leader_.reset();
        tag_ = m.tag;
        sequence_ = m.sequence;
        if (m.kind == shipping_kind::append) leader_heard_at_ = now;
        take_members(m.members, out);
        return m.kind == shipping_kind::append ? take_append(from, m, out)
                                               : take_state(from, m, out);
    }
    if (!is_leader_) return {};  // it was, a moment ago
    follower* const f = find(from);
    if (f == nullptr) return refuse(error::unknown_node);
    // A response without a tag comes from 0.1.1, or is for a message that a host sent in version 1.
    if (m.tag != 0 && (m.tag != tag_ || m.sequence <= f->ignored_until)) return {};
    f->heard_at = now;
    if (m.kind != shipping_kind::state_answer) f->is_foreign = false;
    confirm_members(*f, m, out);
    if (m.kind == shipping_kind::taken) return take_taken(*f, m, now, out);
    if (m.kind == shipping_kind::refused) return take_refused(*f, m, now, out);
    take_state_answer(*f, m, now, out);
    return {};
}

template <class Lazy>
void basic_leader_follower<Lazy>::tick(steady_time now, output& out) {
    if (!is_leader_ || now < heartbeat_at_) return;
    heartbeat_at_ = saturating_add(now, options_.heartbeat_interval);
    for (follower& f : followers_) {
        const bool is_late = now >= saturating_add(f.progress_at, options_.answer_timeout);
        if (is_late && !f.is_probed && f.next > f.matched + 1) {
            f.is_probed = true;
            f.next = f.matched + 1;
        }
        // A silent follower needs no state, and asks again when it is back. A transfer that has begun waits for it.
        if (!is_served(f) && now >= saturating_add(f.heard_at, 4 * options_.answer_timeout))
            f.wants_state = false;
        send_heartbeat(f, out);
    }
    serve_states(now, out);
}

template <class Lazy>
std::optional<steady_time> basic_leader_follower<Lazy>::next_deadline() const noexcept {
    return is_leader_ ? std::optional(heartbeat_at_) : std::nullopt;
}

// Whether a leader has entries that may be acknowledged, and that no follower is known to have.
template <class Lazy>
bool basic_leader_follower<Lazy>::has_only_copy(bool with_earlier_epochs) const noexcept {
    std::uint64_t shipped = 0;
    for (const follower& f : followers_) shipped = std::max(shipped, f.matched);
    const bool is_asynchronous = options_.mode == shipping_mode::asynchronous;
    if ((with_earlier_epochs || is_asynchronous) && shipped + 1 < begin_) return true;
    return (is_asynchronous ? log_.last() : commit_) > std::max(shipped, begin_);
}

template <class Lazy>
std::string basic_leader_follower<Lazy>::continue_stop(const stop_progress& stop, steady_time now,
                                                       output& out) {
    if (!stop_began_.has_value()) stop_began_ = now;
    // The host ends the stop only when the record is durable.
    if (stop.stage == stop_stage::departing) store_commit_at_stop(out);
    if (!followers_.empty()) stops_as_leader_ = true;
    const auto waits_for = [&](steady_time heard_at) {
        return stop.stage != stop_stage::departing &&
               now < saturating_add(heard_at, options_.answer_timeout);
    };
    for (const follower& f : followers_) {
        const bool lags = is_founding_ ? f.answered == 0 : f.matched < log_.last();
        if (lags && waits_for(f.heard_at)) return f.name + " lacks entries";
    }
    // No further heartbeat may take the last commit index to the followers, which store it at their own stops.
    if (is_leader_ && commit_ > std::exchange(commit_sent_at_stop_, commit_))
        for (follower& f : followers_) send_heartbeat(f, out);
    const bool is_only_copy = is_leader_ ? has_only_copy(stop.is_leaving) : may_have_only_copy_;
    if (is_only_copy && (stop.is_leaving || stops_as_leader_))
        return "no peer is known to have the log up to entry " + std::to_string(log_.last());
    // If all nodes stop at once, the leader needs its followers for a moment longer.
    const bool lingers = !is_leader_ && now < *stop_began_ + std::chrono::milliseconds(100);
    return lingers && waits_for(leader_heard_at_) ? "the leader may have entries in flight" : "";
}

// Returns the followers that have not responded since then, if a leader has too few without them.
template <class Lazy>
auto basic_leader_follower<Lazy>::missing_followers(steady_time since) const
    -> std::optional<std::vector<std::string>> {
    if (!is_leader_ || options_.mode == shipping_mode::asynchronous) return std::nullopt;
    std::size_t responding = 0;
    std::vector<std::string> missing;
    for (const follower& f : followers_) {
        const bool responds = f.heard_at >= since && f.matched >= begin_;
        if (f.counts && responds) ++responding;
        if (f.counts && !responds) missing.push_back(f.name);
    }
    const bool needs_all = options_.mode == shipping_mode::synchronous;
    if (needs_all ? missing.empty() : responding >= options_.acknowledging_followers)
        return std::nullopt;
    return missing;
}

template <class Lazy>
std::vector<peer_wait> basic_leader_follower<Lazy>::waits(steady_time now) const {
    const steady_time since = now - std::min(options_.answer_timeout, now.time_since_epoch());
    if (leader_.empty() || (!is_leader_ && leader_heard_at_ < since))
        return {rejected_leader_.value_or(peer_wait{.peer = leader_, .cause = wait_cause::leader})};
    std::vector<peer_wait> all;
    if (const std::string name = awaited_follower(); !name.empty()) {
        all.push_back(
            {.peer = name, .cause = is_founding_ ? wait_cause::founder : wait_cause::quorum});
    } else if (const auto missing = missing_followers(since)) {
        for (const std::string& silent : *missing)
            all.push_back({.peer = silent, .cause = wait_cause::quorum});
    } else {
        for (const std::string& rejecting : rejecting_followers())
            all.push_back({.peer = rejecting, .cause = wait_cause::other_cluster});
    }
    for (peer_wait& wait : all)
        if (std::ranges::find(followers_, wait.peer, &follower::name)->is_foreign)
            wait.cause = wait_cause::other_cluster;
    return all;
}

template <class Lazy>
std::string basic_leader_follower<Lazy>::why_not_ready(steady_time since, steady_time /*now*/,
                                                       output& /*out*/) const {
    if (!is_leader_ && leader_heard_at_ < since && rejected_leader_.has_value())
        return to_string(*rejected_leader_);
    if (leader_.empty()) return "no leader is known";
    if (is_founding_) return awaited_follower() + " has not confirmed that the cluster is new";
    if (!is_leader_ && leader_heard_at_ < since) return "the leader " + leader_ + " is silent";
    if (const auto missing = missing_followers(since)) {
        std::string text = "too few followers acknowledge";
        for (const std::string& name : *missing) text += "; waiting for " + name;
        return text;
    }
    if (const std::vector<std::string> names = rejecting_followers(); !names.empty())
        return names.front() + " has another log, and rejects this leader";
    // A new leader knows what is committed only after it has committed an entry of its own.
    if (log_.epoch_at(commit_) != epoch_ || (!is_leader_ && commit_ < leader_commit_))
        return "waiting for the committed entries of the leader " + leader_;
    if (is_state_lost_ || arriving_.is_own) return "the state is not loaded";
    return applied_ < commit_ ? "committed entries are not applied" : "";
}

template <class Lazy>
leader_follower_status basic_leader_follower<Lazy>::status() const {
    leader_follower_status s{.is_leader = is_leader_,
                             .epoch = epoch_,
                             .leader = leader_,
                             .committed = commit_,
                             .applied = applied_,
                             .first = log_.base() + 1,
                             .last = position(),
                             .log_bytes = log_.memory(log_.base(), log_.last()),
                             .followers = {},
                             .refused_messages = refused_messages_,
                             .refused_appends = refused_appends_,
                             .discarded = discarded_,
                             .snapshots_installed = snapshots_installed_,
                             .unreadable_snapshots = unreadable_snapshots_,
                             .needs_state = is_state_lost_ || arriving_.is_own,
                             .snapshot_received = arriving_.is_own ? 0 : arriving_.bytes.size(),
                             .snapshot_size = arriving_.size,
                             .awaited = awaited_follower()};
    for (const follower& f : followers_)
        s.followers.push_back({.node = f.name,
                               .counts = f.counts,
                               .matched = f.matched,
                               .lag = log_.last() - f.matched,
                               .needs_state = f.wants_state,
                               .is_other_cluster = f.is_foreign,
                               .snapshot_received = is_served(f) ? f.transfer.acknowledged() : 0,
                               .snapshot_size = is_served(f) ? leaving_.bytes.size() : 0});
    return s;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
