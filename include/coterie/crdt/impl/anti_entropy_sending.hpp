// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `delta_exchange` sends deltas, probes its peers and retransmits. crdt/anti_entropy.hpp includes this header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class Peer, class Output>
void delta_exchange<Peer, Output>::tick(steady_time now, Output& out) {
    if (!due_.has_value() || now < *due_) return;
    // If a copy of an element throws, the next tick is due at once.
    std::optional<steady_time> was_due = std::exchange(due_, std::nullopt);
    const coterie::detail::scope_exit restore([&] {
        if (was_due.has_value()) due_ = was_due;
    });
    for (Peer& p : peers_) {
        if (p.offer != 0) continue;
        const bool is_state_due = !p.is_state_sent() && !p.is_answer_due();
        const bool is_unheard = greets_ && !p.session.has_value();
        if (!p.outgoing.has_value() && !is_unheard) {
            if (p.must_repeat(now) || is_state_due) {
                repeat(p, now, out);
            } else if (p.is_state_sent()) {
                send_news(p, now, out);
            }
        }
        if (!(p.is_answer_due() || is_unheard) || p.offer != 0) continue;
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

template <class Peer, class Output>
void delta_exchange<Peer, Output>::send_news(Peer& p, steady_time now, Output& out) {
    std::optional<state_type> news = deltas_.join_from(p.offered, p.at);
    if (news.has_value()) {
        ++counts_.deltas_sent;
        return send(p, *std::move(news), p.sent, now, out);
    }
    p.offered = next_;
    if (!p.is_answer_due()) p.acknowledged = next_;
}

/// Sends all that a peer is not known to have, under a number that nothing else has.
template <class Peer, class Output>
void delta_exchange<Peer, Output>::repeat(Peer& p, steady_time now, Output& out) {
    if (!p.lacks_state()) {
        // The join may throw. It comes first, or the peer's reports of the gap would be taken for outdated ones.
        state_type missing = deltas_.join_from(p.acknowledged, p.at).value_or(state_type());
        begin_repetition(p, now);
        ++counts_.deltas_sent;
        send(p, std::move(missing), p.confirmed, now, out);
        back_off(p, p.last_size / 1024);
    } else if constexpr (!Peer::is_managed) {
        send_state(p, state_, now, out);
    } else if (p.offer == 0) {
        p.offer = p.state_from = next_ + 1;
    }
}

template <class Peer, class Output>
template <class Delta>
void delta_exchange<Peer, Output>::send_state(Peer& p, Delta&& state, steady_time now,
                                              Output& out) {
    p.offer = 0;
    begin_repetition(p, now);
    // The first state may still arrive, and then it lacks the deltas since that one.
    if (!p.is_state_sent()) p.acknowledged = next_;
    ++counts_.states_sent;
    send(p, std::forward<Delta>(state), 0, now, out);
    // What a managed peer lacks may be little, but finding it takes a pass over both states.
    back_off(p, Peer::is_managed ? longest_backoff : p.last_size / 1024);
}

template <class Peer, class Output>
void delta_exchange<Peer, Output>::begin_repetition(Peer& p, steady_time now) {
    p.repeated = ++next_;
    p.repeat_at = p.ask_at = after_interval(now);
    p.lost = 0;
    wake(p.ask_at);
}

/// Doubles the pause after each repetition that has had no effect, since the peer may be unable to decode it. The limit
/// is an interval for each KiB, so small deltas still get through a lossy network quickly.
template <class Peer, class Output>
void delta_exchange<Peer, Output>::back_off(Peer& p, std::size_t most_intervals) const {
    for (std::size_t i = 1; i < std::min(p.backoff, most_intervals); ++i)
        p.repeat_at = after_interval(p.repeat_at);
    p.backoff = std::min(2 * p.backoff, longest_backoff);
}

/// Sends a delta that goes up to the present.
template <class Peer, class Output>
template <class Delta>
void delta_exchange<Peer, Output>::send(Peer& p, Delta&& delta, std::uint64_t since,
                                        steady_time now, Output& out) {
    if (!p.is_answer_due()) p.ask_at = after_interval(now);
    p.offered = p.sent = next_;
    if (must_go_in_parts(p, delta, since, out)) return;
    out.messages.push_back(
        {.to = p.at,
         .message = {message{session_, next_, std::forward<Delta>(delta), since}},
         .via = p.via()});
}

template <class Peer, class Output>
void delta_exchange<Peer, Output>::ask(Peer& p, Output& out) {
    ++p.unanswered;
    // A network may lose the same message of each round, say every third one. So rounds differ in length.
    for (int copies = bernoulli(random_, 0.25) ? 2 : 1; copies > 0; --copies) {
        ++counts_.questions_sent;
        if (p.outgoing.has_value()) {
            send_part(p, p.outgoing->probe(), p.outgoing->since(), out);
        } else {
            out.messages.push_back({.to = p.at,
                                    .message = {message{session_, p.sent, state_type(), p.sent}},
                                    .via = p.via()});
        }
    }
}

template <class Peer, class Output>
void delta_exchange<Peer, Output>::on_answer(Peer& p, const message& m, steady_time now,
                                             Output& out) {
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
        p.end_backoff(p.ask_at);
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

template <class Peer, class Output>
anti_entropy_status delta_exchange<Peer, Output>::status() const noexcept {
    anti_entropy_status now = counts_;
    now.peers = peers_.size();
    now.buffered = deltas_.size();
    for (const Peer& p : peers_) {
        now.peers_behind += p.is_behind(next_) ? 1U : 0U;
        now.peers_refusing += p.is_refusing() ? 1U : 0U;
        now.early += p.early.size();
    }
    return now;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
