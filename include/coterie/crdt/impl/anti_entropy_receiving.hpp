// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `anti_entropy` checks a message and merges its delta. crdt/anti_entropy.hpp includes this header.

#include <concepts>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/basic_anti_entropy.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

template <delta_lattice State, std::regular Address>
expected<void, anti_entropy_errc> anti_entropy<State, Address>::receive_from(peer* sender,
                                                                             const message& m,
                                                                             steady_time now,
                                                                             output& out) {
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
template <delta_lattice State, std::regular Address>
std::optional<anti_entropy_errc> anti_entropy<State, Address>::fault_of(const peer* sender,
                                                                        const message& m) const {
    if (sender == nullptr) return error::unknown_peer;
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

template <delta_lattice State, std::regular Address>
unexpected<anti_entropy_errc> anti_entropy<State, Address>::refuse(error cause) noexcept {
    switch (cause) {
        case error::unknown_peer: ++counts_.refused_unknown_peer; break;
        case error::never_sent: ++counts_.refused_never_sent; break;
        case error::ends_too_early: ++counts_.refused_ends_too_early; break;
        case error::reused_dot: ++counts_.refused_reused_dot; break;
        case error::too_large:
        case error::undecodable_parts: ++counts_.refused_parts; break;
    }
    return unexpected(cause);
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::on_delta(peer& from, const message& m, steady_time now,
                                            output& out) {
    hear_of(from, m.session, now);
    std::uint64_t up_to = from.received;
    if (m.since > up_to) {
        from.keep_early(m, options_.max_deltas);
    } else {
        up_to = m.up_to;
        take_in(from, m.up_to, *m.delta, now, out);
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
        {.to = from.at, .message = {m.session, up_to, std::nullopt, m.since, session_}});
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::take_in(peer& from, std::uint64_t up_to, const State& delta,
                                           steady_time now, output& out) {
    if (!(delta <= state_)) {
        // A merge that throws may have removed elements. A repetition would not find those removes new, so they are
        // buffered for the other peers first.
        State news = delta.delta_since(state_);
        if (forwards_) {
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

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
