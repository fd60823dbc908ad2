// SPDX-License-Identifier: BSL-1.0
#pragma once

// What replicators send to each other, and its codec.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/detail/replicator/shared_state.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// What a report may tell about its writer, as the number of the writer's own session. 0.3.0 never reads that entry.
enum class notice : std::uint8_t {
    asks_if_complete = 1,
    is_complete,  // The writer had the cluster's data when it met the receiver.
    departs,      // The writer takes no more deltas, and its value will be gone.
};

/// Tells how far each peer of a writer has acknowledged the writer's deltas.
///
/// Peers are named by their sessions, since a peer that has restarted may have lost what it had acknowledged.
struct progress_report {
    std::uint64_t session = 0;  // of the writer
    std::uint64_t nodes = 0;    // a hash of the names of the writer and its peers
    /// Each peer has all deltas before this number. It is 0 while the peer lacks the writer's whole state.
    std::map<std::uint64_t, std::uint64_t> confirmed;

    [[nodiscard]] bool tells(notice what) const {
        const auto own = confirmed.find(session);
        return own != confirmed.end() && own->second == static_cast<std::uint64_t>(what);
    }

    friend bool operator==(const progress_report&, const progress_report&) = default;
};

/// A message of anti-entropy, a report, or the request for a report.
template <delta_lattice State>
struct mesh_message {
    std::optional<anti_entropy_message<shared_state<State>>> exchange = std::nullopt;
    std::optional<progress_report> report = std::nullopt;

    [[nodiscard]] bool is_request() const noexcept {
        return !exchange.has_value() && !report.has_value();
    }

    friend bool operator==(const mesh_message&, const mesh_message&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// The session, the hash, a count, and the session and number of each peer, sorted.
template <>
struct coterie::codec<coterie::crdt::detail::progress_report> {
    using report = crdt::detail::progress_report;

    static void encode(writer& w, const report& x) {
        w.fixed(x.session);
        w.fixed(x.nodes);
        w.varint(x.confirmed.size());
        for (const auto& [session, number] : x.confirmed) {
            w.fixed(session);
            w.varint(number);
        }
    }
    static expected<report, decode_error> decode(reader& r) {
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

/// Two optional values.
template <class State>
struct coterie::codec<coterie::crdt::detail::mesh_message<State>> {
    using message = crdt::detail::mesh_message<State>;

    static void encode(writer& w, const message& m) {
        encode_to(w, m.exchange);
        encode_to(w, m.report);
    }
    static expected<message, decode_error> decode(reader& r) {
        message m;
        m.exchange = r.value<decltype(m.exchange)>();
        m.report = r.value<decltype(m.report)>();
        return r.result(std::move(m));
    }
};
