// SPDX-License-Identifier: BSL-1.0
#pragma once

// The interface of every protocol in the library: a state machine without I/O. You tell it what happened: a message
// came, time passed, a write reached the disk. It appends what it wants done to an output that you own and reuse. It
// never calls back, reads no clock and opens no socket. So the same object runs in the simulated world, on sockets,
// and in your own event loop.
//
//   host.add("echo", echo());               // core/host.hpp drives it; sim/host.hpp, adapt/asio_host.hpp
//
// Without a host you drive it yourself. After each call:
//   1. Start to write `out.records` and `out.snapshot` to stable storage, in order.
//   2. Note `out.addresses`, if you do not know them.
//   3. Send each of `out.messages`, and deliver each of `out.events`. If one names a record in `after`, wait
//      until that record is durable.
//   4. Call `out.clear()`.
// You may call the protocol while a write is under way. When records are durable, in order, call `persisted(token of
// the last one, now, out)`. Call `tick` no later than `next_deadline()`. Calls may come from any thread, but one at a
// time.
//
// A host also calls the optional functions that docs/hosts.md lists. A protocol that wraps another must forward them.

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The number of a record that a protocol asks to write. Zero means none.
///
/// The first record that a protocol ever writes has token 1. Each next one has one more, also after a restart.
using persist_token = std::uint64_t;

/// A message that the protocol wants to send.
template <class Address, class Message>
struct outgoing {
    Address to;
    Message message;
    persist_token after =
        0;  ///< what must be durable before the message leaves; 0: it leaves at once
    channel via = channel::datagram;  ///< a datagram that is too large for one goes by the stream

    friend bool operator==(const outgoing&, const outgoing&) = default;
};

/// An event for the application: something to know or to do.
template <class Event>
struct outgoing_event {
    Event event;
    persist_token after = 0;  ///< what must be durable before the application hears of it

    friend bool operator==(const outgoing_event&, const outgoing_event&) = default;
};

/// A record that the protocol wants to write to stable storage.
template <class Record>
struct persist_request {
    persist_token token;
    Record record;

    friend bool operator==(const persist_request&, const persist_request&) = default;
};

/// A snapshot that replaces every record up to a token.
///
/// The host drops these records then. After records 1 to 7, a snapshot of the state that they have made covers 7. A
/// snapshot that covers 8 has no record: it is a state from elsewhere, such as another node. The next record is then
/// 9, and is durable after the snapshot. A snapshot that covers less than an earlier one is dropped. Requires: covers
/// > 0.
template <class Snapshot>
struct snapshot_request {
    persist_token covers;
    Snapshot snapshot;

    friend bool operator==(const snapshot_request&, const snapshot_request&) = default;
};

/// The address of a node, in a form that its host understands.
struct peer_address {
    std::string peer;
    std::string address;

    friend bool operator==(const peer_address&, const peer_address&) = default;
};

/// The output of a protocol: what one or more calls asked for. `clear` keeps the memory.
template <class Address, class Message, class Event, class Record = void, class Snapshot = Record>
struct protocol_output {
    std::vector<persist_request<Record>> records;
    std::optional<snapshot_request<Snapshot>> snapshot;  ///< asked for after `records`
    std::vector<peer_address> addresses;  ///< for a host that does not know them; before `messages`
    std::vector<outgoing<Address, Message>> messages;
    std::vector<outgoing_event<Event>> events;

    /// Empties the output.
    void clear() noexcept {
        records.clear();
        snapshot.reset();
        addresses.clear();
        messages.clear();
        events.clear();
    }
};

/// The output of a protocol that writes nothing to stable storage.
template <class Address, class Message, class Event>
struct protocol_output<Address, Message, Event, void, void> {
    std::vector<peer_address> addresses;  ///< for a host that does not know them; before `messages`
    std::vector<outgoing<Address, Message>> messages;
    std::vector<outgoing_event<Event>> events;

    /// Empties the output.
    void clear() noexcept {
        addresses.clear();
        messages.clear();
        events.clear();
    }
};

/// A protocol: a state machine without I/O. The top of this header says how to drive one.
///
/// - `receive` returns an error for a message that it cannot accept. Its state is then unchanged, except for a counter
///   in `status()`. A message may hold anything, and never breaks a precondition.
/// - `now` must not step back.
/// - `next_deadline` is empty if nothing is due before the next message. A `tick` before it is allowed and does
///   nothing.
template <class P>
concept protocol =
    requires(P& p, const P& const_p, const typename P::address& from,
             const typename P::message& message, steady_time now, typename P::output& out) {
        p.start(now, out);
        { p.receive(from, message, now, out) } -> std::same_as<expected<void, typename P::error>>;
        p.tick(now, out);
        { const_p.next_deadline() } -> std::same_as<std::optional<steady_time>>;
        out.messages;
        out.events;
        out.clear();
    };

/// A protocol that waits until its records are on stable storage.
///
/// `persisted(token)` says that everything up to a token is durable.
template <class P>
concept persistent_protocol =
    protocol<P> && requires(P& p, persist_token token, steady_time now, typename P::output& out) {
        p.persisted(token, now, out);
        out.records;
    };

/// A persistent protocol that its driver can rebuild from its records.
///
/// After a restart a new object gets the latest snapshot, if there is one, and then each record after it, in order.
/// Then it is started. If `restore` or `replay` returns an error as a expected, a std::error_code or a std::errc,
/// `host::add` fails with bad_record.
template <class P>
concept recoverable_protocol =
    persistent_protocol<P> &&
    requires(P& p, persist_token token, const typename P::record& record,
             const typename P::snapshot& snapshot, typename P::output& out) {
        p.restore(token, snapshot);
        p.replay(token, record);
        out.snapshot;
    };

/// A protocol whose `status` returns a struct of counters and state. Its text is a line of name=value.
template <class P>
concept monitored_protocol =
    protocol<P> && requires(const P& p, std::string& text) { p.status().append_to(text); };

/// The functions that a simple protocol does not need to write. Derive from it.
///
/// It is for a protocol that sets no timers, waits for no write, and has no status.
struct protocol_defaults {
    /// The text of no counters.
    struct status_type {
        void append_to(std::string& /*out*/) const {}
    };

    /// Do nothing.
    static void start(steady_time, const auto& /*out*/) {}
    static void tick(steady_time, const auto& /*out*/) {}
    static void persisted(persist_token, steady_time, const auto& /*out*/) {}
    /// Nothing is ever due.
    [[nodiscard]] static std::optional<steady_time> next_deadline() { return {}; }
    /// Nothing to tell.
    [[nodiscard]] static status_type status() { return {}; }
};

/// What has happened to the stream to a peer.
enum class stream_state : std::uint8_t {
    ready,      ///< the stream has room again
    full,       ///< the last message was not taken, because too many bytes wait for the peer
    broken,     ///< messages without an answer may be lost; the next message begins a new stream
    too_large,  ///< the last message was not taken: it is too large for the streams of this host
};

[[nodiscard]] constexpr const char* describe(stream_state state) noexcept {
    switch (state) {
        case stream_state::ready: return "ready";
        case stream_state::full: return "full";
        case stream_state::broken: return "broken";
        case stream_state::too_large: return "too large";
    }
    return "unknown stream state";
}

/// A protocol that gets reports about its streams. Other protocols repeat messages without an answer.
template <class P>
concept stream_protocol =
    protocol<P> &&
    requires(P& p, const typename P::address& peer, stream_state state, steady_time now,
             typename P::output& out) { p.stream_changed(peer, state, now, out); };

/// A protocol that hears of new and of restarted nodes from its host.
template <class P>
concept peer_protocol =
    protocol<P> && requires(P& p, const typename P::address& peer, steady_time now,
                            typename P::output& out) { p.met(peer, now, out); };

/// A protocol that names its members, so that its host can find their addresses before it needs them.
///
/// `take_changed_members()` returns all nodes to which the protocol may send, or nothing if they are the same as at the
/// last call. A host looks up none if one of its protocols has `static constexpr bool gossips_addresses = true`.
template <class P>
concept member_protocol = protocol<P> && requires(P& p) {
    { p.take_changed_members() } -> std::same_as<std::optional<std::vector<std::string>>>;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
