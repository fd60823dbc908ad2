// SPDX-License-Identifier: BSL-1.0
#pragma once

// Talks with clients in the Redis protocol, and hands their commands to an engine.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>

#include <asio/io_context.hpp>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

#include "kv/engines/engine.hpp"
#include "kv/server/members.hpp"
#include "kv/server/request_reader.hpp"

namespace kv {

struct client_server_options {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::string listen = "127.0.0.1:6379";
    std::string password{};  ///< that clients must give by AUTH; empty: none
    std::function<status_fields()> network_fields{};  ///< follow those of the engine in INFO
    // NOLINTEND(readability-redundant-member-init)
    std::size_t max_clients = 1'000;
    request_limits requests{};
    bool is_engine_atomic = false;  ///< whether the engine runs a transaction as one step
};

/// Listens for clients of a node. One thread runs the io_context.
class client_server {
public:
    /// Takes the address. Errors: a text that says what was wrong, as "127.0.0.1:6379: Address already in use".
    static std::expected<std::unique_ptr<client_server>, std::string> open(
        asio::io_context& io, coterie::host& node, engine& commands,
        const client_server_options& options);
    virtual ~client_server() = default;

    /// Begins to take clients, who may ask for the members.
    virtual void start(const member_view& members) = 0;
    /// Sets the password for each later AUTH. Clients that have logged in stay so.
    virtual void set_password(const std::string& password) = 0;
    /// Sets the error with which each later command on keys is refused. An empty one ends that.
    virtual void set_refusal(const std::string& error) = 0;

    /// Where it listens, with the port that the system has chosen for 0.
    [[nodiscard]] virtual std::string address() const = 0;
    /// Takes no new client and no new command, and closes a connection once its commands are answered, or when `limit` has passed.
    /// Then it calls `done`. If it is called again, that counts instead.
    virtual void stop(std::chrono::nanoseconds limit, coterie::callback<void()> done) = 0;
};

}  // namespace kv
