// SPDX-License-Identifier: BSL-1.0
//
// A store in this process does what every store must, for clients on threads.
#include <coterie/adapt/store_link.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <coterie/core/callback.hpp>

#include "support/catch.hpp"
#include "support/coordination_suite.hpp"
#include "support/thread_bench.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// A link whose first request is late, as it is to a server that has just started.
class slow_to_connect final : public adapt::store_link {
public:
    slow_to_connect(std::unique_ptr<adapt::store_link> link, std::chrono::milliseconds delay)
        : link_(std::move(link)), delay_(delay) {}

    void open(callback<void(message&&)> on_answer) override { link_->open(std::move(on_answer)); }
    void send(const std::string& server, message&& question) override {
        if (first_.joinable()) return link_->send(server, std::move(question));
        first_ = std::jthread([this, server, question = std::move(question)]() mutable {
            std::this_thread::sleep_for(delay_);
            link_->send(server, std::move(question));
        });
    }

private:
    std::unique_ptr<adapt::store_link> link_;
    std::chrono::milliseconds delay_;
    std::jthread first_;
};

}  // namespace

TEST_CASE("Clients on threads have a store in memory", "[concurrent]") {
    adapt::memory_store store;
    test::thread_bench b([&store] { return store.connect(); }, {"store"});
    SECTION("locks") { check_lock(b); }
    SECTION("lost holders") { check_lost_holder(b); }
    SECTION("transactions") { check_transactions(b); }
}

TEST_CASE("Locks pass in order although each client is slow to get its lease", "[concurrent]") {
    adapt::memory_store store;
    // The second client is the slowest, so that the third could overtake it.
    const std::array delays{0ms, 1'500ms, 500ms};
    std::size_t clients = 0;
    test::thread_bench b(
        [&] { return std::make_unique<slow_to_connect>(store.connect(), delays.at(clients++)); },
        {"store"});
    check_lock(b);
}
