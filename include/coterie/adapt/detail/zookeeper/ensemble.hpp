// SPDX-License-Identifier: BSL-1.0
#pragma once

// The connection string of ZooKeeper: "a:2181,b:2181/app". libzookeeper only sets errno for a malformed one, and takes
// everything after the first slash for the chroot.

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/detail/names/address_text.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The parts of a connection string.
struct zookeeper_ensemble {
    std::string hosts;               ///< "host:port,host:port", for messages
    std::vector<std::string> names;  ///< each "host:port", as the resolver takes them
    std::string chroot;              ///< empty, or a path
};

/// Returns whether a text that begins with a slash is a path that ZooKeeper allows.
[[nodiscard]] inline bool is_zookeeper_path(const std::string& path) {
    const std::string closed = path + '/';
    return closed.find("//") == std::string::npos && closed.find("/./") == std::string::npos &&
           closed.find("/../") == std::string::npos &&
           std::ranges::none_of(path, [](unsigned char c) { return c < ' ' || c == 0x7F; });
}

/// Parses a connection string. The chroot follows the last host, or each host. Errors: what is wrong with it.
[[nodiscard]] inline expected<zookeeper_ensemble, std::string> parse_zookeeper_ensemble(
    std::string_view text) {
    const auto malformed = [](std::string_view what, std::string_view part, std::string_view rule) {
        return unexpected(
            std::string(what).append(" \"").append(part).append("\": expected ").append(rule));
    };
    zookeeper_ensemble found;
    for (std::string_view rest = text; !rest.empty();) {
        std::string_view entry = rest.substr(0, rest.find(','));
        // A comma that no port follows belongs to the chroot.
        if (entry.find('/') != std::string_view::npos &&
            rest.substr(entry.size()).find(':') == std::string_view::npos)
            entry = rest;
        rest.remove_prefix(std::min(rest.size(), entry.size() + 1));
        entry.remove_prefix(std::min(entry.size(), entry.find_first_not_of(" \t\n")));
        if (entry.empty()) continue;
        const std::string_view address = entry.substr(0, entry.find('/'));
        const std::size_t colon = address.rfind(':');
        // libzookeeper takes an IPv6 address without brackets, and only so.
        auto parts = split_address(address);
        if (!parts && colon != address.npos && colon != 0)
            parts = split_address(std::string("[").append(address).insert(colon + 1, "]"));
        if (!parts || parts->port == 0) return malformed("the server", entry, "host:port");
        found.hosts.append(found.names.empty() ? "" : ",").append(parts->host);
        found.hosts.append(":").append(std::to_string(parts->port));
        found.names.push_back(join_address(parts->host, parts->port));
        const std::string_view chroot = entry.substr(address.size());
        if (!found.chroot.empty() && chroot != found.chroot)
            return malformed("the servers", text, "one chroot, after the last server or each");
        found.chroot = chroot;
    }
    if (found.names.empty()) return malformed("the servers", text, "host:port,host:port");
    if (found.chroot == "/") found.chroot.clear();
    if (!is_zookeeper_path(found.chroot))
        return malformed("the chroot", found.chroot, "a path such as /apps/mail");
    return found;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
