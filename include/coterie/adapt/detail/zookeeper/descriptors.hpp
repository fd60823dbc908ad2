// SPDX-License-Identifier: BSL-1.0
#pragma once

// The socket of a handle of libzookeeper. The library opens it without close-on-exec, waits for a hung server
// longer than a lease lasts, and has no function that changes either.

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>
#include <zookeeper/zookeeper_version.h>

#include <atomic>
#include <string_view>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns the socket of a handle, or -1. The library's thread may replace it at any time.
[[nodiscard]] inline int socket_of(zhandle_t* handle) noexcept {
    // The handle is opaque. Its first member is the socket in 3.5, and points to the socket from 3.6 to 3.9.
#ifdef ZOO_VERSION
    constexpr std::string_view version = ZOO_VERSION;
    if (!version.starts_with("3.") || version[3] != '.') return -1;  // Its layout is not known.
    int& socket = (*reinterpret_cast<zsock_t**>(handle))->sock;
#else
    int& socket = *reinterpret_cast<int*>(handle);
#endif
    return std::atomic_ref(socket).load();
}

/// Breaks the connection of a handle, so that the library tries another server with the same session.
/// Returns: whether a server had accepted the connection.
inline bool break_connection(zhandle_t* handle) noexcept {
    // If the library closes the socket meanwhile, its number may go to another one. The copy stays what it is.
    const int socket = socket_of(handle);
    const int copy = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) return false;
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    const bool is_accepted = ::getpeername(copy, reinterpret_cast<sockaddr*>(&peer), &size) == 0;
    if (socket_of(handle) == socket) ::shutdown(copy, SHUT_RDWR);
    ::close(copy);
    return is_accepted;
}

/// Keeps programs that this process starts from inheriting the present socket of a handle.
inline void close_socket_on_exec(zhandle_t* handle) noexcept {
    ::fcntl(socket_of(handle), F_SETFD, FD_CLOEXEC);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
