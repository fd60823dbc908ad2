// SPDX-License-Identifier: BSL-1.0
//
// The store of coordination/ on real processes of kv: one, and three that are killed, stopped and started again.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/coordinator.hpp>
#include <coterie/adapt/server_link.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/coordination_suite.hpp"
#include "support/ports.hpp"
#include "support/thread_bench.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using coordination::store_errc;

namespace {

constexpr const char* key = "5f1d0b8f64b5a3c2e7986a1b0c4d3e2f5f1d0b8f64b5a3c2e7986a1b0c4d3e2f\n";

/// Processes of kv that are one cluster.
class cluster {
public:
    /// With a key, or without.
    cluster(std::size_t size, bool is_sealed) : is_sealed_(is_sealed) {
        std::ofstream(folder_.path() / "key") << key;
        std::filesystem::permissions(folder_.path() / "key", std::filesystem::perms::owner_read);
        for (std::size_t i = 0; i < size; ++i) {
            nodes_ += (i == 0 ? "n" : ",n") + std::to_string(i) + '=' + test::reserve_address();
            servers_.push_back(test::reserve_address());
        }
        for (std::size_t i = 0; i < size; ++i) processes_.push_back(begin(i));
        wait();
    }
    cluster(const cluster&) = delete;
    cluster& operator=(const cluster&) = delete;

    [[nodiscard]] std::size_t size() const { return processes_.size(); }
    [[nodiscard]] test::child_process& at(std::size_t i) { return processes_[i]; }
    void start(std::size_t i) { processes_[i] = begin(i); }

    [[nodiscard]] const std::vector<std::string>& servers() const { return servers_; }
    [[nodiscard]] std::unique_ptr<adapt::store_link> connect() const {
        if (!is_sealed_) return std::make_unique<adapt::server_link>();
        return std::make_unique<adapt::server_link>(
            adapt::chosen_seal::with<adapt::sodium_seal>(adapt::key_ring::parse(key).value()));
    }

private:
    /// Until the processes have a leader.
    void wait() {
        const auto end = std::chrono::steady_clock::now() + 60s;
        adapt::coordinator client(connect(), {.servers = servers_});
        while (!client.read({.key = "any"}).has_value()) {
            INFO(test::text_of(folder_.path() / "n0.log"));
            REQUIRE(std::chrono::steady_clock::now() < end);
        }
    }
    [[nodiscard]] test::child_process begin(std::size_t i) const {
        const std::string name = 'n' + std::to_string(i);
        const std::string folder = folder_.path();
        const auto programs = std::filesystem::read_symlink("/proc/self/exe").parent_path();
        std::vector<std::string> command{programs.parent_path() / "examples/bin/kv",
                                         "--engine",
                                         "raft",
                                         "--name",
                                         name,
                                         "--nodes",
                                         nodes_,
                                         "--clients",
                                         "127.0.0.1:0",
                                         "--store",
                                         folder + '/' + name,
                                         "--coordination",
                                         servers_[i]};
        if (is_sealed_) command.insert(command.end(), {"--key", folder + "/key"});
        return test::child_process(command, folder + '/' + name + ".log");
    }

    test::temporary_folder folder_;
    bool is_sealed_;
    std::string nodes_;
    std::vector<std::string> servers_;
    std::vector<test::child_process> processes_;
};

void check_store(cluster& c) {
    for (const auto check : {test::check_lock, test::check_lost_holder, test::check_transactions}) {
        test::thread_bench b([&c] { return c.connect(); }, c.servers());
        check(b);
    }
}

/// A client that adds one to a number, again and again.
class counter {
public:
    explicit counter(const cluster& c)
        : clients_(c.connect(), {.servers = c.servers(), .patience = 500ms}),
          thread_([this](const std::stop_token& stop) {
              while (!stop.stop_requested()) add_one();
          }) {}

    [[nodiscard]] std::uint64_t count() const { return count_; }
    /// Of how many it does not know whether they were done.
    [[nodiscard]] std::uint64_t unknown() const { return unknown_; }
    void stop() {
        thread_.request_stop();
        thread_.join();
    }
    std::uint64_t read() {
        const auto found = clients_.read({.key = "number"});
        REQUIRE(found.has_value());
        return found->empty() ? 0 : std::stoull(found->front().value);
    }

private:
    void add_one() {
        using coordination::absent, coordination::put, coordination::unchanged;
        const auto found = clients_.read({.key = "number"});
        if (!found.has_value()) return;
        const bool is_first = found->empty();
        const std::uint64_t next = is_first ? 1 : std::stoull(found->front().value) + 1;
        const auto done =
            clients_.commit({.when = {is_first ? absent("number") : unchanged(found->front())},
                             .then = {put("number", std::to_string(next))}});
        if (done.has_value())
            ++count_;
        else if (done.error() == store_errc::no_answer)
            ++unknown_;
    }

    adapt::coordinator clients_;
    std::atomic<std::uint64_t> count_ = 0;
    std::atomic<std::uint64_t> unknown_ = 0;
    std::jthread thread_;
};

}  // namespace

TEST_CASE("One process of kv does what every store must") {
    cluster c(1, false);
    check_store(c);
}

TEST_CASE("Three processes of kv do what every store must, with a key") {
    cluster c(3, true);
    check_store(c);
}

TEST_CASE("Each change is made once, though processes are killed, stopped and started again") {
    cluster c(3, true);
    counter first(c), second(c);
    const auto wait_for_more = [&] {
        const std::uint64_t wanted = first.count() + second.count() + 50;
        const auto end = std::chrono::steady_clock::now() + 60s;
        while (first.count() + second.count() < wanted) {
            REQUIRE(std::chrono::steady_clock::now() < end);
            std::this_thread::sleep_for(1ms);
        }
    };
    wait_for_more();
    for (std::size_t i = 0; i < c.size(); ++i) {
        c.at(i).kill();
        wait_for_more();
        c.start(i);
        wait_for_more();
        const std::size_t next = (i + 1) % c.size();
        c.at(next).stop();
        wait_for_more();
        c.at(next).resume();
        wait_for_more();
    }
    first.stop();
    second.stop();
    const std::uint64_t known = first.count() + second.count();
    const std::uint64_t number = first.read();
    CHECK(number >= known);
    CHECK(number <= known + first.unknown() + second.unknown());
    test::thread_bench b([&c] { return c.connect(); }, c.servers());
    test::check_lock(b);
}
