// SPDX-License-Identifier: BSL-1.0
#pragma once

// The sessions of a host over datagrams: one for each address that has answered. Private to adapt/asio_host.hpp.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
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
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline v0::adapt::detail {

/// A session with what is at an address.
template <packet_seal Seal>
struct datagram_link {
    udp::endpoint at;
    typename network<Seal>::session_type talk;
    steady_time heard_at;  // or when it was made
    bool is_begun_here = false;
    peer<Seal>* of = nullptr;    // who is there, once it has proven that
    bool has_heard = false;      // since the last check
    bool is_unanswered = false;  // something was sent since it was heard last
};

/// Sends and receives datagrams, and finds peers and seeds for that.
template <packet_seal Seal>
class datagram_links {
public:
    using peer_type = peer<Seal>;
    using link = datagram_link<Seal>;

    explicit datagram_links(network<Seal>& net) : net_(net), resolver_(net.on()) {
        for (const std::string& address : net.options().seeds) seeds_.push_back({address, {}, {}});
    }

    /// Takes a bound socket, to send by.
    void open(udp_socket socket) {
        socket_ = std::make_shared<datagram_socket>(
            std::move(socket),
            [this](const udp::endpoint& from, std::span<const std::byte> packet) {
                receive(from, packet);
            });
    }

    /// Begins to receive.
    void start() { socket_->receive(); }

    void close() {
        if (socket_ != nullptr) socket_->close();
        resolver_.cancel();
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
        resolver_.resolve(address,
                          [this](const std::vector<udp::endpoint>& found) { greet(found); });
    }

    /// Does what is due. Never calls a protocol.
    void upkeep(steady_time now) {
        if (check_.is_due(now, net_.check_interval())) {
            for (auto at = links_.begin(); at != links_.end();)
                at = is_over(at->second, now) ? links_.erase(at) : std::next(at);
        }
        if (!links_.empty() || !seeds_.empty()) net_.wake_by(check_.next);
        for (auto& [name, peer] : net_.peers())
            if (!peer.waiting_datagrams.empty()) serve(peer, now);
        for (seed& s : seeds_)
            if (!is_answered(s)) look_for(s, now);
    }

    /// How many peers can be sent to at once.
    [[nodiscard]] std::size_t size() const {
        return static_cast<std::size_t>(
            std::count_if(links_.begin(), links_.end(), [](const auto& entry) {
                const link& l = entry.second;
                return l.of != nullptr && l.of->datagrams == &l;
            }));
    }

private:
    struct seed {
        std::string address;
        std::vector<udp::endpoint> found;
        attempts reaching;
    };

    // A full socket has room again soon.
    static constexpr std::chrono::milliseconds full_socket_retry{1};
    // The first greetings follow each other so closely that a distant peer may not have answered any of them.
    static constexpr std::size_t patient_greetings = 4;
    // Of the addresses that one name stands for, so many are tried.
    static constexpr std::size_t most_endpoints = 8;
    // Of the addresses from which a peer has answered, so many are remembered.
    static constexpr std::size_t most_addresses = 8;

    // --- what comes ---

    void receive(const udp::endpoint& from, std::span<const std::byte> packet) {
        net_.status().bytes_received += packet.size();
        const auto known = links_.find(from);
        link& l = known != links_.end() ? known->second : stranger(from);
        const auto r = l.talk.receive(packet, reply_);
        if (!reply_.empty()) put(from, reply_);
        if (!r.has_value()) {
            // A seed may lead back here, and is then greeted now and again.
            if (r.error() != session_errc::same_name) net_.count_bad(from, packet, r.error());
            return;
        }
        l.has_heard = true;
        l.is_unanswered = false;
        if (r->kind == packet_kind::payload)
            return void(net_.deliver(*l.of, channel::datagram, r->payload));
        link& kept = known != links_.end() ? l : keep_stranger();
        if (r->kind != packet_kind::handshake) establish(kept);
    }

    // Who is not known is only remembered once a handshake has begun.
    link& stranger(const udp::endpoint& from) {
        if (!stranger_.has_value()) stranger_.emplace(new_link(from));
        stranger_->at = from;
        return *stranger_;
    }

    link& keep_stranger() {
        if (count_strangers() >= net_.options().max_strangers) {
            const auto oldest =
                std::min_element(links_.begin(), links_.end(), [](const auto& a, const auto& b) {
                    return std::pair(!is_strange(a.second), a.second.heard_at) <
                           std::pair(!is_strange(b.second), b.second.heard_at);
                });
            links_.erase(oldest);
        }
        stranger_->heard_at = boottime_clock::now();
        net_.wake_by(check_.next);
        const udp::endpoint at = stranger_->at;
        link& kept = links_.try_emplace(at, *std::move(stranger_)).first->second;
        stranger_.reset();
        return kept;
    }

    void establish(link& l) {
        leave(l);
        l.of = net_.introduce(l.talk);
        if (l.of == nullptr) return void(links_.erase(links_.find(l.at)));
        ++l.of->addresses;
        l.of->datagrams = &l;
        if (l.of->addresses > most_addresses) drop_oldest_but(l);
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
    bool put(const udp::endpoint& to, std::span<const std::byte> packet) {
        if (!socket_->send(to, packet)) return false;
        net_.status().bytes_sent += packet.size();
        return true;
    }

    bool pass_on(link& by, std::span<const std::byte> message) {
        packet_.clear();
        if (!by.talk.seal(message, packet_).has_value()) return false;
        by.is_unanswered = true;
        return put(by.at, packet_);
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
        if (p.datagrams != nullptr) return flush(p);
        if (now - p.datagrams_since >= net_.options().connect_timeout) {
            for (; !p.waiting_datagrams.empty(); p.waiting_datagrams.pop())
                ++net_.status().unreachable;
            return net_.log_unreachable(p);
        }
        if (now >= p.reaching.next) {
            const std::string address = p.address(p.reaching.count);
            if (p.reaching.count >= patient_greetings) net_.miss(p);
            p.reaching.begin(net_.options().reconnect, net_.random(), now);
            greet(address);
        }
        net_.wake_by(p.reaching.next);
    }

    void look_for(seed& s, steady_time now) {
        if (now >= s.reaching.next) {
            s.reaching.begin(net_.options().reconnect, net_.random(), now);
            resolver_.resolve(s.address, [this, &s](const std::vector<udp::endpoint>& found) {
                greet(found);
                s.found = found;
            });
        }
        net_.wake_by(s.reaching.next);
    }

    [[nodiscard]] bool is_answered(seed& s) {
        for (const udp::endpoint& at : s.found) {
            const auto found = links_.find(socket_->own_form(at));
            if (found == links_.end() || found->second.of == nullptr) continue;
            s.reaching.succeed();
            return true;
        }
        return false;
    }

    // --- links ---

    link new_link(const udp::endpoint& at) {
        return {.at = at,
                .talk = net_.new_session(channel::datagram),
                .heard_at = boottime_clock::now()};
    }

    void greet(const std::vector<udp::endpoint>& found) {
        std::size_t count = 0;
        for (const udp::endpoint& endpoint : found) {
            if (!socket_->can_reach(endpoint) || count++ == most_endpoints) continue;
            const udp::endpoint at = socket_->own_form(endpoint);
            auto known = links_.find(at);
            if (known == links_.end()) known = links_.emplace(at, new_link(at)).first;
            known->second.is_begun_here = true;
            greet(known->second);
        }
        net_.wake_by(check_.next);
    }

    void greet(link& l) {
        packet_.clear();
        if (l.talk.begin(packet_).has_value()) put(l.at, packet_);
    }

    static bool is_strange(const link& l) noexcept { return l.of == nullptr && !l.is_begun_here; }

    [[nodiscard]] std::size_t count_strangers() const {
        return static_cast<std::size_t>(
            std::count_if(links_.begin(), links_.end(),
                          [](const auto& entry) { return is_strange(entry.second); }));
    }

    // So that a peer that moves about, or starts again and again, does not fill the memory.
    void drop_oldest_but(const link& newest) {
        const auto age = [&](const auto& entry) {
            const link& l = entry.second;
            return std::tuple(l.of != newest.of || &l == &newest, l.has_heard, l.heard_at);
        };
        const auto oldest =
            std::min_element(links_.begin(), links_.end(),
                             [&](const auto& a, const auto& b) { return age(a) < age(b); });
        leave(oldest->second);
        links_.erase(oldest);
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
        const auto quiet = now - l.heard_at;
        if (l.of == nullptr) return quiet >= options.connect_timeout;
        if (l.is_unanswered && quiet >= options.silence / 3) greet(l);
        if (quiet < (l.is_unanswered ? options.silence : idle * options.silence)) return false;
        leave(l);
        return true;
    }

    // A session that nobody uses is kept so many times longer than one whose peer does not answer.
    static constexpr int idle = 20;

    network<Seal>& net_;
    address_resolver resolver_;
    std::shared_ptr<datagram_socket> socket_;
    std::map<udp::endpoint, link> links_;
    std::optional<link> stranger_;
    std::vector<seed> seeds_;
    regular_check check_;
    std::vector<std::byte> packet_;
    std::vector<std::byte> reply_;
};

}  // namespace coterie::inline v0::adapt::detail
