// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `delta_exchange` checks a message and merges its delta. crdt/anti_entropy.hpp includes this header.

#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class Peer, class Output>
expected<void, anti_entropy_errc> delta_exchange<Peer, Output>::receive(Peer* sender,
                                                                        const message& m,
                                                                        steady_time now,
                                                                        Output& out) {
    if (const auto fault = fault_of(sender, m)) return refuse(*fault);
    if (m.part.has_value() && !m.part->is_acknowledgement) return on_part(*sender, m, now, out);
    if (m.delta.has_value()) {
        on_delta(*sender, m, now, out);
    } else if (m.session == session_) {  // no answer to an earlier life
        const bool was_in_transfer = sender->outgoing.has_value();
        if (m.part.has_value()) {
            on_acknowledged_part(*sender, m, now, out);
        } else {
            on_answer(*sender, m, now, out);
        }
        // The deltas that waited for a transfer go at once, since the next update could push them out of the buffer.
        if (was_in_transfer && !sender->outgoing.has_value()) {
            wake(now);
            tick(now, out);
        }
    }
    return {};
}

/// Why a message cannot be accepted, if it cannot.
template <class Peer, class Output>
std::optional<anti_entropy_errc> delta_exchange<Peer, Output>::fault_of(const Peer* sender,
                                                                        const message& m) const {
    if (sender == nullptr) return error::unknown_peer;
    if (m.has_other_type) return error::other_type;
    if (m.part.has_value() && !m.part->is_acknowledgement) {
        if (m.up_to < m.since) return error::ends_too_early;
        if (m.part->size > options_.max_state_bytes) return error::too_large;
    } else if (!m.delta.has_value()) {
        const bool is_of_earlier_life = m.session != session_;
        if (!is_of_earlier_life && (m.up_to > sender->sent || m.since > sender->sent))
            return error::never_sent;
    } else if (m.up_to < m.since) {
        return error::ends_too_early;
    } else if (has_reused_dot(*m.delta)) {
        return error::reused_dot;
    }
    return std::nullopt;
}

template <class Peer, class Output>
unexpected<anti_entropy_errc> delta_exchange<Peer, Output>::refuse(error cause) noexcept {
    switch (cause) {
        case error::unknown_peer: ++counts_.refused_unknown_peer; break;
        case error::never_sent: ++counts_.refused_never_sent; break;
        case error::ends_too_early: ++counts_.refused_ends_too_early; break;
        case error::reused_dot: ++counts_.refused_reused_dot; break;
        case error::too_large:
        case error::undecodable_parts: ++counts_.refused_parts; break;
        case error::other_type: ++counts_.refused_other_type; break;
        case error::old_release: ++counts_.refused_old_release; break;
    }
    return unexpected(cause);
}

template <class Peer, class Output>
template <class Message>
void delta_exchange<Peer, Output>::on_delta(Peer& from, Message&& m, steady_time now, Output& out) {
    hear_of(from, m.session, now);
    const std::uint64_t session = m.session;
    const std::uint64_t since = m.since;
    std::uint64_t up_to = from.received;
    if (since > up_to) {
        from.keep_early(m, options_.max_deltas);
    } else {
        up_to = m.up_to;
        take_in(from, up_to, *std::forward<Message>(m).delta, now, out);
        // What had overtaken this one has no gap before it any more.
        auto next = from.early.begin();
        for (; next != from.early.end() && next->since <= from.received; ++next) {
            if (has_reused_dot(next->delta)) {
                (void)refuse(error::reused_dot);
                continue;
            }
            take_in(from, next->up_to, next->delta, now, out);
            up_to = from.received;
        }
        from.early.erase(from.early.begin(), next);
    }
    out.messages.push_back(
        {.to = from.at, .message = {message{session, up_to, std::nullopt, since, session_}}});
}

template <class Peer, class Output>
template <class Delta>
void delta_exchange<Peer, Output>::take_in(Peer& from, std::uint64_t up_to, Delta&& delta,
                                           steady_time now, Output& out) {
    if (!(delta <= state_)) {
        // A delta that came in parts is freed here, before the merge makes a third copy.
        state_type news = static_cast<Delta>(std::forward<Delta>(delta)).delta_since(state_);
        // A merge that throws may have removed elements. A repetition would not find those removes new, so they are
        // buffered for the other peers first.
        if constexpr (!Peer::is_managed) {
            make_room();
            buffer(news, {.except = from.at});
            if (is_anybody_behind()) wake(after_interval(now));
        }
        state_.merge(news);
        out.events.push_back({.event = {std::move(news)}});
    }
    // This comes last, so that the peer repeats a delta whose merge has thrown.
    if (from.received < up_to) from.received = up_to;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
