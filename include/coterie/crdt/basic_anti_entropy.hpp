// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `anti_entropy`. Include crdt/anti_entropy.hpp, which says what it is for. Its functions are defined in impl/.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/deprecated.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>  // IWYU pragma: export
#include <coterie/crdt/anti_entropy_options.hpp>  // IWYU pragma: export
#include <coterie/crdt/anti_entropy_status.hpp>   // IWYU pragma: export
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/detail/delta_buffer.hpp>
#include <coterie/crdt/detail/sync_peer.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

namespace detail {

template <delta_lattice State>
class delta_mesh;

}  // namespace detail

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
        : session_(session), options_(options), state_(std::move(state)) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
        for (auto& p : peers) add_peer(std::move(p));
    }
    COTERIE_DETAIL_DEPRECATED("pass the session first")
    anti_entropy(const anti_entropy_options& options, std::vector<Address> peers,
                 State state = State())
        : anti_entropy(options.session, std::move(peers), std::move(state), options) {}

    /// Returns the value of this replica.
    [[nodiscard]] const State& state() const noexcept { return state_; }

    /// Returns the replica id under which this start of a node makes its changes. `node` differs for each node.
    ///
    /// The id is new in each session, so it is safe with any stored state: a current one, an old one, or none.
    [[nodiscard]] causality::replica_id own_id(std::uint64_t node) const noexcept {
        return {.id = node, .incarnation = session_};
    }

    /// Calls `f(state)` to change the value, and sends all that f did to the peers, at the next tick, which is due now.
    ///
    /// f need not return anything. If it returns a State, that is merged. If it returns an error or throws, the value
    /// is what it was before.
    ///
    /// Errors: that of f; reused_dot; update_in_progress if it is called from f. Complexity: that of the change; for
    /// a type of your own, that of a copy and of `delta_since`.
    template <class F>
    expected<void, crdt_errc> update(steady_time now, F&& f) {
        if (updates_ > 0) return unexpected(crdt_errc::update_in_progress);
        make_room();
        ++updates_;
        const coterie::detail::scope_exit updated([this] { --updates_; });
        detail::transaction<State> work(state_);
        auto delta = detail::apply_change(work, state_, f);
        if (!delta.has_value()) return unexpected(delta.error());
        buffer(std::move(*delta));
        end_of_own_ = next_;
        work.keep();
        wake(now);
        return {};
    }

    /// Merges a delta or a state, and sends it to the peers. Unlike `update`, it never copies the whole value.
    ///
    /// Errors: reused_dot; update_in_progress.
    expected<void, crdt_errc> merge(steady_time now, State delta) {
        if (updates_ > 0) return unexpected(crdt_errc::update_in_progress);
        if (has_reused_dot(delta)) return unexpected(crdt_errc::reused_dot);
        make_room();
        state_.merge(delta);
        buffer(std::move(delta));
        end_of_own_ = next_;
        wake(now);
        return {};
    }

    /// Adds a peer, which gets the whole state at the next tick. Does nothing if the peer is there.
    void add_peer(Address p) {
        // An answer from the time before it was removed says nothing of the state that it gets now.
        if (find(p) == nullptr) peers_.push_back({.at = std::move(p), .state_from = next_ + 1});
        wake(steady_time::min());
    }

    /// Removes a peer. Nothing is kept for it, sent to it or accepted from it any more.
    void remove_peer(const Address& p) {
        std::erase_if(peers_, [&p](const peer& x) { return x.at == p; });
        forget_acknowledged();
    }

    /// Returns the state of the replica, for monitoring. Complexity: linear in the number of peers.
    [[nodiscard]] anti_entropy_status status() const noexcept;
    COTERIE_DETAIL_DEPRECATED("use status().buffered")
    [[nodiscard]] std::size_t buffered() const noexcept { return deltas_.size(); }

    /// Sends each peer the whole state.
    void start(steady_time now, output& out) {
        due_ = now;
        tick(now, out);
    }

    /// Takes a message from a peer: merges a delta and acknowledges it, or notes an acknowledgement.
    ///
    /// Errors: anti_entropy_errc.
    expected<void, error> receive(const Address& from, const message& m, steady_time now,
                                  output& out) {
        return receive_from(find(from), m, now, out);
    }

    /// Sends each peer what is new to it, and asks those that do not answer, if it is time.
    void tick(steady_time now, output& out);

    /// Returns when tick() is due; nothing if all peers have everything.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept { return due_; }

    /// See `stop_progress`. A stop waits until one peer has this node's updates, and a leave until all have everything.
    [[nodiscard]] std::string continue_stop(const stop_progress& stop, steady_time /*now*/,
                                            output& /*out*/) const {
        if (stop.stage == stop_stage::finishing || peers_.empty()) return {};
        if (stop.is_leaving) return is_anybody_behind() ? "a peer lacks updates" : "";
        const auto has_updates = [this](const peer& p) { return p.confirmed >= end_of_own_; };
        return std::ranges::any_of(peers_, has_updates) ? "" : "no peer has the last updates";
    }
    /// See `host::wait_until_ready`. A node is ready when it has merged the state of each peer.
    [[nodiscard]] std::string why_not_ready(steady_time /*since*/, steady_time /*now*/,
                                            output& /*out*/) const
        requires std::same_as<Address, std::string>
    {
        const auto awaited = std::ranges::find(peers_, std::uint64_t{0}, &peer::received);
        return awaited == peers_.end() ? "" : "waits for the state of " + awaited->at;
    }

private:
    template <delta_lattice>
    friend class detail::delta_mesh;

    using peer = detail::sync_peer<State, Address>;
    using route = detail::delta_route<Address>;

    [[nodiscard]] unexpected<error> refuse(error cause) noexcept;
    [[nodiscard]] std::optional<error> fault_of(const peer* sender, const message& m) const;
    [[nodiscard]] bool has_reused_dot(const State& delta) const {
        return detail::reused_dots<State>::exist(state_, delta);
    }

    [[nodiscard]] peer* find(const Address& at) {
        const auto found = std::ranges::find(peers_, at, &peer::at);
        return found == peers_.end() ? nullptr : &*found;
    }

    /// Keeps a delta for the peers. Requires: `make_room` was called for it.
    void buffer(State delta, route to = {}) {
        deltas_.append(next_++, std::move(delta), std::move(to));
        forget_acknowledged();
    }

    /// Makes room for one delta. It may throw, so it comes before the change that the delta describes.
    void make_room() {
        if (deltas_.size() < options_.max_deltas) return;
        std::uint64_t first_unsent = 0;
        for (peer& p : peers_) {
            if (p.is_silent() && p.is_state_sent()) p.state_from = p.sent + 1;
            first_unsent = std::max(first_unsent, p.offered);
        }
        forget_acknowledged();
        if (deltas_.size() >= options_.max_deltas)
            deltas_.shorten(options_.max_deltas, first_unsent);
    }

    void forget_acknowledged() {
        std::uint64_t all_have = next_;
        for (const peer& p : peers_) {
            if (p.is_state_sent() && p.acknowledged < all_have) all_have = p.acknowledged;
        }
        deltas_.forget_before(all_have);
    }

    void wake(steady_time when) noexcept {
        if (!due_.has_value() || when < *due_) due_ = when;
    }

    /// A peer whose session is another one has begun anew, and may have lost what it had acknowledged.
    void hear_of(peer& p, std::uint64_t session, steady_time now) {
        const bool is_another = p.session.has_value() && p.session != session;
        p.session = session;
        if (!is_another) return;
        p.received = 0;
        p.early.clear();
        p.outgoing.reset();
        p.incoming = {};
        p.reads_parts = false;
        p.unanswered = 0;
        p.lose_state();
        wake(now);
    }

    expected<void, error> receive_from(peer* sender, const message& m, steady_time now,
                                       output& out);
    void on_answer(peer& p, const message& m, steady_time now, output& out);
    void on_delta(peer& from, const message& m, steady_time now, output& out);
    void take_in(peer& from, std::uint64_t up_to, const State& delta, steady_time now, output& out);

    expected<void, error> on_part(peer& from, const message& m, steady_time now, output& out);
    void on_acknowledged_part(peer& p, const message& m, steady_time now, output& out);

    template <class Delta>
    void send(peer& p, Delta&& delta, std::uint64_t since, steady_time now, output& out);
    [[nodiscard]] static bool is_readable_only_in_parts(std::span<const std::byte> delta);
    [[nodiscard]] bool must_go_in_parts(peer& p, const State& delta, std::uint64_t since,
                                        output& out);
    void send_part(peer& p, anti_entropy_part part, std::uint64_t since, output& out);
    void ask(peer& p, output& out);
    void send_news(peer& p, steady_time now, output& out);
    void repeat(peer& p, steady_time now, output& out);

    [[nodiscard]] bool is_anybody_behind() const noexcept {
        return std::ranges::any_of(peers_, [this](const peer& p) { return p.is_behind(next_); });
    }

    [[nodiscard]] steady_time after_interval(steady_time now) const noexcept {
        return saturating_add(now, options_.interval);
    }

    std::uint64_t session_;
    rng random_{session_};  // for the number of questions
    anti_entropy_options options_;
    State state_;
    std::vector<peer> peers_;
    detail::delta_buffer<State, Address> deltas_;
    std::uint64_t next_ = 1;        // the number of the next delta
    std::uint64_t end_of_own_ = 0;  // the number after the last delta that was made here
    std::optional<steady_time> due_;
    anti_entropy_status counts_;  // of messages
    int updates_ = 0;             // on the stack
    bool forwards_ = true;        // A delta_mesh decides by itself which deltas of peers go on.
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
