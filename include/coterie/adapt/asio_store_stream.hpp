// SPDX-License-Identifier: BSL-1.0
#pragma once

// A connection between a server and a client of coordination/, which carries sealed messages in frames. Private to
// adapt/asio_store_server.hpp and adapt/server_link.hpp.
//
// The client opens the connection and begins a handshake (adapt/session.hpp). A server that does not accept the
// client's key answers with an empty frame and closes. Later both ends send empty messages while there is nothing else,
// to show that they are alive.
//
// A server with too many clients closes a connection without a word, and so do many servers of other protocols. The
// first closes it at once, the others when they have read the hello. A probe tells them apart: it pauses before its hello.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/steady_timer.hpp>
#else
#include <asio/steady_timer.hpp>
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// How long the two ends of a connection wait for each other. Both should have the same.
struct store_stream_times {
    /// Until the connection is open.
    std::chrono::nanoseconds connect_timeout = std::chrono::seconds(5);
    /// Until a message has arrived.
    std::chrono::nanoseconds message_timeout = std::chrono::seconds(30);
    /// Without a message, until the other end is treated as gone.
    std::chrono::nanoseconds silence = std::chrono::seconds(15);

    /// Returns how often to look for what takes too long.
    [[nodiscard]] std::chrono::nanoseconds check_interval() const noexcept {
        // A check also finds certificates that are no longer trusted, so it must run without any timeout too.
        constexpr std::chrono::nanoseconds most = std::chrono::minutes(1);
        return std::min({connect_timeout, message_timeout, silence, most}) / 4;
    }

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(connect_timeout);
        COTERIE_DETAIL_REFUSE_OVERFLOW(message_timeout);
        COTERIE_DETAIL_REFUSE_OVERFLOW(silence);
        constexpr std::chrono::milliseconds least(1);
        if (connect_timeout < least) return "connect_timeout: expected 1 ms or more";
        if (message_timeout < least) return "message_timeout: expected 1 ms or more";
        if (silence < least) return "silence: expected 1 ms or more";
        return nullptr;
    }
};

namespace detail {

/// Why a connection has ended.
enum class stream_end : std::uint8_t {
    lost,
    timed_out,
    refused,  ///< one end does not accept the other's key
    no_tls,   ///< the ends cannot agree on TLS
    hung_up,  ///< the server has closed it before the handshake
    foreign,  ///< the server speaks another protocol
};

/// One end of it. `ended` is called once, and nothing after that or after `close`.
class store_stream final : public std::enable_shared_from_this<store_stream> {
public:
    using message = coordination::store_message;

    // The largest messages as they are sent. Stores take and give less: see coordination::keyspace_limits.
    static constexpr std::size_t max_request = std::size_t{4} << 20;
    static constexpr std::size_t max_answer = std::size_t{32} << 20;

    struct handlers {
        callback<void()> opened;
        callback<void(message&&)> received;
        callback<void(stream_end)> ended;
    };

    store_stream(bool is_client, const strand& on, const store_stream_times& times,
                 chosen_seal seal, handlers tell)
        : is_client_(is_client),
          on_(on),
          times_(times),
          talk_({.cluster = "coterie coordination 1",
                 .name = is_client ? "client" : "server",
                 .via = channel::stream,
                 .peer = is_client ? "server" : "client"},
                std::move(seal)),
          tell_(std::move(tell)),
          pause_(on) {}
    store_stream(const store_stream&) = delete;
    store_stream& operator=(const store_stream&) = delete;
    ~store_stream() { close(); }

    /// Begins as a server, with a client that has connected. See `frame_socket::on_growth`.
    void accept(tcp_socket socket, std::unique_ptr<tls_stream> tls, callback<void()> on_growth) {
        use(std::move(socket), std::move(tls));
        socket_->on_growth(std::move(on_growth));
        socket_->receive();
    }
    /// Begins as a client.
    void connect(const udp::endpoint& to, std::unique_ptr<tls_stream> tls, bool is_probe) {
        use(tcp_socket(on_), std::move(tls));
        socket_->connect(to, [this, is_probe] {
            is_connected_ = true;
            if (!is_probe) return say_hello();
            constexpr std::chrono::nanoseconds longest = std::chrono::seconds(6);
            const auto pause = std::min(times_.connect_timeout / 10, longest);
            pause_.expires_after(pause);
            pause_.async_wait([self = shared_from_this(), pause](detail::asio_error_code) {
                if (self->at_ != stage::greeting) return;
                self->foreign_until_ = boottime_clock::now() + pause;
                self->say_hello();
            });
        });
    }

    [[nodiscard]] const frame_socket& socket() const noexcept { return *socket_; }
    [[nodiscard]] bool is_open() const noexcept { return at_ == stage::open; }

    /// Sends a message soon, together with others of this moment. Returns: false where it is too large. Requires:
    /// is_open().
    bool send(const message& m) {
        // Many short keys take little room in a message, but more memory than the server decodes.
        if (m.asked.held_bytes() > max_request) return false;
        text_.clear();
        writer w(text_);
        encode_to(w, m);
        const bool fits = text_.size() <= (is_client_ ? max_request : max_answer);
        if (fits) {
            put(text_);
            socket_->flush_soon();
        }
        if (text_.capacity() > most_kept) text_ = std::vector<std::byte>();
        return fits;
    }

    /// Ends it if the other end takes too long. Tells that this end lives. `by` says how late the check is.
    void check_alive(const regular_check& by, steady_time now) {
        const auto self = shared_from_this();
        by.forgive(since_, now);
        if (at_ == stage::greeting && now - since_ >= times_.connect_timeout)
            return end(stream_end::timed_out);
        if (at_ != stage::open) return;
        const connection_health health = liveness_.examine(*socket_, times_, by, now);
        if (health == connection_health::dead) return end(stream_end::timed_out);
        if (health != connection_health::needs_keepalive) return;
        put({});
        socket_->flush();
    }

    void close() {
        at_ = stage::over;
        if (socket_ != nullptr) socket_->close();
    }

private:
    enum class stage : std::uint8_t {
        greeting,
        open,
        over,
    };
    static constexpr std::size_t most_kept = std::size_t{64} << 10;  // by a buffer between messages

    void use(tcp_socket socket, std::unique_ptr<tls_stream> tls) {
        socket_ = std::make_shared<frame_socket>(
            std::move(socket), std::move(tls), handshake_size,
            frame_socket::handlers{.frame = [this](auto frame) { receive(frame); },
                                   .drained = {},
                                   .ended = [this] { end(why_socket_ended()); }});
    }

    [[nodiscard]] stream_end why_socket_ended() const {
        if (socket_->tls_failure() != nullptr) return stream_end::no_tls;
        if (!is_connected_ || at_ != stage::greeting) return stream_end::lost;
        const bool is_foreign =
            socket_->error() == asio::error::message_size || boottime_clock::now() < foreign_until_;
        return is_foreign ? stream_end::foreign : stream_end::hung_up;
    }

    // A server of a text protocol, such as HTTP, waits for the end of a line before it shows itself. So the hello is
    // drawn again until its random bytes contain one. About one in eleven does, or nearly each one under a key.
    void say_hello() {
        const auto self = shared_from_this();
        std::vector<std::byte> hello;
        for (int draws = 0; draws < 1000 && std::ranges::count(hello, std::byte{'\n'}) == 0;
             ++draws) {
            hello.clear();
            if (!talk_.begin(hello).has_value()) break;
        }
        send_greeting(hello);
    }

    void send_greeting(std::span<const std::byte> packet) {
        socket_->add_bytes(packet);
        socket_->flush();
    }

    void receive(std::span<const std::byte> frame) {
        const auto self = shared_from_this();
        if (frame.empty() && is_client_ && at_ == stage::greeting) return end(stream_end::refused);
        const auto r = talk_.receive(frame, reply_);
        if (!r.has_value()) return refuse(r.error());
        const bool is_payload = r->kind == packet_kind::payload;
        if (is_payload != is_open()) return end(stream_end::lost);  // a stream has one handshake
        if (is_payload) return receive_payload(r->payload);
        if (!reply_.empty()) {
            if (!socket_->is_idle()) return end(stream_end::lost);  // it reads no answers
            send_greeting(reply_);
        }
        if (r->kind == packet_kind::handshake) return;
        at_ = stage::open;
        socket_->set_max_frame((is_client_ ? max_answer : max_request) + talk_.overhead);
        tell_.opened();
    }

    void receive_payload(std::span<const std::byte> payload) {
        if (payload.empty()) return;
        // A small message may stand for a large value.
        const std::size_t most = is_client_ ? max_answer : max_request;
        reader r(payload, coterie::detail::stored_limits(most, 8 * most));
        auto m = r.read<message>();
        if (!m.has_value() || !r.finish() || m->is_answer != is_client_)
            return end(stream_end::lost);
        if (payload.size() > most_kept) talk_.free_payload();
        tell_.received(*std::move(m));
    }

    void refuse(session_errc why) {
        if (at_ != stage::greeting || why == session_errc::no_entropy) return end(stream_end::lost);
        if (!is_client_) {
            send_greeting({});
            return end(stream_end::refused);
        }
        const bool is_key = why == session_errc::broken_seal || why == session_errc::unknown_key;
        end(is_key ? stream_end::refused : stream_end::foreign);
    }

    void end(stream_end why) {
        if (at_ == stage::over) return;
        const auto self = shared_from_this();
        close();
        tell_.ended(why);
    }

    void put(std::span<const std::byte> text) {
        socket_->add([&](std::vector<std::byte>& frame) {
            [[maybe_unused]] const auto sealed = talk_.seal(text, frame);
        });
    }

    bool is_client_;
    strand on_;
    store_stream_times times_;
    session<chosen_seal> talk_;
    handlers tell_;
    asio::steady_timer pause_;
    // A server that hangs up on a probe before this time has reacted to its hello.
    steady_time foreign_until_ = steady_time::min();
    bool is_connected_ = false;  // as a client
    std::shared_ptr<frame_socket> socket_;
    stage at_ = stage::greeting;
    steady_time since_ = boottime_clock::now();
    liveness liveness_;
    std::vector<std::byte> text_;
    std::vector<std::byte> reply_;
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
