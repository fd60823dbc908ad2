// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `anti_entropy` sends and receives a large delta in parts. crdt/anti_entropy.hpp includes this header.

#include <concepts>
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
#include <coterie/crdt/basic_anti_entropy.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// Returns whether a delta exceeds the default limits of a message, but not those of parts, which admit any stored value.
template <delta_lattice State, std::regular Address>
bool anti_entropy<State, Address>::is_readable_only_in_parts(std::span<const std::byte> delta) {
    if (detail::is_flat<State>) return false;
    decode_limits limits;
    limits.max_depth -= 4;  // The message and the packet of a host enclose the delta.
    return !decode<State>(delta, limits).has_value() &&
           decode<State>(delta, coterie::detail::stored_limits()).has_value();
}

/// Begins the transfer of a large or deeply nested delta. Returns: false if the caller is to send the delta in one message.
template <delta_lattice State, std::regular Address>
bool anti_entropy<State, Address>::must_go_in_parts(peer& p, const State& delta,
                                                    std::uint64_t since, output& out) {
    if constexpr (encodable<State>) {
        std::vector<std::byte> bytes = encode(delta);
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

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::send_part(peer& p, anti_entropy_part part, std::uint64_t since,
                                             output& out) {
    counts_.parts_sent += part.bytes.empty() ? 0U : 1U;
    out.messages.push_back({.to = p.at,
                            .message = {session_, p.sent, std::nullopt, since, 0, std::move(part)},
                            .via = channel::stream});
}

template <delta_lattice State, std::regular Address>
expected<void, anti_entropy_errc> anti_entropy<State, Address>::on_part(peer& from,
                                                                        const message& m,
                                                                        steady_time now,
                                                                        output& out) {
    if constexpr (encodable<State>) {
        hear_of(from, m.session, now);
        from.reads_parts = true;
        if (from.incoming.take(m.up_to, *m.part)) {
            // max_state_bytes has limited the input, and a decoder allocates in proportion to its input.
            auto delta = decode<State>(from.incoming.release(), coterie::detail::stored_limits());
            if (!delta.has_value()) return refuse(error::undecodable_parts);
            if (has_reused_dot(*delta)) return refuse(error::reused_dot);
            on_delta(from, {m.session, m.up_to, std::move(*delta), m.since}, now, out);
        }
        out.messages.push_back({.to = from.at,
                                .message = {m.session, m.up_to, std::nullopt, m.since, session_,
                                            from.incoming.acknowledge(m.up_to, *m.part)}});
        return {};
    } else {
        return refuse(error::undecodable_parts);
    }
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::on_acknowledged_part(peer& p, const message& m, steady_time now,
                                                        output& out) {
    hear_of(p, m.receiver, now);
    p.reads_parts = true;
    p.unanswered = 0;
    if (!p.outgoing.has_value() || m.up_to != p.sent || !p.outgoing->is_current(*m.part)) return;
    if (m.part->offset >= p.outgoing->size()) return p.outgoing.reset();
    p.ask_at = after_interval(now);
    const auto offset = static_cast<std::size_t>(m.part->offset);
    send_part(p, p.outgoing->next(offset, options_.max_part_bytes), p.outgoing->since(), out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
