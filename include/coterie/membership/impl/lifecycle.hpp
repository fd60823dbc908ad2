// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_swim` starts, joins, leaves and keeps its timers.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/detail/broadcast_queue.hpp>
#include <coterie/membership/detail/message_body.hpp>
#include <coterie/membership/detail/suspicion_table.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

template <class Lazy>
basic_swim<Lazy>::basic_swim(swim_identity identity, swim_options options)
    : identity_(std::move(identity)),
      options_(std::move(coterie::detail::checked(options))),
      health_(options_.health_levels) {
    // The limits in swim_options::find_bad() are the sizes of these arrays.
    static_assert(most_helpers == 8 && most_doubts == 8 &&
                  detail::suspicion_table::max_expected == 7 &&
                  detail::message_body::room == 1'190 + 10);
    COTERIE_ASSERT(!identity_.name.empty() && identity_.name.size() <= max_member_name);
    COTERIE_ASSERT(identity_.address.size() <= max_member_address);
    COTERIE_ASSERT(identity_.metadata.size() <= options_.max_metadata);
    COTERIE_ASSERT(identity_.incarnation > 0 && identity_.incarnation < max_incarnation);
    // A large cluster multiplies this interval, which must not overflow.
    options_.push_pull_interval =
        std::clamp(options_.push_pull_interval, nanoseconds(0), nanoseconds::max() / 64);
    const std::vector<std::byte> profile = encode_own_profile();
    rows_.add(
        {.name = identity_.name, .profile_incarnation = identity_.incarnation, .profile = profile},
        steady_time());
    rows_[self].incarnation = identity_.incarnation;
    rumors_.reserve(1);
    std::erase(options_.contacts, identity_.name);
    configured_contacts_ = options_.contacts.size();
}

template <class Lazy>
void basic_swim<Lazy>::run_on(const host_traits& host) {
    if (host.boot != 0) identity_.boot = rng(identity_.boot, "host", host.boot)();
    const std::size_t carried = std::max(
        head_size, std::min({host.max_message, host.limits.max_bytes, host.limits.max_elements}));
    options_.max_packet = std::min(options_.max_packet, carried);
    options_.max_state_part = std::min(options_.max_state_part, carried - head_size);
}

template <class Lazy>
void basic_swim<Lazy>::start(steady_time now, output& out) {
    random_ = rng(coterie::detail::start_number(identity_.name, identity_.boot, now));
    process_ = static_cast<std::uint32_t>(random_()) | 1;
    announced_ = sequence_ = static_cast<std::uint32_t>(random_());
    store_own_profile();
    const auto begin = [&](nanoseconds interval) {
        return options_.staggers
                   ? saturating_add(now,
                                    nanoseconds(uniform_below(
                                        random_, static_cast<std::uint64_t>(interval.count()) + 1)))
                   : saturating_add(now, interval);
    };
    called_at_ = now;
    probe_at_ = begin(options_.probe_interval);
    gossip_at_ = begin(options_.gossip_interval);
    push_pull_at_ = begin(options_.push_pull_interval);
    // Further contacts are asked one by one if none of these responds.
    for (std::size_t i = 0; i < std::min(options_.contacts.size(), most_contacts); ++i)
        send_state(options_.contacts[i], swim_kind::state_request, out);
}

template <class Lazy>
void basic_swim<Lazy>::join(const std::string& peer, steady_time now, output& out) {
    notice_pause(now);
    if (peer == identity_.name) return;
    auto& contacts = options_.contacts;
    if (std::ranges::find(contacts, peer) == contacts.end()) {
        if (contacts.size() == configured_contacts_ + most_contacts)
            contacts.erase(contacts.end() - std::ptrdiff_t{most_contacts});
        contacts.push_back(peer);
    }
    send_state(peer, swim_kind::state_request, out);
}

template <class Lazy>
void basic_swim<Lazy>::met(const std::string& peer, steady_time now, output& out) {
    const steady_time t = notice_pause(now);
    const auto known = rows_.id_of(peer);
    const bool is_dead = known.has_value() && rows_[*known].state == member_state::dead;
    if (!known.has_value() && strangers_.size() < most_contacts &&
        std::ranges::find(strangers_, peer) == strangers_.end())
        strangers_.push_back(peer);
    if (rows_.up().empty() || is_dead) greet(peer, t, out);
}

// Asks a node that was met and that nobody has told of since: parts of a cluster that form at the same time would else never
// hear of each other. One that is alone asks again.
template <class Lazy>
void basic_swim<Lazy>::ask_stranger(output& out) {
    std::erase_if(strangers_, [&](const std::string& s) { return rows_.id_of(s).has_value(); });
    if (strangers_.empty()) return;
    send_state(strangers_.front(), swim_kind::state_request, out);
    if (rows_.up().empty()) {
        std::ranges::rotate(strangers_, strangers_.begin() + 1);
    } else {
        strangers_.erase(strangers_.begin());
    }
}

// Exchanges all that is known with a node that was not there: it may come from another part of the cluster. One at a time: gossip
// brings the others.
template <class Lazy>
void basic_swim<Lazy>::greet(const std::string& peer, steady_time t, output& out) {
    if (t < greet_at_) return;
    greet_at_ = saturating_add(t, options_.probe_interval);
    send_state(peer, swim_kind::state_request, out);
}

template <class Lazy>
void basic_swim<Lazy>::leave(steady_time now, output& out) {
    const steady_time t = notice_pause(now);
    if (rows_[self].state == member_state::left) return;
    rows_.set_state(self, member_state::left, t);
    probe_.target = nobody;
    spread(self, t);
    gossip_at_ = t;
    gossip(t, out);
}

template <class Lazy>
std::string basic_swim<Lazy>::continue_stop(const stop_progress& stop, steady_time now,
                                            output& out) {
    if (stop.stage != stop_stage::departing) return {};
    if (stop.is_leaving) leave(now, out);
    if (rows_[self].state != member_state::left) return {};
    // Nobody acknowledges gossip, so its remaining rounds need not wait for their turn.
    constexpr int most_rounds = 8;
    for (int i = 0; i < most_rounds && !has_left(); ++i) gossip(notice_pause(now), out);
    return {};
}

template <class Lazy>
std::string basic_swim<Lazy>::why_not_ready(steady_time /*since*/, steady_time now,
                                            output& /*out*/) const {
    if (rows_[self].state == member_state::left) return "this node has left or was removed";
    if (has_joined_) return {};
    if (const std::vector<peer_wait> silent = waits(now); !silent.empty())
        return "waits to join through " + silent.front().peer;
    // A node that the host has met may be a client without SWIM, so it gets only a short time to respond.
    if (!strangers_.empty() && awake(now) < greet_at_)
        return "waits to join through " + strangers_.front();
    return {};
}

template <class Lazy>
std::vector<peer_wait> basic_swim<Lazy>::waits(steady_time /*now*/) const {
    std::vector<peer_wait> all;
    if (has_joined_) return all;
    for (const std::string& contact : options_.contacts)
        if (std::ranges::count(given_up_, contact) == 0)
            all.push_back({.peer = contact, .cause = wait_cause::contact});
    return all;
}

template <class Lazy>
expected<void, swim_errc> basic_swim<Lazy>::set_metadata(std::string metadata, steady_time now,
                                                         output& /*out*/) {
    const steady_time t = notice_pause(now);
    if (metadata.size() > options_.max_metadata ||
        !can_send(identity_.address.size() + metadata.size()))
        return unexpected(swim_errc::too_large);
    identity_.metadata = std::move(metadata);
    announce(t);
    return {};
}

template <class Lazy>
expected<void, swim_errc> basic_swim<Lazy>::broadcast(std::string_view payload, steady_time now,
                                                      output& /*out*/) {
    const steady_time t = notice_pause(now);
    if (payload.size() > options_.max_broadcast || !can_send(payload.size()))
        return unexpected(swim_errc::too_large);
    if (broadcasts_.is_full()) return unexpected(swim_errc::busy);
    ++broadcast_number_;
    (void)broadcasts_.is_news(process_, broadcast_number_, t);
    spread_broadcast({.member = identity_.name,
                      .origin = process_,
                      .number = broadcast_number_,
                      .payload = std::string(payload)},
                     t);
    return {};
}

template <class Lazy>
std::vector<broken_link> basic_swim<Lazy>::broken_links() const {
    std::vector<broken_link> links;
    const auto add = [&](std::string_view from, std::string_view to) {
        const auto about = [&](const broken_link& l) { return l.to == to; };
        const broken_link link{std::string(from), std::string(to)};
        if (std::ranges::find(links, link) == links.end() &&
            static_cast<std::size_t>(std::ranges::count_if(links, about)) < options_.max_reports)
            links.push_back(link);
    };
    for (const row_id id : reporters_) {
        if (!is_up(rows_[id].state)) continue;
        const std::string_view name = rows_[id].name();
        reader r(rows_[id].profile());
        member_profile::decode(r).for_each_unreachable(
            [&](std::string_view other, link_report how) {
                add(name, other);
                if (how == link_report::both_ways) add(other, name);
            });
    }
    return links;
}

template <class Lazy>
swim_status basic_swim<Lazy>::status() const noexcept {
    swim_status s = counts_;
    s.alive = rows_.count(member_state::alive);
    s.suspect = rows_.count(member_state::suspect);
    s.dead = rows_.count(member_state::dead);
    s.left = rows_.count(member_state::left);
    s.incarnation = rows_[self].incarnation;
    s.health = static_cast<std::uint64_t>(health_.score());
    s.news = rumors_.size();
    s.broadcasts = broadcasts_.size();
    return s;
}

// This process was not called when it was due: it stood still, and so has heard nobody. That is no fault of the others. All its
// timers begin where they stopped, what it was asking is forgotten, and it judges nobody until it has read what has come.
template <class Lazy>
steady_time basic_swim<Lazy>::notice_pause(steady_time now) {
    const nanoseconds late = awake(now) - next_due();
    if (late > options_.probe_timeout / 2) {
        ++counts_.pauses;
        stood_still_ += late;
        const steady_time t = awake(now);
        judge_from_ = saturating_add(t, options_.probe_interval);
        if (probe_.target != nobody) {
            probe_.target = nobody;
            probe_at_ = t;
        }
        // What has happened meanwhile: gossip of it may be over.
        if (late > options_.probe_interval && options_.push_pull_interval.count() > 0)
            push_pull_at_ = t;
    }
    called_at_ = awake(now);
    return called_at_;
}

template <class Lazy>
steady_time basic_swim<Lazy>::next_due() const {
    // A node that had trouble probes seldom. It is called as often as any other, for else it would not notice a pause.
    steady_time due = std::min(probe_at_, saturating_add(called_at_, options_.probe_interval));
    const auto by = [&](steady_time t) { due = std::min(due, t); };
    if (probe_.target != nobody)
        by(probe_.has_asked_others ? probe_.ends_at : probe_.ask_others_at);
    if (!rumors_.is_empty() || !broadcasts_.is_empty()) by(gossip_at_);
    if (options_.push_pull_interval.count() > 0) by(push_pull_at_);
    for (const request& r : requests_) by(r.is_nacked ? r.ends_at : r.nack_at);
    if (const auto judged = suspicions_.next_deadline()) by(std::max(*judged, judge_from_));
    return due;
}

template <class Lazy>
std::optional<steady_time> basic_swim<Lazy>::next_deadline() const {
    return saturating_add(next_due(), stood_still_);
}

template <class Lazy>
void basic_swim<Lazy>::tick(steady_time now, output& out) {
    const steady_time t = notice_pause(now);
    answer_requests(t, out);
    if (probe_.target != nobody && !probe_.has_asked_others && t >= probe_.ask_others_at)
        ask_others(t, out);
    if (probe_.target != nobody && t >= probe_.ends_at) end_probe(t, out);
    judge_suspects(t, out);
    if (t >= probe_at_) begin_round(t, out);
    if (t >= gossip_at_) gossip(t, out);
    if (options_.push_pull_interval.count() > 0 && t >= push_pull_at_) exchange_state(t, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
