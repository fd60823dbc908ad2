// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads PEM files into a context of OpenSSL, and finds out which nodes a certificate names.

#include <openssl/asn1.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/obj_mac.h>
#include <openssl/prov_ssl.h>
#include <openssl/ssl.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <cstddef>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>

#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

inline bool equals_name(const ASN1_STRING* text, std::string_view name) {
    unsigned char* utf8 = nullptr;
    const int size = ASN1_STRING_to_UTF8(&utf8, text);
    if (size < 0) return false;
    const bool is_equal =
        name == std::string_view(reinterpret_cast<char*>(utf8), static_cast<std::size_t>(size));
    OPENSSL_free(utf8);
    return is_equal;
}

// X509_check_host would ignore case and expand wildcards, and so let one node speak as another.
inline bool has_name(X509* certificate, std::string_view name) {
    const X509_NAME* const subject = X509_get_subject_name(certificate);
    const int common = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (common >= 0 &&
        equals_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, common)), name))
        return true;
    const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> alternatives(
        static_cast<GENERAL_NAMES*>(
            X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
        GENERAL_NAMES_free);
    for (int i = 0; i < sk_GENERAL_NAME_num(alternatives.get()); ++i) {
        const GENERAL_NAME* const other = sk_GENERAL_NAME_value(alternatives.get(), i);
        if (other->type == GEN_DNS && equals_name(other->d.dNSName, name)) return true;
    }
    return false;
}

/// Returns why a certificate is not that of a node, or null.
inline const char* find_node_mismatch(X509* certificate, std::string_view name) {
    if (certificate == nullptr || !has_name(certificate, name))
        return "the certificate does not have the node's name as its CN or as a DNS name";
    // So a certificate for clientAuth alone admits a lock client, and no node.
    if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) != 1 ||
        X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) != 1)
        return "the certificate of a node must allow both serverAuth and clientAuth";
    return nullptr;
}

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
inline expected<std::shared_ptr<SSL_CTX>, tls_error> read_tls_files(const tls_options& files) {
    using enum tls_errc;
    ERR_clear_error();
    std::shared_ptr<SSL_CTX> made(SSL_CTX_new(TLS_method()), SSL_CTX_free);
    SSL_CTX* const context = made.get();
    if (context == nullptr || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1)
        return refuse_tls_file(bad_certificate, files.certificate, "OpenSSL offers no TLS 1.3");
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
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
    if (SSL_CTX_load_verify_file(context, files.authorities.c_str()) != 1)
        return refuse_tls_file(bad_authorities, files.authorities, "expected PEM certificates");
    return made;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
