// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `anti_entropy`. Include crdt/anti_entropy.hpp, which says what it is for.

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>  // IWYU pragma: export
#include <coterie/crdt/anti_entropy_options.hpp>  // IWYU pragma: export
#include <coterie/crdt/anti_entropy_status.hpp>   // IWYU pragma: export
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>
#include <coterie/crdt/detail/sync_peer.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// Sends the changes of a value to peers, and merges theirs.
///
/// It satisfies `protocol`. Complexity: a tick joins the deltas that are new, for each peer. A message costs what
/// `delta_since` and `merge` cost. Memory: the state, at most max_deltas deltas, and as many for each peer; during a
/// transfer in parts, also the encoded delta at both ends. Thread safety: none.
template <delta_lattice State, std::regular Address>
class anti_entropy {
public:
    using address = Address;

    using message = anti_entropy_message<State>;

    /// The state has changed by a message of a peer. `delta` is the change.
    struct event {
        State delta;

        friend bool operator==(const event&, const event&) = default;
    };

    using error = anti_entropy_errc;
    using output = protocol_output<address, message, event>;

    /// Makes a replica with a state: a new value, or one that was stored. Peers get all of it.
    ///
    /// `session` must be another number each time the process starts; a host gives one with `boot()`. It tells peers
    /// that this replica may have lost its state. With an old number, data is lost.
    anti_entropy(std::uint64_t session, std::vector<Address> peers, State state = State(),
                 const anti_entropy_options& options = {})
        : exchange_(session, std::move(state), options) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
        for (auto& p : peers) add_peer(std::move(p));
    }

    /// Returns the value of this replica.
    [[nodiscard]] const State& state() const noexcept { return exchange_.state(); }

    /// Returns the replica id under which this start of a node makes its changes. `node` differs for each node.
    ///
    /// The id is new in each session, so it is safe with any stored state: a current one, an old one, or none.
    [[nodiscard]] causality::replica_id own_id(std::uint64_t node) const noexcept {
        return {.id = node, .incarnation = exchange_.session()};
    }

    /// Calls `f(state)` to change the value, and sends all that f did to the peers, at the next tick, which is due now.
    /// Returns: that delta, which you can store before that tick.
    ///
    /// f need not return anything. If it returns a State, that is merged. If it returns an error or throws, the value
    /// is what it was before. A value that nests too deeply to be sent is accepted, so check deep trees with `try_seal`.
    ///
    /// Errors: that of f; reused_dot; update_in_progress if it is called from f. Complexity: that of the change; for
    /// a type of your own, that of a copy and of `delta_since`.
    template <class F>
    [[nodiscard]] expected<State, crdt_errc> update(steady_time now, F&& f) {
        if (updates_ > 0) return unexpected(crdt_errc::update_in_progress);
        exchange_.make_room();
        const coterie::detail::counted_scope updating(updates_);
        detail::transaction<State> work(exchange_.state());
        auto delta = detail::apply_change(work, exchange_.state(), f);
        if (!delta.has_value()) return delta;
        publish(*delta, now);
        work.keep();
        return delta;
    }

    /// Merges a delta or a state, and sends it to the peers. Unlike `update`, it never copies the whole value.
    ///
    /// Errors: reused_dot; update_in_progress.
    [[nodiscard]] expected<void, crdt_errc> merge(steady_time now, State delta) {
        if (updates_ > 0) return unexpected(crdt_errc::update_in_progress);
        if (exchange_.has_reused_dot(delta)) return unexpected(crdt_errc::reused_dot);
        exchange_.make_room();
        exchange_.state().merge(delta);
        publish(std::move(delta), now);
        return {};
    }

    /// Adds a peer, which gets the whole state at the next tick. Does nothing if the peer is there.
    void add_peer(Address p) { exchange_.add_peer(std::move(p)); }

    /// Removes a peer. Nothing is kept for it, sent to it or accepted from it any more.
    void remove_peer(const Address& p) { exchange_.remove_peer(p); }

    /// Returns the state of the replica, for monitoring. Complexity: linear in the number of peers.
    [[nodiscard]] anti_entropy_status status() const noexcept { return exchange_.status(); }

    /// Holds the state back until a peer has responded. Only then does a host know that the peer reads version 2 of the
    /// messages, which names the type.
    void run_on(const host_traits& /*host*/) noexcept { exchange_.greet_peers(); }

    /// Sends each peer the whole state.
    void start(steady_time now, output& out) {
        exchange_.wake(now);
        tick(now, out);
    }

    /// Takes a message from a peer: merges a delta and acknowledges it, or notes an acknowledgement.
    ///
    /// Errors: anti_entropy_errc.
    [[nodiscard]] expected<void, error> receive(const Address& from, const message& m,
                                                steady_time now, output& out) {
        // Otherwise two nodes that leave at once could hand over to each other.
        if (is_departing_ && detail::carries_delta(m)) return {};
        peer* const sender = exchange_.find(from);
        const auto taken = exchange_.receive(sender, m, now, out);
        if (sender != nullptr && sender->received != 0) sender->was_merged = true;
        return taken;
    }

    /// Sends each peer what is new to it, and asks those that do not answer, if it is time.
    void tick(steady_time now, output& out) { exchange_.tick(now, out); }

    /// Returns when tick() is due; nothing if all peers have everything.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept {
        return exchange_.next_deadline();
    }

    /// See `stop_progress`. A stop waits until one peer has this node's updates. A leave waits until all have
    /// everything, and fails unless one that stays has it.
    [[nodiscard]] std::string continue_stop(const stop_progress& stop, steady_time now,
                                            output& /*out*/) {
        if (stop.stage == stop_stage::finishing) return {};
        if (!stop.is_leaving) {
            if (exchange_.peers().empty() || is_handed_over()) return {};
            return "no peer has the last updates";
        }
        if (stop.stage == stop_stage::handing_over)
            return exchange_.is_anybody_behind() ? "a peer lacks updates" : "";
        // An earlier acknowledgement may be that of a peer which has gone since.
        if (!std::exchange(is_departing_, true)) {
            exchange_.make_room();
            publish(State(), now);
        }
        if (is_handed_over() || state() == State()) return {};
        return "no peer that stays has acknowledged the value";
    }
    /// See `host::wait_until_ready`. A node is ready when it has merged the state of each peer once.
    [[nodiscard]] std::string why_not_ready(steady_time /*since*/, steady_time now,
                                            output& /*out*/) const
        requires std::same_as<Address, std::string>
    {
        const std::vector<peer_wait> silent = waits(now);
        return silent.empty() ? "" : "waits for the state of " + silent.front().peer;
    }
    /// See `host::waits`.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time /*now*/) const
        requires std::same_as<Address, std::string>
    {
        std::vector<peer_wait> all;
        for (const peer& p : exchange_.peers()) {
            if (p.was_merged || std::ranges::count(given_up_, p.at) != 0) continue;
            const bool responds = p.session.has_value() && !p.is_silent();
            all.push_back(
                {.peer = p.at, .cause = responds ? wait_cause::catching_up : wait_cause::contact});
        }
        return all;
    }
    /// See `host::give_up_on`. The node stays a peer.
    void give_up_on(const Address& p) {
        if (std::ranges::count(given_up_, p) == 0) given_up_.push_back(p);
    }

private:
    struct peer : detail::sync_peer<State, Address> {
        // A late message of its earlier session resets `received`, and the peer has no cause to send its state again.
        bool was_merged = false;
    };

    void publish(State delta, steady_time now) {
        exchange_.buffer(std::move(delta));
        end_of_own_ = exchange_.next();
        exchange_.wake(now);
    }

    [[nodiscard]] bool is_handed_over() const {
        const auto has_updates = [this](const peer& p) { return p.confirmed >= end_of_own_; };
        return std::ranges::any_of(exchange_.peers(), has_updates);
    }

    detail::delta_exchange<peer, output> exchange_;
    std::uint64_t end_of_own_ = 0;  // the number after the last delta that was made here
    int updates_ = 0;               // on the stack
    bool is_departing_ = false;
    std::vector<Address> given_up_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
