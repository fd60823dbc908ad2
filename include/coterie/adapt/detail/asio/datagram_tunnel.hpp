// SPDX-License-Identifier: BSL-1.0
#pragma once

// A TCP connection that carries the datagrams between two hosts, one in each frame. An empty frame is a keepalive.
//
// It is not the connection of their stream: there a heartbeat would wait behind megabytes of a snapshot, in buffers of the
// system and of proxies that no priority reaches.

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// One end of a tunnel. It closes with this object.
class datagram_tunnel {
public:
    /// Returns whether the first frame of a connection makes it a tunnel. That of a stream is a hello.
    static bool is_opening(std::span<const std::byte> frame) {
        return std::ranges::equal(frame, opening);
    }

    /// Dials an endpoint of an address.
    datagram_tunnel(const strand& on, const asio_host_options& options, const std::string& address,
                    const udp::endpoint& at, frame_socket::handlers tell)
        : socket_(std::make_shared<frame_socket>(
              on, begin_tls(options.tls, tls_role::node_client, address), max_packet,
              std::move(tell))) {
        socket_->add_bytes(opening);
        socket_->connect(at);
    }
    /// Takes over a connection while it delivers its opening frame.
    datagram_tunnel(std::shared_ptr<frame_socket> accepted, frame_socket::handlers tell)
        : socket_(std::move(accepted)) {
        socket_->set_max_frame(max_packet);
        socket_->hand_over(std::move(tell));
    }
    datagram_tunnel(const datagram_tunnel&) = delete;
    datagram_tunnel& operator=(const datagram_tunnel&) = delete;
    ~datagram_tunnel() { socket_->close(); }

    [[nodiscard]] frame_socket& socket() const noexcept { return *socket_; }

    /// Sends a packet soon. Returns: false if it is dropped, because more than `max_waiting` bytes wait already.
    bool send(std::span<const std::byte> packet, std::size_t max_waiting) {
        if (socket_->waiting() > max_waiting) return false;
        socket_->add_bytes(packet);
        socket_->flush_soon();
        return true;
    }

    /// Sends a keepalive if one is due. Returns: false if the connection has failed.
    bool keep_alive(const asio_host_options& options, const regular_check& by, steady_time now) {
        const connection_health health = liveness_.examine(*socket_, options, by, now);
        if (health == connection_health::needs_keepalive) send({}, 0);
        return health != connection_health::dead;
    }

private:
    // No packet_type has this number.
    static constexpr std::array opening{std::byte{0x80}};
    static constexpr std::size_t max_packet = 65536;

    std::shared_ptr<frame_socket> socket_;
    liveness liveness_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
