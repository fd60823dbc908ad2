// SPDX-License-Identifier: BSL-1.0
#pragma once

// The connections of a host: one stream to each peer. Either of the two nodes may have opened it. Private to
// adapt/asio_host.hpp.
//
// The node that connects begins a handshake. The other node knows its peer after the third packet, and then opens the
// stream with an empty message. If it connects to the same peer at that time and has the lower name, it waits: then its
// own connection stays. So two nodes that connect at once end up with one stream, and nothing was sent on the other
// one.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>
#else
#include <asio/post.hpp>
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/datagram_links.hpp>
#include <coterie/adapt/detail/asio/datagram_tunnel.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/message_queue.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/retry/token_bucket.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A connection, and who is at its other end.
template <packet_seal Seal>
struct stream_link {
    enum class stage : std::uint8_t {
        greeting,  ///< it is not known who the other one is
        asking,    ///< dialed: the other end has not opened it so far
        held,      ///< accepted: this end has not opened it so far
        open,
        over,
    };

    typename network<Seal>::session_type talk;
    bool is_dialed;
    steady_time since;  // of the stage
    stage at = stage::greeting;
    peer<Seal>* of = nullptr;
    std::shared_ptr<frame_socket> socket = nullptr;  // null once it has become a tunnel
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    liveness health{};
    std::string address{};  // that was dialed
    udp::endpoint endpoint{};
    // NOLINTEND(readability-redundant-member-init)
    bool has_alternatives = false;  // Other endpoints of the address have not been tried.
    bool has_failed = false;        // The next check ends it.
    bool will_flush = false;        // soon
};

/// Dials, accepts, and keeps what waits for a stream.
template <packet_seal Seal>
class stream_links {
public:
    using peer_type = peer<Seal>;
    using link = stream_link<Seal>;
    using stage = typename link::stage;

    stream_links(network<Seal>& net, datagram_links<Seal>& datagrams)
        : net_(net),
          datagrams_(datagrams),
          acceptor_(net.on()),
          accepts_(net.options().accepts, boottime_clock::now()) {}
    stream_links(const stream_links&) = delete;
    stream_links& operator=(const stream_links&) = delete;
    ~stream_links() { *is_destroyed_ = true; }

    /// Takes a socket that listens.
    void open(tcp_acceptor acceptor) { acceptor_ = std::move(acceptor); }

    /// Begins to accept.
    void start() { accept(boottime_clock::now()); }

    void close() {
        asio_error_code ignored;
        acceptor_.close(ignored);
        for (const auto& l : links_)
            if (l->at != stage::over) l->socket->close();
    }

    /// Whether the system has all that was sent, but for what has begun to wait for a connection after a time.
    [[nodiscard]] bool is_drained(steady_time since) const {
        for (const auto& [name, p] : net_.peers()) {
            // When a cluster stops in turn, the last nodes must not wait for the first ones.
            const bool has_gone =
                p.boot != 0 && p.dialing.count >= 2 && p.dialed == nullptr && p.held == nullptr;
            const bool counts = p.stream != nullptr || (p.messages_since <= since && !has_gone);
            if (counts && !p.waiting_messages.empty()) return false;
        }
        return std::all_of(links_.begin(), links_.end(), [](const auto& l) {
            return l->at != stage::open || l->socket->is_idle();
        });
    }

    /// Sends a message soon, or when there is a stream and it has room. What is sent by handlers that are ready now
    /// leaves together: that costs one system call. Requires: at most max_message bytes.
    void send(peer_type& to, std::span<const std::byte> message) {
        const auto& options = net_.options();
        link* const by = to.stream;
        if (by != nullptr && !to.is_full && to.waiting_messages.empty() &&
            by->socket->waiting() < batch) {
            put(*by, message);
            return flush_soon(*by);
        }
        const std::size_t waiting =
            to.waiting_messages.bytes() + (by == nullptr ? 0 : by->socket->waiting());
        if (to.is_full || waiting + message.size() > options.max_queue) {
            ++net_.status().queue_full;
            to.is_full = true;
            return net_.change_stream(to, stream_state::full);
        }
        if (to.waiting_messages.empty()) to.messages_since = boottime_clock::now();
        to.waiting_messages.push(message);
        if (by == nullptr) dial(to, boottime_clock::now());
    }

    /// Sends a message if the stream is open and has room. Never calls a protocol. Returns: whether it was taken.
    bool try_send(peer_type& to, std::span<const std::byte> message) {
        if (to.stream == nullptr || to.stream->socket->waiting() >= batch) return false;
        put(*to.stream, message);
        flush_soon(*to.stream);
        return true;
    }

    /// Does what is due.
    void upkeep(steady_time now) {
        erase_ended();
        if (!is_accepting_) accept(now);
        if (check_.is_due(now, net_.check_interval())) {
            // A protocol may add some meanwhile.
            for (std::size_t i = 0; i < links_.size(); ++i)
                check_link(*std::shared_ptr(links_[i]), now);
        }
        if (!links_.empty()) net_.wake_by(check_.next);
        serve_who_waits(now);
    }

    /// How many connections there are.
    [[nodiscard]] std::size_t size() const {
        return static_cast<std::size_t>(std::count_if(
            links_.begin(), links_.end(), [](const auto& l) { return l->at != stage::over; }));
    }

private:
    // What the system is given at once of what waits.
    static constexpr std::size_t batch = 64 * 1024;
    static constexpr std::chrono::milliseconds accept_retry{100};

    // --- connections begin ---

    /// A connection that was accepted has no peer and no address.
    std::shared_ptr<link> add(tcp_socket socket, const std::string& peer,
                              const std::string& address) {
        const bool is_dialed = !peer.empty();
        const tls_role role = is_dialed ? tls_role::node_client : tls_role::server;
        const auto l = std::make_shared<link>(net_.new_session(channel::stream, peer), is_dialed,
                                              boottime_clock::now());
        l->address = address;
        l->socket = std::make_shared<frame_socket>(
            std::move(socket), begin_tls(net_.options().tls, role, address), handshake_size,
            frame_socket::handlers{
                .frame = [this, at = l.get()](auto frame) { receive(*at, frame); },
                .drained = [this, at = l.get()] { flush(*at); },
                .ended = [this, at = l.get()] { end(*at); }});
        links_.push_back(l);
        net_.wake_by(check_.next);
        return l;
    }

    void accept(steady_time now) {
        if (!acceptor_.is_open()) return;
        is_accepting_ = accepts_.try_take(now);
        if (!is_accepting_) return net_.wake_by(accepts_.ready_at(now));
        acceptor_.async_wait(tcp_acceptor::wait_read,
                             [this, is_destroyed = is_destroyed_](asio_error_code error) {
                                 if (!*is_destroyed && acceptor_.is_open()) accept_waiting(error);
                             });
    }

    void accept_waiting(asio_error_code error) {
        const steady_time now = boottime_clock::now();
        tcp_socket socket(net_.on());
        if (!error) error = accept_socket(acceptor_, socket);
        if (error) {  // no descriptors are left, as a rule
            is_accepting_ = false;
            return net_.wake_by(now + accept_retry);
        }
        if (socket.is_open() && has_room()) add(std::move(socket), {}, {})->socket->receive();
        accept(now);
    }

    // Who has not proven anything makes room for who comes later.
    bool has_room() {
        erase_ended();
        if (links_.size() + datagrams_.count_tunnels() < net_.options().max_connections)
            return true;
        ++net_.status().refused_connections;
        const auto oldest = std::find_if(links_.begin(), links_.end(), [](const auto& l) {
            return l->at == stage::greeting && !l->is_dialed;
        });
        if (oldest == links_.end()) return datagrams_.close_unproven_tunnel();
        (*oldest)->socket->close();
        links_.erase(oldest);
        return true;
    }

    void dial(peer_type& to, steady_time now) {
        if (to.dialed != nullptr || to.held != nullptr) return;
        if (now < to.dialing.next) return net_.wake_by(to.dialing.next);
        if (to.dialing.count > 0) net_.miss(to);
        const std::string address = to.address(to.dialing.count);
        to.dialing.begin(net_.options().reconnect, net_.random(), now);
        connect(to, address);
    }

    void connect(peer_type& to, const std::string& address) {
        const auto l = add(tcp_socket(net_.on()), to.name, address);
        l->of = &to;
        to.dialed = l.get();
        l->socket->add([&](std::vector<std::byte>& frame) { (void)l->talk.begin(frame); });
        net_.resolve(address, [this, l](const std::vector<udp::endpoint>& found) {
            if (l->at == stage::over) return;
            const auto chosen = choose_endpoint(*l, found);
            if (!chosen.has_value()) return end_soon(*l);
            l->endpoint = *chosen;
            l->has_alternatives = found.size() > std::max<std::size_t>(l->of->dialing.count, 1);
            l->socket->connect(*chosen);
        });
    }

    // The source of a peer's datagrams is the best guess among several endpoints. It is the only one for a node that has
    // started while DNS is down.
    [[nodiscard]] std::optional<udp::endpoint> choose_endpoint(
        const link& l, const std::vector<udp::endpoint>& found) const {
        const peer_type& to = *l.of;
        if (found.empty()) {
            const auto parts = split_address(l.address);
            if (to.datagrams == nullptr || !parts.has_value()) return std::nullopt;
            return udp::endpoint(to.datagrams->route.at.address(), parts->port);
        }
        const auto heard = std::ranges::find_if(
            found, [&](const udp::endpoint& at) { return datagrams_.is_heard_from(to, at); });
        return heard != found.end() && to.dialing.count <= 1 ? *heard : found.front();
    }

    // --- what comes ---

    void receive(link& l, std::span<const std::byte> frame) {
        if (l.of == nullptr && datagram_tunnel::is_opening(frame)) {
            l.at = stage::over;
            return datagrams_.accept(std::move(l.socket));
        }
        net_.status().bytes_received += frame.size();
        const auto r = l.talk.receive(frame, reply_);
        if (!r.has_value()) {
            net_.count_bad(l.socket->remote(), frame, r.error());
            return end(l);
        }
        if (r->kind == packet_kind::payload) return receive_payload(l, r->payload);
        if (l.at != stage::greeting) return end(l);  // a stream has one handshake
        if (r->kind == packet_kind::handshake) return answer(l);
        if (!l.socket->admits_node(l.talk.peer())) return end(l);
        if (!l.is_dialed) return meet(l);
        // Meanwhile the peer's own connection may have been opened.
        if (l.of->stream != nullptr) return end(l);
        l.at = stage::asking;
        answer(l);
    }

    void answer(link& l) {
        if (reply_.empty()) return;
        if (!l.socket->is_idle()) return end(l);  // it asks, and does not read the answers
        l.socket->add_bytes(reply_);
        l.socket->flush();
    }

    void receive_payload(link& l, std::span<const std::byte> payload) {
        if (l.at == stage::asking && payload.empty()) return open(l);
        if (l.at != stage::open) return end(l);
        if (payload.empty() || net_.deliver(*l.of, channel::stream, payload)) return;
        if (l.at == stage::open) end(l);
    }

    // --- which connection stays ---

    void meet(link& l) {
        l.of = net_.introduce(l.talk);
        if (l.of == nullptr) return end(l);
        peer_type& p = *l.of;
        if (p.held != nullptr) drop(*p.held);
        // The peer may have dialed before it learned of the present stream. Then it will close this one.
        const bool is_late =
            p.stream != nullptr && p.stream->talk.peer_boot() == l.talk.peer_boot();
        const bool is_second = p.dialed != nullptr && net_.options().name < p.name;
        if (!is_late && !is_second) return open(l);
        l.at = stage::held;
        l.since = boottime_clock::now();
        p.held = &l;
    }

    void open(link& l) {
        peer_type& p = *l.of;
        const bool replaces = p.stream != nullptr;
        for (link* other : {p.stream, p.dialed, p.held})
            if (other != nullptr && other != &l) drop(*other);
        p.stream = &l;
        p.dialed = p.held = nullptr;
        p.dialing.succeed();
        l.at = stage::open;
        l.socket->set_max_frame(net_.options().max_message + network<Seal>::session_type::overhead);
        if (!l.is_dialed) {
            put(l, {});
            l.socket->flush();
        }
        const std::uint64_t boot = l.talk.peer_boot();
        if (replaces) lose(p);
        if (l.at != stage::open) return;
        flush(l);
        if (l.at == stage::open) net_.meet(p, boot);
    }

    // --- what leaves ---

    void put(link& by, std::span<const std::byte> message) {
        by.socket->add([&](std::vector<std::byte>& frame) {
            (void)by.talk.seal(message, frame);
            net_.status().bytes_sent += message.size();
        });
    }

    void flush_soon(link& l) {
        l.will_flush = true;
        if (std::exchange(will_flush_, true)) return;
        asio::post(net_.on(), [this, is_destroyed = is_destroyed_] {
            if (*is_destroyed) return;
            will_flush_ = false;
            // A protocol may add some meanwhile.
            for (std::size_t i = 0; i < links_.size(); ++i)
                if (std::exchange(links_[i]->will_flush, false)) flush(*std::shared_ptr(links_[i]));
        });
    }

    void flush(link& l) {
        if (l.at != stage::open) return;
        message_queue& waiting = l.of->waiting_messages;
        do {
            for (; !waiting.empty() && l.socket->waiting() < batch; waiting.pop())
                put(l, waiting.front());
            l.socket->flush();
        } while (!waiting.empty() && l.socket->is_idle());
        const std::size_t left = waiting.bytes() + l.socket->waiting();
        if (!l.of->is_full || left > net_.options().max_queue / 2) return;
        l.of->is_full = false;
        net_.change_stream(*l.of, stream_state::ready);
    }

    // --- connections end ---

    /// Closes a connection. It is destroyed with the next upkeep, since somebody may be using it.
    void drop(link& l) {
        if (l.is_dialed) net_.resolver().demote(l.address, l.endpoint);
        l.socket->close();
        l.at = stage::over;
        if (l.of == nullptr) return;
        for (link** place : {&l.of->stream, &l.of->dialed, &l.of->held})
            if (*place == &l) *place = nullptr;
    }

    void erase_ended() {
        std::erase_if(links_, [](const auto& l) { return l->at == stage::over; });
    }

    void end(link& l) {
        net_.count_tls_failure(*l.socket);
        const bool was_open = l.at == stage::open;
        const bool was_dialed = l.is_dialed;
        if (l.of == nullptr) ++net_.status().refused_connections;
        drop(l);
        if (l.of == nullptr) return;
        peer_type& p = *l.of;
        if (p.held != nullptr && p.stream == nullptr && (was_open || was_dialed)) {
            link& other = *p.held;
            if (was_open) lose(p);
            if (other.at == stage::held) open(other);
        } else if (was_open) {
            lose(p);
        } else if (!p.waiting_messages.empty()) {
            net_.wake_by(p.dialing.next);
        }
    }

    void end_soon(link& l) {
        l.has_failed = true;
        check_.next = steady_time::min();
        net_.wake_by(check_.next);
    }

    /// What was sent may be lost, and what waits is dropped.
    void lose(peer_type& p) {
        p.waiting_messages.clear();
        p.is_full = false;
        p.signs_of_life = 0;
        ++net_.status().broken;
        net_.change_stream(p, stream_state::broken);
    }

    // --- upkeep ---

    void check_link(link& l, steady_time now) {
        const auto& options = net_.options();
        check_.forgive(l.since, now);
        if (l.at == stage::greeting || l.at == stage::asking) {
            // Messages wait for connect_timeout in all, so a silent endpoint must leave time for the next one.
            const int shares = l.has_alternatives && l.at == stage::greeting ? 4 : 1;
            if (l.has_failed || now - l.since >= options.connect_timeout / shares) end(l);
        } else if (l.at == stage::held) {
            // The other connection has had its time.
            const auto limit =
                l.of->stream != nullptr ? net_.check_interval() : options.connect_timeout / 2;
            if (now - l.since >= limit) open(l);
        } else if (l.at == stage::open) {
            check_open(l, now);
        }
    }

    void check_open(link& l, steady_time now) {
        const connection_health health = l.health.examine(*l.socket, net_.options(), check_, now);
        // A peer that has restarted elsewhere may have left its stream without a reset.
        const bool is_outdated = l.talk.peer_boot() != l.of->boot && !l.health.has_heard();
        if (health == connection_health::dead || is_outdated) return end(l);
        if (l.health.has_heard()) datagrams_.note_sign_of_life(*l.of);
        if (health != connection_health::needs_keepalive) return;
        put(l, {});
        l.socket->flush();
    }

    void serve_who_waits(steady_time now) {
        who_waits_.clear();
        for (auto& [name, p] : net_.peers()) {
            const bool wants_probe = std::exchange(p.wants_probe, false);
            if (p.stream != nullptr) continue;
            if (!p.waiting_messages.empty()) {
                who_waits_.push_back(name);
            } else if (wants_probe && p.dialed == nullptr && p.held == nullptr) {
                connect(p, p.address(0));
            }
        }
        for (const std::string& name : who_waits_) {
            peer_type* const p = net_.find(name);
            if (p == nullptr || p->stream != nullptr || p->waiting_messages.empty()) continue;
            if (now - p->messages_since >= net_.options().connect_timeout && p->held == nullptr) {
                if (p->dialed != nullptr) drop(*p->dialed);
                lose(*p);
            } else {
                dial(*p, now);
                net_.wake_by(saturating_add(p->messages_since, net_.options().connect_timeout));
            }
        }
    }

    network<Seal>& net_;
    datagram_links<Seal>& datagrams_;
    tcp_acceptor acceptor_;
    retry::token_bucket accepts_;
    bool is_accepting_ = false;
    std::vector<std::shared_ptr<link>> links_;
    bool will_flush_ = false;
    regular_check check_;
    std::vector<std::byte> reply_;
    std::vector<std::string> who_waits_;
    std::shared_ptr<bool> is_destroyed_ = std::make_shared<bool>(false);
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
