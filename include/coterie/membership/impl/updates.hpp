// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_swim` receives a message, and merges the updates in it into its member list.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/detail/broadcast_queue.hpp>
#include <coterie/membership/detail/suspicion_table.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

template <class Lazy>
expected<void, swim_errc> basic_swim<Lazy>::receive(const std::string& from, const message& m,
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
            return unexpected(swim_errc::unknown_member);
        }
        if (requests_.size() >= most_requests) {
            ++counts_.refused_busy;
            return unexpected(swim_errc::busy);
        }
    }
    const bool is_state =
        m.kind() == swim_kind::state_request || m.kind() == swim_kind::state_answer;
    if (sender.has_value() && rows_[*sender].is_removed &&
        rows_[*sender].removed_process == m.process()) {
        // A removed process has no say: it may have been cut off, and believe that all others are dead. It still gets
        // its response, which tells it of the removal.
    } else if (is_state) {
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
template <class Lazy>
void basic_swim<Lazy>::learn_news(const message& m, steady_time t, output& out) {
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
template <class Lazy>
bool basic_swim<Lazy>::learn(const swim_news& n, const message& in, steady_time t, output& out) {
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
    if (is_outdated_by_removal(id, n, t)) return false;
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
    if (n.is_removal()) {
        // A removal is of one process, whichever incarnation that has reached.
        if (process_of(n.profile) != process_of(row.profile())) return false;
        rows_[id].incarnation = std::max(row.incarnation, n.incarnation);
        believe_removed(id, t, out);
        return true;
    }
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

template <class Lazy>
bool basic_swim<Lazy>::learn_of_stranger(const swim_news& n, steady_time t, output& out) {
    if (!is_up(n.state) || n.is != swim_news::kind::profile) return false;
    if (rows_.size() > options_.max_members && !forget_somebody()) {
        ++counts_.refused_members;
        return false;
    }
    // In a small cluster gossip misses somebody now and then: who has just joined asks once more.
    if (rows_.up().empty()) {
        push_pull_at_ = std::min(push_pull_at_, saturating_add(t, 2 * options_.probe_interval));
        has_joined_ = true;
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

template <class Lazy>
void basic_swim<Lazy>::learn_of_self(const swim_news& n, const message& in, steady_time t,
                                     output& out) {
    const detail::member_row& me = rows_[self];
    std::uint32_t other = 0;
    if (n.is == swim_news::kind::profile) {
        reader r(n.profile);
        const member_profile p = member_profile::decode(r);
        if (p.process != process_) other = p.process;
        if (other == 0 && n.is_removal()) return believe_removed(self, t, out);
        // Another process has heard of this one; or who was told of this one goes on to believe in the other.
        // An earlier process of this name may have asked as well.
        const bool is_told = in.kind() == swim_kind::state_answer &&
                             in.sequence() - announced_ - 1 < sequence_ - announced_;
        const bool is_there = p.rival == process_ || (is_told && n.incarnation < me.incarnation);
        // A node that has left has given up its name, and takes on the incarnations of other processes without announcing them.
        const bool is_conflict = other != 0 && is_there && me.state != member_state::left;
        if (is_conflict && std::exchange(reported_conflict_, other) != other)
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

template <class Lazy>
void basic_swim<Lazy>::learn_broadcast(const swim_news& n, steady_time t, output& out) {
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
template <class Lazy>
std::optional<swim_event_kind> basic_swim<Lazy>::take_profile(row_id id, const swim_news& n,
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
    end_removal(id);
    rows_.announce(id, n);
    note_reporter(id);
    return change;
}

// Requires: it overrides what is believed.
template <class Lazy>
void basic_swim<Lazy>::believe(row_id id, member_state state, std::uint64_t incarnation,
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

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
