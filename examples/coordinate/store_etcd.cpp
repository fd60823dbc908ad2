// SPDX-License-Identifier: BSL-1.0

// etcd, by adapt/etcd.hpp.

#include <memory>
#include <utility>

#include <coterie/adapt/etcd.hpp>

#include "coordinate/store.hpp"

namespace coordinate {

link_or_error connect_etcd(const store_address& at) {
    coterie::adapt::etcd_options options;
    options.protocol.user = at.user;
    options.protocol.password = at.password;
    options.security = at.tls;
    return std::make_unique<coterie::adapt::etcd_link>(std::move(options));
}

}  // namespace coordinate
