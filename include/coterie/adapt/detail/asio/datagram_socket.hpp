// SPDX-License-Identifier: BSL-1.0
#pragma once

// The socket for all datagrams of a host.

#include <array>
#include <cstddef>
#include <memory>
#include <span>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/address_v6.hpp>
#include <boost/asio/socket_base.hpp>
#else
#include <asio/buffer.hpp>
#include <asio/ip/address_v6.hpp>
#include <asio/socket_base.hpp>
#endif

#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Receives as long as it is open, and sends at once.
///
/// What it owns lives until the last handler has run. Its callbacks are not called after `close`.
class datagram_socket : public std::enable_shared_from_this<datagram_socket> {
public:
    using arrived = callback<void(const udp::endpoint&, std::span<const std::byte>)>;

    /// Takes a socket that is bound to `at`.
    datagram_socket(udp_socket socket, const udp::endpoint& at, arrived on_packet)
        : socket_(std::move(socket)), on_packet_(std::move(on_packet)) {
        asio_error_code ignored;  // the system may allow less
        socket_.set_option(asio::socket_base::receive_buffer_size(1 << 21), ignored);
        socket_.set_option(asio::socket_base::send_buffer_size(1 << 21), ignored);
        is_v6_ = at.address().is_v6();
    }

    /// Begins to receive.
    void receive() {
        socket_.async_receive_from(
            asio::buffer(packet_), from_,
            [self = shared_from_this()](asio_error_code e, std::size_t n) { self->receive(e, n); });
    }

    /// Sends a packet. Returns: false where the system has no room for it at present.
    bool send(const udp::endpoint& to, std::span<const std::byte> packet) {
        asio_error_code error;
        socket_.send_to(asio::buffer(packet.data(), packet.size()), to, 0, error);
        return error != asio::error::would_block && error != asio::error::no_buffer_space;
    }

    /// The same address as this socket names it, which may speak IPv4 and IPv6.
    [[nodiscard]] udp::endpoint own_form(const udp::endpoint& of) const {
        if (!is_v6_ || of.address().is_v6()) return of;
        const auto mapped = asio::ip::make_address_v6(asio::ip::v4_mapped, of.address().to_v4());
        return {mapped, of.port()};
    }
    /// Whether it can send there at all.
    [[nodiscard]] bool can_reach(const udp::endpoint& to) const {
        return is_v6_ || to.address().is_v4();
    }

    void close() {
        asio_error_code ignored;
        socket_.close(ignored);
    }

private:
    void receive(asio_error_code error, std::size_t size) {
        if (!socket_.is_open()) return;
        // An error is about an earlier packet that did not reach its address.
        if (!error) on_packet_(from_, std::span(packet_).first(size));
        if (socket_.is_open()) receive();
    }

    udp_socket socket_;
    arrived on_packet_;
    bool is_v6_ = false;
    udp::endpoint from_;
    std::array<std::byte, 65536> packet_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
