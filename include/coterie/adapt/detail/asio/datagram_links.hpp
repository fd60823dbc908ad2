// SPDX-License-Identifier: BSL-1.0
#pragma once

// The sessions of a host over datagrams: one for each address that has answered. Private to adapt/asio_host.hpp.
//
// The packets of a session travel by UDP, or through a tunnel. A host dials tunnels if it is `tcp_only`, and always accepts
// them.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/datagram_socket.hpp>
#include <coterie/adapt/detail/asio/datagram_tunnel.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Where the packets of a session go.
struct datagram_route {
    udp::endpoint at;
    bool is_accepted = false;  // Then `at` is the source of a tunnel, where nobody listens.
    // With TLS this is the address that was dialed, since a proxy at one endpoint may choose the node by SNI.
    std::string name{};  // NOLINT(readability-redundant-member-init): or g++ warns without it

    friend bool operator<(const datagram_route& a, const datagram_route& b) {
        return std::tie(a.is_accepted, a.at, a.name) < std::tie(b.is_accepted, b.at, b.name);
    }
};

/// A session with what is at an address.
template <packet_seal Seal>
struct datagram_link {
    datagram_route route;
    typename network<Seal>::session_type talk;
    steady_time heard_at;  // or when it was made
    bool is_begun_here = false;
    peer<Seal>* of = nullptr;    // who is there, once it has proven that
    bool has_heard = false;      // since the last check
    bool is_unanswered = false;  // something was sent since it was heard last
    std::unique_ptr<datagram_tunnel> tunnel = nullptr;
};

/// Sends and receives datagrams, and finds peers for that.
template <packet_seal Seal>
class datagram_links {
public:
    using peer_type = peer<Seal>;
    using link = datagram_link<Seal>;

    explicit datagram_links(network<Seal>& net) : net_(net) {}

    /// Takes a bound socket, to send by.
    void open(udp_socket socket, const udp::endpoint& at) {
        socket_ = std::make_shared<datagram_socket>(
            std::move(socket), at,
            [this](const udp::endpoint& from, std::span<const std::byte> packet) {
                receive({.at = from}, packet);
            });
    }

    /// Begins to receive.
    void start() {
        if (socket_ != nullptr) socket_->receive();
    }

    void close() {
        if (socket_ != nullptr) socket_->close();
        for (auto& [route, l] : links_) {
            if (l.tunnel == nullptr) continue;
            l.tunnel->socket().flush();
            l.tunnel->socket().close();
        }
    }

    /// Takes over a connection that has turned out to be a tunnel.
    void accept(std::shared_ptr<frame_socket> socket) {
        const datagram_route route{.at = socket->remote(), .is_accepted = true};
        if (const auto old = links_.find(route); old != links_.end()) erase(old->second);
        keep_stranger(new_link(route)).tunnel =
            std::make_unique<datagram_tunnel>(std::move(socket), tunnel_handlers(route));
    }

    /// Closes the oldest tunnel whose peer has not proven who it is. Returns: false if there is none.
    bool close_unproven_tunnel() {
        return erase_oldest([](const link& l) { return is_strange(l) && l.tunnel != nullptr; });
    }

    /// Sends a message at once, or as soon as the peer has answered.
    void send(peer_type& to, std::span<const std::byte> message) {
        if (to.datagrams != nullptr && to.waiting_datagrams.empty() &&
            pass_on(*to.datagrams, message)) {
            return;
        }
        const steady_time now = boottime_clock::now();
        if (to.waiting_datagrams.empty()) to.datagrams_since = now;
        while (to.waiting_datagrams.bytes() + message.size() > net_.options().max_queue) {
            to.waiting_datagrams.pop();
            ++net_.status().queue_full;
        }
        to.waiting_datagrams.push(message);
        serve(to, now);
    }

    /// Sends a message if that is possible at once, and drops it otherwise.
    void try_send(peer_type& to, std::span<const std::byte> message) {
        if (to.datagrams != nullptr) pass_on(*to.datagrams, message);
    }

    /// Begins a handshake with the node that is at an address.
    void greet(const std::string& address) {
        net_.resolve(address, [this, address](const std::vector<udp::endpoint>& found) {
            greet(address, found);
        });
    }
    /// Does the same for some endpoints of an address.
    void greet(const std::string& address, std::vector<udp::endpoint> found) {
        if (socket_ != nullptr)
            std::erase_if(found, [this](const auto& at) { return !socket_->can_reach(at); });
        if (found.size() > most_endpoints) {
            std::shuffle(found.begin(), found.end(), net_.random());
            found.resize(most_endpoints);
        }
        for (const udp::endpoint& at : found) greet(link_to(address, at));
        net_.wake_by(check_.next);
    }

    /// Takes note that a peer was heard on its stream.
    void note_sign_of_life(peer_type& p) {
        if (!p.misses_udp) return;
        greet(p.address(p.signs_of_life++));
        if (p.is_without_udp())
            net_.log_unreachable(p.name,
                                 "it responds by TCP, but not by UDP; let UDP pass on its port, or "
                                 "set all nodes to TCP only");
    }

    /// Does what is due. Never calls a protocol.
    void upkeep(steady_time now) {
        if (check_.is_due(now, net_.check_interval())) {
            for (auto at = links_.begin(); at != links_.end();) {
                link& l = (at++)->second;
                if (is_over(l, now)) erase(l);
            }
        }
        if (!links_.empty()) net_.wake_by(check_.next);
        for (auto& [name, peer] : net_.peers())
            if (!peer.waiting_datagrams.empty()) serve(peer, now);
    }

    /// How many peers can be sent to at once.
    [[nodiscard]] std::size_t size() const {
        return count([](const link& l) { return l.of != nullptr && l.of->datagrams == &l; });
    }
    [[nodiscard]] std::size_t count_tunnels() const {
        return count([](const link& l) { return l.tunnel != nullptr; });
    }
    /// Returns the node that has responded from an endpoint, or null.
    [[nodiscard]] const peer_type* peer_at(const udp::endpoint& at) const {
        const datagram_route first = route_to(at);
        for (auto l = links_.lower_bound(first); l != links_.end() && l->first.at == first.at; ++l)
            if (l->second.of != nullptr) return l->second.of;
        return nullptr;
    }
    /// Whether the newest session of a peer is with the IP address of an endpoint.
    [[nodiscard]] bool is_heard_from(const peer_type& p, const udp::endpoint& at) const {
        return p.datagrams != nullptr &&
               p.datagrams->route.at.address() == route_to(at).at.address();
    }

private:
    // A full socket has room again soon.
    static constexpr std::chrono::milliseconds full_socket_retry{1};
    // The first greetings follow each other so closely that a distant peer may not have answered any of them.
    static constexpr std::size_t patient_greetings = 4;
    // Of the addresses that one name stands for, so many are tried at a time.
    static constexpr std::size_t most_endpoints = 8;
    // Of the addresses from which a peer has answered, so many are remembered.
    static constexpr std::size_t most_addresses = 8;
    // So many bytes may wait in a tunnel whose peer has not proven who it is.
    static constexpr std::size_t most_unproven_bytes = std::size_t{16} << 10;

    // --- what comes ---

    void receive(const datagram_route& from, std::span<const std::byte> packet) {
        net_.status().bytes_received += packet.size();
        const auto known = links_.find(from);
        link& l = known != links_.end() ? known->second : stranger(from);
        const auto r = l.talk.receive(packet, reply_);
        if (!reply_.empty()) put(l, reply_);
        if (!r.has_value()) {
            // A seed may lead back here, and is then greeted now and again.
            if (r.error() != session_errc::same_name) net_.count_bad(from.at, packet, r.error());
            if (l.tunnel != nullptr && l.of == nullptr) erase(l);
            return;
        }
        l.has_heard = true;
        l.is_unanswered = false;
        if (r->kind == packet_kind::payload) return deliver(l, r->payload);
        link& kept = known != links_.end() ? l : keep_stranger(std::move(l));
        if (known == links_.end()) stranger_.reset();
        if (r->kind != packet_kind::handshake) establish(kept);
    }

    void deliver(link& l, std::span<const std::byte> payload) {
        // Two nodes that have dialed at once have two tunnels, and the other one may have ended.
        if (l.tunnel != nullptr && l.of->datagrams == nullptr) l.of->datagrams = &l;
        net_.deliver(*l.of, channel::datagram, payload);
    }

    // Who is not known is only remembered once a handshake has begun.
    link& stranger(const datagram_route& from) {
        if (!stranger_.has_value()) stranger_.emplace(new_link(from));
        stranger_->route = from;
        return *stranger_;
    }

    link& keep_stranger(link l) {
        if (count(is_strange) >= net_.options().max_strangers) erase_oldest(is_strange);
        l.heard_at = boottime_clock::now();
        net_.wake_by(check_.next);
        const datagram_route route = l.route;
        return links_.try_emplace(route, std::move(l)).first->second;
    }

    void establish(link& l) {
        leave(l);
        if (l.tunnel != nullptr && !l.tunnel->socket().admits_node(l.talk.peer())) return erase(l);
        l.of = net_.introduce(l.talk);
        if (l.of == nullptr) return erase(l);
        ++l.of->addresses;
        l.of->datagrams = &l;
        l.of->misses_udp = false;
        l.of->signs_of_life = 0;
        // A peer that moves about, or starts again and again, must not fill the memory.
        if (l.of->addresses > most_addresses)
            erase_oldest([&l](const link& other) { return other.of == l.of && &other != &l; });
        l.of->reaching.succeed();
        if (l.of->boot != l.talk.peer_boot()) dial_soon(*l.of);
        flush(*l.of);
        net_.meet(*l.of, l.talk.peer_boot());
    }

    // Its connections were refused while it was down. It is up again, so the next one need not wait.
    void dial_soon(peer_type& p) {
        p.dialing.succeed();
        if (!p.waiting_messages.empty()) net_.wake_by(boottime_clock::now());
    }

    // --- what leaves ---

    /// Returns: false where the system has no room.
    bool put(link& by, std::span<const std::byte> packet) {
        const std::size_t room = by.of == nullptr ? most_unproven_bytes : net_.options().max_queue;
        if (by.tunnel != nullptr && !by.tunnel->send(packet, room)) {
            ++net_.status().queue_full;
            return true;
        }
        if (by.tunnel == nullptr && !socket_->send(by.route.at, packet)) return false;
        net_.status().bytes_sent += packet.size();
        return true;
    }

    bool pass_on(link& by, std::span<const std::byte> message) {
        packet_.clear();
        if (!by.talk.seal(message, packet_).has_value()) return false;
        by.is_unanswered = true;
        return put(by, packet_);
    }

    void flush(peer_type& to) {
        while (!to.waiting_datagrams.empty() &&
               pass_on(*to.datagrams, to.waiting_datagrams.front())) {
            to.waiting_datagrams.pop();
        }
        if (!to.waiting_datagrams.empty()) net_.wake_by(boottime_clock::now() + full_socket_retry);
    }

    // Something waits for a peer.
    void serve(peer_type& p, steady_time now) {
        // A fork ends a session without a packet.
        if (p.datagrams != nullptr && !p.datagrams->talk.is_established()) leave(*p.datagrams);
        if (p.datagrams != nullptr) return flush(p);
        if (now - p.datagrams_since >= net_.options().connect_timeout) {
            for (; !p.waiting_datagrams.empty(); p.waiting_datagrams.pop())
                ++net_.status().unreachable;
            p.misses_udp = socket_ != nullptr;
            p.wants_probe = p.misses_udp;
            if (!p.is_without_udp()) net_.log_unreachable(p.name, nullptr);
            return;
        }
        if (now >= p.reaching.next) {
            const std::string address = p.address(p.reaching.count);
            if (p.reaching.count >= patient_greetings) net_.miss(p);
            p.reaching.begin(net_.options().reconnect, net_.random(), now);
            greet(address);
        }
        net_.wake_by(p.reaching.next);
    }

    // --- links ---

    [[nodiscard]] datagram_route route_to(const udp::endpoint& at) const {
        return {.at = socket_ == nullptr ? at : socket_->own_form(at)};
    }

    link new_link(const datagram_route& route) {
        return {.route = route,
                .talk = net_.new_session(channel::datagram),
                .heard_at = boottime_clock::now()};
    }

    link& link_to(const std::string& address, const udp::endpoint& at) {
        datagram_route route = route_to(at);
        if (net_.options().tls != nullptr) route.name = address;
        auto known = links_.find(route);
        if (known == links_.end()) known = links_.emplace(route, new_link(route)).first;
        link& l = known->second;
        l.is_begun_here = true;
        if (socket_ == nullptr && l.tunnel == nullptr)
            l.tunnel = std::make_unique<datagram_tunnel>(net_.on(), net_.options(), address, at,
                                                         tunnel_handlers(route));
        return l;
    }

    frame_socket::handlers tunnel_handlers(const datagram_route& route) {
        const auto take = [this, route](std::span<const std::byte> frame) {
            if (!frame.empty()) receive(route, frame);
        };
        const auto end = [this, route] { erase(links_.find(route)->second); };
        return {.frame = take, .drained = {}, .ended = end};
    }

    void greet(link& l) {
        packet_.clear();
        if (l.talk.begin(packet_).has_value()) put(l, packet_);
    }

    static bool is_strange(const link& l) noexcept { return l.of == nullptr && !l.is_begun_here; }

    template <class Predicate>
    [[nodiscard]] std::size_t count(Predicate counts) const {
        return static_cast<std::size_t>(
            std::ranges::count_if(links_, [&](const auto& entry) { return counts(entry.second); }));
    }

    /// Returns: false if no link may go.
    template <class Predicate>
    bool erase_oldest(Predicate may_go) {
        const auto oldest = std::ranges::min_element(links_, {}, [&](const auto& entry) {
            const link& l = entry.second;
            // Only a proven peer stays young by sending packets.
            return std::tuple(!may_go(l), l.of != nullptr && l.has_heard, l.heard_at);
        });
        if (oldest == links_.end() || !may_go(oldest->second)) return false;
        erase(oldest->second);
        return true;
    }

    void erase(link& l) {
        if (l.tunnel != nullptr) net_.count_tls_failure(l.tunnel->socket());
        leave(l);
        links_.erase(links_.find(l.route));
    }

    static void leave(link& l) {
        if (l.of == nullptr) return;
        if (l.of->datagrams == &l) l.of->datagrams = nullptr;
        --l.of->addresses;
        l.of = nullptr;
    }

    // Who was sent something and has not answered is greeted again: it may have started anew, or be gone.
    bool is_over(link& l, steady_time now) {
        const auto& options = net_.options();
        check_.forgive(l.heard_at, now);
        if (std::exchange(l.has_heard, false)) l.heard_at = now;
        if (l.tunnel != nullptr && l.of != nullptr) {
            if (!l.tunnel->keep_alive(options, check_, now)) return true;
            // The keepalives show that the peer is there, so it need not respond to what is sent.
            if (std::exchange(l.is_unanswered, false)) l.heard_at = now;
        }
        const auto quiet = now - l.heard_at;
        if (l.of == nullptr) return quiet >= options.connect_timeout;
        if (l.is_unanswered && quiet >= options.silence / 3) greet(l);
        return (l.is_unanswered ? quiet : quiet / idle) >= options.silence;
    }

    // A session that nobody uses is kept so many times longer than one whose peer does not answer.
    static constexpr int idle = 20;

    network<Seal>& net_;
    std::shared_ptr<datagram_socket> socket_;  // null: TCP only
    std::map<datagram_route, link> links_;
    std::optional<link> stranger_;
    regular_check check_;
    std::vector<std::byte> packet_;
    std::vector<std::byte> reply_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
