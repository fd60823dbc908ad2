// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keeps the replicas of a value together. It sends deltas, and whole states only where deltas are not enough. Each
// change is sent once to each peer that has not seen it, and waits in a buffer until every peer has acknowledged it.
// Two rules keep the traffic small (BP and RR of the paper): nothing goes back to where it came from, and only the
// part of a message that was news here goes on. In a mesh this saves about 98 % of the traffic.
//
//   crdt::anti_entropy<crdt::or_set<std::string>, int> replica(host.boot(), {peer_a, peer_b});
//   const auto me = replica.own_id(node_number);
//   replica.update(now, [&](auto& cart) { return cart.add(me, "apples"); });
//   ...                                          // and as every protocol: start, receive, tick, next_deadline
//
// Messages may be lost, repeated and reordered. A peer that does not answer is asked what it has, in a few bytes. A
// delta is repeated only after an answer that shows a gap, and at most once a round trip. The buffer is bounded. A
// peer gets the whole state if it is too far behind, or if it has started again and may have lost its state. A delta
// with a gap before it waits for the missing ones.
//
// New changes go by datagrams. States and repetitions go by the stream, and so do the questions about them: a
// question that overtakes a large state would cause the state to be sent again. A large state or delta goes in parts.
//
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529, algorithm 2; Enes,
// Almeida, Baquero and Leitão, "Efficient Synchronization of State-based CRDTs", arXiv:1803.02750.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/detail/deprecated.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>  // IWYU pragma: export
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/detail/part_transfer.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline v0::crdt {

/// Why anti_entropy refuses a message.
///
/// The state has not changed then. Only a counter in anti_entropy_status has.
enum class anti_entropy_errc : std::uint8_t {
    /// The sender is no peer. To do: add the peer on both sides.
    unknown_peer,
    /// The peer confirms a message that this side did not send. To do: nothing: it is dropped.
    never_sent,
    /// The last number of a delta is before its first. To do: treat the sender as faulty.
    ends_too_early,
    /// Two states use one dot for different things. To do: find the replica id that is used twice.
    reused_dot,
    /// A peer's state is larger than max_state_bytes. To do: raise that option.
    too_large,
    /// The parts of a delta do not decode. To do: check that both sides use the same type.
    undecodable_parts,
};

[[nodiscard]] constexpr const char* describe(anti_entropy_errc code) noexcept {
    switch (code) {
        case anti_entropy_errc::unknown_peer: return "message from an unknown peer";
        case anti_entropy_errc::never_sent: return "acknowledgement of a delta that was never sent";
        case anti_entropy_errc::ends_too_early: return "delta ends before it begins";
        case anti_entropy_errc::reused_dot: return "one dot identifies two different updates";
        case anti_entropy_errc::too_large: return "state is larger than max_state_bytes";
        case anti_entropy_errc::undecodable_parts: return "parts of a delta do not decode";
    }
    return "unknown anti-entropy error";
}

/// Options of anti_entropy: the interval, the size of the buffer, and the sizes of messages.
struct anti_entropy_options {
    /// Deprecated: only the constructor that takes the options first reads it.
    std::uint64_t session = 0;
    /// How long changes from peers are collected before they go on. A peer that does not answer for this time is
    /// asked what it has. Requires: > 0.
    std::chrono::nanoseconds interval = std::chrono::milliseconds(100);
    /// How many deltas are kept for peers. A peer that lacks more gets the whole state. As many early deltas are kept
    /// from each peer. Requires: > 0, and more than there are updates in a round trip.
    std::size_t max_deltas = 1024;
    /// A state or delta whose encoding is larger goes in parts of this size, one in each round trip. Requires: > 0.
    std::size_t max_part_bytes = std::size_t{1} << 20;
    /// The largest encoded state that is accepted in parts. Requires: > 0.
    std::size_t max_state_bytes = std::size_t{1} << 30;

    /// Returns the first option with an invalid value and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (interval.count() <= 0) return "interval: expected more than 0";
        if (max_deltas == 0) return "max_deltas: expected more than 0";
        if (max_part_bytes == 0) return "max_part_bytes: expected more than 0";
        if (max_state_bytes == 0) return "max_state_bytes: expected more than 0";
        return nullptr;
    }
};

/// The state of a replica, for monitoring. Messages are counted since the replica was made.
struct anti_entropy_status {
    std::uint64_t peers = 0;
    std::uint64_t peers_behind = 0;  ///< peers that lack something, or have not answered yet
    std::uint64_t buffered = 0;      ///< deltas that wait for an acknowledgement
    std::uint64_t early = 0;         ///< deltas from peers that wait for earlier ones
    std::uint64_t deltas_sent = 0;   ///< deltas that were sent, repetitions included
    /// whole states that were sent; if it keeps growing, max_deltas is too small
    std::uint64_t states_sent = 0;
    std::uint64_t questions_sent = 0;        ///< questions to peers that did not answer
    std::uint64_t refused_unknown_peer = 0;  ///< refused messages, for each anti_entropy_errc
    std::uint64_t refused_never_sent = 0;
    std::uint64_t refused_ends_too_early = 0;
    std::uint64_t refused_reused_dot = 0;
    std::uint64_t parts_sent = 0;     ///< parts of large states and deltas, repetitions included
    std::uint64_t refused_parts = 0;  ///< for too_large and undecodable_parts

    /// Appends a line of name=value pairs. The counts of parts are left out while they are 0.
    void append_to(std::string& out) const;

    friend bool operator==(const anti_entropy_status&, const anti_entropy_status&) = default;
};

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
    std::expected<void, crdt_errc> update(steady_time now, F&& f) {
        if (updates_ > 0) return std::unexpected(crdt_errc::update_in_progress);
        const coterie::detail::counted_scope updating(updates_);
        detail::transaction<State> work(state_);
        auto delta = detail::apply_change(work, state_, f);
        if (!delta.has_value()) return std::unexpected(delta.error());
        buffer(std::move(*delta), std::nullopt);
        work.keep();
        wake(now);
        return {};
    }

    /// Merges a delta or a state, and sends it to the peers. Unlike `update`, it never copies the whole value.
    ///
    /// Errors: reused_dot; update_in_progress.
    std::expected<void, crdt_errc> merge(steady_time now, State delta) {
        if (updates_ > 0) return std::unexpected(crdt_errc::update_in_progress);
        if (has_reused_dot(delta)) return std::unexpected(crdt_errc::reused_dot);
        state_.merge(delta);
        buffer(std::move(delta), std::nullopt);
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
    std::expected<void, error> receive(const Address& from, const message& m, steady_time now,
                                       output& out);

    /// Sends each peer what is new to it, and asks those that do not answer, if it is time.
    void tick(steady_time now, output& out);

    /// Returns when tick() is due; nothing if all peers have everything.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept { return due_; }

private:
    /// A delta that has overtaken one before it.
    struct early_delta {
        std::uint64_t since;
        std::uint64_t up_to;
        State delta;
    };
    struct peer {
        Address at;
        // Of our deltas:
        std::uint64_t acknowledged = 0;  // has all before this number, or they came from it
        std::uint64_t confirmed = 0;     // has said that it has all before this number
        std::uint64_t offered = 0;       // all before this number were sent to it, or came from it
        std::uint64_t sent = 0;          // the number up to which the last message went
        std::uint64_t state_from;        // lacks the whole state until it has confirmed this number
        std::uint64_t lost = 0;          // something before this number was sent and is not there
        std::uint64_t repeated = 0;      // the number of the last repetition
        std::uint64_t heard = 0;         // the number of the next delta when it answered last
        steady_time repeat_at = steady_time::min();  // nothing is repeated before
        steady_time ask_at = steady_time::min();     // without an answer until then it is asked
        // Of its deltas:
        std::uint64_t received = 0;  // we have all before this number
        std::vector<early_delta> early{};
        std::optional<std::uint64_t> session = std::nullopt;
        // Of large deltas. While one is in flight, nothing else is sent, so it goes up to `sent`.
        std::optional<detail::outgoing_parts> outgoing = std::nullopt;
        detail::incoming_parts incoming{};
        bool reads_parts = false;  // an earlier release does not

        [[nodiscard]] bool lacks_state() const noexcept { return confirmed < state_from; }
        [[nodiscard]] bool is_state_sent() const noexcept { return sent >= state_from; }
        [[nodiscard]] bool is_answer_due() const noexcept { return confirmed < sent; }
        [[nodiscard]] bool has_lost() const noexcept { return confirmed < lost; }
        [[nodiscard]] bool must_repeat(steady_time now) const noexcept {
            return has_lost() && now >= repeat_at;
        }
        [[nodiscard]] bool is_behind(std::uint64_t next) const noexcept {
            return acknowledged < next || !is_state_sent() || is_answer_due();
        }
        /// Until a repetition is confirmed, what is sent keeps its order.
        [[nodiscard]] channel via() const noexcept {
            return confirmed < repeated ? channel::stream : channel::datagram;
        }
        /// Answers to what was sent until now do not say that it has the state. If one is on its way, the next goes
        /// after the answer to that: one a round trip, however many messages of earlier lives still arrive.
        void lose_state() noexcept {
            if (!is_state_sent()) return;
            const bool is_on_its_way = lacks_state();
            state_from = sent + 1;
            if (!is_on_its_way) lost = state_from;
        }
    };
    struct numbered_delta {
        std::uint64_t number;
        State delta;
        std::optional<Address> from;
    };

    [[nodiscard]] std::unexpected<error> refuse(error cause) noexcept;
    [[nodiscard]] std::optional<error> fault_of(const peer* sender, const message& m) const;
    [[nodiscard]] bool has_reused_dot(const State& delta) const;

    [[nodiscard]] peer* find(const Address& at) {
        for (peer& p : peers_) {
            if (p.at == at) return &p;
        }
        return nullptr;
    }

    void buffer(State delta, std::optional<Address> from) {
        deltas_.push_back({next_++, std::move(delta), std::move(from)});
        if (deltas_.size() > options_.max_deltas) shorten_buffer();
        forget_acknowledged();
    }

    void shorten_buffer() {
        const std::uint64_t oldest = deltas_[0].number;
        bool is_awaited = false;
        for (const peer& p : peers_)
            is_awaited = is_awaited || (p.outgoing.has_value() && p.offered <= oldest);
        if (is_awaited) {
            // Otherwise, under steady updates, each transfer of the state would be followed by another one.
            deltas_[0].delta.merge(deltas_[1].delta);
            deltas_[1].delta = std::move(deltas_[0].delta);
            if (deltas_[1].from != deltas_[0].from) deltas_[1].from.reset();
        } else {
            forgotten_ = oldest;
            // Who was sent the delta may have it; but who has not answered for as long is sent no more.
            for (peer& p : peers_) {
                const bool is_too_far_behind = p.offered <= oldest || p.heard <= oldest;
                if (p.is_state_sent() && is_too_far_behind) p.state_from = p.sent + 1;
            }
        }
        deltas_.erase(deltas_.begin());
    }

    void forget_acknowledged() {
        std::uint64_t all_have = next_;
        for (const peer& p : peers_) {
            if (p.is_state_sent() && p.acknowledged < all_have) all_have = p.acknowledged;
        }
        std::erase_if(deltas_, [all_have](const numbered_delta& d) { return d.number < all_have; });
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
        p.lose_state();
        wake(now);
    }

    void on_answer(peer& p, const message& m, steady_time now, output& out);
    void on_delta(peer& from, const message& m, steady_time now, output& out);
    void take_in(peer& from, std::uint64_t up_to, const State& delta, steady_time now, output& out);
    static void keep_early(peer& from, const message& m, std::size_t most);

    std::expected<void, error> on_part(peer& from, const message& m, steady_time now, output& out);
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
    [[nodiscard]] std::optional<State> join_from(std::uint64_t first, const peer& p) const;

    /// Restores the deadline of a tick, unless `was_due` was reset.
    struct unfinished_tick {
        std::optional<steady_time>& due;
        std::optional<steady_time> was_due;

        ~unfinished_tick() {
            if (was_due.has_value()) due = was_due;
        }
    };

    [[nodiscard]] bool is_anybody_behind() const noexcept {
        for (const peer& p : peers_) {
            if (p.is_behind(next_)) return true;
        }
        return false;
    }

    [[nodiscard]] steady_time after_interval(steady_time now) const noexcept {
        return saturating_add(now, options_.interval);
    }

    std::uint64_t session_;
    rng random_{session_};  // for the number of questions
    anti_entropy_options options_;
    State state_;
    std::vector<peer> peers_;
    std::vector<numbered_delta> deltas_;  // in the order of their numbers
    std::uint64_t next_ = 1;              // the number of the next delta
    std::uint64_t forgotten_ = 0;         // of the last that went before all had acknowledged it
    std::optional<steady_time> due_;
    anti_entropy_status counts_;  // of messages
    int updates_ = 0;             // on the stack
};

// --- details ---------------------------------------------------------------------------------------

inline void anti_entropy_status::append_to(std::string& out) const {
    append_field(out, "peers", peers);
    append_field(out, "peers_behind", peers_behind);
    append_field(out, "buffered", buffered);
    append_field(out, "early", early);
    append_field(out, "deltas_sent", deltas_sent);
    append_field(out, "states_sent", states_sent);
    append_field(out, "questions_sent", questions_sent);
    append_field(out, "refused_unknown_peer", refused_unknown_peer);
    append_field(out, "refused_never_sent", refused_never_sent);
    append_field(out, "refused_ends_too_early", refused_ends_too_early);
    append_field(out, "refused_reused_dot", refused_reused_dot);
    if (parts_sent != 0) append_field(out, "parts_sent", parts_sent);
    if (refused_parts != 0) append_field(out, "refused_parts", refused_parts);
}

template <delta_lattice State, std::regular Address>
anti_entropy_status anti_entropy<State, Address>::status() const noexcept {
    anti_entropy_status now = counts_;
    now.peers = peers_.size();
    now.buffered = deltas_.size();
    for (const peer& p : peers_) {
        now.peers_behind += p.is_behind(next_) ? 1U : 0U;
        now.early += p.early.size();
    }
    return now;
}

template <delta_lattice State, std::regular Address>
std::unexpected<anti_entropy_errc> anti_entropy<State, Address>::refuse(error cause) noexcept {
    switch (cause) {
        case error::unknown_peer: ++counts_.refused_unknown_peer; break;
        case error::never_sent: ++counts_.refused_never_sent; break;
        case error::ends_too_early: ++counts_.refused_ends_too_early; break;
        case error::reused_dot: ++counts_.refused_reused_dot; break;
        case error::too_large:
        case error::undecodable_parts: ++counts_.refused_parts; break;
    }
    return std::unexpected(cause);
}

template <delta_lattice State, std::regular Address>
bool anti_entropy<State, Address>::has_reused_dot(const State& delta) const {
    if constexpr (requires { state_.find_reused_dot(delta); }) {
        return state_.find_reused_dot(delta).has_value();
    } else {
        return false;
    }
}

/// Why a message cannot be accepted, if it cannot.
template <delta_lattice State, std::regular Address>
std::optional<anti_entropy_errc> anti_entropy<State, Address>::fault_of(const peer* sender,
                                                                        const message& m) const {
    if (sender == nullptr) return error::unknown_peer;
    if (m.part.has_value() && !m.part->is_acknowledgement) {
        if (m.up_to < m.since) return error::ends_too_early;
        if (m.part->size > options_.max_state_bytes) return error::too_large;
    } else if (!m.delta.has_value()) {
        const bool is_of_earlier_life = m.session != session_;
        if (!is_of_earlier_life && (m.up_to > sender->sent || m.since > sender->sent))
            return error::never_sent;
    } else if (m.up_to < m.since) {
        return error::ends_too_early;
    } else if (has_reused_dot(*m.delta)) {
        return error::reused_dot;
    }
    return std::nullopt;
}

template <delta_lattice State, std::regular Address>
std::expected<void, anti_entropy_errc> anti_entropy<State, Address>::receive(const Address& from,
                                                                             const message& m,
                                                                             steady_time now,
                                                                             output& out) {
    peer* const sender = find(from);
    if (const auto fault = fault_of(sender, m)) return refuse(*fault);
    if (m.part.has_value() && !m.part->is_acknowledgement) return on_part(*sender, m, now, out);
    if (m.delta.has_value()) {
        on_delta(*sender, m, now, out);
    } else if (m.session == session_) {  // no answer to an earlier life
        const bool was_in_transfer = sender->outgoing.has_value();
        if (m.part.has_value()) {
            on_acknowledged_part(*sender, m, now, out);
        } else {
            on_answer(*sender, m, now, out);
        }
        // The deltas that waited for a transfer go at once, since the next update could push them out of the buffer.
        if (was_in_transfer && !sender->outgoing.has_value()) {
            wake(now);
            tick(now, out);
        }
    }
    return {};
}

template <delta_lattice State, std::regular Address>
std::expected<void, anti_entropy_errc> anti_entropy<State, Address>::on_part(peer& from,
                                                                             const message& m,
                                                                             steady_time now,
                                                                             output& out) {
    if constexpr (encodable<State>) {
        hear_of(from, m.session, now);
        from.reads_parts = true;
        if (from.incoming.take(m.up_to, *m.part)) {
            // max_state_bytes has limited the input, and a decoder allocates in proportion to its input.
            auto delta = decode<State>(from.incoming.release(), coterie::detail::stored_limits());
            if (!delta.has_value()) return refuse(error::undecodable_parts);
            if (has_reused_dot(*delta)) return refuse(error::reused_dot);
            on_delta(from, {m.session, m.up_to, std::move(*delta), m.since}, now, out);
        }
        out.messages.push_back({.to = from.at,
                                .message = {m.session, m.up_to, std::nullopt, m.since, session_,
                                            from.incoming.acknowledge(m.up_to, *m.part)}});
        return {};
    } else {
        return refuse(error::undecodable_parts);
    }
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::on_acknowledged_part(peer& p, const message& m, steady_time now,
                                                        output& out) {
    hear_of(p, m.receiver, now);
    p.reads_parts = true;
    p.heard = next_;
    if (!p.outgoing.has_value() || m.up_to != p.sent || !p.outgoing->is_current(*m.part)) return;
    if (m.part->offset >= p.outgoing->size()) return p.outgoing.reset();
    p.ask_at = after_interval(now);
    const auto offset = static_cast<std::size_t>(m.part->offset);
    send_part(p, p.outgoing->next(offset, options_.max_part_bytes), p.outgoing->since(), out);
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::on_delta(peer& from, const message& m, steady_time now,
                                            output& out) {
    hear_of(from, m.session, now);
    std::uint64_t up_to = from.received;
    if (m.since > up_to) {
        keep_early(from, m, options_.max_deltas);
    } else {
        up_to = m.up_to;
        take_in(from, m.up_to, *m.delta, now, out);
        // What had overtaken this one has no gap before it any more.
        auto next = from.early.begin();
        for (; next != from.early.end() && next->since <= from.received; ++next) {
            if (has_reused_dot(next->delta)) {
                (void)refuse(error::reused_dot);
                continue;
            }
            take_in(from, next->up_to, next->delta, now, out);
            up_to = from.received;
        }
        from.early.erase(from.early.begin(), next);
    }
    out.messages.push_back(
        {.to = from.at, .message = {m.session, up_to, std::nullopt, m.since, session_}});
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::take_in(peer& from, std::uint64_t up_to, const State& delta,
                                           steady_time now, output& out) {
    if (!(delta <= state_)) {
        // A merge that throws may have removed elements. A repetition would not find those removes new, so they are
        // buffered for the other peers first.
        State news = delta.delta_since(state_);
        buffer(news, from.at);
        if (is_anybody_behind()) wake(after_interval(now));
        state_.merge(news);
        out.events.push_back({.event = {std::move(news)}});
    }
    // This comes last, so that the peer repeats a delta whose merge has thrown.
    if (from.received < up_to) from.received = up_to;
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::keep_early(peer& from, const message& m, std::size_t most) {
    // A question has nothing to keep.
    if (m.up_to <= m.since || from.early.size() == most) return;
    auto place = from.early.end();
    while (place != from.early.begin() && std::prev(place)->since > m.since) --place;
    if (place != from.early.begin() && std::prev(place)->up_to >= m.up_to) return;
    from.early.insert(place, {m.since, m.up_to, *m.delta});
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::on_answer(peer& p, const message& m, steady_time now,
                                             output& out) {
    hear_of(p, m.receiver, now);
    p.heard = next_;
    if (p.outgoing.has_value()) {
        // Until the last part has arrived, an answer is about earlier messages.
        if (m.up_to < p.sent) return;
        p.outgoing.reset();
    }
    if (p.confirmed < m.up_to) {
        p.confirmed = m.up_to;
        p.ask_at = after_interval(now);
    }
    const std::uint64_t has_before = p.is_answer_due() ? p.confirmed : p.offered;
    if (p.acknowledged < has_before) p.acknowledged = has_before;
    // An answer to what was sent before the last repetition says nothing of that. What is missing may only have been
    // overtaken, unless this answers a question.
    const bool is_of_question = m.since == p.sent;
    if (m.up_to < m.since && m.since >= p.repeated) {
        const steady_time later = after_interval(now);
        if (!p.has_lost() && !is_of_question && p.repeat_at < later) p.repeat_at = later;
        if (p.lost < m.since) p.lost = m.since;
    }
    if (m.up_to == 0 && p.has_lost() && !p.lacks_state()) p.lose_state();
    if (is_of_question && p.must_repeat(now)) {
        repeat(p, now, out);
    } else if (p.has_lost()) {
        wake(p.repeat_at);
    } else if (!p.is_state_sent()) {
        wake(now);
    }
    forget_acknowledged();
    if (!is_anybody_behind()) due_.reset();
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::tick(steady_time now, output& out) {
    if (!due_.has_value() || now < *due_) return;
    // If a copy of an element throws, the next tick is due at once.
    unfinished_tick work{due_, std::exchange(due_, std::nullopt)};
    for (peer& p : peers_) {
        const bool is_state_due = !p.is_state_sent() && !p.is_answer_due();
        if (!p.outgoing.has_value()) {
            if (p.must_repeat(now) || is_state_due) {
                repeat(p, now, out);
            } else if (p.is_state_sent()) {
                send_news(p, now, out);
            }
        }
        if (!p.is_answer_due()) continue;
        const bool is_repeated_next = p.has_lost() && !p.outgoing.has_value();
        if (now >= p.ask_at && !is_repeated_next) {
            p.ask_at = after_interval(now);
            ask(p, out);
        }
        wake(is_repeated_next ? p.repeat_at : p.ask_at);
    }
    work.was_due.reset();
    forget_acknowledged();
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::ask(peer& p, output& out) {
    // A network may lose the same message of each round, say every third one. So rounds differ in length.
    for (int copies = bernoulli(random_, 0.25) ? 2 : 1; copies > 0; --copies) {
        ++counts_.questions_sent;
        if (p.outgoing.has_value()) {
            send_part(p, p.outgoing->probe(), p.outgoing->since(), out);
        } else {
            out.messages.push_back(
                {.to = p.at, .message = {session_, p.sent, State(), p.sent}, .via = p.via()});
        }
    }
}

/// Sends a delta that goes up to the present.
template <delta_lattice State, std::regular Address>
template <class Delta>
void anti_entropy<State, Address>::send(peer& p, Delta&& delta, std::uint64_t since,
                                        steady_time now, output& out) {
    if (!p.is_answer_due()) p.ask_at = after_interval(now);
    p.offered = p.sent = next_;
    if (must_go_in_parts(p, delta, since, out)) return;
    out.messages.push_back({.to = p.at,
                            .message = {session_, next_, std::forward<Delta>(delta), since},
                            .via = p.via()});
}

/// Returns whether a delta exceeds the default limits of a message, but not those of parts, which admit any stored value.
template <delta_lattice State, std::regular Address>
bool anti_entropy<State, Address>::is_readable_only_in_parts(std::span<const std::byte> delta) {
    if (detail::is_flat<State>) return false;
    decode_limits limits;
    limits.max_depth -= 4;  // The message and the packet of a host enclose the delta.
    return !decode<State>(delta, limits).has_value() &&
           decode<State>(delta, coterie::detail::stored_limits()).has_value();
}

/// Begins the transfer of a large or deeply nested delta. Returns: false if the caller is to send the delta in one message.
template <delta_lattice State, std::regular Address>
bool anti_entropy<State, Address>::must_go_in_parts(peer& p, const State& delta,
                                                    std::uint64_t since, output& out) {
    if constexpr (encodable<State>) {
        std::vector<std::byte> bytes = encode(delta);
        if (bytes.size() <= options_.max_part_bytes && !is_readable_only_in_parts(bytes))
            return false;
        if (p.reads_parts) {
            p.outgoing.emplace(since, std::move(bytes));
            send_part(p, p.outgoing->next(0, options_.max_part_bytes), since, out);
            return true;
        }
        // The peer may be down, or of an earlier release. A probe finds out whether it reads parts. Meanwhile it
        // gets one message if that is below the default limit of a host, 16 parts. A larger delta counts as lost.
        send_part(p, {}, since, out);
        return bytes.size() / 16 >= options_.max_part_bytes;
    } else {
        return false;
    }
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::send_part(peer& p, anti_entropy_part part, std::uint64_t since,
                                             output& out) {
    counts_.parts_sent += part.bytes.empty() ? 0U : 1U;
    out.messages.push_back({.to = p.at,
                            .message = {session_, p.sent, std::nullopt, since, 0, std::move(part)},
                            .via = channel::stream});
}

template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::send_news(peer& p, steady_time now, output& out) {
    std::optional<State> news = join_from(p.offered, p);
    if (news.has_value()) {
        ++counts_.deltas_sent;
        return send(p, *std::move(news), p.sent, now, out);
    }
    p.offered = next_;
    if (!p.is_answer_due()) p.acknowledged = next_;
}

/// Sends all that a peer is not known to have, under a number that nothing else has.
template <delta_lattice State, std::regular Address>
void anti_entropy<State, Address>::repeat(peer& p, steady_time now, output& out) {
    if (!p.lacks_state() && p.acknowledged <= forgotten_) p.state_from = p.sent + 1;
    // The join may throw. It comes first, or the peer's reports of the gap would be taken for outdated ones.
    std::optional<State> missing;
    if (!p.lacks_state()) missing.emplace(join_from(p.acknowledged, p).value_or(State()));
    p.repeated = ++next_;
    p.repeat_at = p.ask_at = after_interval(now);
    p.lost = 0;
    wake(p.ask_at);
    if (missing.has_value()) {
        ++counts_.deltas_sent;
        return send(p, *std::move(missing), p.confirmed, now, out);
    }
    // The first state may still arrive, and then it lacks the deltas since that one.
    if (!p.is_state_sent()) p.acknowledged = next_;
    ++counts_.states_sent;
    send(p, state_, 0, now, out);
}

/// The deltas from a number on that did not come from that peer, joined.
template <delta_lattice State, std::regular Address>
std::optional<State> anti_entropy<State, Address>::join_from(std::uint64_t first,
                                                             const peer& p) const {
    std::optional<State> joined;
    auto d = deltas_.end();
    while (d != deltas_.begin() && std::prev(d)->number >= first) --d;
    for (; d != deltas_.end(); ++d) {
        if (d->from == p.at) continue;
        if (joined.has_value()) {
            joined->merge(d->delta);
        } else {
            joined = d->delta;
        }
    }
    return joined;
}

}  // namespace coterie::inline v0::crdt
