// SPDX-License-Identifier: BSL-1.0
#pragma once

// Carries the requests of adapt/coordinator.hpp to a store, and its answers back: adapt/etcd.hpp, adapt/zookeeper.hpp,
// adapt/server_link.hpp, or a class of your own. `memory_store` is a store in this process, for tests.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/protocol_thread.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The connection of a coordinator to a store. Derive from it for a store of your own.
///
/// It answers all requests of coordination/request.hpp. It repeats nothing: the client does. If a request fails on the
/// way, the answer is `unavailable` if the store has certainly not done it. It is `no_answer` if the store may have
/// done it. The link may also leave a request without an answer. Each other error is final, with a `reason`.
///
/// A renewal succeeds only with proof that a quorum stands behind it. A poll fails when its connection breaks, since
/// the store may come back from a backup.
class store_link {
public:
    using message = coordination::store_message;

    store_link() = default;
    store_link(const store_link&) = delete;
    store_link& operator=(const store_link&) = delete;
    /// Ends the connection soon, whatever the servers do. Afterwards no answer comes any more.
    virtual ~store_link() = default;

    /// Tells the link the names that `send` will use. Called before `open`. Only a link that finds a server by itself
    /// needs them.
    virtual void know(const std::vector<std::string>& /*servers*/) {}
    /// Opens the link. Any thread may call `on_answer(message)` for each answer. Called once, before all other
    /// functions but `know`.
    virtual void open(callback<void(message&&)> on_answer) = 0;
    /// Sends a request to a server. Never waits.
    virtual void send(const std::string& server, message&& question) = 0;
    /// Tells the link that a server has failed a request, or has not responded in time. Never waits.
    ///
    /// One name may stand for several machines, and a balancer may have dropped a connection. So the link should send
    /// further requests on a new connection, to the next address of the name, and fail the polls that wait at the old
    /// one. Responses to other requests in flight still count. Requests from before this call do not cause another one.
    virtual void fail_over(const std::string& /*server*/) {}
};

/// A store in the memory of this process, for tests. Its keys are lost at its end.
///
/// Guarantee: as for coordination/server.hpp, while the process lives. Thread safety: any number of threads.
class memory_store {
public:
    explicit memory_store(const coordination::server_options& options = {});

    /// Returns a link to the store, for a coordinator. The store must outlive it.
    [[nodiscard]] std::unique_ptr<store_link> connect();

private:
    class link;

    std::mutex mutex_;  // of links_
    std::map<std::string, link*> links_;
    std::uint64_t next_ = 1;
    protocol_thread<coordination::server> server_;
};

// --- details ---------------------------------------------------------------------------------------

/// One client of it.
class memory_store::link final : public store_link {
public:
    explicit link(memory_store& store) : store_(&store) {
        const std::lock_guard lock(store.mutex_);
        name_ = std::to_string(store.next_++);
    }
    ~link() override {
        const std::lock_guard lock(store_->mutex_);
        store_->links_.erase(name_);
    }
    void open(callback<void(message&&)> on_answer) override {
        on_answer_ = std::move(on_answer);
        const std::lock_guard lock(store_->mutex_);
        store_->links_.emplace(name_, this);
    }
    void send(const std::string& /*server*/, message&& question) override {
        store_->server_.post(
            [from = name_, q = std::move(question)](auto& s, steady_time now, auto& out) {
                (void)s.receive(from, q, now, out);
            });
    }

private:
    friend memory_store;

    memory_store* store_;
    std::string name_;
    callback<void(message&&)> on_answer_;
};

inline memory_store::memory_store(const coordination::server_options& options)
    : server_(
          coordination::server(options),
          [this](const std::string& to, coordination::store_message&& answer) {
              const std::lock_guard lock(mutex_);
              const auto at = links_.find(to);
              if (at != links_.end()) at->second->on_answer_(std::move(answer));
          },
          [](const coordination::server_event&) {}) {}

inline std::unique_ptr<store_link> memory_store::connect() { return std::make_unique<link>(*this); }

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
