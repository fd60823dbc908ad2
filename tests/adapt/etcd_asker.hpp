// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends single requests to etcd through a link, without a client that would repeat them.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include <coterie/adapt/etcd.hpp>
#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "support/catch.hpp"

namespace coterie::test {

class etcd_asker {
public:
    /// The default `patience` is replaced by one that is enough for a busy machine.
    explicit etcd_asker(std::string server, adapt::etcd_options options = {})
        : server_(std::move(server)), link_(patient(std::move(options))) {
        link_.open([this](coordination::store_message&& m) {
            const std::lock_guard lock(mutex_);
            replies_[m.number] = std::move(m.answer);
            has_come_.notify_all();
        });
    }

    std::uint64_t send(coordination::request q) {
        link_.send(server_, {.number = ++sent_, .asked = std::move(q)});
        return sent_;
    }
    coordination::reply wait_for(std::uint64_t number) {
        std::unique_lock lock(mutex_);
        const bool has_come = has_come_.wait_for(lock, std::chrono::minutes(1),
                                                 [&] { return replies_.contains(number); });
        REQUIRE(has_come);
        return std::move(replies_[number]);
    }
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
    [[nodiscard]] adapt::etcd_protocol_status status() { return link_.status(); }

private:
    static adapt::etcd_options patient(adapt::etcd_options options) {
        if (options.protocol.patience == adapt::etcd_protocol_options().patience)
            options.protocol.patience = std::chrono::seconds(20);
        return options;
    }

    std::string server_;
    std::uint64_t sent_ = 0;
    std::mutex mutex_;  // of replies_
    std::condition_variable has_come_;
    std::map<std::uint64_t, coordination::reply> replies_;
    adapt::etcd_link link_;  // ends first
};

/// Checks the error of a reply, and that its reason has these words.
inline void check_refusal(const coordination::reply& r, coordination::store_errc error,
                          const std::string& words) {
    INFO("expected \"" << words << "\", got " << describe(r.error) << ": " << r.reason);
    CHECK(r.error == error);
    CHECK(r.reason.contains(words));
}

}  // namespace coterie::test
