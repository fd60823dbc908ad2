// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes the nodes of ZooKeeper by their paths, as another program does.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/zookeeper_connection.hpp>

#include "adapt/zookeeper_servers.hpp"
#include "support/catch.hpp"

namespace coterie::test {

/// A session of its own. Each call waits for its response.
class zookeeper_nodes {
public:
    using data = std::optional<std::string>;

    explicit zookeeper_nodes(const zookeeper_servers& servers, const std::string& login = {}) {
        REQUIRE(session_->open(servers.names(), "", login, std::chrono::minutes(1)));
    }
    zookeeper_nodes(const zookeeper_nodes&) = delete;
    zookeeper_nodes& operator=(const zookeeper_nodes&) = delete;
    // The thread of libzookeeper must not be the last owner of the session.
    ~zookeeper_nodes() { session_->close(); }

    /// Creates a node, and the missing folders above it.
    void create(const std::string& path, data value, int mode = ZOO_PERSISTENT) {
        for (std::size_t end = 0; (end = path.find('/', end + 1)) != path.npos;)
            make_folder(path.substr(0, end), ZOO_PERSISTENT);
        apply({change::create, path, 0, std::move(value), mode});
    }
    void make_folder(const std::string& path, int mode) {
        call([&](const auto& then) { session_->make_folder(path, mode, then); });
    }
    void set(const std::string& path, data value) {
        apply({change::set, path, -1, std::move(value)});
    }
    /// Removes a node and all below it in one transaction, as zkCli's `deleteall` does.
    void remove(const std::string& path) {
        std::vector<change> all{{change::remove, path}};
        for (std::size_t i = 0; i < all.size(); ++i)
            for (const std::string& name : children(all[i].path))
                all.push_back({change::remove, all[i].path + '/' + name});
        std::ranges::reverse(all);
        REQUIRE(call([&](const auto& then) { session_->commit(all, then); }).code == ZOK);
    }

    /// Returns the data of a node, "(null)" or "(no node)".
    std::string get(const std::string& path) {
        const answer a = call([&](const auto& then) { session_->get(path, false, then); });
        return a.code == ZOK ? a.data.value_or("(null)") : "(no node)";
    }
    /// Returns the sorted names in a folder.
    std::vector<std::string> children(const std::string& path) {
        answer a = call([&](const auto& then) { session_->children(path, false, then); });
        std::ranges::sort(a.names);
        return std::move(a.names);
    }
    /// Waits until a condition holds.
    template <class F>
    static void until(F holds) {
        const auto patience = std::chrono::steady_clock::now() + std::chrono::minutes(1);
        while (!holds()) {
            REQUIRE(std::chrono::steady_clock::now() < patience);
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
        }
    }
    /// Waits until the server has removed the containers that are empty now. The second pass proves that the first has ended.
    void wait_for_sweep() {
        for (int pass = 0; pass < 2; ++pass) {
            make_folder("/swept", ZOO_CONTAINER);
            create("/swept/child", "");
            remove("/swept/child");
            until([&] { return get("/swept") == "(no node)"; });
        }
    }

private:
    using connection = adapt::detail::zookeeper_connection;
    using answer = connection::answer;
    using change = adapt::detail::zookeeper_change;

    template <class F>
    static answer call(F send) {
        const auto got = std::make_shared<std::promise<answer>>();
        auto response = got->get_future();
        send([got](answer&& a) { got->set_value(std::move(a)); });
        return response.get();
    }
    void apply(change c) {
        INFO(c.path);
        REQUIRE(call([&](const auto& then) { session_->commit({std::move(c)}, then); }).code ==
                ZOK);
    }

    // Only one request is in flight, so the thread of libzookeeper can take the response itself.
    std::shared_ptr<connection> session_ = std::make_shared<connection>(
        [](connection::job&& f) { f(); }, [](adapt::detail::zookeeper_event&&) {});
};

}  // namespace coterie::test
