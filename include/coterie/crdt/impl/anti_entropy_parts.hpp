// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `delta_exchange` sends and receives a large delta in parts. crdt/anti_entropy.hpp includes this header.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>
#include <coterie/crdt/detail/flat_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Returns whether a delta exceeds the default limits of a message, but not those of parts, which admit any stored value.
template <class Peer, class Output>
bool delta_exchange<Peer, Output>::is_readable_only_in_parts(std::span<const std::byte> delta) {
    if (is_flat<state_type>) return false;
    decode_limits limits;
    limits.max_depth -= 4;  // The message and the packet of a host enclose the delta.
    return !decode<state_type>(delta, limits).has_value() &&
           decode<state_type>(delta, coterie::detail::stored_limits()).has_value();
}

/// Begins the transfer of a large or deeply nested delta. Returns: false if the caller is to send the delta in one message.
template <class Peer, class Output>
bool delta_exchange<Peer, Output>::must_go_in_parts(Peer& p, const state_type& delta,
                                                    std::uint64_t since, Output& out) {
    if constexpr (encodable<state_type>) {
        std::vector<std::byte> bytes = encode(delta);
        p.last_size = bytes.size();
        if (bytes.size() <= options_.max_part_bytes && !is_readable_only_in_parts(bytes))
            return false;
        if (p.reads_parts) {
            p.outgoing.emplace(since, std::move(bytes));
            send_part(p, p.outgoing->next(0, options_.max_part_bytes), since, out);
            return true;
        }
        // The peer may be down, or of an earlier release. A probe finds out whether it reads parts. Meanwhile it
        // gets one message if that is below the default limit of a host, 16 parts. A larger delta counts as lost.
        send_part(p, {}, since, out);
        return bytes.size() / 16 >= options_.max_part_bytes;
    } else {
        return false;
    }
}

template <class Peer, class Output>
void delta_exchange<Peer, Output>::send_part(Peer& p, anti_entropy_part part, std::uint64_t since,
                                             Output& out) {
    counts_.parts_sent += part.bytes.empty() ? 0U : 1U;
    out.messages.push_back(
        {.to = p.at,
         .message = {message{session_, p.sent, std::nullopt, since, 0, std::move(part)}},
         .via = channel::stream});
}

template <class Peer, class Output>
expected<void, anti_entropy_errc> delta_exchange<Peer, Output>::on_part(Peer& from,
                                                                        const message& m,
                                                                        steady_time now,
                                                                        Output& out) {
    if constexpr (encodable<state_type>) {
        hear_of(from, m.session, now);
        from.reads_parts = true;
        if (from.incoming.take(m.up_to, *m.part)) {
            // max_state_bytes has limited the input, and a decoder allocates in proportion to its input.
            auto delta =
                decode<state_type>(from.incoming.release(), coterie::detail::stored_limits());
            if (!delta.has_value()) return refuse(error::undecodable_parts);
            if (has_reused_dot(*delta)) return refuse(error::reused_dot);
            on_delta(from, message{m.session, m.up_to, std::move(*delta), m.since}, now, out);
        }
        out.messages.push_back(
            {.to = from.at,
             .message = {message{m.session, m.up_to, std::nullopt, m.since, session_,
                                 from.incoming.acknowledge(m.up_to, *m.part)}}});
        return {};
    } else {
        return refuse(error::undecodable_parts);
    }
}

template <class Peer, class Output>
void delta_exchange<Peer, Output>::on_acknowledged_part(Peer& p, const message& m, steady_time now,
                                                        Output& out) {
    hear_of(p, m.receiver, now);
    p.reads_parts = true;
    p.unanswered = 0;
    if (!p.outgoing.has_value() || m.up_to != p.sent || !p.outgoing->is_current(*m.part)) return;
    if (m.part->offset >= p.outgoing->size()) return p.outgoing.reset();
    p.ask_at = after_interval(now);
    const auto offset = static_cast<std::size_t>(m.part->offset);
    send_part(p, p.outgoing->next(offset, options_.max_part_bytes), p.outgoing->since(), out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
