// SPDX-License-Identifier: BSL-1.0
#include "kv/server/client_server.hpp"

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <asio/buffer.hpp>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/socket_base.hpp>
#include <asio/steady_timer.hpp>

#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/reply.hpp"
#include "kv/server/client_connection.hpp"
#include "kv/server/members.hpp"

namespace kv {

namespace {

using asio::ip::tcp;

class server final : public client_server {
public:
    server(asio::io_context& io, std::shared_ptr<connected_service> shared, std::size_t max_clients)
        : shared_(std::move(shared)), max_clients_(max_clients), acceptor_(io), timer_(io) {}

    asio::error_code listen(const tcp::endpoint& at) {
        return coterie::adapt::detail::listen_at(acceptor_, at);
    }

    void start(const member_view& members) override {
        shared_->members = &members;
        accept();
    }

    void set_password(const std::string& password) override { shared_->password = password; }
    void set_refusal(const std::string& error) override { shared_->refusal = error; }

    [[nodiscard]] std::string address() const override {
        asio::error_code ignored;
        const tcp::endpoint at = acceptor_.local_endpoint(ignored);
        return coterie::adapt::detail::endpoint_text({at.address(), at.port()});
    }

    void stop(std::chrono::nanoseconds limit, coterie::callback<void()> done) override {
        asio::error_code ignored;
        acceptor_.close(ignored);
        stop_by_ = std::chrono::steady_clock::now() + limit;
        stopped_ = std::move(done);
        for (client_connection* const c : shared_->connections) c->stop();
        await_end();
    }

private:
    /// Waits until all are gone. Some may not read their last replies, or get none.
    void await_end() {
        const bool is_late = std::chrono::steady_clock::now() >= stop_by_;
        if (!shared_->connections.empty() && !is_late) {
            timer_.expires_after(std::chrono::milliseconds(10));
            return timer_.async_wait([this](const asio::error_code& stopped) {
                if (!stopped) await_end();
            });
        }
        for (client_connection* const c : shared_->connections) c->close();
        if (auto done = std::exchange(stopped_, {})) done();
    }

    void accept() {
        acceptor_.async_wait(tcp::acceptor::wait_read, [this](asio::error_code error) {
            if (!acceptor_.is_open()) return;
            tcp::socket socket(acceptor_.get_executor());
            if (!error) error = coterie::adapt::detail::accept_socket(acceptor_, socket);
            if (error) {  // no descriptor is left, perhaps
                timer_.expires_after(std::chrono::milliseconds(100));
                return timer_.async_wait([this](const asio::error_code& stopped) {
                    if (!stopped) accept();
                });
            }
            if (socket.is_open()) take(std::move(socket));
            accept();
        });
    }

    void take(tcp::socket socket) {
        asio::error_code ignored;
        socket.set_option(tcp::no_delay(true), ignored);
        socket.set_option(asio::socket_base::keep_alive(true), ignored);
        if (shared_->clients >= max_clients_) {
            std::string refusal;
            append_error(refusal, "ERR max number of clients reached");
            socket.write_some(asio::buffer(refusal), ignored);
            return;
        }
        std::make_shared<client_connection>(shared_, std::move(socket))->begin();
    }

    std::shared_ptr<connected_service> shared_;
    std::size_t max_clients_;
    tcp::acceptor acceptor_;
    asio::steady_timer timer_;
    std::chrono::steady_clock::time_point stop_by_;
    coterie::callback<void()> stopped_;
};

void check_ready(coterie::host& node, reply_handler done) {
    node.wait_until_ready(ready_limit, [done = std::move(done)](const auto& ready) mutable {
        if (ready.has_value()) return done(std::string(ok));
        std::string reply;
        append_error(reply, std::string(not_ready) + ready.error().reason);
        done(std::move(reply));
    });
}

}  // namespace

std::expected<std::unique_ptr<client_server>, std::string> client_server::open(
    asio::io_context& io, coterie::host& node, engine& commands,
    const client_server_options& options) {
    const auto at = coterie::adapt::detail::parse_endpoint(options.listen);
    if (!at.has_value())
        return std::unexpected(options.listen +
                               ": expected an IP address and a port, as 127.0.0.1:6379");
    const std::shared_ptr<connected_service> shared(
        new connected_service{{.node = node.name(),
                               .time = [&node] { return milliseconds_of(node); },
                               .commands = &commands,
                               .members = nullptr,
                               .limits = options.requests,
                               .password = options.password,
                               .network_fields = options.network_fields,
                               .check_ready = std::bind_front(check_ready, std::ref(node)),
                               .is_engine_atomic = options.is_engine_atomic}});
    auto made = std::make_unique<server>(io, shared, options.max_clients);
    if (const auto error = made->listen({at->address(), at->port()}))
        return std::unexpected(options.listen + ": " + error.message());
    return made;
}

}  // namespace kv
