// SPDX-License-Identifier: BSL-1.0
#pragma once

// Why OpenSSL has failed on this thread. cpp-httplib does not tell, but it leaves OpenSSL's queue of errors as it is.

#include <string>

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <system_error>
#endif

namespace coterie::inline v0::adapt::detail {

struct tls_error {
    std::string text = "no reason given";
    bool is_refusal = false;  ///< the peer has sent an alert that another try would get again
};

#ifdef CPPHTTPLIB_OPENSSL_SUPPORT

inline void clear_tls_errors() { ERR_clear_error(); }

/// Returns the first error, which is the cause of the others, and empties the queue.
inline tls_error take_tls_error() {
    const unsigned long code = ERR_get_error();
    ERR_clear_error();
    const int reason = ERR_GET_REASON(code);
    if (ERR_GET_LIB(code) == ERR_LIB_SYS) return {.text = std::generic_category().message(reason)};
    const char* const text = ERR_reason_error_string(code);
    if (text == nullptr) return {};
    const int alert = ERR_GET_LIB(code) == ERR_LIB_SSL ? reason - SSL_AD_REASON_OFFSET : 0;
    // The alerts from "handshake failure" on are about the handshake. The earlier ones are about damaged records.
    return {.text = text,
            .is_refusal = alert >= SSL_AD_HANDSHAKE_FAILURE && alert != SSL_AD_INTERNAL_ERROR};
}

/// Returns why a certificate was not accepted. With a valid chain, it was made for another host.
inline std::string tls_verdict(long result) {
    return result == 0 ? "it is for another host" : X509_verify_cert_error_string(result);
}

#else

inline void clear_tls_errors() {}
inline tls_error take_tls_error() { return {}; }

#endif

}  // namespace coterie::inline v0::adapt::detail
