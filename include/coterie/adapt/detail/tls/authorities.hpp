// SPDX-License-Identifier: BSL-1.0
#pragma once

// Trusts the CAs of a PEM file. Nodes, store servers and the clients of etcd share these rules.

#include <openssl/err.h>
#include <openssl/safestack.h>
#include <openssl/ssl.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <coterie/adapt/detail/tls/names.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

using owned_certificates = std::shared_ptr<STACK_OF(X509)>;

inline owned_certificates own_certificates(STACK_OF(X509) * stack) {
    return {stack, [](STACK_OF(X509) * owned) { sk_X509_pop_free(owned, X509_free); }};
}

/// Returns whether a CA of the store is an intermediate whose issuer is not in the store.
inline bool has_intermediate_anchor(X509_STORE* store) {
    const owned_certificates owner = own_certificates(X509_STORE_get1_all_certs(store));
    const std::vector<X509*> all = certificates_in(owner.get());
    return std::ranges::any_of(all, [&all](X509* subject) {
        return std::ranges::none_of(all, [subject](X509* issuer) {
            return X509_NAME_cmp(X509_get_issuer_name(subject), X509_get_subject_name(issuer)) == 0;
        });
    });
}

/// Chooses the issuer of a certificate while OpenSSL builds a chain.
///
/// OpenSSL takes the first CA with the right name and key id, and tries no other. If a new CA has the name of the old
/// one, and certificates have no key id, only the signature tells the two apart.
/// `Certificate` is const from OpenSSL 4 on.
template <class Certificate>
int is_issued_by(X509_STORE_CTX* verification, Certificate* subject, Certificate* issuer) {
    if (X509_check_issued(issuer, subject) != X509_V_OK) return 0;
    // A peer may send hundreds of candidates. The signatures of its chain are checked once, after the choice.
    const std::vector<X509*> sent = certificates_in(X509_STORE_CTX_get0_untrusted(verification));
    if (std::ranges::find(sent, issuer) != sent.end()) return 1;
    ERR_set_mark();
    const bool is_signed = X509_verify(subject, X509_get0_pubkey(issuer)) == 1;
    ERR_pop_to_mark();
    return is_signed ? 1 : 0;
}

/// Makes the CAs of a file the trust anchors of a context. Returns: false if it cannot be read, with OpenSSL's error.
inline bool trust_authorities(SSL_CTX* context, const std::string& path) {
    if (SSL_CTX_load_verify_file(context, path.c_str()) != 1) return false;
    X509_STORE* const store = SSL_CTX_get_cert_store(context);
    X509_STORE_set_check_issued(store, is_issued_by);
    // With this flag a chain ends at the first CA of the file. Where the file has each root, the flag would only drop
    // the name constraints and the dates of the roots.
    if (has_intermediate_anchor(store)) X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    return true;
}

/// Verifies the chain of a peer as OpenSSL does, and also that its CAs may name the host that was dialed.
///
/// This is a callback for `SSL_CTX_set_cert_verify_callback`, whose argument is the host as a C string. If the argument
/// is null, the host is that of the connection. A node's connection has none, since a node says its name after the handshake.
inline int verify_peer(X509_STORE_CTX* verification, void* dialed_host) {
    const char* host = static_cast<const char*>(dialed_host);
    if (host == nullptr)
        host = X509_VERIFY_PARAM_get0_host(X509_STORE_CTX_get0_param(verification), 0);
    if (X509_verify_cert(verification) != 1) return 0;
    if (host == nullptr) return 1;
    const std::vector<X509*> chain = certificates_in(X509_STORE_CTX_get0_chain(verification));
    // OpenSSL has applied the constraints to the IP addresses of the certificate.
    if (X509_check_ip_asc(chain[0], host, 0) == 1 || permits_name(chain, host)) return 1;
    X509_STORE_CTX_set_error(verification, X509_V_ERR_PERMITTED_VIOLATION);
    return 0;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
