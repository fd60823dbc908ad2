// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the nodes of `split_brain_resolver` choose the roster of the next epoch: one instance of Paxos for each epoch. A
// quorum is a side that survives in the present roster. So a minority cannot remove the others a few at a time.
//
// Votes need no disk. A restarted node is another process, and has no vote until it is admitted again.

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/membership/basic_split_brain_resolver.hpp>
#include <coterie/membership/detail/resolver_message.hpp>
#include <coterie/membership/detail/side_rule.hpp>
#include <coterie/membership/roster.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

inline bool split_brain_resolver::is_quorum(const detail::name_set& side, steady_time now) {
    if (!has_roster()) return now >= may_found_at_ && side.size() >= founders_;
    // The holder of the lease votes alone. Each other quorum is the whole roster, and so includes the holder. The
    // next holder comes after all nodes that this one could remove have stopped.
    if (holds_lease(now) && side.contains(self_.name)) return true;
    return rule_.survives(roster_, side);
}

inline void split_brain_resolver::propose(membership::roster value, output& out) {
    constexpr std::uint64_t last = std::numeric_limits<std::uint64_t>::max();
    if (next_.highest_round == last || roster_.epoch == last) return;
    if (!has_roster()) value.cluster = random_() | 1;
    value.epoch = roster_.epoch + 1;
    next_.own.emplace(detail::ballot{++next_.highest_round, proposer_}, std::move(value));
    ask_for_votes(out);
}

inline void split_brain_resolver::ask_for_votes(output& out) {
    if (!next_.own.has_value()) return;
    const auto& own = *next_.own;
    roster_message request{.kind = roster_kind::prepare, .number = own.number()};
    if (own.is_phase_2()) {
        request.kind = roster_kind::accept;
        request.value = own.value();
    }
    for (const std::string& name : candidates()) {
        if (!own.voters().contains(name)) send(name, request, out);
    }
}

inline void split_brain_resolver::vote(const std::string& from, const roster_message& m,
                                       steady_time now, output& out) {
    if (!has_roster() && now < may_found_at_) return;
    if (m.number > next_.vote.promised) {
        next_.highest_round = std::max(next_.highest_round, m.number.round);
        // An attempt takes two round trips. A rival attempt within that time would only abort it.
        next_.busy_until = saturating_add(now, 2 * round_length());
        if (next_.own.has_value() && next_.own->number() < m.number) next_.own.reset();
    }
    if (!next_.vote.promise(m.number)) return;
    if (m.kind == roster_kind::prepare) {
        send(from,
             {.kind = roster_kind::promise,
              .number = m.number,
              .accepted = next_.vote.accepted,
              .value = next_.vote.value},
             out);
    } else {
        next_.vote.accept(m.number, m.value);
        send(from, {.kind = roster_kind::accepted, .number = m.number}, out);
        if (next_.own.has_value() || !has_roster() || m.value.find(from) != nullptr) return;
        // The sender leaves, and may end at any moment. It has accepted this value before it has sent it. So this node
        // can collect the other votes of the ballot, also where each quorum includes the sender.
        next_.own.emplace(m.number, m.value).begin_phase_2();
        next_.own->take_acceptance(from, m.number);
        send(self_.name, m, out);
    }
}

inline void split_brain_resolver::count_vote(const std::string& from, const roster_message& m,
                                             steady_time now, output& out) {
    if (!next_.own.has_value()) return;
    auto& own = *next_.own;
    const bool counts = m.kind == roster_kind::promise
                            ? own.take_promise(from, {m.number, m.accepted, m.value})
                            : own.take_acceptance(from, m.number);
    if (!counts || !is_quorum(own.voters(), now)) return;
    if (!own.is_phase_2()) {
        own.begin_phase_2();
        return ask_for_votes(out);
    }
    for (const std::string& name : candidates()) send_roster(name, own.value(), now, out);
    next_.own.reset();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
