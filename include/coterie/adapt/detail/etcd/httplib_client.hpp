// SPDX-License-Identifier: BSL-1.0
#pragma once

// A client of cpp-httplib that a server cannot crash. The library checks the first line of a response by a recursive
// regular expression, and a long line overflows the stack. So this client reads through a stream that ends if a header
// is too long.
//
// From version 0.16 on, the library's client for TLS is final, and reads by itself. Only a server with a trusted
// certificate can send it a line.

#include <httplib.h>
#include <sys/poll.h>
#include <sys/socket.h>
#include <sys/types.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstddef>
#include <ctime>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/platform.hpp>

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include <openssl/ssl.h>
#include <openssl/types.h>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// What a client has seen of a server, beyond what the library tells.
struct httplib_findings {
    bool is_other_protocol = false;  ///< the first bytes of a response were not those of HTTP
};

// The virtual functions differ between versions of the library. These classes have those of all, so none says override.
// NOLINTBEGIN(modernize-use-override)

/// A connection that has been made, with TLS or without. Who writes to it holds back SIGPIPE.
class httplib_stream final : public httplib::Stream {
public:
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    httplib_stream(int socket, void* secure)
        : socket_(socket), secure_(static_cast<SSL*>(secure)) {}
#else
    httplib_stream(int socket, const void*) : socket_(socket) {}
#endif

    [[nodiscard]] bool is_readable() const { return true; }
    [[nodiscard]] bool is_writable() const { return true; }
    [[nodiscard]] bool wait_readable() const { return true; }
    [[nodiscard]] bool wait_writable() const { return true; }
    [[nodiscard]] std::time_t duration() const { return 0; }
    /// The library reads lines byte by byte, and all else in larger parts.
    ssize_t read(char* into, std::size_t size) {
        line_bytes_ = size == 1 ? line_bytes_ + 1 : 0;
        if (line_bytes_ > max_header_bytes) return -1;
        if (at_ == end_) {
            const ssize_t got = receive();
            if (got <= 0) return got;
            at_ = 0;
            end_ = static_cast<std::size_t>(got);
            if (first_bytes_.empty())
                first_bytes_.assign(buffer_.data(), std::min(end_, http.size()));
        }
        const std::size_t count = std::min(size, end_ - at_);
        std::copy_n(buffer_.begin() + static_cast<std::ptrdiff_t>(at_), count, into);
        at_ += count;
        return static_cast<ssize_t>(count);
    }
    ssize_t write(const char* data, std::size_t size);

    void get_remote_ip_and_port(std::string& /*ip*/, int& /*port*/) const {}
    void get_local_ip_and_port(std::string& /*ip*/, int& /*port*/) const {}
    [[nodiscard]] socket_t socket() const { return socket_; }
    [[nodiscard]] bool is_other_protocol() const { return !http.starts_with(first_bytes_); }

private:
    static constexpr std::string_view http = "HTTP/";
    static constexpr std::size_t max_header_bytes = 8192;

    // Whether to try again what a call has not done.
    [[nodiscard]] bool waits_for(short what) const {
        pollfd p{.fd = socket_, .events = what, .revents = 0};
        return ::poll(&p, 1, -1) > 0 || errno == EINTR;
    }
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    [[nodiscard]] bool wants_more(int result) const {
        const int why = SSL_get_error(secure_, result);
        if (why == SSL_ERROR_WANT_READ) return waits_for(POLLIN);
        return why == SSL_ERROR_WANT_WRITE && waits_for(POLLOUT);
    }
#endif
    ssize_t receive();

    int socket_;
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    SSL* secure_;
#endif
    std::string first_bytes_;
    std::size_t line_bytes_ = 0;  // read one by one
    std::size_t at_ = 0;
    std::size_t end_ = 0;
    std::array<char, 4096> buffer_;
};

inline ssize_t httplib_stream::receive() {
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    if (secure_ != nullptr) {
        int got = 0;
        do got = SSL_read(secure_, buffer_.data(), static_cast<int>(buffer_.size()));
        while (got <= 0 && wants_more(got));
        return got;
    }
#endif
    ssize_t got = 0;
    do got = ::recv(socket_, buffer_.data(), buffer_.size(), 0);
    while (got < 0 && (errno == EINTR || (errno == EAGAIN && waits_for(POLLIN))));
    return got;
}

inline ssize_t httplib_stream::write(const char* data, std::size_t size) {
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    if (secure_ != nullptr) {
        int put = 0;
        do put = SSL_write(secure_, data, static_cast<int>(std::min<std::size_t>(size, INT_MAX)));
        while (put <= 0 && wants_more(put));
        return put;
    }
#endif
    ssize_t put = 0;
    do put = ::send(socket_, data, size, 0);
    while (put < 0 && (errno == EINTR || (errno == EAGAIN && waits_for(POLLOUT))));
    return put;
}

/// httplib::ClientImpl or httplib::SSLClient, with this stream.
template <class Base>
class httplib_client final : public Base, public httplib_findings {
public:
    using Base::Base;

private:
    using connection = typename Base::Socket;

    bool process_socket(const connection& c, std::chrono::steady_clock::time_point /*start*/,
                        std::function<bool(httplib::Stream&)> use) {
        return process_socket(c, std::move(use));
    }
    // NOLINTNEXTLINE(performance-unnecessary-value-param): The library declares it so.
    bool process_socket(const connection& c, std::function<bool(httplib::Stream&)> use) {
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
        httplib_stream s(c.sock, c.ssl);
#else
        httplib_stream s(c.sock, nullptr);
#endif
        const bool is_done = use(s);
        is_other_protocol = s.is_other_protocol();
        return is_done;
    }
};

// NOLINTEND(modernize-use-override)

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
using httplib_tls_client =
    std::conditional_t<std::is_final_v<httplib::SSLClient>, httplib::SSLClient,
                       httplib_client<httplib::SSLClient>>;
#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
