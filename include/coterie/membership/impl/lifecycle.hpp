// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `swim` does what membership/swim.hpp says. Included by it.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/host_traits.hpp>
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
#include <coterie/membership/swim_timing.hpp>

namespace coterie::inline v0::membership {

// --- details: what the application does ------------------------------------------------------------

template <class M>
basic_swim<M>::basic_swim(swim_identity identity, swim_options options)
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

template <class M>
void basic_swim<M>::run_on(const host_traits& host) {
    if (host.boot != 0) identity_.boot = rng(identity_.boot, "host", host.boot)();
    const std::size_t carried = std::max(
        head_size, std::min({host.max_message, host.limits.max_bytes, host.limits.max_elements}));
    options_.max_packet = std::min(options_.max_packet, carried);
    options_.max_state_part = std::min(options_.max_state_part, carried - head_size);
}

template <class M>
void basic_swim<M>::start(steady_time now, output& out) {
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

template <class M>
void basic_swim<M>::join(const std::string& peer, steady_time now, output& out) {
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

template <class M>
void basic_swim<M>::met(const std::string& peer, steady_time now, output& out) {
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
template <class M>
void basic_swim<M>::ask_stranger(output& out) {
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
template <class M>
void basic_swim<M>::greet(const std::string& peer, steady_time t, output& out) {
    if (t < greet_at_) return;
    greet_at_ = saturating_add(t, options_.probe_interval);
    send_state(peer, swim_kind::state_request, out);
}

template <class M>
void basic_swim<M>::leave(steady_time now, output& out) {
    const steady_time t = notice_pause(now);
    if (rows_[self].state == member_state::left) return;
    rows_.set_state(self, member_state::left, t);
    probe_.target = nobody;
    spread(self, t);
    gossip_at_ = t;
    gossip(t, out);
}

template <class M>
std::expected<void, swim_errc> basic_swim<M>::set_metadata(std::string metadata, steady_time now,
                                                           output& /*out*/) {
    const steady_time t = notice_pause(now);
    if (metadata.size() > options_.max_metadata ||
        !can_send(identity_.address.size() + metadata.size()))
        return std::unexpected(swim_errc::too_large);
    identity_.metadata = std::move(metadata);
    announce(t);
    return {};
}

template <class M>
std::expected<void, swim_errc> basic_swim<M>::broadcast(std::string_view payload, steady_time now,
                                                        output& /*out*/) {
    const steady_time t = notice_pause(now);
    if (payload.size() > options_.max_broadcast || !can_send(payload.size()))
        return std::unexpected(swim_errc::too_large);
    if (broadcasts_.is_full()) return std::unexpected(swim_errc::busy);
    ++broadcast_number_;
    (void)broadcasts_.is_news(process_, broadcast_number_, t);
    spread_broadcast({.member = identity_.name,
                      .origin = process_,
                      .number = broadcast_number_,
                      .payload = std::string(payload)},
                     t);
    return {};
}

template <class M>
std::vector<broken_link> basic_swim<M>::broken_links() const {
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

template <class M>
swim_status basic_swim<M>::status() const noexcept {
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

// --- details: time ---------------------------------------------------------------------------------

// This process was not called when it was due: it stood still, and so has heard nobody. That is no fault of the others. All its
// timers begin where they stopped, what it was asking is forgotten, and it judges nobody until it has read what has come.
template <class M>
steady_time basic_swim<M>::notice_pause(steady_time now) {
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

template <class M>
steady_time basic_swim<M>::next_due() const {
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

template <class M>
std::optional<steady_time> basic_swim<M>::next_deadline() const {
    return saturating_add(next_due(), stood_still_);
}

template <class M>
void basic_swim<M>::tick(steady_time now, output& out) {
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

// --- details: what this node says of itself ---------------------------------------------------------

template <class M>
std::vector<std::byte> basic_swim<M>::encode_own_profile() const {
    std::vector<std::byte> links;
    writer lw(links);
    const std::size_t own = identity_.address.size() + identity_.metadata.size();
    for (const doubt& d : doubts_) {
        if (!d.report.has_value()) continue;
        const std::string_view name = rows_[d.target].name();
        if (!can_send(own + links.size() + name.size() + 2)) break;
        lw.fixed(static_cast<std::uint8_t>(*d.report));
        lw.string(name);
    }
    std::vector<std::byte> profile;
    writer w(profile);
    member_profile{.process = process_,
                   .rival = rival_,
                   .address = identity_.address,
                   .metadata = identity_.metadata,
                   .unreachable = links}
        .encode(w);
    return profile;
}

template <class M>
void basic_swim<M>::store_own_profile() {
    const std::vector<std::byte> profile = encode_own_profile();
    rows_.announce(self, {.name = identity_.name,
                          .profile_incarnation = rows_[self].incarnation,
                          .profile = profile});
}

template <class M>
void basic_swim<M>::announce(steady_time t) {
    if (rows_[self].incarnation < max_incarnation) ++rows_[self].incarnation;
    store_own_profile();
    note_reporter(self);
    announced_ = next_sequence();
    spread(self, t);
}

template <class M>
void basic_swim<M>::spread(row_id id, steady_time t) {
    wake_gossip(t);
    rumors_.put(id);
}

template <class M>
void basic_swim<M>::spread_broadcast(detail::queued_broadcast b, steady_time t) {
    wake_gossip(t);
    broadcasts_.add(std::move(b));
}

// Gossip keeps its rhythm while there is nothing to tell.
template <class M>
void basic_swim<M>::wake_gossip(steady_time t) {
    if (rumors_.is_empty() && broadcasts_.is_empty() && gossip_at_ < t) pass_gossip_times(t);
}

// Moves the next time of gossip on until it is after `t`.
template <class M>
void basic_swim<M>::pass_gossip_times(steady_time t) {
    if (gossip_at_ > t) return;
    const auto passed = (t - gossip_at_) / options_.gossip_interval + 1;
    gossip_at_ = saturating_add(gossip_at_, passed * options_.gossip_interval);
}

// --- details: what it learns -------------------------------------------------------------------------

template <class M>
std::expected<void, swim_errc> basic_swim<M>::receive(const std::string& from, const message& m,
                                                      steady_time now, output& out) {
    const steady_time t = notice_pause(now);
    // Where all are well, nobody needs to know who has sent a ping or gossip.
    const bool is_calm = is_everybody_alive() && doubts_.empty();
    const bool is_anonymous =
        is_calm && (m.kind() == swim_kind::ping || m.kind() == swim_kind::gossip);
    const std::optional<row_id> sender = is_anonymous ? std::nullopt : rows_.id_of(from);
    const bool is_member = sender.has_value() && is_up(rows_[*sender].state);
    const bool was_dead = sender.has_value() && rows_[*sender].state == member_state::dead;
    swim_news asked;
    if (m.kind() == swim_kind::ping_request) {
        reader r(m.news());
        if (r.remaining() > 0) asked = swim_news::decode_trusted(r);
        std::optional<row_id> target;
        if (asked.is == swim_news::kind::target) target = rows_.id_of(asked.name);
        const bool is_known = target.has_value() && *target != self;
        if (!is_known || !is_member) {
            ++counts_.refused_unknown_member;
            return std::unexpected(swim_errc::unknown_member);
        }
        if (requests_.size() >= most_requests) {
            ++counts_.refused_busy;
            return std::unexpected(swim_errc::busy);
        }
    }
    const bool is_state =
        m.kind() == swim_kind::state_request || m.kind() == swim_kind::state_answer;
    if (is_state) {
        m.for_each([&](const swim_news& n, std::span<const std::byte>) { learn(n, m, t, out); });
    } else {
        learn_news(m, t, out);
    }

    if (sender.has_value() && !is_state) {
        for (doubt& d : doubts_) d.was_heard = d.was_heard || d.target == *sender;
        // Who was taken for dead knows others that are.
        if (was_dead && options_.push_pull_interval.count() > 0) greet(from, t, out);
    }
    switch (m.kind()) {
        case swim_kind::ping:
            if (!is_replaced_) send(from, swim_kind::ack, m.sequence(), out);
            break;
        case swim_kind::ack:
        case swim_kind::indirect_ack:
        case swim_kind::nack: take_answer(m, sender, t, out); break;
        case swim_kind::ping_request:
            // The news may have taken its place in a full list.
            if (const auto target = rows_.id_of(asked.name))
                answer_for(from, m, *target, asked.origin, t, out);
            break;
        case swim_kind::state_request:
            if (m.is_last()) send_state(from, swim_kind::state_answer, out, m.sequence());
            break;
        case swim_kind::gossip:
            // An answer to gossip has a sequence, so that nobody answers it.
            if (must_object_) send(from, swim_kind::gossip, 1, out);
            break;
        case swim_kind::state_answer: break;
    }
    return {};
}

// Most gossip has come before. That is found out for many pieces at a time, because each look waits for memory.
template <class M>
void basic_swim<M>::learn_news(const message& m, steady_time t, output& out) {
    struct piece {
        std::uint64_t hash;
        std::size_t begin;
    };
    std::array<piece, 64> pieces;
    const std::span<const std::byte> news = m.news();
    std::size_t begin = 0;
    while (begin < news.size()) {
        std::size_t count = 0;
        while (begin < news.size() && count < pieces.size()) {
            const std::size_t size = swim_news::size_of(news.subspan(begin));
            const std::uint64_t hash = old_news_.hash(news.subspan(begin, size));
            old_news_.prefetch(hash);
            pieces[count++] = {hash, begin};
            begin += size;
        }
        for (const auto& [hash, at] : std::span(pieces).first(count)) {
            if (old_news_.has(hash)) continue;
            reader r(news.subspan(at));
            if (learn(swim_news::decode_trusted(r), m, t, out)) old_news_.add(hash);
        }
    }
}

// Returns: whether the same news can be left aside from now on.
template <class M>
bool basic_swim<M>::learn(const swim_news& n, const message& in, steady_time t, output& out) {
    if (n.is == swim_news::kind::target) return false;
    if (n.is == swim_news::kind::broadcast) {
        learn_broadcast(n, t, out);
        return true;
    }
    const std::optional<row_id> known = rows_.id_of(n.name);
    if (!known.has_value()) return learn_of_stranger(n, t, out);
    if (*known == self) {
        learn_of_self(n, in, t, out);
        return false;
    }
    const row_id id = *known;
    const detail::member_row& row = rows_[id];
    if (n.is == swim_news::kind::profile && n.profile_incarnation == row.profile_incarnation &&
        process_of(n.profile) != process_of(row.profile())) {
        // One of two processes has started anew with the incarnation that the other had. It hears so, and takes a higher one.
        spread(id, t);
        return true;
    }
    std::optional<swim_event_kind> changed;
    if (n.is == swim_news::kind::profile) changed = take_profile(id, n, out);
    if (n.is == swim_news::kind::profile && row.profile_incarnation < n.profile_incarnation)
        return false;  // refused: it is at another address
    member_state state = n.state;
    // Who was cut off believes many dead that are not: these get the time to object.
    const bool is_state =
        in.kind() == swim_kind::state_request || in.kind() == swim_kind::state_answer;
    if (is_state && state == member_state::dead && is_up(row.state)) state = member_state::suspect;
    const bool was_up = is_up(row.state);
    const bool is_newer =
        n.incarnation > row.incarnation || (n.incarnation == row.incarnation && state > row.state);
    if (is_newer) {
        believe(id, state, n.incarnation, n.accuser, t, out);
    } else if (state == member_state::suspect && row.state == state &&
               n.incarnation == row.incarnation) {
        accuse(id, n.accuser, t, out);
    }
    if (changed.has_value() && was_up && is_up(row.state)) tell(*changed, id, out);
    return true;
}

template <class M>
bool basic_swim<M>::learn_of_stranger(const swim_news& n, steady_time t, output& out) {
    if (!is_up(n.state) || n.is != swim_news::kind::profile) return false;
    if (rows_.size() > options_.max_members && !forget_somebody()) {
        ++counts_.refused_members;
        return false;
    }
    // In a small cluster gossip misses somebody now and then: who has just joined asks once more.
    if (rows_.up().empty()) {
        push_pull_at_ = std::min(push_pull_at_, saturating_add(t, 2 * options_.probe_interval));
        has_just_joined_ = true;
    }
    const row_id id = rows_.add(n, t);
    rumors_.reserve(rows_.bound());
    detail::member_row& row = rows_[id];
    row.incarnation = n.incarnation;
    note_reporter(id);
    reader r(n.profile);
    out.addresses.push_back({std::string(n.name), std::string(member_profile::decode(r).address)});
    tell(swim_event_kind::joined, id, out);
    if (n.state == member_state::suspect) {
        believe(id, n.state, n.incarnation, n.accuser, t, out);
    } else {
        old_news_.add(old_news_.hash(row.news()));
        spread(id, t);
    }
    return true;
}

template <class M>
void basic_swim<M>::learn_of_self(const swim_news& n, const message& in, steady_time t,
                                  output& out) {
    const detail::member_row& me = rows_[self];
    std::uint32_t other = 0;
    if (n.is == swim_news::kind::profile) {
        reader r(n.profile);
        const member_profile p = member_profile::decode(r);
        if (p.process != process_) other = p.process;
        // Another process has heard of this one; or who was told of this one goes on to believe in the other.
        // An earlier process of this name may have asked as well.
        const bool is_told = in.kind() == swim_kind::state_answer &&
                             in.sequence() - announced_ - 1 < sequence_ - announced_;
        const bool is_there = p.rival == process_ || (is_told && n.incarnation < me.incarnation);
        if (other != 0 && is_there && std::exchange(reported_conflict_, other) != other)
            out.events.push_back({{.what = swim_event_kind::name_conflict,
                                   .member = identity_.name,
                                   .payload = std::string(p.address)}});
    }
    const bool is_wrong = n.incarnation == me.incarnation && (n.state != me.state || other != 0);
    const bool is_newer = n.incarnation > me.incarnation;
    if (!is_newer && !is_wrong) {
        // Who has missed the objection hears it with the answer.
        must_object_ = (in.kind() == swim_kind::ping ||
                        (in.kind() == swim_kind::gossip && in.sequence() == 0)) &&
                       n.incarnation < me.incarnation && n.state != member_state::alive;
        return;
    }
    if (me.state == member_state::left) {
        // The others believe in another process. If it is a later one, there is nothing more to say. If it is an
        // earlier one, this node must not keep it alive by acknowledging its probes.
        if (other != 0 && is_newer) {
            is_replaced_ = true;
            return rumors_.take(self);
        }
        if (is_newer) rows_[self].incarnation = n.incarnation;
        if (is_newer || n.state < me.state) spread(self, t);
        return;
    }
    if (other != 0) {
        // Two that both insist would fill the network.
        if (reported_conflict_ == other && t < refute_at_) return;
        refute_at_ = saturating_add(t, options_.probe_interval);
        rival_ = other;
    }
    if (n.state == member_state::suspect) health_.add(1);
    ++counts_.refuted;
    rows_[self].incarnation = std::max(me.incarnation, n.incarnation);
    announce(t);
}

template <class M>
void basic_swim<M>::learn_broadcast(const swim_news& n, steady_time t, output& out) {
    if (!broadcasts_.is_news(n.origin, n.number, t)) return;
    spread_broadcast({.member = std::string(n.name),
                      .origin = n.origin,
                      .number = n.number,
                      .payload = std::string(n.payload)},
                     t);
    out.events.push_back({{.what = swim_event_kind::broadcast,
                           .member = std::string(n.name),
                           .payload = std::string(n.payload)}});
}

// Returns: what is new, if that matters to the application.
template <class M>
std::optional<swim_event_kind> basic_swim<M>::take_profile(row_id id, const swim_news& n,
                                                           output& out) {
    detail::member_row& row = rows_[id];
    const bool is_newer = n.profile_incarnation > row.profile_incarnation;
    if (!is_newer) return std::nullopt;
    reader before_reader(row.profile());
    reader now_reader(n.profile);
    const member_profile before = member_profile::decode(before_reader);
    const member_profile p = member_profile::decode(now_reader);
    const bool has_moved = before.address != p.address;
    if (has_moved && before.process != p.process && is_up(row.state) &&
        options_.moves == address_change::after_death) {
        row.is_contested = true;
        return std::nullopt;
    }
    row.is_contested = false;
    std::optional<swim_event_kind> change;
    if (has_moved || before.metadata != p.metadata ||
        !std::ranges::equal(before.unreachable, p.unreachable))
        change = swim_event_kind::changed;
    if (before.process != p.process) change = swim_event_kind::restarted;
    if (has_moved) out.addresses.push_back({std::string(n.name), std::string(p.address)});
    rows_.announce(id, n);
    note_reporter(id);
    return change;
}

// Requires: it overrides what is believed.
template <class M>
void basic_swim<M>::believe(row_id id, member_state state, std::uint64_t incarnation,
                            std::uint32_t accuser, steady_time t, output& out) {
    detail::member_row& row = rows_[id];
    const member_state before = row.state;
    if (before == member_state::suspect) end_suspicion(id);
    row.incarnation = incarnation;
    rows_.set_state(id, state, t);
    if (state == member_state::suspect) row.suspicion = suspicions_.begin(id, accuser, terms(), t);
    spread(id, t);
    if (!is_up(before) && is_up(state)) tell(swim_event_kind::joined, id, out);
    if (before == state) return;
    switch (state) {
        case member_state::alive:
            if (before == member_state::suspect) tell(swim_event_kind::trusted, id, out);
            break;
        case member_state::suspect: tell(swim_event_kind::suspected, id, out); break;
        case member_state::dead: tell(swim_event_kind::failed, id, out); break;
        case member_state::left: tell(swim_event_kind::left, id, out); break;
    }
}

template <class M>
void basic_swim<M>::accuse(row_id id, std::uint32_t accuser, steady_time t, output& out) {
    const detail::member_row& row = rows_[id];
    if (row.state == member_state::alive) {
        believe(id, member_state::suspect, row.incarnation, accuser, t, out);
    } else if (row.state == member_state::suspect) {
        if (suspicions_.confirm(row.suspicion, accuser)) {
            // The shorter time may be over already, above all at a node that gets its messages late. The member then
            // has one more interval to object. A deadline in the past would also look like a pause of this process.
            if (std::max(suspicions_.next_deadline().value_or(t), judge_from_) < t)
                judge_from_ = saturating_add(t, options_.probe_interval);
            spread(id, t);
        }
    }
}

template <class M>
void basic_swim<M>::end_suspicion(row_id id) {
    const std::uint32_t place = rows_[id].suspicion;
    if (const auto moved = suspicions_.end(place)) rows_[*moved].suspicion = place;
}

template <class M>
detail::suspicion_terms basic_swim<M>::terms() const {
    const std::size_t members = rows_.count_up();
    const nanoseconds least =
        suspicion_timeout(options_.suspicion_multiplier, members, options_.probe_interval);
    // Where there are too few who could confirm it, nobody waits for them.
    const std::size_t expected = members < options_.confirmations + 2 ? 0 : options_.confirmations;
    return {.expected = expected,
            .least = least,
            .most = least * static_cast<std::int64_t>(options_.suspicion_max_multiplier)};
}

template <class M>
void basic_swim<M>::judge_suspects(steady_time t, output& out) {
    if (t < judge_from_) return;
    while (suspicions_.next_deadline().value_or(steady_time::max()) <= t) {
        const row_id late = suspicions_.first();
        believe(late, member_state::dead, rows_[late].incarnation, process_, t, out);
    }
}

}  // namespace coterie::inline v0::membership
