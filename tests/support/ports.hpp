// SPDX-License-Identifier: BSL-1.0
#pragma once

// Ports of 127.0.0.1 for the servers of tests.

#include <arpa/inet.h>  // IWYU pragma: keep
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>

#include "support/catch.hpp"

namespace coterie::test {

/// Returns a socket of this type that is bound to the port. It is closed if that fails.
inline adapt::detail::descriptor bind_loopback(int type, int port = 0) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(static_cast<std::uint16_t>(port));
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    adapt::detail::descriptor bound(::socket(AF_INET, type, 0));
    REQUIRE(bound.is_open());
    ::fcntl(bound.get(), F_SETFD, FD_CLOEXEC);
    if (::bind(bound.get(), reinterpret_cast<sockaddr*>(&at), sizeof at) == 0) return bound;
    return adapt::detail::descriptor(-1);
}

/// The address of a socket from `bind_loopback`, which must have succeeded.
inline std::string loopback_address(const adapt::detail::descriptor& bound) {
    REQUIRE(bound.is_open());
    sockaddr_in at{};
    socklen_t size = sizeof at;
    REQUIRE(::getsockname(bound.get(), reinterpret_cast<sockaddr*>(&at), &size) == 0);
    return "127.0.0.1:" + std::to_string(ntohs(at.sin_port));
}

inline bool is_port_free(int port) {
    return bind_loopback(SOCK_STREAM, port).is_open() && bind_loopback(SOCK_DGRAM, port).is_open();
}

/// Returns a port that is free for TCP and UDP, and that no other caller gets until this process ends. The numbers
/// and the rules are those of tools/ports.py, which gives the reasons.
inline std::uint16_t reserve_port() {
    constexpr int lock_offset = 10'000;
    constexpr int attempts = 1'000;
    static std::vector<adapt::detail::descriptor> locks;
    std::uniform_int_distribution<std::uint16_t> candidates(10'000, 19'999);
    std::random_device random;
    for (int attempt = 0; attempt < attempts; ++attempt) {
        const std::uint16_t port = candidates(random);
        auto lock = bind_loopback(SOCK_DGRAM, port + lock_offset);
        if (!lock.is_open() || !is_port_free(port)) continue;
        locks.push_back(std::move(lock));
        return port;
    }
    throw std::runtime_error("cannot reserve a port of 127.0.0.1");
}

inline std::string reserve_address() { return "127.0.0.1:" + std::to_string(reserve_port()); }

}  // namespace coterie::test
