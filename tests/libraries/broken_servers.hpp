// SPDX-License-Identifier: BSL-1.0
#pragma once

// Servers on 127.0.0.1 that fail in ways that an httplib::Server cannot.

#include <netinet/in.h>
#include <sys/poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/broken_pipe.hpp>
#include <coterie/adapt/detail/posix/descriptor.hpp>

#include "support/catch.hpp"
#include "support/ports.hpp"

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include <openssl/ssl.h>
#include <openssl/types.h>

#include <array>
#include <atomic>
#include <memory>

#include <coterie/adapt/tls_context.hpp>
#endif

namespace coterie::test {

inline int port_of(const adapt::detail::descriptor& bound) {
    const std::string address = loopback_address(bound);
    return std::stoi(address.substr(address.find(':') + 1));
}

/// A port whose queue is full, so that a connect gets no response, as from a dead machine.
class full_port {
public:
    full_port() {
        sockaddr_in at{};
        socklen_t size = sizeof at;
        auto* const address = reinterpret_cast<sockaddr*>(&at);
        REQUIRE(::listen(listener_.get(), 0) == 0);
        REQUIRE(::getsockname(listener_.get(), address, &size) == 0);
        pollfd last{.fd = -1, .events = POLLOUT, .revents = 0};
        do {
            REQUIRE(queued_.size() < 100);
            last.fd = queued_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)).get();
            REQUIRE((::connect(last.fd, address, size) == 0 || errno == EINPROGRESS));
        } while (::poll(&last, 1, 200) != 0);
    }

    [[nodiscard]] int port() const { return port_of(listener_); }

private:
    adapt::detail::descriptor listener_ = bind_loopback(SOCK_STREAM);
    std::vector<adapt::detail::descriptor> queued_;
};

/// Gives each connection in turn to a function, and then leaves it open.
class raw_server {
public:
    explicit raw_server(std::function<void(int socket)> serve) {
        REQUIRE(::listen(listener_.get(), SOMAXCONN) == 0);
        thread_ = std::jthread([this, serve = std::move(serve)](const std::stop_token& stop) {
            const adapt::detail::without_broken_pipe guard;
            std::vector<adapt::detail::descriptor> connections;
            pollfd waiting{.fd = listener_.get(), .events = POLLIN, .revents = 0};
            while (!stop.stop_requested())
                if (::poll(&waiting, 1, 10) == 1)
                    serve(connections.emplace_back(::accept(waiting.fd, nullptr, nullptr)).get());
        });
    }

    [[nodiscard]] int port() const { return port_of(listener_); }

private:
    adapt::detail::descriptor listener_ = bind_loopback(SOCK_STREAM);
    std::jthread thread_;
};

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
/// For a `raw_server`: counts a request at its first bytes, ends TLS in good order, and reads the rest.
inline std::function<void(int)> ending_tls_early(const adapt::tls_options& files,
                                                 std::atomic<int>& requests) {
    const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
    REQUIRE(SSL_CTX_use_certificate_chain_file(context.get(), files.certificate.c_str()) == 1);
    REQUIRE(SSL_CTX_use_PrivateKey_file(context.get(), files.key.c_str(), SSL_FILETYPE_PEM) == 1);
    return [context, &requests](int socket) {
        const std::unique_ptr<SSL, void (*)(SSL*)> tls(SSL_new(context.get()), SSL_free);
        SSL_set_fd(tls.get(), socket);
        std::array<char, 4096> bytes{};
        if (SSL_accept(tls.get()) != 1 || SSL_read(tls.get(), bytes.data(), bytes.size()) <= 0)
            return;
        ++requests;
        SSL_shutdown(tls.get());
        while (::recv(socket, bytes.data(), bytes.size(), 0) > 0) {
        }
    };
}
#endif

}  // namespace coterie::test
