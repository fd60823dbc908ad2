// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sockets on one strand, and addresses as texts: "10.0.0.7:7101", "[::1]:7101", "db-3.example.com:7101".
//
// Asio opens and accepts sockets without close-on-exec, so a program that the process starts would keep its ports and
// connections open. Every socket therefore comes from `open_socket`, `listen_at` or `accept_socket`.

#include <fcntl.h>  // IWYU pragma: keep
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string>
#include <string_view>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/basic_datagram_socket.hpp>
#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/socket_base.hpp>
#include <boost/asio/strand.hpp>
#else
#include <asio/basic_datagram_socket.hpp>
#include <asio/basic_socket_acceptor.hpp>
#include <asio/basic_stream_socket.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/ip/udp.hpp>
#include <asio/socket_base.hpp>
#include <asio/strand.hpp>
#endif

#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/names/address_text.hpp>  // IWYU pragma: export
#include <coterie/adapt/detail/posix/broken_pipe.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// What a host's handlers run on, one at a time.
using strand = asio::strand<asio::io_context::executor_type>;
using udp_socket = asio::basic_datagram_socket<asio::ip::udp, strand>;
using tcp_socket = asio::basic_stream_socket<asio::ip::tcp, strand>;
using tcp_acceptor = asio::basic_socket_acceptor<asio::ip::tcp, strand>;
using asio::ip::udp;

/// An IP address and a port, from a text that needs no look-up.
inline std::optional<udp::endpoint> parse_endpoint(std::string_view text) {
    const std::optional<host_and_port> parts = split_address(text);
    if (!parts.has_value()) return std::nullopt;
    asio_error_code error;
    const asio::ip::address address = asio::ip::make_address(parts->host, error);
    if (error) return std::nullopt;
    return udp::endpoint(address, parts->port);
}

/// The text of an address.
inline std::string endpoint_text(const udp::endpoint& at) {
    return join_address(at.address().to_string(), at.port());
}

/// Gives a closed socket the descriptor that a system call has just returned, or returns the error of that call.
template <class Socket>
asio_error_code adopt(Socket& socket, const typename Socket::protocol_type& protocol, int fd) {
    if (fd < 0) return {errno, asio::error::get_system_category()};
#if !COTERIE_DETAIL_LINUX
    ::fcntl(fd, F_SETFD, FD_CLOEXEC);
#endif
    never_signal_broken_pipe(fd);
    asio_error_code error;
    socket.assign(protocol, fd, error);
    if (error) {
        ::close(fd);
        return error;
    }
    // A write that blocks would stop the event loop.
    socket.non_blocking(true, error);
    if (asio_error_code ignored; error) socket.close(ignored);
    return error;
}

/// Opens a closed socket or acceptor with close-on-exec. Its calls do not block.
template <class Socket>
asio_error_code open_socket(Socket& socket, const typename Socket::protocol_type& protocol) {
#if COTERIE_DETAIL_LINUX
    const int type = protocol.type() | SOCK_CLOEXEC;
#else
    const int type = protocol.type();
#endif
    return adopt(socket, protocol, ::socket(protocol.family(), type, protocol.protocol()));
}

/// Opens an acceptor for `accept_socket`, binds it and listens.
template <class Acceptor>
asio_error_code listen_at(Acceptor& acceptor, const asio::ip::tcp::endpoint& at) {
    asio_error_code error = open_socket(acceptor, at.protocol());
    if (!error) acceptor.set_option(asio::socket_base::reuse_address(true), error);
    if (!error) acceptor.bind(at, error);
    if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
    return error;
}

/// Accepts a connection with close-on-exec, once the acceptor is readable. If the peer has given up meanwhile, the
/// socket stays closed and there is no error.
template <class Acceptor, class Socket>
asio_error_code accept_socket(Acceptor& acceptor, Socket& socket) {
    asio::ip::tcp::endpoint peer;
    auto size = static_cast<socklen_t>(peer.capacity());
#if COTERIE_DETAIL_LINUX
    const int fd = ::accept4(acceptor.native_handle(), peer.data(), &size, SOCK_CLOEXEC);
#else
    const int fd = ::accept(acceptor.native_handle(), peer.data(), &size);
#endif
    if (fd < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED || errno == EPROTO))
        return {};
    return adopt(socket, peer.protocol(), fd);
}

/// Both sockets of a host, on one port.
struct bound_sockets {
    tcp_acceptor acceptor;
    udp_socket datagrams;
    udp::endpoint at;
};

/// Binds both, or only the acceptor. Port 0 stands for one that is free for both.
[[nodiscard]] inline expected<bound_sockets, asio_error_code> bind(const strand& on,
                                                                   const udp::endpoint& at,
                                                                   bool is_tcp_only) {
    constexpr int tries = 16;
    asio_error_code error;
    for (int i = 0; i < tries; ++i) {
        bound_sockets bound{tcp_acceptor(on), udp_socket(on), at};
        error = listen_at(bound.acceptor, {at.address(), at.port()});
        if (!error) bound.at.port(bound.acceptor.local_endpoint(error).port());
        if (error) break;
        if (is_tcp_only) return bound;
        error = open_socket(bound.datagrams, at.protocol());
        if (!error) bound.datagrams.bind(bound.at, error);
        if (!error) return bound;
        if (at.port() != 0) break;
    }
    return unexpected(error);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
