// SPDX-License-Identifier: BSL-1.0
#include "coordinate/endpoints.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/arguments.hpp"

namespace coordinate {

namespace {

std::string_view trimmed(std::string_view text) {
    constexpr std::string_view spaces = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(spaces), text.size()));
    return text.substr(0, text.find_last_not_of(spaces) + 1);
}

/// Returns whether a text is HOST:PORT. The host of IPv6 stands in brackets.
bool is_address(std::string_view text) {
    const std::size_t colon = text.rfind(':');
    if (colon == text.npos || colon == 0) return false;
    const std::string_view host = text.substr(0, colon);
    const bool is_v6 = host.front() == '[' && host.back() == ']' && host.size() > 2;
    if (!is_v6 && host.find_first_of(":/[] \t") != host.npos) return false;
    const std::string digits(text.substr(colon + 1));
    const char* const end = digits.data() + digits.size();
    std::uint16_t port = 0;
    const auto [rest, error] = std::from_chars(digits.data(), end, port);
    return error == std::errc() && rest == end && port != 0;
}

std::expected<std::string, std::string> parse_server(std::string_view kind, std::string_view text) {
    std::string scheme;
    std::string address(text);
    if (kind == "etcd") {
        for (const char* known : {"http://", "https://"})
            if (text.starts_with(known)) scheme = known;
        address.erase(0, scheme.size());
        if (address.ends_with('/')) address.pop_back();
    }
    if (kind == "zookeeper" && (!address.contains(':') || address.ends_with(']')))
        address += ":2181";
    if (!is_address(address))
        return std::unexpected(std::string(text) + ": expected HOST:PORT, as 127.0.0.1:" +
                               (kind == "etcd"   ? "2379"
                                : kind == "raft" ? "7201"
                                                 : "2181"));
    if (std::string octal = examples::no_octal_address()(address); !octal.empty())
        return std::unexpected(std::move(octal));
    return scheme + address;
}

/// A chroot after each server would be read as one odd name, whose locks exclude nobody else.
bool is_chroot(const std::string& path) {
    return !path.contains(',') &&
           std::ranges::none_of(std::array{"//", "/./", "/../"},
                                [&](const char* part) { return (path + '/').contains(part); });
}

}  // namespace

std::expected<endpoints, std::string> parse_endpoints(std::string_view kind,
                                                      std::string_view list) {
    endpoints found;
    list = trimmed(list);
    const std::string all(list);
    const std::size_t slash =
        kind == "zookeeper" && !list.contains("://") ? list.find('/') : list.npos;
    list = list.substr(0, slash);
    if (const std::string bad = examples::no_login_in_address()(std::string(list)); !bad.empty())
        return std::unexpected("...@: " + bad + "; give --user");
    if (slash != list.npos) found.chroot = all.substr(slash);
    if (found.chroot.ends_with('/')) found.chroot.pop_back();
    if (!is_chroot(found.chroot))
        return std::unexpected(all +
                               ": expected one chroot after the last server, as a:2181,b:2181/app");
    while (!list.empty()) {
        const std::string_view text = list.substr(0, list.find(','));
        list.remove_prefix(std::min(text.size() + 1, list.size()));
        if (trimmed(text).empty()) continue;
        auto server = parse_server(kind, trimmed(text));
        if (!server.has_value()) return std::unexpected(std::move(server.error()));
        found.servers.push_back(*std::move(server));
    }
    if (found.servers.empty()) return std::unexpected(all + ": expected HOST:PORT");
    return found;
}

}  // namespace coordinate
