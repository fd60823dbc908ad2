// SPDX-License-Identifier: BSL-1.0
#pragma once

// The IP addresses of an ensemble. libzookeeper would resolve all names in turn before each connection, on the thread
// that also sends the pings, and would forget the addresses of a name whose lookup fails. So it never gets a name.
//
// Source: update_addrs in zookeeper.c of ZooKeeper 3.8.1.

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include <coterie/adapt/detail/names/name_resolver.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The addresses that are known at one time.
struct zookeeper_addresses {
    std::string hosts;        ///< "ip:port,ip:port", as libzookeeper takes them
    std::size_t size = 0;     ///< the number of addresses
    bool is_complete = true;  ///< whether each name has an address
};

/// Returns the last good addresses of the names, and refreshes them in the background. Never waits.
inline zookeeper_addresses known_addresses(const std::vector<std::string>& names,
                                           name_resolver& resolver) {
    zookeeper_addresses found;
    std::set<std::string> distinct;
    for (const std::string& name : names) {
        const name_resolver::addresses known = resolver.known(name);
        if (known.empty()) found.is_complete = false;
        for (const std::string& address : known)
            if (distinct.insert(address).second)
                found.hosts.append(found.size++ == 0 ? "" : ",").append(address);
    }
    // libzookeeper takes an IPv6 address only without brackets.
    std::erase_if(found.hosts, [](char c) { return c == '[' || c == ']'; });
    return found;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
