// SPDX-License-Identifier: BSL-1.0
#pragma once

// One end of a TLS connection, by OpenSSL on buffers in memory. Asio does the I/O.
//
// asio::ssl::stream would write one record of 16 KiB for each handler, and cannot write without a handler. Here a batch of
// frames leaves in one system call, as it does without TLS.

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/sslerr.h>
#include <openssl/tls1.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/names/address_text.hpp>
#include <coterie/adapt/detail/tls/names.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class openssl_stream final : public tls_stream {
public:
    /// `current` returns the context of the latest reload. `domain` is that of `tls_options`.
    openssl_stream(callback<std::shared_ptr<SSL_CTX>()> current, tls_role role,
                   const std::string& address, std::string domain = {})
        : current_(std::move(current)),
          domain_(std::move(domain)),
          trusted_by_(current_()),
          ssl_(SSL_new(trusted_by_.get()), SSL_free) {
        if (!add_buffers() || (role != tls_role::server && !name_server(role, address))) {
            failure_ = "OpenSSL cannot begin a connection";
        } else if (role == tls_role::server) {
            SSL_set_accept_state(ssl_.get());
        } else {
            SSL_set_connect_state(ssl_.get());
            shake_hands();
        }
    }

    void receive(std::span<const std::byte> ciphertext) override {
        if (failure_ != nullptr) return;
        std::size_t size = 0;
        if (BIO_write_ex(input_, ciphertext.data(), ciphertext.size(), &size) != 1)
            failure_ = "OpenSSL has no memory";
        else if (!is_established_)
            shake_hands();
    }

    std::size_t read(std::span<std::byte> plaintext) override {
        if (!is_established() ||
            (SSL_has_pending(ssl_.get()) == 0 && BIO_ctrl_pending(input_) == 0))
            return 0;
        std::size_t size = 0;
        call([&] { return SSL_read_ex(ssl_.get(), plaintext.data(), plaintext.size(), &size); });
        return size;
    }

    void write(std::span<const std::byte> plaintext, std::vector<std::byte>& to) override {
        // OpenSSL's buffer never shrinks, so a large message passes through it in parts.
        constexpr std::size_t part = std::size_t{64} << 10;
        take_output(to);
        while (!plaintext.empty() && failure_ == nullptr) {
            const std::size_t size = std::min(part, plaintext.size());
            if (++writes_ % writes_per_key == 0)
                SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
            std::size_t taken = 0;
            if (!call([&] { return SSL_write_ex(ssl_.get(), plaintext.data(), size, &taken); }))
                failure_ = "OpenSSL cannot encrypt";
            plaintext = plaintext.subspan(taken);
            take_output(to);
        }
    }

    [[nodiscard]] bool is_established() const override {
        return is_established_ && failure_ == nullptr;
    }
    [[nodiscard]] const char* failure() const override { return failure_; }
    [[nodiscard]] const char* refuses_node(const std::string& name) const override {
        return find_node_mismatch(certificates_in(SSL_get0_verified_chain(ssl_.get())), name,
                                  domain_);
    }

    [[nodiscard]] bool is_still_trusted() override {
        std::shared_ptr<SSL_CTX> latest = current_();
        if (!is_established_ || latest == trusted_by_) return true;
        const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> chain(X509_STORE_CTX_new(),
                                                                               X509_STORE_CTX_free);
        if (chain == nullptr ||
            X509_STORE_CTX_init(chain.get(), SSL_CTX_get_cert_store(latest.get()),
                                SSL_get0_peer_certificate(ssl_.get()),
                                SSL_get_peer_cert_chain(ssl_.get())) != 1)
            return false;
        // Only a handshake checks the dates, so a step of the wall clock ends no connection.
        X509_STORE_CTX_set_flags(chain.get(), X509_V_FLAG_NO_CHECK_TIME);
        if (X509_verify_cert(chain.get()) != 1) return false;
        trusted_by_ = std::move(latest);
        return true;
    }

private:
    // RFC 8446, section 5.5, limits the records under one key, and OpenSSL leaves that to its caller.
    static constexpr std::size_t writes_per_key = std::size_t{1} << 16;

    bool add_buffers() {
        if (ssl_ == nullptr) return false;
        input_ = BIO_new(BIO_s_mem());
        output_ = BIO_new(BIO_s_mem());
        SSL_set_bio(ssl_.get(), input_, output_);
        return input_ != nullptr && output_ != nullptr;
    }

    bool name_server(tls_role role, const std::string& address) {
        auto parts = split_address(address);
        if (!parts.has_value()) return false;
        std::string& host = parts->host;
        const bool checks_host = role == tls_role::store_client;
        if (is_ip_address(address)) {
            return !checks_host ||
                   X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str()) == 1;
        }
        // Neither certificates nor SNI have the last dot of an absolute name.
        if (host.size() > 1 && host.back() == '.') host.pop_back();
        // A proxy may choose its backend by SNI.
        SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
        return !checks_host ||
               X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl_.get()), host.c_str(), 0) == 1;
    }

    void shake_hands() {
        is_established_ = call([this] { return SSL_do_handshake(ssl_.get()); });
    }

    void take_output(std::vector<std::byte>& to) {
        std::size_t size = output_ == nullptr ? 0 : BIO_ctrl_pending(output_);
        if (size == 0) return;
        const std::size_t begin = to.size();
        to.resize(begin + size);
        BIO_read_ex(output_, to.data() + begin, size, &size);
    }

    /// Returns whether a function of OpenSSL has succeeded. It is no failure if the function needs more input.
    template <class Function>
    bool call(Function function) {
        // SSL_get_error would take an error that other code has left on this thread for one of this connection.
        if (ERR_peek_error() != 0) ERR_clear_error();
        const int result = function();
        if (result == 1) return true;
        if (SSL_get_error(ssl_.get(), result) != SSL_ERROR_WANT_READ) {
            failure_ = explain(ERR_get_error());
            ERR_clear_error();
        }
        return false;
    }

    [[nodiscard]] const char* explain(unsigned long error) const {
        const long verdict = SSL_get_verify_result(ssl_.get());
        if (verdict != X509_V_OK) return explain_verdict(verdict);
        if (error == 0) return "the peer has closed the TLS connection";
        switch (ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0) {
            case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return "the peer has sent no certificate";
            case SSL_R_UNSUPPORTED_PROTOCOL: return "the peer does not offer TLS 1.3";
            case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
                return "the peer refuses our certificate: it has expired";
            case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
            case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
                return "the peer refuses our certificate: it is from an unknown CA, or lacks an "
                       "intermediate one";
            case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
            case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
                return "the peer refuses our certificate; check its names, dates and key usage";
            default: break;
        }
        const char* const reason = ERR_reason_error_string(error);
        return reason == nullptr ? "TLS has failed" : reason;
    }

    static const char* explain_verdict(long verdict) {
        switch (verdict) {
            case X509_V_ERR_CERT_HAS_EXPIRED: return "the peer's certificate has expired";
            case X509_V_ERR_CERT_NOT_YET_VALID: return "the peer's certificate is not yet valid";
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
            case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
            case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
            case X509_V_ERR_CERT_SIGNATURE_FAILURE:
                return "the peer's certificate is from an unknown CA, or lacks an intermediate one";
            case X509_V_ERR_PERMITTED_VIOLATION:
            case X509_V_ERR_EXCLUDED_VIOLATION:
                return "the name constraints of its CA do not permit a name of the peer's "
                       "certificate";
            case X509_V_ERR_HOSTNAME_MISMATCH:
            case X509_V_ERR_IP_ADDRESS_MISMATCH:
                return "the server's certificate does not name this host";
            default: return X509_verify_cert_error_string(verdict);
        }
    }

    callback<std::shared_ptr<SSL_CTX>()> current_;
    std::string domain_;
    std::shared_ptr<SSL_CTX> trusted_by_;
    std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
    BIO* input_ = nullptr;   // ssl_ owns it
    BIO* output_ = nullptr;  // ssl_ owns it
    std::size_t writes_ = 0;
    bool is_established_ = false;
    const char* failure_ = nullptr;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
