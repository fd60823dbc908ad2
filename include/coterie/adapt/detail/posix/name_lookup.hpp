// SPDX-License-Identifier: BSL-1.0
#pragma once

// Asks the system for the addresses of a host name. Use it through detail/names/name_resolver.hpp.

#include <netdb.h>
#include <sys/socket.h>  // IWYU pragma: keep

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/names/address_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns whether an error of getaddrinfo says that the name has no address, and not that the lookup has failed.
inline bool is_negative_response(int error) {
#ifdef EAI_NODATA
    if (error == EAI_NODATA) return true;
#endif
    return error == EAI_NONAME;
}

/// Returns the "ip:port" addresses of "host:port", of which there may be none, or nullopt if the lookup has failed.
///
/// It blocks for as long as the system's resolver takes.
inline std::optional<std::vector<std::string>> look_up_name(const std::string& name) {
    const auto parts = split_address(name);
    if (!parts.has_value()) return std::nullopt;
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* first = nullptr;
    const int failure = ::getaddrinfo(parts->host.c_str(), nullptr, &hints, &first);
    std::vector<std::string> addresses;
    if (is_negative_response(failure)) return addresses;
    if (failure != 0) return std::nullopt;
    for (const addrinfo* at = first; at != nullptr; at = at->ai_next) {
        std::array<char, 128> ip{};
        const int error = ::getnameinfo(at->ai_addr, at->ai_addrlen, ip.data(), ip.size(), nullptr,
                                        0, NI_NUMERICHOST);
        std::string address = join_address(ip.data(), parts->port);
        if (error == 0 && std::ranges::find(addresses, address) == addresses.end())
            addresses.push_back(std::move(address));
    }
    ::freeaddrinfo(first);
    return addresses;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
