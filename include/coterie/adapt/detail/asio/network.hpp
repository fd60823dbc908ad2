// SPDX-License-Identifier: BSL-1.0
#pragma once

// The common part of both kinds of sockets of a host: the nodes that it knows, and its options. Private to
// adapt/asio_host.hpp.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/address_resolver.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/message_queue.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/backoff.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <packet_seal Seal>
struct datagram_link;
template <packet_seal Seal>
struct stream_link;

/// The attempts to reach somebody.
struct attempts {
    retry::exponential_backoff<>::state_type backoff;
    std::size_t count = 0;
    steady_time next = steady_time::min();  // not before then

    void begin(const retry::exponential_backoff<>& policy, rng& random, steady_time now) {
        ++count;
        next = saturating_add(now, policy.next(backoff, random));
    }
    void succeed() noexcept { *this = {}; }
};

/// Another node.
template <packet_seal Seal>
struct peer {
    std::string name;
    // Where it may be: by the options, by what it says itself, by what others say.
    std::string configured;
    std::string told;
    std::string learned;
    std::uint64_t boot = 0;  // 0: it was never heard of

    datagram_link<Seal>* datagrams = nullptr;  // its newest session
    std::size_t addresses = 0;                 // from which it has answered, each with a session
    message_queue waiting_datagrams;
    steady_time datagrams_since = steady_time::min();  // when the first of them came
    attempts reaching;
    // Once UDP datagrams have found no session, a stream shows whether the peer is down or UDP is blocked.
    bool misses_udp = false;
    bool wants_probe = false;
    std::size_t signs_of_life = 0;  // on its stream since then; a greeting follows each one

    stream_link<Seal>* stream = nullptr;  // the one that is open
    stream_link<Seal>* dialed = nullptr;  // the one that this node is opening
    stream_link<Seal>* held =
        nullptr;  // one that the peer has opened, while it is not decided which one stays
    message_queue waiting_messages;                   // for the stream
    steady_time messages_since = steady_time::min();  // when the first of them came
    bool is_full = false;
    attempts dialing;

    /// Whether it has ignored two greetings by UDP while it was alive.
    [[nodiscard]] bool is_without_udp() const noexcept { return signs_of_life > 2; }
    /// Whether there is no reason to remember it.
    [[nodiscard]] bool is_forgettable() const noexcept {
        return configured.empty() && addresses == 0 && stream == nullptr && dialed == nullptr &&
               held == nullptr && waiting_datagrams.empty() && waiting_messages.empty();
    }
    /// The address to try: another one each time, where several are known. Empty: none is.
    [[nodiscard]] const std::string& address(std::size_t attempt) const noexcept {
        // A learned address may come from a backup and lead to the cluster that was copied, so it never stands in for a
        // configured one. A told address comes from a handshake of this process.
        const std::string& first = configured.empty() ? told : configured;
        const std::string& second = configured.empty() ? learned : told;
        return first.empty() || (attempt % 2 == 1 && !second.empty()) ? second : first;
    }
};

/// What the sockets of one host have in common, and what they tell it.
template <packet_seal Seal>
class network {
public:
    using session_type = session<Seal, os_entropy&>;
    using peer_type = peer<Seal>;

    network(strand on, asio_host_options options, Seal seal, std::uint64_t boot, rng& random)
        : on_(std::move(on)),
          options_(std::move(options)),
          seal_(std::move(seal)),
          boot_(boot),
          random_(random) {
        for (const auto& [name, address] : options_.peers) {
            if (peer_type* const p = find_or_add(name)) p->configured = address;
        }
    }
    network(const network&) = delete;
    network& operator=(const network&) = delete;

    /// A message has come from a peer. Returns: false where there is no room for it, and its stream must break.
    virtual bool deliver(peer_type& from, channel via, std::span<const std::byte> message) = 0;
    /// A peer has proven who it is, and which life of it this is.
    virtual void meet(peer_type& who, std::uint64_t boot) = 0;
    /// See `host::change_stream`. A peer that is not linked may be forgotten meanwhile.
    virtual void change_stream(peer_type& of, stream_state state) = 0;
    /// Tells the host's log that a packet from an address was refused.
    virtual void log_bad_packet(const udp::endpoint& from, session_errc why, bool is_foreign) = 0;
    /// Tells the host's log that a peer or an address does not respond. `why` is a constant, or null if it is not known.
    virtual void log_unreachable(const std::string& who, const char* why) = 0;
    /// Tells the host's log why TLS has failed with an address. `why` is a constant.
    virtual void log_tls_failure(const udp::endpoint& with, const char* why) = 0;
    /// An attempt to reach a peer has failed. It does not change the peers.
    virtual void miss(const peer_type& who) = 0;
    /// `upkeep` is to be called then, or earlier.
    virtual void wake_by(steady_time when) = 0;

    [[nodiscard]] const strand& on() const noexcept { return on_; }
    /// How often to look for what takes too long.
    [[nodiscard]] std::chrono::nanoseconds check_interval() const noexcept {
        // A check also finds certificates that are no longer trusted, so it must run without any timeout too.
        constexpr std::chrono::nanoseconds most = std::chrono::minutes(1);
        return std::min(
                   {options_.connect_timeout, options_.message_timeout, options_.silence, most}) /
               4;
    }
    [[nodiscard]] const asio_host_options& options() const noexcept { return options_; }
    [[nodiscard]] asio_host_options& options() noexcept { return options_; }
    [[nodiscard]] network_status& status() noexcept { return status_; }
    [[nodiscard]] const network_status& status() const noexcept { return status_; }
    [[nodiscard]] rng& random() noexcept { return random_; }
    [[nodiscard]] std::map<std::string, peer_type, std::less<>>& peers() noexcept { return peers_; }
    [[nodiscard]] std::size_t count_peers() const noexcept { return peers_.size(); }
    [[nodiscard]] std::size_t count_peers_without_udp() const {
        return static_cast<std::size_t>(std::ranges::count_if(
            peers_, [](const auto& entry) { return entry.second.is_without_udp(); }));
    }
    [[nodiscard]] address_resolver& resolver() noexcept { return resolver_; }

    /// Resolves an address, and logs it if it has no endpoint.
    template <class Done>
    void resolve(const std::string& address, Done done) {
        resolver_.resolve(address, [this, address, done = std::move(done)](
                                       const std::vector<udp::endpoint>& found) {
            if (found.empty() && !address.empty())
                log_unreachable(address, "the name does not resolve");
            done(found);
        });
    }

    /// A new end of a link. Requires: another peer than this node.
    [[nodiscard]] session_type new_session(channel via, const std::string& peer = {}) {
        const auto* const address = reinterpret_cast<const std::byte*>(options_.advertise.data());
        return session_type({.cluster = options_.cluster,
                             .name = options_.name,
                             .greeting = {address, address + options_.advertise.size()},
                             .via = via,
                             .peer = peer,
                             .boot = boot_},
                            seal_, entropy_);
    }

    /// Counts a packet that a session has refused.
    void count_bad(const udp::endpoint& from, std::span<const std::byte> packet, session_errc why) {
        ++status_.bad_packets;
        const bool is_foreign =
            (why == session_errc::broken_seal || why == session_errc::unknown_key) &&
            static_cast<packet_type>(packet[0]) == packet_type::hello;
        if (is_foreign) ++status_.foreign_handshakes;
        log_bad_packet(from, why, is_foreign);
    }

    /// Counts a connection that has ended, if a certificate or the lack of TLS was the cause.
    void count_tls_failure(const frame_socket& ended) {
        if (ended.tls_failure() == nullptr) return;
        ++status_.failed_tls_handshakes;
        log_tls_failure(ended.remote(), ended.tls_failure());
    }

    /// The node of that name, or null.
    [[nodiscard]] peer_type* find(std::string_view name) {
        const auto found = peers_.find(name);
        return found == peers_.end() ? nullptr : &found->second;
    }
    /// The same; a new one is remembered. Returns: null where there is no room, or the name is no name.
    [[nodiscard]] peer_type* find_or_add(std::string_view name) {
        if (peer_type* const known = find(name)) return known;
        if (name.empty() || name.size() > max_session_name || name == options_.name) return nullptr;
        if (peers_.size() >= options_.max_peers) {
            const auto old = std::find_if(peers_.begin(), peers_.end(), [](const auto& entry) {
                return entry.second.is_forgettable();
            });
            if (old == peers_.end()) return nullptr;
            peers_.erase(old);
        }
        peer_type& added = peers_[std::string(name)];
        added.name = name;
        return &added;
    }
    /// The node at the other end of a session that has just been established, or null.
    [[nodiscard]] peer_type* introduce(const session_type& with) {
        peer_type* const who = find_or_add(with.peer());
        if (who == nullptr) return nullptr;
        const auto told = with.greeting();
        who->told.assign(reinterpret_cast<const char*>(told.data()), told.size());
        resolver_.prefetch(who->told);
        return who;
    }

protected:
    ~network() = default;

private:
    strand on_;
    asio_host_options options_;
    Seal seal_;
    std::uint64_t boot_;
    rng& random_;
    os_entropy entropy_;
    network_status status_;
    std::map<std::string, peer_type, std::less<>> peers_;
    address_resolver resolver_{on_};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
