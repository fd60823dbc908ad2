// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends single requests to a link to ZooKeeper, without the retries and marks of a client.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include <coterie/adapt/zookeeper.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"

namespace coterie::test {

/// A link, and the responses that have come.
class zookeeper_asker {
public:
    using reply = coordination::reply;
    using request = coordination::request;

    explicit zookeeper_asker(adapt::zookeeper_options options) : link_(std::move(options)) {
        link_.open([this](coordination::store_message&& m) {
            const std::lock_guard lock(mutex_);
            answers_[m.number] = std::move(m.answer);
            wake_.notify_all();
        });
    }
    explicit zookeeper_asker(const zookeeper_servers& servers)
        : zookeeper_asker(adapt::zookeeper_options{.servers = servers.names()}) {}

    std::uint64_t begin(request q) {
        link_.send("", {.number = ++last_, .asked = std::move(q), .answer = {}});
        return last_;
    }
    reply wait(std::uint64_t number) {
        std::unique_lock lock(mutex_);
        REQUIRE(wake_.wait_for(lock, std::chrono::minutes(1),
                               [&] { return answers_.contains(number); }));
        return answers_[number];
    }
    reply ask(request q) { return wait(begin(std::move(q))); }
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
    std::uint64_t lease(std::uint64_t number = 7) {
        const reply a =
            ask({.what = request::grant, .lease = number, .ttl = std::chrono::minutes(1)});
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

private:
    std::mutex mutex_;
    std::condition_variable wake_;
    std::map<std::uint64_t, reply> answers_;
    std::uint64_t last_ = 0;
    adapt::zookeeper_link link_;
};

}  // namespace coterie::test
