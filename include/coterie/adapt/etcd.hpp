// SPDX-License-Identifier: BSL-1.0
#pragma once

// etcd 3.4 or later as a store for adapt/coordinator.hpp, by its JSON gateway. Link with coterie::etcd.
//
//   adapt::coordinator c(std::make_unique<adapt::etcd_link>(),
//                        {.servers = {"etcd-1:2379", "etcd-2:2379", "etcd-3:2379"}});
//   auto lock = c.lock("jobs/nightly");
//
// A server is "etcd-1:2379", "http://etcd-1:2379" or "https://etcd-1:2379". With a TLS file in the options, the first
// form means TLS, and the second is refused. The user needs the right to read and write all keys that the program
// names, all below the names of its locks, and those that begin with client_options::marks.

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/adapt/http_threads.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/httplib_transport.hpp>
#include <coterie/adapt/protocol_thread.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The user, the TLS files and the limits for a connection to etcd.
struct etcd_options {
    etcd_protocol_options protocol{};
    http_security security{};

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return protocol.find_bad(); }
};

/// The connection of a coordinator to etcd, by an HTTP transport of your choice.
///
/// Guarantee: what etcd has confirmed survives as long as a majority of its servers keeps its disks. Reads see all that
/// was confirmed before. A lease lasts for whole seconds, and by default for at least two. Its renewal counts only
/// once a majority has confirmed the leader. Locks exclude those of `etcdctl lock` and `etcdctl elect`.
///
/// etcd may delay the first change of a new watch by 100 ms, so a lock that is held briefly may pass on that much later.
/// Each new connection reads the TLS files again. TLS verifies the server's name, and sends it as SNI.
///
/// It has a thread, and another one with a connection for each request in flight and each stream of watches. With the
/// default limits that is at most 34 threads and 33 connections, for any number of watches, and usually three. Unused
/// connections are kept, at most 33. Host names add one thread, and one for each lookup in flight.
template <http_transport Transport>
class basic_etcd_link final : public store_link {
public:
    explicit basic_etcd_link(etcd_options options = {}) : options_(std::move(options)) {
        COTERIE_DETAIL_REQUIRE_VALID(options_);
    }
    ~basic_etcd_link() override {
        if (protocol_) protocol_->stop();
        http_.reset();  // it still posts to the protocol's thread, which does nothing any more
    }

    /// Sets the handler for the warning that a server's version can lose changes of a watch. Each server is checked
    /// at its first watch. Without a handler the warning goes to stderr. Requires: the link is not open; the handler
    /// does not throw.
    void on_warning(callback<void(const std::string&)> handler) { warn_ = std::move(handler); }

    /// See `store_link`.
    void know(const std::vector<std::string>& servers) override { servers_ = servers; }
    void open(callback<void(message&&)> on_answer) override;
    void send(const std::string& server, message&& question) override {
        protocol_->post([server, q = std::move(question)](etcd_protocol& p, steady_time now,
                                                          output& out) mutable {
            const bool is_watch = q.asked.what == coordination::request_kind::poll;
            p.ask(server, std::move(q), now, out);
            if (is_watch) p.check_version(server, now, out);
        });
    }
    void fail_over(const std::string& server) override {
        protocol_->post([this, server](etcd_protocol& p, steady_time now, output& out) {
            http_->fail_over(server);
            p.fail_over(server, now, out);
        });
    }

    /// Returns counters and state. Requires: it is open.
    [[nodiscard]] etcd_protocol_status status() {
        return protocol_->call(
            [](const etcd_protocol& p, steady_time, output&) { return p.status(); });
    }

private:
    using output = etcd_protocol::output;

    void receive(http_message&& m) {
        protocol_->post([this, m = std::move(m)](auto& p, steady_time now, output& out) {
            (void)p.receive({}, m, now, out);
            if (m.what == http_kind::line) http_->line_is_read();
            for (const std::string& warning : p.take_warnings())
                if (warn_) warn_(warning);
        });
    }

    etcd_options options_;
    std::vector<std::string> servers_;
    callback<void(message&&)> on_answer_;
    callback<void(const std::string&)> warn_ = [](const std::string& warning) {
        std::fprintf(stderr, "coterie: warning: %s\n", warning.c_str());
    };
    std::unique_ptr<http_threads<Transport>> http_;
    std::optional<protocol_thread<etcd_protocol>> protocol_;
};

/// The connection of a coordinator to etcd, by cpp-httplib.
using etcd_link = basic_etcd_link<httplib_transport>;

// --- details ---------------------------------------------------------------------------------------

template <http_transport Transport>
void basic_etcd_link<Transport>::open(callback<void(message&&)> on_answer) {
    on_answer_ = std::move(on_answer);
    // The sum must not wrap if one of the two is "no limit".
    constexpr std::size_t half = ~std::size_t{0} / 2;
    const std::size_t most = std::min(options_.protocol.max_requests, half) +
                             std::min(options_.protocol.max_watches, half) + 1;
    http_ = std::make_unique<http_threads<Transport>>(
        options_.security, http_limits{.max_threads = most},
        [this](http_message&& m) { receive(std::move(m)); });
    for (const std::string& server : servers_) http_->prefetch(server);
    protocol_.emplace(
        etcd_protocol(options_.protocol),
        [this](const std::string& to, http_message&& m) { http_->send(to, std::move(m)); },
        [this](const message& answer) { on_answer_(message(answer)); });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
