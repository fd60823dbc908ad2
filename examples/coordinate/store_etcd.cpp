// SPDX-License-Identifier: BSL-1.0

// etcd, by adapt/etcd.hpp.

#include <memory>
#include <string>
#include <utility>

#include <coterie/adapt/etcd.hpp>

#include "coordinate/connection.hpp"
#include "coordinate/store.hpp"

namespace coordinate {

link_or_error connect_etcd(const store_address& at) {
    coterie::adapt::etcd_options options;
    options.protocol.user = at.user;
    options.protocol.password = at.password;
    options.security = at.tls;
    auto link = std::make_unique<coterie::adapt::etcd_link>(std::move(options));
    link->on_warning([is_wanted = at.is_for_watch](const std::string& warning) {
        if (is_wanted) note(warning);
    });
    return link;
}

}  // namespace coordinate
