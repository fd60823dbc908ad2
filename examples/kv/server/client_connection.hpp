// SPDX-License-Identifier: BSL-1.0
#pragma once

// The socket of one client, and the memory that clients take when they do not read their replies.
//
// A session runs no command while its replies are unsent. But many clients send a whole pipeline before they read, so both sides
// would wait for each other. A connection therefore reads ahead while it cannot send, and keeps those requests for later. It keeps
// requests rather than replies, because a short request may have a long reply.

#include <array>
#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <set>
#include <string>

#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "kv/server/session.hpp"

namespace kv {

class client_connection;

/// What all connections share. It may outlive the server, because the engine may still hold a connection.
struct connected_service : service {
    std::set<client_connection*> connections{};
    std::array<char, std::size_t{64} << 10> buffer{};  ///< One connection at a time reads into it.
    std::size_t unsent = 0;   ///< Bytes of replies that wait for their clients.
    std::size_t backlog = 0;  ///< Bytes of requests that were read ahead.
};

/// A client on its socket. It lives as long as a handler or the engine holds it.
class client_connection final : public session {
public:
    /// The limit of `unsent`, and that of `backlog`.
    static constexpr std::size_t max_shared = std::size_t{256} << 20;
    /// The limit of one client's backlog.
    static constexpr std::size_t max_backlog = std::size_t{128} << 20;
    /// A client that has read nothing for this time counts as one that does not read.
    static constexpr std::chrono::seconds patience{3};

    /// Requires: the socket does not block.
    client_connection(std::shared_ptr<connected_service> shared, asio::ip::tcp::socket socket);
    ~client_connection() override;
    client_connection(const client_connection&) = delete;
    client_connection& operator=(const client_connection&) = delete;

    /// Begins to serve the client.
    void begin() { go_on(); }
    /// Ends when the commands in flight have their replies.
    void stop();
    /// Ends now, and frees the buffers.
    void close();

private:
    using time_point = std::chrono::steady_clock::time_point;

    [[nodiscard]] std::shared_ptr<client_connection> self();
    void read() override;
    void read_now();
    bool send() override;
    void send_rest();
    void read_ahead();
    void await_room();
    void note_reading();
    [[nodiscard]] bool make_backlog_room();
    bool close_slowest(bool (*holds_memory)(const client_connection&), time_point before);

    std::shared_ptr<connected_service> shared_;
    asio::ip::tcp::socket socket_;
    asio::steady_timer timer_;
    std::list<std::string> backlog_;
    std::size_t backlog_bytes_ = 0;
    std::size_t unsent_ = 0;  // The size of the replies while the socket is full, or else 0.
    std::size_t sent_ = 0;    // Of these bytes.
    // When the socket filled up, or the backlog last grew by a buffer. When the client reads, this moves `patience` ahead.
    time_point stalled_from_;
    bool is_reading_ = false;
};

}  // namespace kv
