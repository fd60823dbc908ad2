// SPDX-License-Identifier: BSL-1.0

// The suite of all hosts (support/host_suite.hpp), on real sockets and files.

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <unistd.h>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

#include "support/catch.hpp"
#include "support/host_suite.hpp"

using namespace std::chrono_literals;
using namespace coterie;

namespace {

/// Nodes on loopback, in one process. Each has a folder for its records.
class socket_cluster final : public test::host_cluster {
public:
    explicit socket_cluster(std::size_t max_message = adapt::asio_host_options().max_message)
        : max_message_(max_message) {
        std::filesystem::create_directories(folder_);
    }
    socket_cluster(const socket_cluster&) = delete;
    socket_cluster& operator=(const socket_cluster&) = delete;
    ~socket_cluster() override {
        nodes_.clear();
        std::filesystem::remove_all(folder_);
    }

    void start(const std::string& name, callback<void(host&)> program) override {
        node& n = nodes_[name];
        n.program = std::move(program);
        begin(name);
        n.address = n.host->address();
        for (auto& [other, there] : nodes_) {
            REQUIRE(there.host->learn(name, n.address));
            REQUIRE(n.host->learn(other, there.address));
        }
    }
    void restart(const std::string& name) override {
        nodes_[name].host.reset();
        begin(name);
        for (auto& [other, there] : nodes_) REQUIRE(nodes_[name].host->learn(other, there.address));
    }
    host& at(const std::string& name) override { return *nodes_[name].host; }
    bool run_until(callback<bool()> condition) override {
        const auto end = std::chrono::steady_clock::now() + 60s;
        while (!condition()) {
            if (std::chrono::steady_clock::now() > end) return false;
            if (io_.stopped()) io_.restart();
            io_.run_one_for(1ms);
        }
        return true;
    }

private:
    struct node {
        callback<void(host&)> program;
        std::string address = "127.0.0.1:0";
        std::unique_ptr<adapt::asio_host> host;
    };

    void begin(const std::string& name) {
        node& n = nodes_[name];
        auto opened = adapt::asio_host::open(io_, {.name = name,
                                                   .listen = n.address,
                                                   .directory = folder_ / name,
                                                   .max_message = max_message_});
        REQUIRE(opened.has_value());
        n.host = *std::move(opened);
        n.program(*n.host);
    }

    std::filesystem::path folder_ =
        std::filesystem::temp_directory_path() / ("coterie_host_suite_" + std::to_string(getpid()));
    std::size_t max_message_;
    asio::io_context io_;
    std::map<std::string, node> nodes_;
};

}  // namespace

TEST_CASE("a host on sockets carries datagrams") {
    socket_cluster nodes;
    check_datagrams(nodes);
}

TEST_CASE("a host on sockets carries streams") {
    socket_cluster nodes;
    check_streams(nodes);
}

TEST_CASE("a restart on sockets breaks the streams") {
    socket_cluster nodes;
    check_broken_stream(nodes);
}

TEST_CASE("a promise that was heard on sockets is on the disk") {
    socket_cluster nodes;
    check_promises(nodes, 20);
}

TEST_CASE("nodes on sockets are upgraded one after the other") {
    socket_cluster nodes;
    check_rolling_upgrade(nodes);
}

TEST_CASE("nodes on sockets say which versions they speak") {
    socket_cluster nodes;
    check_unheard_version(nodes);
}

TEST_CASE("a node on sockets goes back to an older program") {
    socket_cluster nodes;
    check_older_program(nodes);
}

TEST_CASE("a message that is too large for the streams on sockets is refused aloud") {
    socket_cluster nodes;
    check_too_large(nodes);
}

TEST_CASE("a host on sockets tells a protocol its true limits") {
    socket_cluster nodes(17 << 20);
    check_traits(nodes);
}

TEST_CASE("timers of a program on sockets") {
    socket_cluster nodes;
    check_timers(nodes);
}
