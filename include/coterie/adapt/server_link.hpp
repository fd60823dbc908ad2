// SPDX-License-Identifier: BSL-1.0
#pragma once

// The connection of adapt/coordinator.hpp to a cluster of this library that serves its keys by
// adapt/asio_store_server.hpp, such as `kv --engine raft` (examples/kv).
//
//   adapt::coordinator c(std::make_unique<adapt::server_link>(),
//                        {.servers = {"10.0.0.1:7201", "10.0.0.2:7201", "10.0.0.3:7201"}});
//
// If the cluster has a key: server_link(chosen_seal::with<sodium_seal>(*key_ring::parse(text))).
// With a client certificate: server_link(*tls_context::load(files)), by adapt/tls.hpp.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>  // IWYU pragma: keep
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>
#else
#include <asio/io_context.hpp>
#include <asio/post.hpp>  // IWYU pragma: keep
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>
#endif

#include <coterie/adapt/asio_store_stream.hpp>
#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/server_connection.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

namespace detail {

/// Chooses the connection for each request of a server_link. Any thread may call its public functions.
class server_connections {
public:
    using message = store_link::message;

    server_connections(std::shared_ptr<tls_context> tls, chosen_seal seal,
                       const store_stream_times& times)
        : link_{.on = asio::make_strand(io_),
                .tls = std::move(tls),
                .seal = std::move(seal),
                .times = times,
                .on_answer = {},
                .proven = {}} {
        COTERIE_DETAIL_REQUIRE_VALID(times);
        if (link_.tls != nullptr) tls_provider::of(*link_.tls).use_as(tls_role::store_client);
    }

    /// Works until `stop`.
    void run(callback<void(message&&)> on_answer) {
        link_.on_answer = std::move(on_answer);
        // NOLINTNEXTLINE(misc-include-cleaner): asio/io_context.hpp has it
        const auto busy = asio::make_work_guard(io_);
        io_.run();
    }
    void stop() { io_.stop(); }
    void prefetch(const std::string& server) { link_.resolver.prefetch(server); }

    /// Sends a request, or fails over if there is none. One queue keeps the order of the two.
    void post(const std::string& server, std::optional<message> request) {
        const std::lock_guard lock(mutex_);
        jobs_.push_back({server, std::move(request)});
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        if (jobs_.size() == 1) asio::post(link_.on, [this] { run_jobs(); });
    }

private:
    using connection = std::shared_ptr<server_connection>;

    struct job {
        std::string server;
        std::optional<message> request;
    };
    struct server_state {
        connection current;
        std::vector<connection> retired;  // They wait for late responses.
    };

    static constexpr std::size_t max_retired = 8;

    void run_jobs() {
        std::vector<job> all;
        {
            const std::lock_guard lock(mutex_);
            all.swap(jobs_);
        }
        for (job& j : all) {
            if (j.request.has_value())
                choose(j.server).send(*std::move(j.request));
            else
                fail_over(servers_[j.server]);
        }
        check_later();
    }

    server_connection& choose(const std::string& server) {
        server_state& s = servers_[server];
        if (s.current != nullptr && !s.current->is_over()) return *s.current;
        // If a handshake takes longer than the client's patience, no new connection would ever be in time.
        const auto recovered = std::ranges::find_if(
            s.retired, [](const connection& c) { return c->is_open() && c->has_recovered(); });
        if (recovered == s.retired.end()) {
            s.current = std::make_shared<server_connection>(link_, server);
        } else {
            s.current = *recovered;
            s.retired.erase(recovered);
        }
        return *s.current;
    }

    // A server that serves other requests is only busy, and repeating all polls would add to its load.
    static void fail_over(server_state& s) {
        const steady_time now = boottime_clock::now();
        if (s.current == nullptr || s.current->is_over() || s.current->is_resolving() ||
            s.current->is_serving(now))
            return;
        s.current->retire(now);
        s.retired.push_back(std::exchange(s.current, nullptr));
        if (s.retired.size() <= max_retired) return;
        s.retired.front()->close("the connection timed out");
        s.retired.erase(s.retired.begin());
    }

    /// Looks after the connections as long as there are some.
    void check_later() {
        if (servers_.empty() || std::exchange(will_check_, true)) return;
        timer_.expires_after(link_.times.check_interval());
        timer_.async_wait([this](detail::asio_error_code) {
            will_check_ = false;
            const steady_time now = boottime_clock::now();
            if (check_.is_due(now, link_.times.check_interval()))
                for (auto& [server, s] : servers_) check_server(s, now);
            std::erase_if(servers_, [](const auto& entry) {
                return entry.second.current == nullptr && entry.second.retired.empty();
            });
            check_later();
        });
    }

    void check_server(server_state& s, steady_time now) const {
        for (const connection& c : s.retired) {
            if (!c->has_requests() && !c->is_serving(now)) c->close({});
            c->check_alive(check_, now);
        }
        std::erase_if(s.retired, [](const connection& c) { return c->is_over(); });
        if (s.current == nullptr) return;
        s.current->check_alive(check_, now);
        if (s.current->is_over()) s.current = nullptr;
    }

    asio::io_context io_{1};
    link_context link_;
    asio::steady_timer timer_{link_.on};
    regular_check check_;
    bool will_check_ = false;
    std::map<std::string, server_state> servers_;
    std::mutex mutex_;  // of the rest
    std::vector<job> jobs_;
};

}  // namespace detail

/// The connection of a coordinator to a cluster of this library.
///
/// Servers are "host:port", and a host name may stand for several. Each server that is asked gets one connection, which
/// stays open until it fails a request. If a server does not accept the key, the answer is `denied`. A refused certificate
/// and a port that speaks another protocol are `misconfigured`, and a server with too many clients is `unavailable`.
/// `reply::reason` names the server and the cause. The link has one thread, and more to resolve host names. Thread
/// safety: any number of threads.
class server_link final : public store_link {
public:
    /// Makes a link without TLS.
    explicit server_link(chosen_seal seal = {}, const store_stream_times& times = {})
        : connections_(nullptr, std::move(seal), times) {}
    /// Makes a link with mutual TLS. A server's certificate must name the host or IP address of its "host:port".
    template <std::same_as<tls_context> Context>  // So `server_link({}, times)` is not ambiguous.
    explicit server_link(std::shared_ptr<Context> tls, chosen_seal seal = {},
                         const store_stream_times& times = {})
        : connections_(std::move(tls), std::move(seal), times) {}
    ~server_link() override {
        connections_.stop();
        if (thread_.joinable()) thread_.join();
    }

    /// See store_link.
    void know(const std::vector<std::string>& servers) override {
        for (const std::string& server : servers) connections_.prefetch(server);
    }
    /// See store_link.
    void open(callback<void(message&&)> on_answer) override {
        thread_ = std::thread(
            [this, f = std::move(on_answer)]() mutable { connections_.run(std::move(f)); });
    }
    /// See store_link.
    void send(const std::string& server, message&& question) override {
        connections_.post(server, std::move(question));
    }
    /// See store_link.
    void fail_over(const std::string& server) override { connections_.post(server, std::nullopt); }

private:
    detail::server_connections connections_;
    std::thread thread_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
