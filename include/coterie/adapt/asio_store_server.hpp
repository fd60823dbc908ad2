// SPDX-License-Identifier: BSL-1.0
#pragma once

// Serves the keys of a cluster (coordination/) to programs that are not nodes of it. They connect by
// adapt/server_link.hpp.
//
//   auto front = adapt::store_server::open(node->executor(), {.listen = "10.0.0.1:7201"}, seal).value();
//   auto store = coordination::add_replicated_server(*node, "coordination", identity, {}, {},
//                                                    front->answers()).value();
//   front->serve(*store.clients);
//
// Each node of the cluster serves. If one does not answer, a client asks the next.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/socket_base.hpp>
#include <boost/asio/steady_timer.hpp>
#else
#include <asio/ip/tcp.hpp>
#include <asio/socket_base.hpp>
#include <asio/steady_timer.hpp>
#endif

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/asio_store_stream.hpp>
#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/detail/asio/frame_socket.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/liveness.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/names/address_text.hpp>
#include <coterie/adapt/detail/tls/certificate_watch.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/tls_context.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/callback_slot.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Where a server of keys listens, and the limits for its clients.
struct store_server_options {
    std::string listen = "127.0.0.1:7201";  ///< an IP address and a port; port 0 takes a free one
    std::size_t max_clients = 1'000;        ///< connections, with those that have just begun
    std::size_t max_requests = 10'000;      ///< requests of one client without an answer
    /// Bytes of all requests without an answer.
    std::size_t max_request_bytes = std::size_t{64} << 20;
    /// Bytes of answers that clients have not read, of all clients together.
    std::size_t max_unsent = std::size_t{256} << 20;
    store_stream_times times{};
    /// Allows other addresses than loopback without a key. Everybody on the network can then read and change all keys.
    bool allow_open_network = false;
    /// The certificates for mutual TLS, from adapt/tls.hpp. Each client then needs a certificate of one of its CAs.
    std::shared_ptr<tls_context> tls = nullptr;
    /// Bytes of requests that have not arrived whole, of all clients together. The oldest then loses its connection.
    std::size_t max_unfinished = std::size_t{256} << 20;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] const char* find_bad() const noexcept {
        if (detail::classify_listen_address(listen) == detail::listen_address::invalid)
            return "listen: expected an IP address and a port, as 127.0.0.1:7201";
        if (max_clients == 0) return "max_clients: expected more than 0";
        if (max_requests == 0) return "max_requests: expected more than 0";
        if (max_request_bytes == 0) return "max_request_bytes: expected more than 0";
        if (max_unfinished < 2 * detail::store_stream::max_request)
            return "max_unfinished: expected 8 MiB or more";
        return times.find_bad();
    }
};

/// Counters and state of a server of keys.
struct store_server_status {
    std::size_t clients = 0;   ///< connections, with those that have just begun
    std::size_t requests = 0;  ///< requests without an answer, with polls
    std::uint64_t refused =
        0;  ///< connections that were refused: too many, a wrong key or certificate, or wrong messages
    /// With TLS: the time until the own certificate or a CA of its chain expires. It is negative afterwards.
    std::optional<std::chrono::seconds> certificate_time_left = std::nullopt;

    /// Appends name=value for each field.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, clients, requests, refused);
        if (certificate_time_left.has_value())
            append_field(out, "certificate_seconds_left", certificate_time_left->count());
    }
};

/// Serves clients on sockets, and gives their requests to a coordination::server.
///
/// A client can only break its own connection. Thread safety: all calls belong to the strand. While no thread runs the
/// io_context, any thread may call.
class store_server {
public:
    using executor_type = detail::strand;

    /// Opens the server: binds its address. Errors: bad_option, open_network, cannot_bind.
    [[nodiscard]] static expected<std::unique_ptr<store_server>, asio_host_error> open(
        const executor_type& on, store_server_options options = {}, chosen_seal seal = {});
    store_server(const store_server&) = delete;
    store_server& operator=(const store_server&) = delete;
    ~store_server() {  // NOLINT(bugprone-exception-escape): only where there is no memory
        close();
        *life_ = nullptr;
    }

    /// Returns the handler for the events `answered` of the coordination::server. The handler may outlive this object.
    [[nodiscard]] callback<void(const coordination::server_event&)> answers() {
        return [life = life_](const coordination::server_event& e) {
            if (*life != nullptr && e.what == coordination::server_event::answered)
                (*life)->answer(e);
        };
    }
    /// Begins to accept clients. Requires: the server outlives this object, or `close` is called before the server
    /// ends.
    void serve(hosted<coordination::server>& store) {
        store_ = &store;
        accept();
        check_streams();
    }
    /// Sets a handler for log lines about clients with a wrong key or certificate, or above `max_unfinished`. It gets each
    /// cause at most once in 10 seconds. It also gets the warnings about the own certificate, which otherwise go to stderr.
    void on_refusal(callback<void(std::string_view)> handler) {
        has_refusal_handler_ = static_cast<bool>(handler);
        refusal_handler_.set(std::move(handler));
    }
    /// Ends all connections, and accepts no more.
    void close();

    /// Returns the address where it listens, with the port that the system has chosen for 0.
    [[nodiscard]] const std::string& listens_at() const noexcept { return options_.listen; }
    [[nodiscard]] store_server_status status() const noexcept {
        store_server_status s{
            .clients = clients_.size(), .requests = askers_.size(), .refused = refused_};
        if (options_.tls != nullptr) s.certificate_time_left = options_.tls->time_left();
        return s;
    }

private:
    using message = coordination::store_message;
    using store_errc = coordination::store_errc;

    struct question {
        std::uint64_t number;  // that the client has given it
        std::size_t bytes;
    };
    struct client {
        std::shared_ptr<detail::store_stream> stream;
        std::map<std::uint64_t, question> questions;  // by their numbers at the server
    };
    using clients = std::map<std::uint64_t, client>;

    store_server(const executor_type& on, store_server_options options, chosen_seal seal)
        : on_(on),
          options_(std::move(options)),
          seal_(std::move(seal)),
          acceptor_(on),
          retry_(on),
          next_check_(on) {}

    detail::asio_error_code listen(const asio::ip::tcp::endpoint& at);
    void accept();
    void accepted(detail::tcp_socket socket);
    bool has_room();
    void limit_unfinished();
    void check_streams();
    void check_certificates(steady_time now);
    void receive(std::uint64_t from, message&& m);
    void answer(const coordination::server_event& e);
    void send(clients::iterator to, std::uint64_t number, coordination::reply answer);
    void lose(clients::iterator which, detail::stream_end why);
    void refuse(const detail::frame_socket& socket, const char* cause);
    void end(clients::iterator which);

    executor_type on_;
    store_server_options options_;
    chosen_seal seal_;
    detail::tcp_acceptor acceptor_;
    asio::steady_timer retry_;
    asio::steady_timer next_check_;
    detail::regular_check check_;
    hosted<coordination::server>* store_ = nullptr;
    clients clients_;                                // in the order in which they came
    std::map<std::uint64_t, std::uint64_t> askers_;  // of each question at the server
    std::size_t request_bytes_ = 0;
    std::uint64_t next_client_ = 1;
    std::uint64_t refused_ = 0;
    callback_slot<std::string_view> refusal_handler_;
    bool has_refusal_handler_ = false;
    detail::certificate_watch certificates_;
    std::map<std::string_view, steady_time> quiet_until_;  // by the cause, which is a constant
    // Null once this is gone: handlers may run later.
    std::shared_ptr<store_server*> life_ = std::make_shared<store_server*>(this);
};

// --- details: connections --------------------------------------------------------------------------

inline auto store_server::open(const executor_type& on, store_server_options options,
                               chosen_seal seal)
    -> expected<std::unique_ptr<store_server>, asio_host_error> {
    const auto fail = [](asio_host_errc code, std::string detail) {
        return unexpected(asio_host_error{code, std::move(detail)});
    };
    const auto at = detail::parse_endpoint(options.listen);
    if (!at.has_value())
        return fail(
            asio_host_errc::bad_option,
            "listen: expected an IP address and a port, as 127.0.0.1:7201, not " + options.listen);
    if (const char* const bad = options.find_bad()) return fail(asio_host_errc::bad_option, bad);
    const bool is_protected = seal.has_key() || options.tls != nullptr;
    if (!is_protected && !at->address().is_loopback() && !options.allow_open_network)
        return fail(asio_host_errc::open_network, options.listen);
    if (options.tls != nullptr)
        detail::tls_provider::of(*options.tls).use_as(detail::tls_role::server);
    std::unique_ptr<store_server> made(new store_server(on, std::move(options), std::move(seal)));
    if (const auto error = made->listen({at->address(), at->port()}))
        return fail(asio_host_errc::cannot_bind, made->options_.listen + ": " + error.message());
    return made;
}

inline detail::asio_error_code store_server::listen(const asio::ip::tcp::endpoint& at) {
    detail::asio_error_code error = detail::listen_at(acceptor_, at);
    if (error) return error;
    const auto bound = acceptor_.local_endpoint(error);
    options_.listen = detail::endpoint_text({bound.address(), bound.port()});
    return error;
}

inline void store_server::accept() {
    acceptor_.async_wait(
        asio::socket_base::wait_read, [this, life = life_](detail::asio_error_code error) {
            if (*life == nullptr || !acceptor_.is_open()) return;
            detail::tcp_socket socket(on_);
            if (!error) error = detail::accept_socket(acceptor_, socket);
            if (socket.is_open()) accepted(std::move(socket));
            if (!error) return accept();
            retry_.expires_after(std::chrono::milliseconds(100));  // no descriptor is left, perhaps
            retry_.async_wait([this, life](detail::asio_error_code stopped) {
                if (*life != nullptr && !stopped) accept();
            });
        });
}

inline void store_server::accepted(detail::tcp_socket socket) {
    if (!has_room()) return;
    const std::uint64_t number = next_client_++;
    const auto stream = std::make_shared<detail::store_stream>(
        false, on_, options_.times, seal_,
        detail::store_stream::handlers{
            .opened = [] {},
            .received = [this, number](message&& m) { receive(number, std::move(m)); },
            .ended = [this, number](detail::stream_end why) { lose(clients_.find(number), why); }});
    clients_.emplace(number, client{stream, {}});
    stream->accept(std::move(socket), detail::begin_tls(options_.tls, detail::tls_role::server),
                   [this] { limit_unfinished(); });
}

// Who has not proven anything makes room for who comes later.
inline bool store_server::has_room() {
    if (clients_.size() < options_.max_clients) return true;
    ++refused_;
    const auto oldest = std::ranges::find_if(
        clients_, [](const auto& entry) { return !entry.second.stream->is_open(); });
    if (oldest == clients_.end()) return false;
    end(oldest);
    return true;
}

inline void store_server::limit_unfinished() {
    while (true) {
        std::size_t bytes = 0;
        auto oldest = clients_.end();
        steady_time oldest_since = steady_time::max();
        for (auto at = clients_.begin(); at != clients_.end(); ++at) {
            const detail::frame_socket& socket = at->second.stream->socket();
            bytes += socket.unfinished();
            const steady_time since = socket.frame_since().value_or(steady_time::max());
            if (since >= oldest_since) continue;
            oldest = at;
            oldest_since = since;
        }
        if (bytes <= options_.max_unfinished || oldest == clients_.end()) return;
        const auto stream = oldest->second.stream;
        end(oldest);
        refuse(stream->socket(), "its request was the slowest when max_unfinished was reached");
    }
}

inline void store_server::check_streams() {
    const steady_time now = boottime_clock::now();
    const auto interval = options_.times.check_interval();
    if (check_.is_due(now, interval))
        for (auto at = clients_.begin(); at != clients_.end();) {
            const auto stream = (at++)->second.stream;  // it may end, and erase the client
            stream->check_alive(check_, now);
        }
    next_check_.expires_after(interval);
    next_check_.async_wait([this, life = life_](detail::asio_error_code stopped) {
        // `close` cannot cancel a timer that has expired already, so its handler gets no error.
        if (*life != nullptr && !stopped && acceptor_.is_open()) check_streams();
    });
    if (options_.tls != nullptr) check_certificates(now);
}

inline void store_server::check_certificates(steady_time now) {
    const std::string warning = certificates_.look(*options_.tls, now);
    if (warning.empty()) return;
    if (has_refusal_handler_)
        refusal_handler_(warning);
    else
        std::fprintf(stderr, "coterie: warning: %s\n", warning.c_str());
}

inline void store_server::lose(clients::iterator which, detail::stream_end why) {
    const auto stream = which->second.stream;
    end(which);
    const detail::frame_socket& socket = stream->socket();
    const char* const cause = why == detail::stream_end::refused ? "it has another key or protocol"
                                                                 : socket.tls_failure();
    if (cause != nullptr) refuse(socket, cause);
}

inline void store_server::refuse(const detail::frame_socket& socket, const char* cause) {
    ++refused_;
    const steady_time now = boottime_clock::now();
    if (now < quiet_until_[cause]) return;
    quiet_until_[cause] = now + std::chrono::seconds(10);
    refusal_handler_("no connection with the client " + detail::endpoint_text(socket.remote()) +
                     ": " + cause);
}

inline void store_server::end(clients::iterator which) {
    which->second.stream->close();
    for (const auto& [number, q] : which->second.questions) {
        askers_.erase(number);
        request_bytes_ -= q.bytes;
        store_->call([&](coordination::server& s, steady_time, auto&) { s.forget(number); });
    }
    clients_.erase(which);
}

inline void store_server::close() {
    detail::asio_error_code ignored;
    acceptor_.close(ignored);
    retry_.cancel();
    next_check_.cancel();
    while (!clients_.empty()) end(clients_.begin());
}

// --- details: requests -----------------------------------------------------------------------------

inline void store_server::receive(std::uint64_t from, message&& m) {
    const auto asker = clients_.find(from);
    if (m.asked.what == coordination::request_kind::expire) {  // from servers alone
        ++refused_;
        return end(asker);
    }
    const std::size_t bytes = sizeof(message) + m.asked.held_bytes();
    if (bytes > options_.max_request_bytes)
        return send(asker, m.number, {.error = store_errc::too_large});
    // Renewals have twice the room, so that polls and large requests cost no client its lease.
    const std::size_t room = m.asked.what == coordination::request_kind::renew ? 2 : 1;
    if (asker->second.questions.size() / room >= options_.max_requests ||
        (request_bytes_ + bytes) / room > options_.max_request_bytes)
        return send(asker, m.number, {.error = store_errc::unavailable});
    // Before the call ends: then the answer may come.
    store_->call([&](coordination::server& s, steady_time now, coordination::server::output& out) {
        const std::uint64_t number = s.ask(std::move(m.asked), now, out);
        askers_.emplace(number, from);
        asker->second.questions.emplace(number, question{m.number, bytes});
        request_bytes_ += bytes;
    });
}

inline void store_server::answer(const coordination::server_event& e) {
    const auto asked = askers_.find(e.number);
    if (asked == askers_.end()) return;
    const auto to = clients_.find(asked->second);
    askers_.erase(asked);
    const auto found = to->second.questions.find(e.number);
    const question q = found->second;
    to->second.questions.erase(found);
    request_bytes_ -= q.bytes;
    send(to, q.number, e.answer);
}

inline void store_server::send(clients::iterator to, std::uint64_t number,
                               coordination::reply answer) {
    constexpr std::size_t little = std::size_t{64} << 10;
    detail::store_stream& stream = *to->second.stream;
    if (!stream.send({.number = number, .is_answer = true, .answer = std::move(answer)}))
        stream.send(
            {.number = number, .is_answer = true, .answer = {.error = store_errc::too_large}});
    if (stream.socket().waiting() <= little) return;
    // The client reads slowly, or the answer is large. Where too many do, it is given up.
    std::size_t unsent = 0;
    for (const auto& [other, c] : clients_)
        if (c.stream->is_open()) unsent += c.stream->socket().waiting();
    if (unsent <= options_.max_unsent) return;
    ++refused_;
    end(to);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
