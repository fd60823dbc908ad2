// SPDX-License-Identifier: BSL-1.0
#pragma once

// Ports of 127.0.0.1 for servers that a test starts later, or restarts. The numbers and the rules are those of
// tools/ports.py, which gives the reasons.

#include <arpa/inet.h>  // IWYU pragma: keep
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <random>
#include <stdexcept>
#include <string>

namespace coterie::test {

/// Returns the descriptor of a socket of this type that is bound to the port, or -1.
inline int bind_loopback(int type, int port) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(static_cast<std::uint16_t>(port));
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int descriptor = ::socket(AF_INET, type, 0);
    if (descriptor < 0) return -1;
    ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
    if (::bind(descriptor, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0) return descriptor;
    ::close(descriptor);
    return -1;
}

inline bool is_port_free(int type, int port) {
    const int probe = bind_loopback(type, port);
    if (probe < 0) return false;
    ::close(probe);
    return true;
}

/// Returns a port that is free for TCP and UDP, and that no other caller gets until this process ends.
inline std::uint16_t reserve_port() {
    constexpr int lock_offset = 10'000;
    constexpr int attempts = 1'000;
    std::uniform_int_distribution<std::uint16_t> candidates(10'000, 19'999);
    std::random_device random;
    for (int attempt = 0; attempt < attempts; ++attempt) {
        const std::uint16_t port = candidates(random);
        const int lock = bind_loopback(SOCK_DGRAM, port + lock_offset);
        if (lock < 0) continue;
        if (is_port_free(SOCK_STREAM, port) && is_port_free(SOCK_DGRAM, port)) return port;
        ::close(lock);
    }
    throw std::runtime_error("cannot reserve a port of 127.0.0.1");
}

inline std::string reserve_address() { return "127.0.0.1:" + std::to_string(reserve_port()); }

}  // namespace coterie::test
