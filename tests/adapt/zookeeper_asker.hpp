// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends single requests to a link to ZooKeeper, without the retries and marks of a client.

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/adapt/zookeeper.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/link_asker.hpp"
#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"

namespace coterie::test {

class zookeeper_asker : public link_asker<adapt::zookeeper_link> {
public:
    using reply = coordination::reply;
    using request = coordination::request;

    explicit zookeeper_asker(adapt::zookeeper_options options)
        : link_asker(std::in_place, std::move(options)) {}
    explicit zookeeper_asker(const zookeeper_servers& servers)
        : zookeeper_asker(adapt::zookeeper_options{.servers = servers.names()}) {}

    std::uint64_t send(request q) { return link_asker::send("", std::move(q)); }
    reply ask(request q) { return wait_for(send(std::move(q))); }
    reply commit(coordination::transaction t) {
        return ask({.what = request::commit, .changes = std::move(t)});
    }
    /// Makes one change, which must succeed. Returns: its revision.
    std::uint64_t apply(coordination::change c) {
        const reply a = commit({.then = {std::move(c)}});
        INFO(a.reason);
        REQUIRE(a.error == coordination::store_errc::none);
        return a.revision;
    }
    /// Grants a lease. Nothing renews it, so it is long.
    std::uint64_t lease(std::uint64_t number = 7,
                        std::chrono::nanoseconds ttl = std::chrono::minutes(1)) {
        const reply a = ask({.what = request::grant, .lease = number, .ttl = ttl});
        REQUIRE(a.error == coordination::store_errc::none);
        REQUIRE(a.ttl > a.ttl.zero());
        return a.lease;
    }
    /// The response to `list`, which must succeed.
    reply read(coordination::key_range keys) {
        reply a = ask({.what = request::list, .keys = std::move(keys)});
        INFO(a.reason);
        REQUIRE(a.error == coordination::store_errc::none);
        return a;
    }
    /// The keys of a range, each with its value: "a=1 b=2".
    std::string list(coordination::key_range keys) { return text(read(std::move(keys))); }
    static std::string text(const reply& a) {
        std::string all;
        for (const coordination::key_value& k : a.keys)
            all += (all.empty() ? "" : " ") + k.key + '=' + (k.exists() ? k.value : "?");
        return all;
    }
};

}  // namespace coterie::test
