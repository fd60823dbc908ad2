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

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>  // IWYU pragma: keep
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>
#else
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>  // IWYU pragma: keep
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>
#endif

#include <coterie/adapt/asio_store_stream.hpp>
#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/detail/address_text.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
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
    struct sent_request {
        coordination::request_kind what;
        std::uint64_t before;  // how many bytes the stream had to send before it
    };
    struct connection {
        std::string server;
        std::shared_ptr<store_stream> stream;         // null: there is none
        std::vector<udp::endpoint> others;            // that this server may have as well
        bool is_looked_up = false;                    // its address, now
        std::vector<message> waiting;                 // until the stream is open
        std::map<std::uint64_t, sent_request> asked;  // by number
        udp::endpoint at;                             // of the stream
        bool is_probe = false;                        // the stream
        bool was_open = false;                        // ever, so the server speaks this protocol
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
        c.server = server;
        if (!split_address(server).has_value())
            return refuse_waiting(c, store_errc::misconfigured, "expected host:port");
        c.is_looked_up = true;
        resolver_.resolve(server, [this, &c](const std::vector<udp::endpoint>& found) {
            c.is_looked_up = false;
            c.others.assign(found.rbegin(), found.rend());
            connect_next(c, "the name has no address");
        });
    }

    /// Tries the next endpoint of a server. `otherwise` is the reason if none is left.
    void connect_next(connection& c, const std::string& otherwise) {
        if (c.others.empty()) return refuse_waiting(c, store_errc::unavailable, otherwise);
        c.at = c.others.back();
        c.others.pop_back();
        connect(c, false);
    }

    void connect(connection& c, bool is_probe) {
        c.is_probe = is_probe;
        c.stream = std::make_shared<store_stream>(
            true, on_, times_, seal_,
            store_stream::handlers{
                .opened = [this, &c] { opened(c); },
                .received = [this, &c](message&& m) { receive(c, std::move(m)); },
                .ended = [this, &c](stream_end why) { end(c, why); }});
        c.stream->connect({c.at.address(), c.at.port()}, is_probe);
        check_later();
    }

    void opened(connection& c) {
        c.others.clear();
        c.was_open = true;
        for (const message& m : std::exchange(c.waiting, {})) ask(c, m);
    }

    void ask(connection& c, const message& m) {
        const std::uint64_t before = c.stream->sent() + c.stream->waiting();
        if (c.stream->send(m))
            c.asked.emplace(m.number, sent_request{m.asked.what, before});
        else
            answer(c, m.number, store_errc::too_large, "a request has at most 4 MiB");
    }

    void receive(connection& c, message&& m) {
        const auto asked = c.asked.extract(m.number);
        if (asked.empty()) return;
        if (const char* const why = explain(m.answer.error, asked.mapped().what))
            m.answer.reason = c.server + ": " + why;
        on_answer_(std::move(m));
    }

    /// The wire format has no text for an error, so this names its possible causes. Returns null if it has just one.
    static const char* explain(store_errc error, coordination::request_kind what) noexcept {
        switch (error) {
            case store_errc::unavailable: return "the server has no leader, or too many requests";
            case store_errc::no_answer: return "the server has lost track of the request";
            case store_errc::invalid: return "an empty key, or a key that is changed twice";
            case store_errc::too_large: break;
            default: return nullptr;
        }
        if (what == coordination::request_kind::grant) return "the server has max_leases leases";
        if (what == coordination::request_kind::commit)
            return "the transaction exceeds the server's max_request_bytes or max_changes, or the "
                   "store is full (max_bytes)";
        return "the response exceeds the server's max_answer_bytes, or the request its "
               "max_request_bytes";
    }

    void end(connection& c, stream_end why) {
        const auto stream = std::exchange(c.stream, nullptr);
        const std::string reason = explain(why, stream->error());
        for (const auto& [number, sent] : std::exchange(c.asked, {}))
            answer(c, number,
                   sent.before < stream->sent() ? store_errc::no_answer : store_errc::unavailable,
                   reason);
        if (why == stream_end::refused) return refuse_waiting(c, store_errc::denied, reason);
        if (why == stream_end::foreign && c.others.empty())
            return refuse_waiting(c, store_errc::misconfigured, reason);
        if (c.waiting.empty()) return;
        if (why == stream_end::hung_up && !c.was_open && !c.is_probe) return connect(c, true);
        connect_next(c, reason);
    }

    [[nodiscard]] std::string explain(stream_end why, detail::asio_error_code error) const {
        switch (why) {
            case stream_end::lost: break;
            case stream_end::timed_out: return "the connection timed out";
            case stream_end::refused:
                return seal_.has_key() ? "the server has another key, or none"
                                       : "the server needs a key";
            case stream_end::hung_up:
                return "the server closed the connection at once; it may have too many clients";
            case stream_end::foreign:
                return "the port speaks another protocol; expected that of a store_server, such as "
                       "kv --coordination";
        }
        if (error == asio::error::eof) return "the server closed the connection";
        return error ? error.message() : "the server sent a malformed message";
    }

    void refuse_waiting(connection& c, store_errc why, const std::string& reason) {
        for (const message& m : std::exchange(c.waiting, {})) answer(c, m.number, why, reason);
    }

    void answer(const connection& c, std::uint64_t number, store_errc why,
                const std::string& reason) {
        on_answer_({.number = number,
                    .is_answer = true,
                    .answer = {.error = why, .reason = c.server + ": " + reason}});
    }

    /// Looks after the connections as long as there are some.
    void check_later() {
        if (std::exchange(will_check_, true)) return;
        timer_.expires_after(times_.check_interval());
        timer_.async_wait([this](detail::asio_error_code) {
            will_check_ = false;
            const steady_time now = boottime_clock::now();
            if (check_.is_due(now, times_.check_interval()))
                for (auto& [server, c] : connections_)
                    if (const auto stream = c.stream) stream->check_alive(check_, now);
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
/// accept the key, the answer is `denied`. A port that speaks another protocol is `misconfigured`, and a server with too
/// many clients is `unavailable`. `reply::reason` names the server and the cause. The link has one thread. Thread
/// safety: any number of threads.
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
