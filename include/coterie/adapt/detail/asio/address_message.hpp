// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages by which hosts ask each other for the addresses of nodes. They have the header of a protocol's message,
// with the empty name, which no protocol can have. So an earlier release drops them and keeps its connection. The layout
// is in docs/formats.md.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/detail/names/address_text.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns whether a text can be the name of a node.
[[nodiscard]] inline bool is_node_name(std::string_view text) noexcept {
    return !text.empty() && text.size() <= max_session_name;
}

/// Returns whether a text is an address that a node can advertise.
[[nodiscard]] inline bool is_node_address(std::string_view text) {
    const std::optional<host_and_port> parts = split_address(text);
    return parts.has_value() && parts->port != 0 && text.size() <= max_greeting;
}

/// A request for the addresses of some nodes, or a response with those that the sender knows.
struct address_message {
    static constexpr std::uint8_t version = 1;
    static constexpr std::size_t most_nodes = 64;

    bool is_response = false;
    std::vector<peer_address> nodes;  ///< In a request, the addresses are empty.

    /// Returns the bytes, as several messages if one would be above `limit`. A node that fits no message is left out.
    /// Requires: at most `most_nodes` nodes.
    [[nodiscard]] std::vector<std::vector<std::byte>> to_packets(std::size_t limit) const {
        std::vector<std::byte> header;
        writer start(header);
        start.string("");
        start.version(version);
        start.version(version);
        start.boolean(is_response);
        std::vector<std::vector<std::byte>> packets;
        if (header.size() > limit) return packets;
        packets.push_back(header);
        for (const peer_address& node : nodes) {
            std::vector<std::byte> entry;
            writer w(entry);
            w.string(node.peer);
            if (is_response) w.string(node.address);
            if (header.size() + entry.size() > limit) continue;
            if (packets.back().size() + entry.size() > limit) packets.push_back(header);
            writer(packets.back()).raw(entry);
        }
        return packets;
    }

    /// Returns the message in a packet from a peer, or nothing if the packet holds anything else.
    [[nodiscard]] static std::optional<address_message> from_packet(
        std::span<const std::byte> packet) {
        // Each message of a protocol passes here, and begins with the size of a name.
        if (packet.empty() || packet.front() != std::byte{0}) return std::nullopt;
        reader r(packet.subspan(1));
        r.fixed<std::uint8_t>();  // The newest version of the sender matters once there are two.
        if (r.fixed<std::uint8_t>() != version) return std::nullopt;
        address_message m{.is_response = r.boolean(), .nodes = {}};
        while (r.ok() && r.remaining() > 0) {
            const std::string_view name = r.string();
            const std::string_view address = m.is_response ? r.string() : std::string_view();
            const bool is_valid =
                is_node_name(name) && (!m.is_response || is_node_address(address));
            if (!is_valid || m.nodes.size() == most_nodes) return std::nullopt;
            m.nodes.push_back({.peer = std::string(name), .address = std::string(address)});
        }
        if (!r.ok()) return std::nullopt;
        return m;
    }

    friend bool operator==(const address_message&, const address_message&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
