// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of a node on sockets, its errors, and its counters. See adapt/asio_host.hpp.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/detail/names/address_text.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/token_bucket.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A function that opens the log of a protocol and returns it, made by `new`.
using log_opener = std::function<expected<any_record_log*, host_error>(const std::string&)>;

/// Options of a node on sockets. Addresses are "host:port".
///
/// Examples: "10.0.0.7:7101", "[::1]:7101", "db-3.example.com:7101".
struct asio_host_options {
    std::string name;  ///< the name of this node for its peers: 1 to 127 bytes
    /// The name of the cluster: 1 to 127 bytes. Nodes of other clusters are ignored, so give each cluster its own.
    std::string cluster = {};
    /// Where to listen for datagrams and streams: an IP address and a port. Port 0 takes a free one.
    std::string listen = "127.0.0.1:7101";
    /// Where other nodes reach this one, if that is not where it listens.
    std::string advertise = {};
    /// The addresses of other nodes, by name. They win over addresses from `learn` and from protocols.
    std::map<std::string, std::string> peers = {};
    /// Addresses at which to look for nodes of any name. A host name may stand for many nodes.
    std::vector<std::string> seeds = {};
    /// The folder for records. Each protocol has a log in `<directory>/<protocol>`. The folder is created if its parent
    /// exists. Without it, protocols that write records cannot be added.
    std::string directory = {};
    record_log_options log = {};  ///< options of these logs
    log_opener open_log = {};     ///< a function that opens logs elsewhere instead
    /// Allows other addresses than loopback without a key. Everybody on the network can then read and forge packets.
    bool allow_open_network = false;

    /// The largest message that is sent as a datagram, in bytes. A larger one goes by the stream. With its headers it
    /// should fit the smallest packet on the way: 1,280 bytes for any IPv6.
    std::size_t max_datagram = 1180;
    std::size_t max_message = std::size_t{16}
                              << 20;  ///< the largest message as it is sent, in bytes
    /// Bytes that may wait for one peer: of datagrams, and the same of its stream. At least max_message.
    std::size_t max_queue = std::size_t{32} << 20;
    std::size_t max_peers = 1024;       ///< nodes that are remembered
    std::size_t max_strangers = 256;    ///< senders of datagrams that have not proven who they are
    std::size_t max_connections = 512;  ///< TCP connections, with those that have just begun
    /// How fast connections are accepted. Somebody who opens more of them keeps new peers waiting.
    retry::token_rate accepts{2'000, 1'000};

    /// How long a connection may take to begin, and how long a message waits for it.
    std::chrono::nanoseconds connect_timeout = std::chrono::seconds(5);
    /// How long one message may take to arrive on a stream.
    std::chrono::nanoseconds message_timeout = std::chrono::seconds(10);
    /// A peer that does not answer for this time is treated as gone, and its stream is broken.
    std::chrono::nanoseconds silence = std::chrono::seconds(15);
    /// The time between attempts to reach a peer.
    retry::exponential_backoff<> reconnect{.base = std::chrono::milliseconds(100),
                                           .cap = std::chrono::seconds(10)};
    /// Threads that write records; each works for one protocol at a time.
    unsigned disk_threads = 1;
    /// The most calls with a timeout that are in flight in one protocol. Further ones fail with `overloaded`.
    std::size_t max_calls = host_traits().max_calls;
    /// Sends datagrams through TCP connections of their own, and opens no UDP socket. Set it on all nodes.
    bool tcp_only = false;
    /// The certificates for mutual TLS, from adapt/tls.hpp. They imply `tcp_only`, and take the place of a key.
    std::shared_ptr<tls_context> tls = nullptr;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] const char* find_bad() const noexcept;
};

/// Why a host cannot be opened.
enum class asio_host_errc : std::uint8_t {
    /// An option is invalid. To do: correct the one that `detail` names.
    bad_option,
    /// The address is not loopback, and there is no key. To do: give a key or `tls`, or set `allow_open_network`.
    open_network,
    /// The address is in use, or is not one of this machine. To do: take another address.
    cannot_bind,
    /// The system has no secure random bytes. To do: try again later.
    no_entropy,
};

[[nodiscard]] constexpr const char* describe(asio_host_errc code) noexcept {
    switch (code) {
        case asio_host_errc::bad_option: return "bad option";
        case asio_host_errc::open_network: return "refused to listen beyond loopback without a key";
        case asio_host_errc::cannot_bind: return "cannot listen";
        case asio_host_errc::no_entropy: return "no secure random bytes";
    }
    return "unknown error";
}

/// Why a host cannot be opened, with the wrong value.
struct asio_host_error {
    asio_host_errc code;
    std::string detail;

    /// Appends "cannot listen: 127.0.0.1:7101: Address already in use".
    void append_to(std::string& out) const { ((out += describe(code)) += ": ") += detail; }

    friend bool operator==(const asio_host_error&, const asio_host_error&) = default;
};

/// Counters of the packets and connections of a host.
struct network_status {
    std::uint64_t peers = 0;        ///< nodes that are remembered
    std::uint64_t sessions = 0;     ///< peers that datagrams can be sent to at once
    std::uint64_t connections = 0;  ///< TCP connections, with those that have just begun
    std::uint64_t bytes_sent = 0;
    std::uint64_t bytes_received = 0;
    /// Messages dropped because the address of the node is not known.
    std::uint64_t unknown_peer = 0;
    std::uint64_t unreachable = 0;  ///< datagrams dropped because the peer did not answer
    std::uint64_t queue_full = 0;   ///< messages dropped because too many bytes waited for the peer
    std::uint64_t too_large = 0;    ///< messages refused because they were above max_message
    std::uint64_t broken = 0;       ///< streams that broke
    std::uint64_t bad_packets = 0;  ///< packets that no peer can have sent
    std::uint64_t refused_connections =
        0;  ///< connections that were closed before they proved who they are
    /// Bad packets that begin a handshake with another `cluster` or another key. The seal does not tell which.
    std::uint64_t foreign_handshakes = 0;
    /// Attempts to save the members' addresses in the directory that have failed. Each is retried.
    std::uint64_t failed_address_writes = 0;
    /// Peers that respond by TCP but not by UDP, at present. Open the port for UDP, or set `tcp_only`.
    std::uint64_t peers_without_udp = 0;
    /// Connections on which one end has refused the other's certificate, or only one end uses TLS.
    std::uint64_t failed_tls_handshakes = 0;
    /// With TLS: the time until the own certificate or a CA of its chain expires. It is negative afterwards.
    std::optional<std::chrono::seconds> certificate_time_left = std::nullopt;

    /// Appends name=value for each field.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(
            out, peers, sessions, connections, bytes_sent, bytes_received, unknown_peer,
            unreachable, queue_full, too_large, broken, bad_packets, refused_connections,
            foreign_handshakes, failed_address_writes, peers_without_udp, failed_tls_handshakes);
        if (certificate_time_left.has_value())
            append_field(out, "certificate_seconds_left", certificate_time_left->count());
    }

    friend bool operator==(const network_status&, const network_status&) = default;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The text of find_bad(), and what the error of a host adds to it.
struct bad_host_option {
    const char* text = nullptr;
    std::string value{};
    const char* within = "";
};

inline const char* find_overflow(const asio_host_options& o) noexcept {
    using coterie::detail::is_overflowed;
    if (is_overflowed(o.connect_timeout)) return "connect_timeout" COTERIE_DETAIL_OVERFLOWED;
    if (is_overflowed(o.message_timeout)) return "message_timeout" COTERIE_DETAIL_OVERFLOWED;
    if (is_overflowed(o.silence)) return "silence" COTERIE_DETAIL_OVERFLOWED;
    if (const char* const bad = o.reconnect.find_bad())
        COTERIE_DETAIL_REFUSE_OVERFLOW_IN(reconnect, bad);
    return nullptr;
}

inline bad_host_option find_bad_option(const asio_host_options& o) {
    const auto is_name = [](const std::string& s) {
        return !s.empty() && s.size() <= max_session_name;
    };
    if (!is_name(o.name)) return {"name: expected 1 to 127 bytes"};
    if (o.cluster.empty())
        return {
            "cluster: expected a name; a cluster that has run without one is named \"coterie\""};
    if (!is_name(o.cluster)) return {"cluster: expected 1 to 127 bytes"};
    const listen_address at = classify_listen_address(o.listen);
    if (at == listen_address::invalid)
        return {"listen: expected an IP address and a port, as 127.0.0.1:7101",
                ", not " + o.listen};
    if (o.advertise.empty() && at == listen_address::unspecified)
        return {"advertise: expected an address", ", since listen is " + o.listen};
    const auto is_address = [](const std::string& s) {
        const auto parts = split_address(s);
        return parts.has_value() && parts->port != 0 && s.size() <= max_greeting;
    };
    if (!o.advertise.empty() && !is_address(o.advertise))
        return {"advertise: expected host:port", ", not " + o.advertise};
    for (const auto& [name, address] : o.peers) {
        if (!is_name(name)) return {"peers: expected names of 1 to 127 bytes"};
        if (!is_address(address))
            return {"peers: expected host:port", (" for " + name + ", not ").append(address)};
    }
    for (const std::string& address : o.seeds)
        if (!is_address(address)) return {"seeds: expected host:port", ", not " + address};
    if (o.max_datagram > 60'000) return {"max_datagram: expected at most 60000 bytes"};
    if (o.max_message < o.max_datagram || o.max_message > std::size_t{1} << 30)
        return {"max_message: expected at least max_datagram and at most 1 GiB"};
    if (o.max_queue < o.max_message) return {"max_queue: expected at least max_message"};
    if (o.max_peers < o.peers.size() || o.max_peers == 0)
        return {"max_peers: expected at least 1, and at least the number of peers"};
    if (o.max_strangers == 0) return {"max_strangers: expected at least 1"};
    if (o.max_connections == 0) return {"max_connections: expected at least 1"};
    if (o.disk_threads == 0) return {"disk_threads: expected at least 1"};
    if (o.max_calls == 0) return {"max_calls: expected at least 1"};
    if (const char* const bad = find_overflow(o)) return {bad};
    constexpr std::chrono::milliseconds least(1);
    if (o.connect_timeout < least) return {"connect_timeout: expected 1 ms to coterie::no_limit"};
    if (o.message_timeout < least) return {"message_timeout: expected 1 ms to coterie::no_limit"};
    if (o.silence < least) return {"silence: expected 1 ms to coterie::no_limit"};
    if (o.accepts.find_bad() != nullptr)
        return {"accepts: expected a rate and a burst above 0, within the limits of token_rate"};
    if (o.reconnect.find_bad() != nullptr)
        return {
            "reconnect: expected 0 < base <= cap <= coterie::no_limit and a multiplier of at least "
            "1"};
    if (const char* const bad = o.log.find_bad()) return {.text = bad, .within = "log."};
    // Else a peer could end this node by a message that its protocol writes down.
    constexpr std::size_t around = std::size_t{64} << 10;
    if (o.log.max_record_bytes < o.max_message + around)
        return {.text = "max_record_bytes: expected at least max_message and 64 KiB more",
                .within = "log."};
    if (o.log.max_collected_bytes < o.log.max_record_bytes + group_commit::most_collected)
        return {.text = "max_collected_bytes: expected at least max_record_bytes and 8 MiB more",
                .within = "log."};
    return {};
}

}  // namespace detail

inline const char* asio_host_options::find_bad() const noexcept {
    return detail::find_bad_option(*this).text;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
