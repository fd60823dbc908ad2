// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <asio/io_context.hpp>
#include <asio/post.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_store_server.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/coordination/server.hpp>

namespace coterie::test {

/// A store in memory that is served on loopback, by a thread of its own.
class served_store {
public:
    explicit served_store(adapt::store_server_options options = {}, adapt::chosen_seal seal = {}) {
        node_ =
            adapt::asio_host::open(io_, {.name = "s", .cluster = "test", .listen = "127.0.0.1:0"})
                .value();
        node_address_ = node_->address();
        options.listen = "127.0.0.1:0";
        front_ = adapt::store_server::open(node_->executor(), options, std::move(seal)).value();
        auto* const store = node_->add("coordination", coordination::server()).value();
        store->on_event(front_->answers());
        front_->on_refusal([this](std::string_view line) { refusals_ += line; });
        front_->serve(*store);
        thread_ = std::thread([this] { io_.run(); });
    }
    served_store(const served_store&) = delete;
    served_store& operator=(const served_store&) = delete;
    ~served_store() {
        io_.stop();
        thread_.join();
    }

    [[nodiscard]] const std::string& address() const { return front_->listens_at(); }
    [[nodiscard]] const std::string& node_address() const { return node_address_; }
    adapt::store_server_status status() {
        adapt::store_server_status found;
        do_there([&] { found = front_->status(); });
        return found;
    }
    /// Returns what the server has logged.
    std::string refusals() {
        std::string found;
        do_there([&] { found = refusals_; });
        return found;
    }
    void close() {
        do_there([&] { front_->close(); });
    }

private:
    template <class F>
    void do_there(F f) {
        std::mutex mutex;
        std::condition_variable told;
        bool is_done = false;
        asio::post(node_->executor(), [&] {
            f();
            const std::lock_guard lock(mutex);
            is_done = true;
            told.notify_one();
        });
        std::unique_lock lock(mutex);
        told.wait(lock, [&] { return is_done; });
    }

    asio::io_context io_{1};
    std::unique_ptr<adapt::asio_host> node_;
    std::string node_address_;
    std::string refusals_;
    std::unique_ptr<adapt::store_server> front_;
    std::thread thread_;
};

}  // namespace coterie::test
