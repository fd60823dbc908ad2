// SPDX-License-Identifier: BSL-1.0
#pragma once

// Addresses as strings: "10.0.0.7:7101", "[::1]:7101", "db-3.example.com:7101". Options are checked with these
// functions, so that their header does not need Asio.

#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The two parts of an address.
struct host_and_port {
    std::string host;
    std::uint16_t port;
};

/// Takes "host:port" apart; the host of IPv6 stands in brackets. Returns nothing where it is no such text.
inline std::optional<host_and_port> split_address(std::string_view text) {
    const std::size_t colon = text.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return std::nullopt;
    std::string_view host = text.substr(0, colon);
    if (host.front() == '[' && host.back() == ']') {
        host = host.substr(1, host.size() - 2);
    } else if (host.find(':') != std::string_view::npos) {
        return std::nullopt;
    }
    std::uint16_t port = 0;
    const char* const end = text.data() + text.size();
    const auto [rest, error] = std::from_chars(text.data() + colon + 1, end, port);
    if (host.empty() || error != std::errc{} || rest != end) return std::nullopt;
    return host_and_port{std::string(host), port};
}

/// Returns "host:port", with an IPv6 address in brackets.
inline std::string join_address(const std::string& host, std::uint16_t port) {
    const bool is_v6 = host.find(':') != std::string::npos;
    return (is_v6 ? '[' + host + ']' : host) + ':' + std::to_string(port);
}

/// What kind of address a string is for a socket that listens.
enum class listen_address : std::uint8_t {
    invalid,      ///< not an IP address with a port
    unspecified,  ///< 0.0.0.0 or ::
    specific,
};

/// Classifies "address:port". An IPv6 address may have a zone after '%'.
inline listen_address classify_listen_address(std::string_view text) {
    const std::optional<host_and_port> parts = split_address(text);
    if (!parts.has_value()) return listen_address::invalid;
    const std::string without_zone = parts->host.substr(0, parts->host.find('%'));
    alignas(std::uint32_t) std::array<std::byte, 16> bytes{};
    if (::inet_pton(AF_INET6, without_zone.c_str(), bytes.data()) != 1 &&
        ::inet_pton(AF_INET, parts->host.c_str(), bytes.data()) != 1)
        return listen_address::invalid;
    return bytes == decltype(bytes){} ? listen_address::unspecified : listen_address::specific;
}

/// Returns whether "host:port" needs no lookup.
inline bool is_ip_address(std::string_view text) {
    return classify_listen_address(text) != listen_address::invalid;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
