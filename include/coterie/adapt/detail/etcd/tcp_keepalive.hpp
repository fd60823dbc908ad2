// SPDX-License-Identifier: BSL-1.0
#pragma once

// TCP keepalive keeps a quiet connection in the tables of NAT gateways, and ends it if the peer is gone. It cannot see
// past a proxy, which acknowledges the packets itself.

#include <netinet/in.h>  // IWYU pragma: keep
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Ends the connection after 19 s without a packet from the peer. A system without these options uses its own times.
inline void enable_tcp_keepalive(int socket) noexcept {
    const auto set = [socket](int level, int option, int value) {
        ::setsockopt(socket, level, option, &value, sizeof value);
    };
    set(SOL_SOCKET, SO_KEEPALIVE, 1);  // NOLINT(misc-include-cleaner): sys/socket.h has them
#ifdef TCP_KEEPIDLE
    set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
    set(IPPROTO_TCP, TCP_KEEPINTVL, 3);
    set(IPPROTO_TCP, TCP_KEEPCNT, 3);
#endif
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
