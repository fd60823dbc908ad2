// SPDX-License-Identifier: BSL-1.0
#pragma once

// Verifies the own certificate as a peer would. Open connections outlast a bad certificate, so its faults would
// otherwise show only when the next connection fails.

#include <openssl/asn1.h>
#include <openssl/err.h>
#include <openssl/safestack.h>
#include <openssl/ssl.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/detail/tls/authorities.hpp>
#include <coterie/adapt/detail/tls/names.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The own certificate and its CAs, as far as its file and the authorities have them.
class own_chain {
public:
    static constexpr int no_purpose = 0;

    own_chain() = default;
    /// Verifies the certificate of `holder` against the authorities of `verifier`, for an X509_PURPOSE.
    own_chain(SSL_CTX* holder, const SSL_CTX* verifier, int purpose = no_purpose) {
        STACK_OF(X509)* intermediates = nullptr;
        SSL_CTX_ctrl(holder, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&intermediates));
        const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> verification(
            X509_STORE_CTX_new(), X509_STORE_CTX_free);
        if (verification == nullptr ||
            X509_STORE_CTX_init(verification.get(), SSL_CTX_get_cert_store(verifier),
                                SSL_CTX_get0_certificate(holder), intermediates) != 1) {
            faults_.emplace_back("OpenSSL has no memory");
            return;
        }
        X509_STORE_CTX_set_purpose(verification.get(), purpose);
        X509_STORE_CTX_set_ex_data(verification.get(), 0, this);
        X509_STORE_CTX_set_verify_cb(verification.get(), record_and_continue);
        X509_verify_cert(verification.get());
        certificates_ = own_certificates(X509_STORE_CTX_get1_chain(verification.get()));
        record_dates();
        ERR_clear_error();
    }

    /// Returns the chain, which begins with the own certificate.
    [[nodiscard]] std::vector<X509*> certificates() const {
        return certificates_in(certificates_.get());
    }

    /// Returns a fault of this chain that an earlier one does not have, or an empty string.
    [[nodiscard]] std::string_view find_new_fault(const own_chain& earlier) const {
        for (const std::string_view fault : faults_)
            if (std::ranges::count(earlier.faults_, fault) == 0) return fault;
        if (is_cut_short(earlier))
            return "its chain is shorter than the one in use, and ends at another CA; append the "
                   "certificates of its CAs";
        return {};
    }

    /// Returns the time until the first certificate of the chain expires.
    [[nodiscard]] std::chrono::seconds time_left() const {
        auto least = std::chrono::seconds::max();
        for (const X509* certificate : certificates())
            least = std::min(least, time_between(nullptr, X509_get0_notAfter(certificate)));
        return least;
    }

    /// Returns a warning if a certificate of the chain is near its end or past it, or else an empty string.
    [[nodiscard]] std::string find_expiry(const std::string& file) const {
        const std::vector<X509*> chain = certificates();
        for (const X509* certificate : chain) {
            const ASN1_TIME* const end = X509_get0_notAfter(certificate);
            const std::chrono::seconds lifetime =
                time_between(X509_get0_notBefore(certificate), end);
            const std::chrono::seconds left = time_between(nullptr, end);
            // Automatic renewals come after a half or two thirds of the lifetime, and must cause no warning.
            if (left > std::min<std::chrono::seconds>(lifetime / 10, earliest_warning)) continue;
            std::string text =
                certificate == chain[0] ? "the certificate " : "a CA of the certificate ";
            text += file;
            text += left.count() > 0 ? " expires at " : " has expired at ";
            return text + utc_text(end);
        }
        return {};
    }

private:
    static constexpr std::chrono::hours day{24};
    static constexpr std::chrono::hours earliest_warning = 30 * day;

    static constexpr std::string_view no_anchor =
        "its chain leads to none of the authorities; append any intermediate certificates";

    static int record_and_continue(int is_sound, X509_STORE_CTX* verification) {
        auto* const self = static_cast<own_chain*>(X509_STORE_CTX_get_ex_data(verification, 0));
        if (is_sound == 0) self->record(X509_STORE_CTX_get_error(verification));
        return 1;
    }

    void record(int error) {
        switch (error) {
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
            case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
            case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
            case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN: faults_.push_back(no_anchor); break;
            case X509_V_ERR_CERT_HAS_EXPIRED:
            case X509_V_ERR_CERT_NOT_YET_VALID: break;  // See record_dates.
            case X509_V_ERR_INVALID_PURPOSE:
                faults_.emplace_back("its key usage, or that of its CA, does not allow this use");
                break;
            default: faults_.emplace_back(X509_verify_cert_error_string(error));
        }
    }

    // OpenSSL skips the dates of the last CA in a chain that has no anchor.
    void record_dates() {
        for (const X509* certificate : certificates()) {
            if (time_between(nullptr, X509_get0_notAfter(certificate)).count() <= 0)
                faults_.emplace_back("a certificate of its chain has expired");
            if (time_between(nullptr, X509_get0_notBefore(certificate)).count() > 0)
                faults_.emplace_back("a certificate of its chain is not yet valid");
        }
    }

    /// Without an anchor, a missing intermediate looks like a new root. Only a chain that has shrunk gives it away.
    [[nodiscard]] bool is_cut_short(const own_chain& earlier) const {
        const std::vector<X509*> now = certificates();
        const std::vector<X509*> before = earlier.certificates();
        if (std::ranges::count(faults_, no_anchor) == 0 || now.empty() ||
            now.size() >= before.size())
            return false;
        return X509_NAME_cmp(X509_get_issuer_name(now.back()),
                             X509_get_issuer_name(before.back())) != 0;
    }

    /// A null time is now.
    static std::chrono::seconds time_between(const ASN1_TIME* from, const ASN1_TIME* to) {
        int days = 0;
        int seconds = 0;
        ASN1_TIME_diff(&days, &seconds, from, to);
        return days * day + std::chrono::seconds(seconds);
    }

    static std::string utc_text(const ASN1_TIME* time) {
        std::tm parts{};
        ASN1_TIME_to_tm(time, &parts);
        std::array<char, 32> text{};
        return {text.data(),
                std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &parts)};
    }

    owned_certificates certificates_;
    std::vector<std::string_view> faults_;  // constants
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
