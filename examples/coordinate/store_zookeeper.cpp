// SPDX-License-Identifier: BSL-1.0

// ZooKeeper, by adapt/zookeeper.hpp.

#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <coterie/adapt/zookeeper.hpp>

#include "coordinate/store.hpp"

namespace coordinate {

link_or_error connect_zookeeper(const store_address& at) {
    coterie::adapt::zookeeper_options options;
    options.servers = fmt::format("{}{}", fmt::join(at.servers, ","), at.chroot);
    if (at.locks == "curator") options.locks = coterie::adapt::zookeeper_locks::curator;
    if (at.locks == "kazoo") options.locks = coterie::adapt::zookeeper_locks::kazoo;
    options.natural_names = at.has_natural_names;
    if (!at.user.empty()) options.login = at.user + ':' + at.password;
    return std::make_unique<coterie::adapt::zookeeper_link>(std::move(options));
}

}  // namespace coordinate
