// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads PEM files into a context of OpenSSL.

#include <openssl/asn1.h>
#include <openssl/err.h>
#include <openssl/prov_ssl.h>
#include <openssl/ssl.h>
#include <openssl/types.h>
#include <openssl/x509.h>

#include <ctime>
#include <memory>
#include <string>
#include <system_error>

#include <coterie/adapt/detail/tls/authorities.hpp>
#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns the error for a file that OpenSSL has just refused, and empties OpenSSL's queue of errors.
inline unexpected<tls_error> refuse_tls_file(tls_errc code, const std::string& path,
                                             std::string why) {
    const unsigned long cause = ERR_get_error();
    const char* const reason = cause == 0 ? nullptr : ERR_reason_error_string(cause);
    ERR_clear_error();
    if (ERR_GET_LIB(cause) == ERR_LIB_SYS) {
        why = std::generic_category().message(ERR_GET_REASON(cause));
    } else if (reason != nullptr && code != tls_errc::bad_key) {
        // For a key, OpenSSL's reasons mislead: a passphrase is "interrupted or cancelled".
        why.append(" (").append(reason).append(")");
    }
    return unexpected(tls_error{code, path + ": " + why});
}

/// Makes a context for both ends of connections.
[[nodiscard]] inline expected<std::shared_ptr<SSL_CTX>, tls_error> read_tls_files(
    const tls_options& files) {
    using enum tls_errc;
    ERR_clear_error();
    std::shared_ptr<SSL_CTX> made(SSL_CTX_new(TLS_method()), SSL_CTX_free);
    SSL_CTX* const context = made.get();
    if (context == nullptr || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1)
        return refuse_tls_file(bad_certificate, files.certificate, "OpenSSL offers no TLS 1.3");
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    SSL_CTX_set_cert_verify_callback(context, verify_peer, nullptr);
    // A resumed session would skip the check of the certificate.
    SSL_CTX_set_num_tickets(context, 0);
    // OpenSSL would otherwise wait for a passphrase on the terminal.
    SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return -1; });

    if (SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1)
        return refuse_tls_file(bad_certificate, files.certificate, "expected a PEM certificate");
    const X509* const own = SSL_CTX_get0_certificate(context);
    const std::time_t now = std::time(nullptr);
    if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(own), now) <= 0)
        return refuse_tls_file(bad_certificate, files.certificate, "it has expired");
    if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(own), now) > 0)
        return refuse_tls_file(bad_certificate, files.certificate, "it is not yet valid");
    if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1)
        return refuse_tls_file(bad_key, files.key,
                               "expected the certificate's PEM key, without a passphrase");
    if (!trust_authorities(context, files.authorities))
        return refuse_tls_file(bad_authorities, files.authorities, "expected PEM certificates");
    return made;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
