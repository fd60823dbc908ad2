// SPDX-License-Identifier: BSL-1.0
#pragma once

// Clients of a real store, each on a thread of its own, for the suite of support/coordination_suite.hpp.
//
//   test::thread_bench b([] { return std::make_unique<adapt::etcd_link>(); }, {"127.0.0.1:2379"});
//   check_lock(b);

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/protocol_thread.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/coordination_suite.hpp"
#include "support/seed.hpp"

namespace coterie::test {

/// The way to a store that others give, which can be cut.
class cuttable_link final : public adapt::store_link {
public:
    explicit cuttable_link(std::unique_ptr<adapt::store_link> whole) : whole_(std::move(whole)) {}

    void cut(bool is_cut) { is_cut_ = is_cut; }
    void open(callback<void(message&&)> on_answer) override {
        whole_->open([this, on_answer = std::move(on_answer)](message&& m) mutable {
            if (!is_cut_) on_answer(std::move(m));
        });
    }
    void send(const std::string& server, message&& question) override {
        if (!is_cut_) whole_->send(server, std::move(question));
    }

private:
    std::atomic<bool> is_cut_ = false;
    std::unique_ptr<adapt::store_link> whole_;  // ends first
};

/// A store that others have started, and clients on threads.
class thread_bench final : public coordination_bench {
public:
    /// `connect()` makes a way to the store, for each client.
    thread_bench(callback<std::unique_ptr<adapt::store_link>()> connect,
                 std::vector<std::string> servers)
        : connect_(std::move(connect)), servers_(std::move(servers)) {}

    void add(const std::string& name, coordination::client_options options = {}) override {
        options.servers = servers_;
        members_[name] =
            std::make_unique<member>(connect_(), std::move(options), seed() + ++clients_made_);
    }
    void call(const std::string& name, action f) override { members_.at(name)->call(std::move(f)); }
    std::vector<event> events(const std::string& name) override {
        return members_.at(name)->events();
    }
    bool run_until(callback<bool()> condition) override {
        const auto patience = std::chrono::steady_clock::now() + std::chrono::minutes(1);
        while (!condition()) {
            if (std::chrono::steady_clock::now() > patience) return false;
            std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
        return true;
    }
    void run_for(std::chrono::nanoseconds d) override { std::this_thread::sleep_for(d); }
    void pause(const std::string& name, std::chrono::nanoseconds d) override {
        call(name, [d](client&, steady_time, client::output&) { std::this_thread::sleep_for(d); });
    }
    void cut_off(const std::string& name, bool is_cut) override { members_.at(name)->cut(is_cut); }
    void kill(const std::string& name) override { members_.at(name)->kill(); }

private:
    /// A client, its thread and its way to the store. What it was told outlives them.
    class member {
    public:
        member(std::unique_ptr<adapt::store_link> link, coordination::client_options options,
               std::uint64_t seed)
            : link_(std::make_unique<cuttable_link>(std::move(link))) {
            thread_.emplace(
                client(std::move(options), rng(seed)),
                [this](const std::string& to, coordination::store_message&& m) {
                    link_->send(to, std::move(m));
                },
                [this](const event& e) {
                    const std::lock_guard lock(mutex_);
                    events_.push_back(e);
                });
            link_->open([this](coordination::store_message&& m) {
                thread_->post([m = std::move(m)](client& c, steady_time now, client::output& out) {
                    (void)c.receive({}, m, now, out);
                });
            });
        }
        member(const member&) = delete;
        member& operator=(const member&) = delete;
        ~member() { kill(); }

        void call(action f) {
            REQUIRE(link_ != nullptr);
            (void)thread_->call([&f](client& c, steady_time now, client::output& out) {
                f(c, now, out);
                return true;
            });
        }
        std::vector<event> events() {
            const std::lock_guard lock(mutex_);
            return events_;
        }
        void cut(bool is_cut) { link_->cut(is_cut); }
        void kill() {
            thread_->stop();
            link_.reset();  // it still posts answers to the thread, which nobody reads
        }

    private:
        std::mutex mutex_;
        std::vector<event> events_;
        std::unique_ptr<cuttable_link> link_;
        std::optional<adapt::protocol_thread<client>> thread_;
    };

    // Of all benches of the program: two clients with one seed ask for the same lease, which the store may still have.
    static inline std::uint64_t clients_made_ = 0;

    callback<std::unique_ptr<adapt::store_link>()> connect_;
    std::vector<std::string> servers_;
    std::map<std::string, std::unique_ptr<member>> members_;
};

}  // namespace coterie::test
