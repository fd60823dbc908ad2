// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `split_brain_resolver` takes its calls, passes them on to SWIM, and stops.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/basic_split_brain_resolver.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

inline resolver_status split_brain_resolver::status() const noexcept {
    const auto down = static_cast<std::uint64_t>(
        std::ranges::count(roster_.members, true, &roster_member::is_down));
    return {.state = state_,
            .epoch = roster_.epoch,
            .counted = roster_.members.size() - down,
            .down = down,
            .responding = last_round_.present.size() + last_round_.joiners.size(),
            .swim = swim_.status()};
}

inline void split_brain_resolver::start(steady_time now, output& out) {
    swim_.start(now, swim_out_);
    self_.process = (*members().begin()).profile().process;
    random_ = rng(self_.process, self_.name);
    proposer_ = random_();
    begin_round(now, out);
    finish_call(now, out);
}

inline expected<void, swim_errc> split_brain_resolver::receive(const std::string& from,
                                                               const message& m, steady_time now,
                                                               output& out) {
    stop_if_late(now, out);
    if (const auto* const body = std::get_if<swim_message>(&m.body)) {
        const auto result = swim_.receive(from, *body, now, swim_out_);
        finish_call(now, out);
        return result;
    }
    if (const auto* const body = std::get_if<roster_message>(&m.body))
        dispatch(from, *body, now, out);
    finish_call(now, out);
    return {};
}

inline void split_brain_resolver::tick(steady_time now, output& out) {
    stop_if_late(now, out);
    swim_.tick(now, swim_out_);
    if (!is_stopped() && now >= round_ends_) end_round(now, out);
    if (!is_stopped() && now >= repeat_at_) repeat_requests(now, out);
    finish_call(now, out);
}

inline std::optional<steady_time> split_brain_resolver::next_deadline() const {
    if (is_stopped()) return swim_.next_deadline();
    return std::min({swim_.next_deadline().value_or(stop_at_), stop_at_, round_ends_, repeat_at_});
}

inline void split_brain_resolver::met(const std::string& peer, steady_time now, output& out) {
    swim_.met(peer, now, swim_out_);
    finish_call(now, out);
}

inline void split_brain_resolver::join(const std::string& peer, steady_time now, output& out) {
    swim_.join(peer, now, swim_out_);
    finish_call(now, out);
}

inline expected<void, swim_errc> split_brain_resolver::set_metadata(std::string metadata,
                                                                    steady_time now, output& out) {
    const auto result = swim_.set_metadata(std::move(metadata), now, swim_out_);
    finish_call(now, out);
    return result;
}

inline expected<void, swim_errc> split_brain_resolver::broadcast(std::string_view payload,
                                                                 steady_time now, output& out) {
    const auto result = swim_.broadcast(payload, now, swim_out_);
    finish_call(now, out);
    return result;
}

inline std::string split_brain_resolver::why_not_ready(steady_time since, steady_time now,
                                                       output& /*out*/) const {
    if (is_active(now)) return {};
    if (state_ != resolver_state::joining) return "this node must stop";
    if (has_roster()) return "waits for a surviving side" + describe_absent();
    if (now < may_found_at_) return "waits to be admitted";
    swim::output unused;
    const std::string lonely = swim_.why_not_ready(since, now, unused);
    return lonely.empty() ? "waits for " + std::to_string(founders_) + " founders" : lonely;
}

inline std::vector<peer_wait> split_brain_resolver::waits(steady_time now) const {
    std::vector<peer_wait> all;
    if (state_ != resolver_state::joining) return all;
    for (const roster_member& m : roster_.members)
        if (!m.is_down && !this_round_.present.contains(m.name))
            all.push_back({.peer = m.name, .cause = wait_cause::quorum});
    if (has_roster()) return all;
    if (now < may_found_at_) return {{.peer = self_.name, .cause = wait_cause::not_member}};
    all = swim_.waits(now);
    if (all.empty()) all.push_back({.cause = wait_cause::founder});
    return all;
}

inline void split_brain_resolver::grant_lease(const lease_request& request, steady_time now,
                                              output& out) {
    stop_if_late(now, out);
    if (!is_stopped() && rule_.lease().has_value()) {
        granted_ = request;
        if (holds_lease(now)) propose_if_due(now, out);
    }
    finish_call(now, out);
}

// A process that was paused must not act on its inbox: the others may have taken over meanwhile.
inline void split_brain_resolver::stop_if_late(steady_time now, output& out) {
    const bool is_out = !has_roster() || leave_.chosen.has_value();
    if (now >= stop_at_) stop(is_out ? resolver_state::left : resolver_state::cut_off, now, out);
}

inline void split_brain_resolver::stop(resolver_state reason, steady_time now, output& out) {
    if (is_stopped()) return;
    state_ = reason;
    tell_to_stop(out);
    // The others remove only members that SWIM reports as gone, and this process may linger.
    swim_.leave(now, swim_out_);
}

inline void split_brain_resolver::tell_to_stop(output& out, bool has_yielded) {
    if (!std::exchange(has_told_to_stop_, true))
        out.events.push_back(
            {event{.what = resolver_event_kind::must_stop, .has_yielded = has_yielded}});
}

inline void split_brain_resolver::send(const std::string& to, roster_message m, output& out) {
    m.cluster = roster_.cluster;
    m.epoch = roster_.epoch;
    if (to == self_.name) {
        to_self_.push_back(std::move(m));
    } else {
        out.messages.push_back({.to = to, .message = {std::move(m)}});
    }
}

inline void split_brain_resolver::send_roster(const std::string& to,
                                              const membership::roster& value, steady_time now,
                                              output& out) {
    const auto age = (now - std::min(now, founded_at_)) / std::chrono::seconds(1);
    send(to,
         {.kind = roster_kind::chosen, .round = static_cast<std::uint64_t>(age), .value = value},
         out);
}

inline void split_brain_resolver::dispatch(const std::string& from, const roster_message& m,
                                           steady_time now, output& out) {
    if (is_stopped()) return;
    const bool is_same_cluster = m.cluster == roster_.cluster;
    const bool is_same_epoch = is_same_cluster && m.epoch == roster_.epoch;
    switch (m.kind) {
        case roster_kind::roll_call:
            if (const auto* const joiner = m.value.find(from)) take_withdrawal(*joiner, now);
            if (m.epoch < roster_.epoch && (is_same_cluster || m.epoch == 0))
                send_roster(from, roster_, now, out);
            send(from,
                 {.kind = roster_kind::present,
                  .round = m.round,
                  .number = next_.vote.promised,
                  .accepted = next_.vote.accepted,
                  .value = {.members = {self_}},
                  .holds_lease = holds_lease(now)},
                 out);
            break;
        case roster_kind::present: take_presence(from, m, out); break;
        case roster_kind::prepare:
        case roster_kind::accept:
            if (is_same_epoch) vote(from, m, now, out);
            break;
        case roster_kind::promise:
        case roster_kind::accepted:
            if (is_same_epoch) count_vote(from, m, now, out);
            break;
        case roster_kind::chosen:
            learn(m.value, now, out);
            take_age(m, now);
            break;
    }
    if (state_ == resolver_state::leaving) continue_leave(from, m, now, out);
}

// Delivers what this node has sent to itself, and passes on the output of SWIM.
inline void split_brain_resolver::finish_call(steady_time now, output& out) {
    while (!to_self_.empty()) {
        for (const roster_message& m : std::exchange(to_self_, {}))
            dispatch(self_.name, m, now, out);
    }
    if (!swim_out_.events.empty()) {
        if (state_ != resolver_state::leaving && (*members().begin()).is_removed())
            stop(resolver_state::removed, now, out);
        watch_failures(now);
    }
    for (auto& known : swim_out_.addresses) out.addresses.push_back(std::move(known));
    for (auto& m : swim_out_.messages) {
        out.messages.push_back(
            {.to = std::move(m.to), .message = {std::move(m.message)}, .via = m.via});
    }
    for (auto& e : swim_out_.events) out.events.push_back({event{.gossip = std::move(e.event)}});
    swim_out_.clear();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
