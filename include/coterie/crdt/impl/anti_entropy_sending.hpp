// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `anti_entropy` sends deltas, probes its peers and retransmits. crdt/anti_entropy.hpp includes this header.

#include <concepts>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/basic_anti_entropy.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::tick(steady_time now, output& out) {
    if (!due_.has_value() || now < *due_) return;
    // If a copy of an element throws, the next tick is due at once.
    std::optional<steady_time> was_due = std::exchange(due_, std::nullopt);
    const coterie::detail::scope_exit restore([&] {
        if (was_due.has_value()) due_ = was_due;
    });
    for (peer& p : peers_) {
        const bool is_state_due = !p.is_state_sent() && !p.is_answer_due();
        if (!p.outgoing.has_value()) {
            if (p.must_repeat(now) || is_state_due) {
                repeat(p, now, out);
            } else if (p.is_state_sent()) {
                send_news(p, now, out);
            }
        }
        if (!p.is_answer_due()) continue;
        const bool is_repeated_next = p.has_lost() && !p.outgoing.has_value();
        if (now >= p.ask_at && !is_repeated_next) {
            p.ask_at = after_interval(now);
            ask(p, out);
        }
        wake(is_repeated_next ? p.repeat_at : p.ask_at);
    }
    was_due.reset();
    forget_acknowledged();
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::send_news(peer& p, steady_time now, output& out) {
    std::optional<State> news = deltas_.join_from(p.offered, p.at);
    if (news.has_value()) {
        ++counts_.deltas_sent;
        return send(p, *std::move(news), p.sent, now, out);
    }
    p.offered = next_;
    if (!p.is_answer_due()) p.acknowledged = next_;
}

/// Sends all that a peer is not known to have, under a number that nothing else has.
template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::repeat(peer& p, steady_time now, output& out) {
    // The join may throw. It comes first, or the peer's reports of the gap would be taken for outdated ones.
    std::optional<State> missing;
    if (!p.lacks_state())
        missing.emplace(deltas_.join_from(p.acknowledged, p.at).value_or(State()));
    p.repeated = ++next_;
    p.repeat_at = p.ask_at = after_interval(now);
    p.lost = 0;
    wake(p.ask_at);
    if (missing.has_value()) {
        ++counts_.deltas_sent;
        return send(p, *std::move(missing), p.confirmed, now, out);
    }
    // The first state may still arrive, and then it lacks the deltas since that one.
    if (!p.is_state_sent()) p.acknowledged = next_;
    ++counts_.states_sent;
    send(p, state_, 0, now, out);
}

/// Sends a delta that goes up to the present.
template <delta_lattice State, std::regular Address>
template <class Delta>
void anti_entropy<State, Address>::send(peer& p, Delta&& delta, std::uint64_t since,
                                        steady_time now, output& out) {
    if (!p.is_answer_due()) p.ask_at = after_interval(now);
    p.offered = p.sent = next_;
    if (must_go_in_parts(p, delta, since, out)) return;
    out.messages.push_back({.to = p.at,
                            .message = {session_, next_, std::forward<Delta>(delta), since},
                            .via = p.via()});
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::ask(peer& p, output& out) {
    ++p.unanswered;
    // A network may lose the same message of each round, say every third one. So rounds differ in length.
    for (int copies = bernoulli(random_, 0.25) ? 2 : 1; copies > 0; --copies) {
        ++counts_.questions_sent;
        if (p.outgoing.has_value()) {
            send_part(p, p.outgoing->probe(), p.outgoing->since(), out);
        } else {
            out.messages.push_back(
                {.to = p.at, .message = {session_, p.sent, State(), p.sent}, .via = p.via()});
        }
    }
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::on_answer(peer& p, const message& m, steady_time now,
                                             output& out) {
    hear_of(p, m.receiver, now);
    p.unanswered = 0;
    if (p.outgoing.has_value()) {
        // Until the last part has arrived, an answer is about earlier messages.
        if (m.up_to < p.sent) return;
        p.outgoing.reset();
    }
    if (p.confirmed < m.up_to) {
        p.confirmed = m.up_to;
        p.ask_at = after_interval(now);
    }
    const std::uint64_t has_before = p.is_answer_due() ? p.confirmed : p.offered;
    if (p.acknowledged < has_before) p.acknowledged = has_before;
    // An answer to what was sent before the last repetition says nothing of that. What is missing may only have been
    // overtaken, unless this answers a question.
    const bool is_of_question = m.since == p.sent;
    if (m.up_to < m.since && m.since >= p.repeated) {
        const steady_time later = after_interval(now);
        if (!p.has_lost() && !is_of_question && p.repeat_at < later) p.repeat_at = later;
        if (p.lost < m.since) p.lost = m.since;
    }
    if (m.up_to == 0 && p.has_lost() && !p.lacks_state()) p.lose_state();
    if (is_of_question && p.must_repeat(now)) {
        repeat(p, now, out);
    } else if (p.has_lost()) {
        wake(p.repeat_at);
    } else if (!p.is_state_sent()) {
        wake(now);
    }
    forget_acknowledged();
    if (!is_anybody_behind()) due_.reset();
}

template <delta_lattice State, std::regular Address>
anti_entropy_status anti_entropy<State, Address>::status() const noexcept {
    anti_entropy_status now = counts_;
    now.peers = peers_.size();
    now.buffered = deltas_.size();
    for (const peer& p : peers_) {
        now.peers_behind += p.is_behind(next_) ? 1U : 0U;
        now.early += p.early.size();
    }
    return now;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
