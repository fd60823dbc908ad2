// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reaches the sockets of cpp-httplib where its stop() does not: while it connects, during a TLS handshake, and after a
// redirect to another host. The library shows each new socket to the function of set_socket_options. Windows cannot
// copy or replace a socket in this way, so there these functions do nothing.

#include <httplib.h>

#include <coterie/core/detail/platform.hpp>

#ifndef _WIN32
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <mutex>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

#ifndef _WIN32

inline constexpr bool can_refuse_socket = true;

/// Makes the connect() of a new socket fail at once. The library has no other way to refuse one, and still closes it.
inline void refuse_socket(socket_t socket) noexcept {
    // A local socket takes no address of the internet.
    const descriptor local(::socket(AF_UNIX, SOCK_DGRAM, 0));
    if (local.is_open() && uninterrupted([&] { return ::dup2(local.get(), socket); }) >= 0) return;
    // This needs no free descriptor, and on Linux it fails each later write.
    ::shutdown(socket, SHUT_RDWR);
}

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

inline constexpr bool can_refuse_socket = false;

inline void refuse_socket(socket_t) noexcept {}

struct http_sockets {
    void add(socket_t) {}
    void shut_down() {}
};

#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
