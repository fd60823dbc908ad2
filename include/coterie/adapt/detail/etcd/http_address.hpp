// SPDX-License-Identifier: BSL-1.0
#pragma once

// The address of an HTTP server: "host:port", "http://host:port" or "https://host:port".

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

#include <coterie/adapt/detail/names/address_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Where a server is: https://[::1]:2379.
struct http_address {
    bool is_secure = false;
    std::string host{};
    int port = 0;

    /// Returns an address without a host if the text is invalid.
    static http_address parse(std::string_view text) {
        http_address a;
        if (text.starts_with("https://")) {
            a.is_secure = true;
            text.remove_prefix(8);
        } else if (text.starts_with("http://")) {
            text.remove_prefix(7);
        }
        while (text.ends_with('/')) text.remove_suffix(1);
        a.port = a.is_secure ? 443 : 80;
        std::string_view host = text;
        const std::size_t colon = text.rfind(':');
        if (colon != text.npos && !text.ends_with(']')) {
            host = text.substr(0, colon);
            const std::string_view port = text.substr(colon + 1);
            std::uint16_t number = 0;
            const auto [end, error] =
                std::from_chars(port.data(), port.data() + port.size(), number);
            if (error != std::errc{} || end != port.data() + port.size() || number == 0) return {};
            a.port = number;
        }
        if (host.find('/') != std::string_view::npos) return {};
        if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
        a.host = host;
        return a;
    }

    /// Returns "host:port" for the resolver, or an empty string if there is no host.
    [[nodiscard]] std::string name() const {
        return host.empty() ? "" : join_address(host, static_cast<std::uint16_t>(port));
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
