// SPDX-License-Identifier: BSL-1.0
#pragma once

// ZooKeeper as a store for adapt/coordinator.hpp: locks, leaders, configuration, worker ids.
//
//   coordinator c(std::make_unique<zookeeper_link>(), {.servers = {"a:2181", "b:2181", "c:2181"}});
//   auto lock = c.lock("jobs/nightly");
//
// Needs libzookeeper_mt: `coterie::zookeeper` in CMake, libzookeeper-mt-dev on Debian. If a server fails or hangs,
// the session moves to another one.
//
// Source: Hunt et al., "ZooKeeper: Wait-free coordination for Internet-scale systems", 2010.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper/client.hpp>
#include <coterie/adapt/protocol_thread.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>  // IWYU pragma: export
#include <coterie/coordination/request.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The connection of a coordinator to ZooKeeper 3.5 or later.
///
/// A lease is a session, and a key is a node: "limits/x" is /limits/x. Revisions are ZooKeeper's transaction ids.
///
/// Guarantee: committed changes survive the loss of any minority of the servers. A transaction is done as a whole or
/// not at all. Reads see all that was committed before them.
///
/// A removed key leaves a node without data, so that no later condition holds by chance. Keys with a lease leave none:
/// a condition on such a key may hold by chance if the key is put again between a read and the transaction. `created`
/// of a key that was removed and put again is that of the first time. A key with a lease can have no keys below it:
/// `invalid`.
///
/// A range read visits the nodes of erased keys too. Once a node has more than `max_keys` children, a client that erases
/// there removes those older than `keep_erased`. A key on a node that is or was a parent gets the child `~%+`, because the
/// server deletes a childless container; remove it with `deleteall`. That does not protect a node where the user cannot
/// create children, or another program's container that was created with data and gets its first child later.
///
/// libzookeeper cannot leave a hung server, and does not set close-on-exec. The link does both for versions 3.6 to 3.9 only.
/// A child process may inherit descriptors, but keeps no lock alive. Before 3.9.4, a link may try a hung server again if two
/// handles reconnect at once.
///
/// Thread safety: any number of threads. It has one thread of its own, and libzookeeper has two. A session
/// is closed on a further thread. Host names add one thread, and one for each lookup in flight.
class zookeeper_link final : public store_link {
public:
    explicit zookeeper_link(zookeeper_options options = {});
    /// Ends the session. If the server hangs, this takes up to five seconds.
    ~zookeeper_link() override;

    /// See `store_link`.
    void know(const std::vector<std::string>& servers) override { client_.know(servers); }
    /// See `store_link`.
    void open(callback<void(message&&)> on_answer) override;
    /// See `store_link`. `server` may be any text: libzookeeper chooses the server.
    void send(const std::string& server, message&& question) override;

private:
    using protocol = detail::zookeeper_protocol;

    detail::zookeeper_client client_;
    std::unique_ptr<protocol_thread<protocol>> thread_;
};

// --- details ---------------------------------------------------------------------------------------

inline zookeeper_link::zookeeper_link(zookeeper_options options)
    : client_(std::move(options), [this](callback<void()>&& f) {
          thread_->post([f = std::move(f)](protocol& p, steady_time now,
                                           protocol::output& out) mutable { p.act(f, now, out); });
      }) {}

inline zookeeper_link::~zookeeper_link() {
    if (!thread_) return;
    thread_->stop();
    client_.close();  // libzookeeper may still call until then
}

inline void zookeeper_link::open(callback<void(message&&)> on_answer) {
    thread_ = std::make_unique<protocol_thread<protocol>>(
        protocol(client_),
        [on_answer = std::move(on_answer)](const std::string&, message&& m) mutable {
            on_answer(std::move(m));
        },
        [](const protocol::event&) {});
}

inline void zookeeper_link::send(const std::string& /*server*/, message&& question) {
    thread_->post([q = std::move(question)](auto& p, steady_time now, auto& out) {
        (void)p.receive({}, q, now, out);
    });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
