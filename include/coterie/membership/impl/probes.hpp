// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `swim` finds out who is there, which links carry something, and what has become of the dead. Included by
// membership/swim.hpp.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

// --- details: probes -------------------------------------------------------------------------------

template <class Lazy>
void basic_swim<Lazy>::begin_round(steady_time t, output& out) {
    const nanoseconds interval = health_.scale(options_.probe_interval);
    // The next one comes in its rhythm. A little lateness is caught up with; see notice_pause.
    const nanoseconds lateness = std::min(options_.probe_timeout / 2, time_for_others());
    probe_at_ = saturating_add(std::max(probe_at_, t - lateness), interval);
    care_for_the_dead(t, out);
    if (rows_[self].state == member_state::left) return;
    ask_stranger(out);
    if (!rows_.up().empty()) {
        begin_probe(t, out);
        check_link(out, t);
    } else if (!options_.contacts.empty()) {
        next_contact_ = (next_contact_ + 1) % options_.contacts.size();
        send_state(options_.contacts[next_contact_], swim_kind::state_request, out);
    }
}

template <class Lazy>
void basic_swim<Lazy>::begin_probe(steady_time t, output& out) {
    const row_id target =
        options_.order == probe_order::round_robin
            ? rows_.next_in_round(random_)
            : rows_.up()[coterie::detail::index_below(random_, rows_.up().size())];
    probe_ = {.target = target,
              .sequence = next_sequence(),
              .sent = t,
              .ask_others_at = saturating_add(t, health_.scale(options_.probe_timeout)),
              .ends_at = probe_at_};
    ++counts_.probes;
    send(rows_[target].name(), swim_kind::ping, probe_.sequence, out);
}

template <class Lazy>
void basic_swim<Lazy>::ask_others(steady_time t, output& out) {
    probe_.has_asked_others = true;
    const steady_time heard_by = saturating_add(t, time_for_others());
    if (probe_.ends_at < heard_by) probe_.ends_at = probe_at_ = heard_by;
    const auto helpers = choose(options_.indirect_probes, [&](row_id id) {
        return id != probe_.target && rows_[id].state == member_state::alive;
    });
    for (const row_id helper : helpers) {
        probe_.helpers[probe_.asked++] = helper;
        send(rows_[helper].name(), swim_kind::ping_request, probe_.sequence, out, probe_.target);
    }
}

template <class Lazy>
void basic_swim<Lazy>::end_probe(steady_time t, output& out) {
    const row_id target = std::exchange(probe_.target, nobody);
    ++counts_.unanswered;
    // Helpers that say nothing at all: then this node is the one that hears nobody.
    health_.add(probe_.asked > 0 ? probe_.asked - probe_.nacked : 1);
    if (!is_up(rows_[target].state)) return;
    tell(swim_event_kind::unanswered, target, out);
    accuse(target, process_, t, out);
}

template <class Lazy>
void basic_swim<Lazy>::take_answer(const message& m, std::optional<row_id> sender, steady_time t,
                                   output& out) {
    const row_id by = sender.value_or(nobody);
    const bool is_ours = probe_.target != nobody && probe_.sequence == m.sequence();
    const auto helpers = std::span(probe_.helpers).first(probe_.asked);
    const bool is_helper = is_ours && std::ranges::find(helpers, by) != helpers.end();
    const auto succeed = [&] {
        probe_.target = nobody;
        health_.add(-1);
    };
    if (m.kind() == swim_kind::nack) {
        if (is_helper && probe_.nacked < probe_.asked) return void(++probe_.nacked);
    } else if (m.kind() == swim_kind::indirect_ack) {
        // A helper that accepts new addresses at once may have reached the process that this node has refused.
        if (is_helper && !rows_[probe_.target].is_contested) {
            begin_doubt(probe_.target);
            return succeed();
        }
    } else if (is_ours && by == probe_.target &&
               is_accepted(m.process(), process_of(rows_[by].profile()))) {
        const auto time = std::chrono::duration_cast<std::chrono::microseconds>(t - probe_.sent);
        rows_[probe_.target].is_contested = false;
        rows_[probe_.target].round_trip = static_cast<std::uint32_t>(
            std::clamp<std::int64_t>(time.count(), 1, std::numeric_limits<std::uint32_t>::max()));
        return succeed();
    } else {
        const auto asked = std::ranges::find_if(requests_, [&](const request& r) {
            return r.sequence == m.sequence() && r.target == by &&
                   is_accepted(m.process(), r.process);
        });
        if (asked != requests_.end()) {
            send(asked->by, swim_kind::indirect_ack, asked->their_sequence, out);
            requests_.erase(asked);
            return;
        }
        const auto doubted = std::ranges::find_if(
            doubts_, [&](const doubt& d) { return d.sequence == m.sequence() && d.target == by; });
        if (doubted != doubts_.end()) {
            const bool was_reported = doubted->report.has_value();
            doubts_.erase(doubted);
            if (was_reported) announce(t);
            return;
        }
    }
    ++counts_.late_answers;
}

template <class Lazy>
void basic_swim<Lazy>::answer_for(const std::string& from, const message& m, row_id target,
                                  std::uint32_t process, steady_time t, output& out) {
    request r{.by = from,
              .their_sequence = m.sequence(),
              .sequence = next_sequence(),
              .target = target,
              .process = process,
              .nack_at = saturating_add(t, options_.probe_timeout / 5 * 4),
              .ends_at = saturating_add(t, options_.probe_interval)};
    send(rows_[target].name(), swim_kind::ping, r.sequence, out);
    requests_.push_back(std::move(r));
}

template <class Lazy>
void basic_swim<Lazy>::answer_requests(steady_time t, output& out) {
    for (request& r : requests_) {
        if (r.is_nacked || t < r.nack_at) continue;
        r.is_nacked = true;
        if (options_.health_levels > 1) send(r.by, swim_kind::nack, r.their_sequence, out);
    }
    std::erase_if(requests_, [&](const request& r) { return t >= r.ends_at; });
}

// Chooses at random, without repeating one.
template <class Lazy>
template <class Property>
std::span<const typename basic_swim<Lazy>::row_id> basic_swim<Lazy>::choose(std::size_t count,
                                                                            Property&& is_good) {
    const std::span<const row_id> up = rows_.up();
    std::size_t chosen = 0;
    if (up.size() <= 32) {
        std::array<row_id, 32> good;
        std::size_t size = 0;
        for (const row_id id : up)
            if (is_good(id)) good[size++] = id;
        for (; chosen < count && size > 0; ++chosen) {
            row_id& taken = good[coterie::detail::index_below(random_, size)];
            chosen_[chosen] = std::exchange(taken, good[--size]);
        }
    } else {
        for (std::size_t tries = 0; chosen < count && tries < 16 * count; ++tries) {
            const row_id id = up[coterie::detail::index_below(random_, up.size())];
            const auto end = chosen_.begin() + static_cast<std::ptrdiff_t>(chosen);
            if (is_good(id) && std::find(chosen_.begin(), end, id) == end) chosen_[chosen++] = id;
        }
    }
    return std::span(chosen_).first(chosen);
}

// --- details: links --------------------------------------------------------------------------------

// A member that others reach and this node does not is asked again and again, until it is clear whether a datagram was lost
// or the link carries nothing.
template <class Lazy>
void basic_swim<Lazy>::begin_doubt(row_id id) {
    const auto is_it = [&](const doubt& d) { return d.target == id; };
    if (options_.max_reports == 0 || doubts_.size() >= most_doubts ||
        std::ranges::any_of(doubts_, is_it))
        return;
    doubts_.push_back({.target = id});
}

// Whether a link may carry nothing: what is sent to that member was not answered of late.
template <class Lazy>
bool basic_swim<Lazy>::is_doubted(std::string_view name) const {
    if (rows_[self].state == member_state::left) return false;  // there is no time to find out
    return std::ranges::any_of(doubts_, [&](const doubt& d) {
        return d.unanswered > 0 && rows_[d.target].name() == name;
    });
}

template <class Lazy>
void basic_swim<Lazy>::check_link(output& out, steady_time t) {
    if (doubts_.empty()) return;
    next_doubt_ = (next_doubt_ + 1) % doubts_.size();
    doubt& d = doubts_[next_doubt_];
    if (!is_up(rows_[d.target].state)) {
        const bool was_reported = d.report.has_value();
        doubts_.erase(doubts_.begin() + static_cast<std::ptrdiff_t>(next_doubt_));
        if (was_reported) announce(t);
        return;
    }
    if (d.sequence != 0) ++d.unanswered;
    if (d.unanswered >= (d.was_heard ? 3 : 6)) {
        const std::optional<link_report> report = judge_link(d);
        if (std::exchange(d.report, report) != report) announce(t);
    }
    d.sequence = next_sequence();
    send(rows_[d.target].name(), swim_kind::ping, d.sequence, out);
}

// What this node has to say of a link. That may change: the other end may be heard later, or say that it hears this one.
template <class Lazy>
std::optional<link_report> basic_swim<Lazy>::judge_link(const doubt& d) const {
    if (!d.was_heard) {
        // Who hears this node without being heard says so itself. Of a link that carries nothing one end tells.
        const auto said = report_of(d.target, identity_.name);
        if (said == link_report::one_way || (said.has_value() && !d.report.has_value()))
            return std::nullopt;
    }
    if (!d.report.has_value() && count_reports(rows_[d.target].name()) >= options_.max_reports)
        return std::nullopt;
    return d.was_heard ? link_report::one_way : link_report::both_ways;
}

// What a member says of its link to another one.
template <class Lazy>
std::optional<link_report> basic_swim<Lazy>::report_of(row_id id, std::string_view name) const {
    std::optional<link_report> said;
    reader r(rows_[id].profile());
    member_profile::decode(r).for_each_unreachable([&](std::string_view other, link_report how) {
        if (other == name) said = how;
    });
    return said;
}

template <class Lazy>
std::size_t basic_swim<Lazy>::count_reports(std::string_view about) const {
    return static_cast<std::size_t>(std::ranges::count_if(reporters_, [&](row_id id) {
        return is_up(rows_[id].state) && report_of(id, about).has_value();
    }));
}

template <class Lazy>
void basic_swim<Lazy>::note_reporter(row_id id) {
    reader r(rows_[id].profile());
    const bool reports = !member_profile::decode(r).unreachable.empty();
    const auto at = std::ranges::find(reporters_, id);
    if (reports && at == reporters_.end()) reporters_.push_back(id);
    if (!reports && at != reporters_.end()) reporters_.erase(at);
}

// --- details: those that are not there -------------------------------------------------------------

// The dead are told that they are believed dead: one may be alive behind a partition that has healed. All nodes together tell
// each of them about once in an interval. The smaller part of a partition has more dead than living members, so that each of its
// nodes tells one in each interval.
template <class Lazy>
void basic_swim<Lazy>::care_for_the_dead(steady_time t, output& out) {
    const nanoseconds age = options_.forget_after;
    forget_surplus_removal(t);
    ++next_old_;
    for (int i = 0; i < 4; ++i) {
        const auto down = i % 2 == 0 ? rows_.dead() : rows_.left();
        if (down.empty()) continue;
        const row_id id = down[(2 * next_old_ + static_cast<std::size_t>(i / 2)) % down.size()];
        if (age.count() > 0 && t - rows_[id].since >= age) forget(id);
    }
    const std::uint64_t dead = rows_.dead().size();
    if (dead == 0 || rows_[self].state == member_state::left) {
        announcing_ = 0;
        return;
    }
    announcing_ +=
        std::min<std::uint64_t>(1024, (1024 * dead + rows_.count_up() - 1) / rows_.count_up());
    if (announcing_ < 1024) return;
    announcing_ -= 1024;
    next_dead_ = (next_dead_ + 1) % rows_.dead().size();
    send(rows_[rows_.dead()[next_dead_]].name(), swim_kind::ping, next_sequence(), out);
}

template <class Lazy>
void basic_swim<Lazy>::forget(row_id id) {
    if (probe_.target == id) probe_.target = nobody;
    rumors_.take(id);
    end_removal(id);
    std::erase(reporters_, id);
    const bool was_reported = std::ranges::any_of(
        doubts_, [&](const doubt& d) { return d.target == id && d.report.has_value(); });
    std::erase_if(doubts_, [&](const doubt& d) { return d.target == id; });
    if (was_reported) announce(called_at_);
    std::erase_if(requests_, [&](const request& r) { return r.target == id; });
    rows_.remove(id);
}

// Makes room for a new member: of some that have left, or else that are dead, the one that has been so for longest goes.
template <class Lazy>
bool basic_swim<Lazy>::forget_somebody() {
    auto down = rows_.left().empty() ? rows_.dead() : rows_.left();
    if (down.empty()) return false;
    down = down.first(std::min<std::size_t>(16, down.size()));
    forget(*std::ranges::min_element(down, {}, [&](row_id id) { return rows_[id].since; }));
    return true;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
