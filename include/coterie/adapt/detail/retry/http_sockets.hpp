// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reaches the sockets of cpp-httplib where its stop() does not: while it connects, during a TLS handshake, and after a
// redirect to another host. The library shows each new socket to the function of set_socket_options.

#include <httplib.h>

#include <coterie/core/detail/platform.hpp>

#ifndef _WIN32
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <mutex>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Makes the connect() of a new socket fail at once. The library has no other way to refuse one, and still closes it.
inline void refuse_socket(socket_t socket) noexcept {
    // No system connects a socket that listens. It has one of these two families.
    sockaddr_in v4{};
    v4.sin_family = AF_INET;
    v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    sockaddr_in6 v6{};
    v6.sin6_family = AF_INET6;
    v6.sin6_addr.s6_addr[15] = 1;
    const auto binds = [socket](const auto& loopback) {
        return ::bind(socket, reinterpret_cast<const sockaddr*>(&loopback), sizeof loopback) == 0;
    };
    if ((binds(v4) || binds(v6)) && ::listen(socket, 0) == 0) return;
#ifndef _WIN32
    // The program's own options may have bound the socket. On Linux, this fails each later write.
    ::shutdown(socket, SHUT_RDWR);
#endif
}

#ifndef _WIN32

/// The sockets of one attempt. Thread safety: any number of threads.
class http_sockets {
public:
    /// Keeps a copy, because the library may close the socket, and its number may then mean another file.
    void add(socket_t socket) {
        const std::lock_guard lock(mutex_);
        copies_.emplace_back(::fcntl(socket, F_DUPFD_CLOEXEC, 0));
    }

    void shut_down() {
        const std::lock_guard lock(mutex_);
        for (const descriptor& copy : copies_)
            if (copy.is_open()) ::shutdown(copy.get(), SHUT_RDWR);
    }

private:
    std::mutex mutex_;
    std::vector<descriptor> copies_;
};

#else

// Windows cannot copy a socket in this way.
struct http_sockets {
    void add(socket_t) {}
    void shut_down() {}
};

#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
