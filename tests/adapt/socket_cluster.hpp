// SPDX-License-Identifier: BSL-1.0
#pragma once

// Hosts on real sockets and files, for the suites that every host runs.

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/io_context.hpp>
#else
#include <asio/io_context.hpp>
#endif

#include "support/catch.hpp"
#include "support/host_cluster.hpp"
#include "support/ports.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test {

#ifdef COTERIE_BOOST_ASIO
namespace asio = ::boost::asio;
#endif

/// Nodes on loopback, in one process. Each has a folder for its records.
class socket_cluster final : public host_cluster {
public:
    /// `adjust` may change the options of each node.
    explicit socket_cluster(void (*adjust)(adapt::asio_host_options&) = nullptr)
        : adjust_(adjust) {}

    void start(const std::string& name, callback<void(host&)> program) override {
        node& n = nodes_[name];
        n.program = std::move(program);
        begin(name);
        for (auto& [other, there] : nodes_) {
            REQUIRE(there.host->learn(name, n.address));
            REQUIRE(n.host->learn(other, there.address));
        }
    }
    void restart(const std::string& name) override {
        destroy(name);
        begin(name);
        for (auto& [other, there] : nodes_) REQUIRE(nodes_[name].host->learn(other, there.address));
    }
    void stop(const std::string& name) override { at(name).stop({}); }
    adapt::asio_host& at(const std::string& name) override { return *nodes_[name].host; }
    bool run_until(callback<bool()> condition) override {
        const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
        while (!condition()) {
            if (std::chrono::steady_clock::now() > end) return false;
            if (io_.stopped()) io_.restart();
            io_.run_one_for(std::chrono::milliseconds(1));
        }
        return true;
    }

    void destroy(const std::string& name) { nodes_[name].host.reset(); }
    [[nodiscard]] asio::io_context& io() noexcept { return io_; }

private:
    struct node {
        callback<void(host&)> program;
        std::string address = reserve_address();
        std::unique_ptr<adapt::asio_host> host;
    };

    void begin(const std::string& name) {
        node& n = nodes_[name];
        adapt::asio_host_options options{.name = name,
                                         .cluster = "test",
                                         .listen = n.address,
                                         .directory = folder_.path() / name};
        if (adjust_ != nullptr) adjust_(options);
        auto opened = adapt::asio_host::open(io_, std::move(options));
        REQUIRE(opened.has_value());
        n.host = *std::move(opened);
        n.program(*n.host);
    }

    temporary_folder folder_;
    void (*adjust_)(adapt::asio_host_options&);
    asio::io_context io_;
    std::map<std::string, node> nodes_;
};

}  // namespace coterie::test
