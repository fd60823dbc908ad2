// SPDX-License-Identifier: BSL-1.0
#pragma once

// The connection of adapt/coordinator.hpp to a cluster of this library that serves its keys by
// adapt/asio_store_server.hpp, such as `kv --engine raft` (examples/kv).
//
//   adapt::coordinator c(std::make_unique<adapt::server_link>(),
//                        {.servers = {"10.0.0.1:7201", "10.0.0.2:7201", "10.0.0.3:7201"}});
//
// If the cluster has a key: server_link(chosen_seal::with<sodium_seal>(*key_ring::parse(text))).

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>  // IWYU pragma: keep
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>

#include <coterie/adapt/asio_network.hpp>
#include <coterie/adapt/asio_sockets.hpp>
#include <coterie/adapt/asio_store_stream.hpp>
#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline v0::adapt {

namespace detail {

/// The connections of a server_link, one to each server that was asked. All but `send` belongs to the thread of its
/// loop.
class server_connections {
public:
    using message = store_link::message;
    using store_errc = coordination::store_errc;

    server_connections(chosen_seal seal, const store_stream_times& times)
        : seal_(std::move(seal)), times_(times) {
        COTERIE_DETAIL_REQUIRE_VALID(times);
    }
    server_connections(const server_connections&) = delete;
    server_connections& operator=(const server_connections&) = delete;
    ~server_connections() = default;

    /// Works until `stop`.
    void run(callback<void(message&&)> on_answer) {
        on_answer_ = std::move(on_answer);
        // NOLINTNEXTLINE(misc-include-cleaner): asio/io_context.hpp has it
        const auto busy = asio::make_work_guard(io_);
        io_.run();
    }
    /// Any thread may call it.
    void stop() { io_.stop(); }
    /// Whether a name is being looked up, which nobody can end. Requires: `run` has returned.
    [[nodiscard]] bool is_looking_up() const noexcept { return resolver_.is_busy(); }

    /// Any thread may call it.
    void send(const std::string& server, message&& m) {
        const std::lock_guard lock(mutex_);
        questions_.push_back({server, std::move(m)});
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        if (questions_.size() == 1) asio::post(on_, [this] { send_questions(); });
    }

private:
    struct question {
        std::string server;
        message text;
    };
    struct connection {
        std::shared_ptr<store_stream> stream;  // null: there is none
        std::vector<udp::endpoint> others;     // that this server may have as well
        bool is_looked_up = false;             // its address, now
        std::vector<message> waiting;          // until the stream is open
        // By number, how many bytes the stream had to send before it.
        std::map<std::uint64_t, std::uint64_t> asked;
    };

    void send_questions() {
        std::vector<question> all;
        {
            const std::lock_guard lock(mutex_);
            all.swap(questions_);
        }
        for (question& q : all) {
            connection& c = connections_[q.server];
            if (c.stream != nullptr && c.stream->is_open()) {
                ask(c, q.text);
                continue;
            }
            c.waiting.push_back(std::move(q.text));
            if (c.stream == nullptr && !c.is_looked_up) look_up(c, q.server);
        }
    }

    void look_up(connection& c, const std::string& server) {
        c.is_looked_up = true;
        resolver_.resolve(server, [this, &c](const std::vector<udp::endpoint>& found) {
            c.is_looked_up = false;
            c.others.assign(found.rbegin(), found.rend());
            connect(c);
        });
    }

    /// Tries the next endpoint of a server.
    void connect(connection& c) {
        if (c.others.empty()) return refuse_waiting(c, store_errc::unavailable);
        const udp::endpoint to = c.others.back();
        c.others.pop_back();
        c.stream = std::make_shared<store_stream>(
            true, on_, times_, seal_,
            store_stream::handlers{
                .opened = [this, &c] { opened(c); },
                .received = [this, &c](message&& m) { receive(c, std::move(m)); },
                .ended = [this, &c](stream_end why) { end(c, why); }});
        c.stream->connect({to.address(), to.port()});
        check_later();
    }

    void opened(connection& c) {
        c.others.clear();
        for (const message& m : std::exchange(c.waiting, {})) ask(c, m);
    }

    void ask(connection& c, const message& m) {
        const std::uint64_t before = c.stream->sent() + c.stream->waiting();
        if (c.stream->send(m))
            c.asked.emplace(m.number, before);
        else
            answer(m.number, store_errc::too_large);
    }

    void receive(connection& c, message&& m) {
        if (c.asked.erase(m.number) != 0) on_answer_(std::move(m));
    }

    void end(connection& c, stream_end why) {
        const auto stream = std::exchange(c.stream, nullptr);
        for (const auto& [number, before] : std::exchange(c.asked, {}))
            answer(number,
                   before < stream->sent() ? store_errc::no_answer : store_errc::unavailable);
        if (why == stream_end::refused) return refuse_waiting(c, store_errc::denied);
        if (!c.waiting.empty()) connect(c);
    }

    void refuse_waiting(connection& c, store_errc why) {
        for (const message& m : std::exchange(c.waiting, {})) answer(m.number, why);
    }

    void answer(std::uint64_t number, store_errc why) {
        on_answer_({.number = number, .is_answer = true, .answer = {.error = why}});
    }

    /// Looks after the connections as long as there are some.
    void check_later() {
        if (std::exchange(will_check_, true)) return;
        timer_.expires_after(times_.check_interval());
        timer_.async_wait([this](asio::error_code) {
            will_check_ = false;
            const steady_time now = boottime_clock::now();
            if (check_.is_due(now, times_.check_interval()))
                for (auto& [server, c] : connections_)
                    if (const auto stream = c.stream) stream->check(check_, now);
            if (std::ranges::any_of(connections_,
                                    [](const auto& e) { return e.second.stream != nullptr; }))
                check_later();
        });
    }

    chosen_seal seal_;
    store_stream_times times_;
    callback<void(message&&)> on_answer_;
    asio::io_context io_{1};
    strand on_ = asio::make_strand(io_);
    address_resolver resolver_{on_};
    asio::steady_timer timer_{on_};
    regular_check check_;
    bool will_check_ = false;
    std::map<std::string, connection> connections_;
    std::mutex mutex_;  // of the rest
    std::vector<question> questions_;
};

}  // namespace detail

/// The connection of a coordinator to a cluster of this library.
///
/// Servers are "host:port". Each server that is asked gets one connection, which stays open. If a server does not
/// accept the key, the answer is `denied`. The link has one thread. Thread safety: any number of threads.
class server_link final : public store_link {
public:
    explicit server_link(chosen_seal seal = {}, const store_stream_times& times = {})
        : connections_(std::make_unique<detail::server_connections>(std::move(seal), times)) {}
    ~server_link() override {
        connections_->stop();
        if (thread_.joinable()) thread_.join();
        // The system may look for a name for a minute, and its thread must be waited for.
        if (connections_->is_looking_up())
            std::thread([left = std::move(connections_)] {}).detach();
    }

    /// See store_link.
    void open(callback<void(message&&)> on_answer) override {
        thread_ = std::thread(
            [this, f = std::move(on_answer)]() mutable { connections_->run(std::move(f)); });
    }
    /// See store_link.
    void send(const std::string& server, message&& question) override {
        connections_->send(server, std::move(question));
    }

private:
    std::unique_ptr<detail::server_connections> connections_;
    std::thread thread_;
};

}  // namespace coterie::inline v0::adapt
