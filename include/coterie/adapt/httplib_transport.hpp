// SPDX-License-Identifier: BSL-1.0
#pragma once

// HTTP and HTTPS by cpp-httplib, as `http_transport` asks. Compile and link with the flags of `pkg-config cpp-httplib`
// or of its CMake target, as coterie::etcd does. Otherwise, if the library was built apart from its header, the program
// overwrites memory.

#include <fcntl.h>
#include <httplib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/etcd/http_address.hpp>
#include <coterie/adapt/detail/etcd/httplib_client.hpp>
#include <coterie/adapt/detail/etcd/tcp_keepalive.hpp>
#include <coterie/adapt/detail/etcd/tls_errors.hpp>
#include <coterie/adapt/detail/posix/broken_pipe.hpp>
#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/detail/scope_exit.hpp>

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include <openssl/ssl.h>
#include <openssl/types.h>

#include <coterie/adapt/detail/tls/authorities.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A connection to one HTTP server, by cpp-httplib.
///
/// An invalid address is `unreachable` and misconfigured. So are TLS files that cannot be read or come with http://, a
/// certificate that one side refuses, a server of another protocol, and TLS if the library was built without OpenSSL.
/// Without `use_ip_address`, `post` asks the system's resolver, and `stop` cannot end that lookup.
class httplib_transport {
public:
    /// Names the server. The default port is 80, or 443 with TLS.
    httplib_transport(const std::string& server, const http_security& security);
    httplib_transport(const httplib_transport&) = delete;
    httplib_transport& operator=(const httplib_transport&) = delete;
    ~httplib_transport() {
        const detail::without_broken_pipe guard;  // TLS says goodbye
        client_.reset();
    }

    /// See `http_transport`.
    http_kind post(const http_message& request, callback<bool(std::string_view)>& take);
    void stop();
    void use_ip_address(const std::string& ip) {
        ip_ = ip;
        if (client_ != nullptr) client_->set_hostname_addr_map({{at_.host, ip_}});
    }
    void explain(http_message& result) const {
        result.reason = last_.reason;
        result.status = last_.status;
        result.is_misconfigured = last_.is_misconfigured;
    }

private:
    template <class Client>
    void prepare(Client& client);
    /// Without a copy of its socket, a request could not be stopped. Once the library has opened that socket, it is too late
    /// to refuse, so the descriptor for the copy is taken before.
    bool reserve_descriptor() {
        const std::lock_guard lock(mutex_);
        if (!socket_.is_open()) socket_ = detail::descriptor(::socket(AF_UNIX, SOCK_STREAM, 0));
        return socket_.is_open() && ::fcntl(socket_.get(), F_SETFD, FD_CLOEXEC) == 0;
    }
    void know(int socket) {
        const std::lock_guard lock(mutex_);
        // Between two open descriptors, neither call fails.
        detail::uninterrupted([&] { return ::dup2(socket, socket_.get()); });
        ::fcntl(socket_.get(), F_SETFD, FD_CLOEXEC);
    }
    http_kind fail(http_kind what, std::string reason) {
        last_.reason = std::move(reason);
        return what;
    }
    http_kind refuse(std::string reason) {
        last_.is_misconfigured = true;
        return fail(http_kind::unreachable, std::move(reason));
    }
    detail::openssl_error take_tls_error(const httplib::Result& failed) {
        detail::read_late_tls_alert(socket_.get());
        return detail::take_tls_error(detail::tls_code_of(failed));
    }
    http_kind diagnose(const httplib::Result& result);
    [[nodiscard]] bool wants_other_scheme();

    detail::http_address at_;
    std::string ip_;  // If it is empty, the library resolves the host.
    std::string authorities_;
    std::unique_ptr<httplib::ClientImpl> client_;
    const detail::httplib_findings* findings_ = nullptr;  // of client_, if it has any
    http_message last_;
    bool has_answered_ = false;
    std::atomic<bool> is_stopped_ = false;
    std::mutex mutex_;  // of the rest
    detail::descriptor socket_{
        -1};  // the connection's own one may have another meaning when it is stopped
};

static_assert(http_transport<httplib_transport>);

// --- details ---------------------------------------------------------------------------------------

inline httplib_transport::httplib_transport(const std::string& server,
                                            const http_security& security)
    : authorities_(security.authorities) {
    const std::optional<std::string> address = security.address_of(server);
    if (!address.has_value()) {
        refuse(http_security::needs_https);
        return;
    }
    at_ = detail::http_address::parse(*address);
    const auto take = [this](auto client) {
        prepare(*client);
        if constexpr (requires { client->is_other_protocol; }) findings_ = client.get();
        client_ = std::move(client);
    };
    if (at_.host.empty()) {
        refuse("expected host:port, http://host:port or https://host:port");
    } else if (security.certificate.empty() != security.key.empty()) {
        refuse("expected a certificate and its key, or neither");  // The library would ignore it.
    } else if (!at_.is_secure) {
        take(std::make_unique<detail::httplib_client<httplib::ClientImpl>>(at_.host, at_.port));
    } else {
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
        detail::clear_tls_errors();
        auto secure = std::make_unique<detail::httplib_tls_client>(
            at_.host, at_.port, security.certificate, security.key);
        detail::record_tls_alerts(*secure);
        if (!authorities_.empty()) secure->set_ca_cert_path(authorities_);
        if (secure->is_valid()) {
            SSL_CTX* const context = detail::openssl_context_of(*secure);
            // Older versions of the library send only the first certificate of the file.
            if (!security.certificate.empty())
                SSL_CTX_use_certificate_chain_file(context, security.certificate.c_str());
            // The library reads the authorities again when it connects, and reports an error then.
            if (!authorities_.empty()) detail::trust_authorities(context, authorities_);
            // The context keeps this pointer, so the host must not change.
            SSL_CTX_set_cert_verify_callback(context, detail::verify_peer, at_.host.data());
            take(std::move(secure));
            return;
        }
        std::string why = detail::take_tls_error().text;
        // Newer versions of the library drop this reason.
        if (why == detail::openssl_error().text) why = "an unreadable file, or a key mismatch";
        refuse("cannot use the certificate " + security.certificate + " with the key " +
               security.key + ": " + why);
#else
        refuse("cpp-httplib was built without OpenSSL");
#endif
    }
}

template <class Client>
void httplib_transport::prepare(Client& client) {
    client.set_hostname_addr_map({{at_.host, ip_}});
    client.set_keep_alive(true);
    client.set_tcp_nodelay(true);
    client.set_connection_timeout(std::chrono::seconds(2));
    client.set_read_timeout(std::chrono::hours(24));  // who waits sets the limit, and stops it
    client.set_write_timeout(std::chrono::seconds(10));
    client.set_socket_options([this](int socket) {
        // Some versions of the library set the flag later, or not at all.
        ::fcntl(socket, F_SETFD, FD_CLOEXEC);
        detail::never_signal_broken_pipe(socket);
        detail::enable_tcp_keepalive(socket);
        know(socket);
    });
}

inline http_kind httplib_transport::post(const http_message& request,
                                         callback<bool(std::string_view)>& take) {
    if (client_ == nullptr) return http_kind::unreachable;
    last_ = {};
    is_stopped_ = false;
    if (!reserve_descriptor()) return fail(http_kind::unreachable, "no descriptor is left");
    httplib::Request r;
    r.method = "POST";
    r.path = request.path;
    r.body = request.text;
    r.headers.emplace("Content-Type", "application/json");
    for (const auto& [name, value] : request.headers) r.headers.emplace(name, value);
    r.response_handler = [this](const httplib::Response& response) {
        last_.status = response.status;
        return true;
    };
    bool has_text = false;
    r.content_receiver = [&](const char* data, std::size_t size, std::uint64_t, std::uint64_t) {
        has_text = true;
        return take({data, size});
    };
    const detail::without_broken_pipe guard;
    detail::clear_tls_errors();
    const coterie::detail::scope_exit clear_afterwards([] { detail::clear_tls_errors(); });
    const httplib::Result result = client_->send(r);
    if (result) last_.status = result->status;
    has_answered_ = has_answered_ || last_.status != 0;
    // The library does not understand the trailers after etcd's errors. Their text has come by then.
    return result || has_text ? http_kind::answer : diagnose(result);
}

/// A server that refuses the handshake, or speaks another protocol, has not read the request.
inline http_kind httplib_transport::diagnose(const httplib::Result& result) {
    using httplib::Error;
    const Error error = result.error();
    const detail::openssl_error tls = take_tls_error(result);
    if (error == Error::Connection || error == Error::ConnectionTimeout)
        return fail(http_kind::unreachable, "cannot connect");
    if (error == Error::SSLLoadingCerts)
        return refuse("cannot read the certificate authorities " + authorities_ + ": " + tls.text);
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    if (detail::is_untrusted(error))
        return refuse("the server's certificate is not trusted: " +
                      detail::tls_verdict(static_cast<httplib::SSLClient&>(*client_), result));
#endif
    if (!has_answered_ && !is_stopped_) {
        if (tls.is_refusal)
            return refuse("the server refuses the TLS handshake, or the client's certificate: " +
                          tls.text);
        if ((!at_.is_secure || error == Error::SSLConnection) && wants_other_scheme())
            return refuse(at_.is_secure
                              ? "the server does not use TLS: expected http://, and no TLS files"
                              : "the server uses TLS: expected https://");
        if (findings_ != nullptr && findings_->is_other_protocol)
            return refuse("the server does not speak HTTP");
    }
    if (error == Error::SSLConnection)
        return fail(http_kind::unreachable, "the TLS handshake has failed: " + tls.text);
    return fail(http_kind::lost, "the connection has ended without a whole HTTP response");
}

/// etcd closes a connection of the wrong scheme without a word, as a proxy without a backend does. Only a request by
/// the other scheme tells the two apart. It carries nothing of the user.
inline bool httplib_transport::wants_other_scheme() {
    if (at_.is_secure) {
        detail::httplib_client<httplib::ClientImpl> plain(at_.host, at_.port);
        prepare(plain);
        int status = 0;
        httplib::Request r;
        r.method = "GET";
        r.path = "/version";
        r.response_handler = [&status](const httplib::Response& response) {
            status = response.status;
            return false;
        };
        plain.send(r);
        return status != 0 && status != 400;  // servers with TLS may respond to plain HTTP with 400
    }
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
    detail::httplib_tls_client secure(at_.host, at_.port);
    prepare(secure);
    detail::record_tls_alerts(secure);
    const httplib::Result result = secure.Head("/version");
    return result || detail::is_untrusted(result.error()) || take_tls_error(result).is_refusal;
#else
    return false;
#endif
}

inline void httplib_transport::stop() {
    is_stopped_ = true;
    const std::lock_guard lock(mutex_);
    if (socket_.is_open()) ::shutdown(socket_.get(), SHUT_RDWR);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
