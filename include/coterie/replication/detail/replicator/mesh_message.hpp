// SPDX-License-Identifier: BSL-1.0
#pragma once

// What replicators send to each other, and its codec.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>
#include <coterie/replication/detail/replicator/state_summary.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Tells how far each peer of a writer has acknowledged the writer's deltas.
///
/// Peers are named by their sessions, since a peer that has restarted may have lost what it had acknowledged.
struct progress_report {
    std::uint64_t session = 0;  // of the writer
    std::uint64_t nodes = 0;    // a hash of the names of the writer and its peers
    /// Each peer has all deltas before this number. It is 0 while the peer lacks the writer's whole state.
    std::map<std::uint64_t, std::uint64_t> confirmed;

    /// The writer lists its own session too, with its newest version.
    [[nodiscard]] bool announces_version_2() const { return confirmed.contains(session); }

    friend bool operator==(const progress_report&, const progress_report&) = default;
};

/// How sure a start is that it has the cluster's data. It never falls.
enum class data_level : std::uint8_t {
    waiting,
    // It has the state of each node that it knows. Each further level says so of the nodes one more hop away.
    heard_all,
    almost_complete = 31,
    complete,
};

/// Tells how far a node must have received a peer's deltas to have all that the peer had in a round.
struct round_response {
    std::uint64_t round = 0;
    std::uint64_t position = 0;
    data_level level = data_level::waiting;
    COTERIE_FIELDS(round, position, level)

    friend bool operator==(const round_response&, const round_response&) = default;
};

/// All that one start has to tell another one. Each message of version 2 repeats it, and the latest one counts.
struct link_header {
    std::uint64_t session = 0;
    std::uint64_t receiver = 0;     // the session that the message is for
    std::uint64_t number = 0;       // counts the sender's messages
    std::uint64_t incarnation = 0;  // of the sender's replica id
    data_level level = data_level::waiting;
    std::uint64_t round = 0;  // the last in which the sender has asked for the receiver's updates
    round_response response{};
    std::uint64_t offer =
        0;  // If not 0, the sender awaits a summary for a state that goes this far.
    bool wants_reply = false;
    bool declines_handoff = false;
    bool is_departing = false;  // The sender takes no more deltas, and its value will be gone.
    bool is_in_memory = false;  // What the sender acknowledges is on no disk.
    /// The signature of the sender's value. A message with an exchange leaves it out, because a node sends no delta
    /// before it has accepted a summary, whose message has one.
    std::vector<std::byte> type{};
    COTERIE_FIELDS(session, receiver, number, incarnation, level, round, response, offer,
                   wants_reply, declines_handoff, is_departing, is_in_memory, type)

    friend bool operator==(const link_header&, const link_header&) = default;
};

/// A message with a header has version 2. An empty one requests a report.
template <crdt::delta_lattice State>
struct mesh_message {
    std::optional<crdt::anti_entropy_message<shared_state<State>>> exchange = std::nullopt;
    std::optional<progress_report> report = std::nullopt;
    std::optional<link_header> header = std::nullopt;
    std::optional<state_summary> summary = std::nullopt;  // only with a header

    [[nodiscard]] bool is_request() const noexcept {
        return !exchange.has_value() && !report.has_value() && !header.has_value();
    }
    /// A later release announces version 2 in each report, and sends no delta without a header.
    [[nodiscard]] bool is_of_0_3_0() const {
        if (report.has_value() && !report->announces_version_2()) return true;
        return !header.has_value() && exchange.has_value() &&
               crdt::detail::carries_delta(*exchange);
    }

    friend bool operator==(const mesh_message&, const mesh_message&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail

/// The session, the hash, a count, and the session and number of each peer, sorted.
template <>
struct coterie::codec<coterie::replication::detail::progress_report> {
    using report = replication::detail::progress_report;

    static void encode(writer& w, const report& x) {
        w.fixed(x.session);
        w.fixed(x.nodes);
        w.varint(x.confirmed.size());
        for (const auto& [session, number] : x.confirmed) {
            w.fixed(session);
            w.varint(number);
        }
    }
    [[nodiscard]] static expected<report, decode_error> decode(reader& r) {
        report x;
        x.session = r.fixed<std::uint64_t>();
        x.nodes = r.fixed<std::uint64_t>();
        for (std::size_t left = r.count(); left > 0 && r.ok(); --left) {
            const auto session = r.fixed<std::uint64_t>();
            if (!x.confirmed.empty() && session <= x.confirmed.rbegin()->first)
                r.fail(decode_errc::invalid_value);
            x.confirmed[session] = r.varint();
        }
        return r.result(std::move(x));
    }
};

/// With a header: the byte 2, the header, the optional summary and their CRC-32C. Then the two other optional values.
template <class State>
struct coterie::codec<coterie::replication::detail::mesh_message<State>> {
    using message = replication::detail::mesh_message<State>;

    static void encode(writer& w, const message& m) {
        if (m.header.has_value()) {
            const std::size_t begin = w.size();
            w.version(2);
            encode_to(w, *m.header);
            encode_to(w, m.summary);
            w.fixed(crc32c(w.written_since(begin)));
        }
        encode_to(w, m.exchange);
        encode_to(w, m.report);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        message m;
        if (reader(r).fixed<std::uint8_t>() == 2) {
            const std::size_t begin = r.offset();
            (void)r.version(2);
            m.header = r.value<replication::detail::link_header>();
            m.summary = r.value<decltype(m.summary)>();
            const std::uint32_t sum = crc32c(r.read_since(begin));
            if (r.fixed<std::uint32_t>() != sum) r.fail(decode_errc::damaged);
        }
        m.exchange = r.value<decltype(m.exchange)>();
        m.report = r.value<decltype(m.report)>();
        return r.result(std::move(m));
    }
};

template <class State>
struct coterie::versioned_codec<coterie::replication::detail::mesh_message<State>> {
    using message = replication::detail::mesh_message<State>;
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;

    static std::uint8_t version_of(const message& m) { return m.header.has_value() ? 2 : 1; }
    static void encode(writer& w, const message& m, std::uint8_t /*version*/) { encode_to(w, m); }
    static auto decode(reader& r, std::uint8_t /*version*/) { return codec<message>::decode(r); }
};
