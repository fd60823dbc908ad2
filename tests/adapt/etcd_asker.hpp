// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends single requests to etcd through a link, without a client that would repeat them.

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/adapt/etcd.hpp>
#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/link_asker.hpp"

namespace coterie::test {

class etcd_asker : public link_asker<adapt::etcd_link> {
public:
    /// The default `patience` is replaced by one that is enough for a busy machine.
    explicit etcd_asker(std::string server, adapt::etcd_options options = {})
        : link_asker(std::in_place, patient(std::move(options))), server_(std::move(server)) {}

    std::uint64_t send(coordination::request q) { return link_asker::send(server_, std::move(q)); }
    coordination::reply ask(coordination::request q) { return wait_for(send(std::move(q))); }
    coordination::reply list(coordination::key_range keys) {
        return ask({.what = coordination::request::list, .keys = std::move(keys)});
    }
    coordination::reply poll(coordination::key_range keys, std::uint64_t after) {
        return ask(
            {.what = coordination::request::poll, .revision = after, .keys = std::move(keys)});
    }
    coordination::reply commit(coordination::transaction t) {
        return ask({.what = coordination::request::commit, .changes = std::move(t)});
    }
    coordination::reply put(const std::string& key, std::string value, std::uint64_t lease = 0) {
        return commit({.then = {coordination::put(key, std::move(value), lease)}});
    }
    coordination::reply grant(std::uint64_t lease) {
        return ask(
            {.what = coordination::request::grant, .lease = lease, .ttl = std::chrono::minutes(5)});
    }
    [[nodiscard]] adapt::etcd_protocol_status status() { return link().status(); }

private:
    static adapt::etcd_options patient(adapt::etcd_options options) {
        if (options.protocol.patience == adapt::etcd_protocol_options().patience)
            options.protocol.patience = std::chrono::seconds(20);
        return options;
    }

    std::string server_;
};

}  // namespace coterie::test
