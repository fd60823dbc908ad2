// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a program can call on a hosted `replicator`, and on a handle for other threads. replication/replicator.hpp includes this
// header.

#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_access.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/replication/detail/replicator/call_objects.hpp>
#include <coterie/replication/replicator_event.hpp>
#include <coterie/replication/replicator_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The calls that `replicator<State>` has on a host and on a handle.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result<Value, crdt::crdt_errc>`.
template <class Front, class State>
class replicator_calls : public coterie::detail::call_front<Front> {
public:
    /// Calls `change(state, me)` on the host's thread, and replicates all that it did. `me` is the replica id to use.
    ///
    /// The call completes once the update is durable here, and on as many replicas as the options ask for. If `change`
    /// returns an error or throws, nothing has changed. An update that times out is not undone, and its reason says how many
    /// peers have it on disk and in memory. With more replicas than exist, it waits for new peers until its timeout.
    /// On a handle, or with `read_replicas`, an exception of `change` becomes the error `exception`.
    template <class Change, class Token>
    auto update(Change change, saturated_nanoseconds timeout, Token&& token) const {
        return update(std::move(change), update_options(), timeout, std::forward<Token>(token));
    }
    /// \copydoc update
    template <class Change, class Token>
    auto update(Change change, const update_options& options, saturated_nanoseconds timeout,
                Token&& token) const {
        return this->starter().start(detail::update_call<Change>(std::move(change), options),
                                     timeout, std::forward<Token>(token));
    }

    /// Calls `query(state)` on the host's thread, and completes with a copy of its result. It asks no peer.
    template <class Query, class Token>
    auto read(Query query, saturated_nanoseconds timeout, Token&& token) const {
        return read(std::move(query), 0, timeout, std::forward<Token>(token));
    }
    /// The same, once this replica has all that so many ready replicas had after the call began. It may be one of them.
    /// Asking peers takes a round trip, rounded up to 10 ms.
    template <class Query, class Token>
    auto read(Query query, std::size_t replicas, saturated_nanoseconds timeout,
              Token&& token) const {
        using value = std::decay_t<std::invoke_result_t<Query&, const State&>>;
        auto ask = [query = std::move(query)](const auto& replica) mutable -> value {
            return query(replica.state());
        };
        return this->starter().start(
            detail::read_call<value, decltype(ask)>(std::move(ask), replicas), timeout,
            std::forward<Token>(token));
    }

    /// Makes the update `change(state, me, peer)` with the replica id of a peer, for `bounded_counter::transfer`.
    ///
    /// Errors: those of `update`; failed, with a reason, if the node is no peer, or has not responded yet.
    template <class Change, class Token>
    auto transfer_quota(std::string peer, Change change, saturated_nanoseconds timeout,
                        Token&& token) const {
        return this->starter().start(
            detail::update_call<Change, true>(std::move(change), {}, std::move(peer)), timeout,
            std::forward<Token>(token));
    }

    /// Completes with a `std::vector<quota_holder>` for the bounded counter that `select(state)` returns. It asks no peer.
    template <class Select, class Token>
    auto quota_holders(Select select, saturated_nanoseconds timeout, Token&& token) const {
        auto ask = [select = std::move(select)](const auto& replica) mutable {
            return replica.quota_holders(select(replica.state()));
        };
        using call = detail::read_call<std::vector<quota_holder>, decltype(ask)>;
        return this->starter().start(call(std::move(ask), 0), timeout, std::forward<Token>(token));
    }

    /// Takes the quota of a node that has crashed for good or has lost its disk, once all other nodes have responded.
    ///
    /// What that node has spent without telling any of them can then be spent again. A start that responds keeps its quota.
    /// It waits until the node seems down. No node's claim waits for it afterwards. All other nodes must be peers of this one.
    /// A timeout names the awaited node, and does not undo the claim. The name may be this node's own, for its earlier starts.
    /// Errors: failed, with a reason, if no start of that name is known and this node does not wait for one.
    template <class Token>
    auto reclaim_quota(std::string node, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::reclaim_call(std::move(node)), timeout,
                                     std::forward<Token>(token));
    }

protected:
    [[nodiscard]] static std::optional<coterie::detail::responses> responses_in(
        const replicator_event<State>& e) {
        if (e.acknowledged == 0) return std::nullopt;
        return {{.first = e.acknowledged, .last = e.acknowledged}};
    }
};

/// The functions that `hosted<replicator<State>>` has beside its calls. Thread safety: that of the host.
template <class Hosted, class State>
class replicator_requests : public replicator_calls<Hosted, State> {
public:
    /// Returns the value of this replica.
    [[nodiscard]] const State& state() const noexcept {
        return static_cast<const Hosted&>(*this).protocol().state();
    }

    /// Adds a subscriber for the life of the host: `listener(state)` or `listener(state, delta)`.
    ///
    /// It is called for each change by any node, once that is durable here. `state` may have later changes too.
    template <class Listener>
    void on_change(Listener listener) {
        self().subscribe(
            [this, listener = std::move(listener)](const replicator_event<State>& e) mutable {
                if (e.delta == nullptr) return;
                if constexpr (std::invocable<Listener&, const State&, const State&>) {
                    listener(state(), *e.delta);
                } else {
                    listener(state());
                }
            });
    }

    /// Adds a peer, which must add this node too. Does nothing if it is one.
    void add_peer(const std::string& name) {
        self().call([&name](auto& replica, steady_time, auto&) { replica.add_peer(name); });
    }
    /// Removes a peer from this process. Its updates stay in the value, and it may be added again at any time.
    /// If the host or its SWIM still waits to meet the node, this also calls `host::give_up_on`.
    void remove_peer(const std::string& name) {
        self().call([&name](auto& replica, steady_time, auto&) { replica.remove_peer(name); });
        auto& node = coterie::detail::call_access::host_of(self());
        for (const peer_wait& wait : node.waits()) {
            // The other protocols may go on using a live node that this one is disconnected from.
            const bool is_unmet = wait.cause == wait_cause::contact &&
                                  (wait.protocol.empty() || wait.protocol == "members");
            if (is_unmet && wait.peer == name) node.give_up_on(name);
        }
    }

private:
    [[nodiscard]] Hosted& self() noexcept { return static_cast<Hosted&>(*this); }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
