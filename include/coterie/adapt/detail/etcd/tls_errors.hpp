// SPDX-License-Identifier: BSL-1.0
#pragma once

// Why OpenSSL has failed on this thread. Older versions of cpp-httplib leave the reason in OpenSSL's queue of errors.
// Newer ones take it from there, and return it with the result.

#include <string>

#include <coterie/core/detail/platform.hpp>

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <system_error>
#include <utility>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

struct openssl_error {
    std::string text = "no reason given";
    bool is_refusal = false;  ///< the peer has sent an alert that another try would get again
};

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT

/// The last alert that a peer has sent to this thread, or 0.
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local int tls_alert = 0;
/// A reference to the connection whose handshake this thread has just finished, or null. It outlives the library's own.
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local SSL* new_tls_connection = nullptr;

/// Returns OpenSSL's context of a client, or null if the client is not valid.
template <class Client>
SSL_CTX* openssl_context_of(Client& client) {
    if constexpr (requires { client.tls_context(); })
        return static_cast<SSL_CTX*>(client.tls_context());
    else
        return client.ssl_context();
}

/// Records the alerts that a client gets. With TLS 1.3 a refusal comes after the handshake, and newer versions of the
/// library drop its error.
template <class Client>
void record_tls_alerts(Client& client) {
    SSL_CTX* const context = openssl_context_of(client);
    if (context == nullptr) return;
    SSL_CTX_set_info_callback(context, [](const SSL* connection, int where, int what) {
        if (where == SSL_CB_READ_ALERT) tls_alert = what & 0xFF;
        if (where != SSL_CB_HANDSHAKE_DONE) return;
        // OpenSSL passes its own object, which is not const.
        SSL* const kept = const_cast<SSL*>(connection);
        if (SSL_up_ref(kept) == 1) SSL_free(std::exchange(new_tls_connection, kept));
    });
}

/// Reads an alert that is still in the socket of a failed request. A server that refuses the client closes the connection.
/// The write of the request can then fail, and the library gives up without a read. `socket` is a copy of its descriptor.
inline void read_late_tls_alert(int socket) {
    if (new_tls_connection == nullptr || tls_alert != 0) return;
    ERR_set_mark();
    char byte = 0;
    if (::fcntl(socket, F_SETFL, O_NONBLOCK) == 0 && SSL_set_fd(new_tls_connection, socket) == 1)
        SSL_read(new_tls_connection, &byte, 1);
    ERR_pop_to_mark();
}

/// Call it before and after each request.
inline void clear_tls_errors() {
    ERR_clear_error();
    tls_alert = 0;
    SSL_free(std::exchange(new_tls_connection, nullptr));
}

/// Returns the first error, which is the cause of the others, and empties the queue. `taken` has left it already.
inline openssl_error take_tls_error(unsigned long taken = 0) {
    const int alert = tls_alert;
    const unsigned long code = taken != 0 ? taken : ERR_get_error();
    clear_tls_errors();
    // The alerts from "handshake failure" on are about the handshake. The earlier ones are about damaged records.
    if (alert >= SSL_AD_HANDSHAKE_FAILURE && alert != SSL_AD_INTERNAL_ERROR) {
        // The alert is the cause, whereas the queue may hold only its effects.
        const char* const text =
            ERR_reason_error_string(ERR_PACK(ERR_LIB_SSL, 0, SSL_AD_REASON_OFFSET + alert));
        return {text != nullptr ? text : SSL_alert_desc_string_long(alert), true};
    }
    if (ERR_GET_LIB(code) == ERR_LIB_SYS)
        return {std::generic_category().message(ERR_GET_REASON(code))};
    const char* const text = ERR_reason_error_string(code);
    return text != nullptr ? openssl_error{text} : openssl_error{};
}

/// Returns why a certificate was not accepted. With a valid chain, it was made for another host.
template <class Client, class Result>
std::string tls_verdict(const Client& client, const Result& failed) {
    long result = 0;
    if constexpr (requires { failed.ssl_backend_error(); })
        result = static_cast<long>(failed.ssl_backend_error());
    else
        result = client.get_openssl_verify_result();
    return result == 0 || result == X509_V_ERR_HOSTNAME_MISMATCH
               ? "it is for another host"
               : X509_verify_cert_error_string(result);
}

#else

inline void read_late_tls_alert(int /*socket*/) {}
inline void clear_tls_errors() {}
inline openssl_error take_tls_error(unsigned long /*taken*/ = 0) { return {}; }

#endif

/// Returns the code that the library has put into a result, or 0.
template <class Result>
unsigned long tls_code_of(const Result& result) {
    if constexpr (requires { result.ssl_backend_error(); })
        return static_cast<unsigned long>(result.ssl_backend_error());
    else if constexpr (requires { result.ssl_openssl_error(); })
        return result.ssl_openssl_error();
    else
        return 0;
}

/// Whether the client has refused the server's certificate. Newer versions name a wrong host apart.
template <class Error>
bool is_untrusted(Error error) {
    if constexpr (requires { Error::SSLServerHostnameVerification; })
        if (error == Error::SSLServerHostnameVerification) return true;
    return error == Error::SSLServerVerification;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
