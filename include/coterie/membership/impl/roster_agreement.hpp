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
#include <coterie/membership/detail/side_rule.hpp>
#include <coterie/membership/roster.hpp>

namespace coterie::inline v0::membership {

inline bool split_brain_resolver::is_quorum(const detail::name_set& side, steady_time now) {
    if (!has_roster()) return now >= may_found_at_ && side.size() >= founders_;
    // The holder of the lease votes alone. Each other quorum is the whole roster, and so includes the holder. The
    // next holder comes after all nodes that this one could remove have stopped.
    if (holds_lease(now) && side.contains(self_.name)) return true;
    return rule_.survives(roster_, side);
}

inline void split_brain_resolver::propose(membership::roster value, output& out) {
    constexpr std::uint64_t last = std::numeric_limits<std::uint64_t>::max();
    if (next_.highest_count == last || roster_.epoch == last) return;
    if (!has_roster()) value.cluster = random_() | 1;
    value.epoch = roster_.epoch + 1;
    next_.own = proposal{.number = {.count = ++next_.highest_count, .proposer = proposer_},
                         .value = std::move(value)};
    ask_for_votes(out);
}

inline void split_brain_resolver::ask_for_votes(output& out) {
    if (!next_.own.has_value()) return;
    const proposal& own = *next_.own;
    roster_message request{.kind = own.asks, .number = own.number};
    if (own.asks == roster_kind::accept) request.value = own.value;
    for (const std::string& name : candidates()) {
        if (!own.voters.contains(name)) send(name, request, out);
    }
}

inline void split_brain_resolver::vote(const std::string& from, const roster_message& m,
                                       steady_time now, output& out) {
    if (m.number < next_.promised || (!has_roster() && now < may_found_at_)) return;
    if (m.number > next_.promised) {
        next_.promised = m.number;
        next_.highest_count = std::max(next_.highest_count, m.number.count);
        // An attempt takes two round trips. A rival attempt within that time would only abort it.
        next_.busy_until = saturating_add(now, 2 * round_length());
        if (next_.own.has_value() && next_.own->number < m.number) next_.own.reset();
    }
    if (m.kind == roster_kind::prepare) {
        send(from,
             {.kind = roster_kind::promise,
              .number = m.number,
              .accepted = next_.accepted,
              .value = next_.accepted_value},
             out);
    } else {
        next_.accepted = m.number;
        next_.accepted_value = m.value;
        send(from, {.kind = roster_kind::accepted, .number = m.number}, out);
    }
}

inline void split_brain_resolver::count_vote(const std::string& from, const roster_message& m,
                                             steady_time now, output& out) {
    if (!next_.own.has_value()) return;
    proposal& own = *next_.own;
    const bool is_promise = m.kind == roster_kind::promise;
    if (m.number != own.number || is_promise != (own.asks == roster_kind::prepare)) return;
    if (is_promise && m.accepted > own.inherited) {
        // That value may have been chosen already, so it is the only one that this attempt may propose.
        own.inherited = m.accepted;
        own.value = m.value;
    }
    own.voters.insert(from);
    if (!is_quorum(own.voters, now)) return;
    if (is_promise) {
        own.asks = roster_kind::accept;
        own.voters.clear();
        ask_for_votes(out);
    } else {
        const roster_message chosen{.kind = roster_kind::chosen, .value = std::move(own.value)};
        next_.own.reset();
        for (const std::string& name : candidates()) send(name, chosen, out);
    }
}

}  // namespace coterie::inline v0::membership
