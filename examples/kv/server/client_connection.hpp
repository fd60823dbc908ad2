// SPDX-License-Identifier: BSL-1.0
#pragma once

// The socket of one client, and the memory that all clients take.
//
// A session runs no command while its replies are unsent. But many clients send a whole pipeline before they read, so both sides
// would wait for each other. A connection therefore reads ahead while it cannot send, and keeps those requests for later. It keeps
// requests rather than replies, because a short request may have a long reply.
//
// The commands of all clients have one limit. Near it, only short commands are read, and one long command at a time, so that some
// command ends and frees its memory. The others pause, and TCP holds their clients back. A command is refused if it pauses for
// long, or if its client stalls while others need the room.

#include <array>
#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <optional>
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
    const client_connection* finishing = nullptr;  ///< It may read a long command near the limit.
    /// Paused connections look for a stalled one no earlier, because all would find the same.
    std::chrono::steady_clock::time_point next_search{};

    /// Returns the bytes that count against the limit for commands.
    [[nodiscard]] std::size_t command_bytes() const noexcept { return held + backlog; }
};

/// A client on its socket. It lives as long as a handler or the engine holds it.
class client_connection final : public session {
public:
    /// The limit of `unsent`, and that of `command_bytes()`.
    static constexpr std::size_t max_shared = std::size_t{256} << 20;
    /// From here to the limit, there is room only for short commands and for the connection that is `finishing`.
    static constexpr std::size_t nearly_full = max_shared - (std::size_t{32} << 20);
    /// The limit of one client's backlog.
    static constexpr std::size_t max_backlog = std::size_t{128} << 20;
    /// A client has stalled if it has read nothing for this time, or has not finished its command or transaction in it.
    static constexpr std::chrono::seconds patience{3};
    /// A command is refused if it still finds no room so long after its first pause.
    static constexpr std::chrono::seconds longest_pause{5};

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
    [[nodiscard]] std::size_t find_room();
    void pause();
    void end_finishing();
    bool send() override;
    void send_rest();
    void read_ahead();
    void await_room();
    void note_reading();
    [[nodiscard]] bool make_backlog_room();
    [[nodiscard]] bool holds_commands() const;
    [[nodiscard]] time_point find_stall();
    bool evict_slowest(bool (*holds_memory)(const client_connection&), time_point before);

    std::shared_ptr<connected_service> shared_;
    asio::ip::tcp::socket socket_;
    asio::steady_timer timer_;
    std::list<std::string> backlog_;
    std::size_t backlog_bytes_ = 0;
    std::size_t unsent_ = 0;  // The size of the replies while the socket is full, or else 0.
    std::size_t sent_ = 0;    // Of these bytes.
    // When the socket filled up, or the backlog last grew by a buffer. When the client reads, this moves `patience` ahead.
    time_point stalled_from_;
    // Since when a long command or transaction has been read without a pause.
    std::optional<time_point> unfinished_from_;
    // When it first found no room. If each read ended the pause, slow clients could share scraps of room for minutes.
    std::optional<time_point> paused_from_;
    bool is_reading_ = false;
};

}  // namespace kv
