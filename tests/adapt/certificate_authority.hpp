// SPDX-License-Identifier: BSL-1.0
#pragma once

// Issues certificates for tests, as PEM files in a temporary folder.

#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>

#include <coterie/adapt/tls_context.hpp>

#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test {

struct certificate_request {
    std::string name;
    std::string alternatives = "IP:127.0.0.1";
    std::string usage = "serverAuth,clientAuth";
    long first_day = -2;  // from now
    long last_day = 2;
};

class certificate_authority {
public:
    explicit certificate_authority(const std::string& name)
        : key_(new_key()), own_(draft({.name = name}, key_.get())) {
        extend(own_.get(), "basicConstraints", "CA:TRUE");
        sign_and_write(own_.get(), file());
    }

    [[nodiscard]] std::string file() const { return folder_.path() / "ca.pem"; }

    /// Returns new files, which trust this authority.
    adapt::tls_options issue(const certificate_request& request) {
        const auto key = new_key();
        const auto certificate = draft(request, key.get());
        extend(certificate.get(), "subjectAltName", request.alternatives);
        extend(certificate.get(), "extendedKeyUsage", request.usage);
        const std::string base = folder_.path() / std::to_string(serial_);
        sign_and_write(certificate.get(), base + ".pem");
        REQUIRE(PEM_write_bio_PrivateKey(create(base + ".key").get(), key.get(), nullptr, nullptr,
                                         0, nullptr, nullptr) == 1);
        return {.certificate = base + ".pem", .key = base + ".key", .authorities = file()};
    }

private:
    static std::shared_ptr<EVP_PKEY> new_key() {
        return {EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free};
    }
    static std::shared_ptr<BIO> create(const std::string& path) {
        return {BIO_new_file(path.c_str(), "w"), BIO_free};
    }
    static void extend(X509* certificate, const char* name, const std::string& value) {
        X509_EXTENSION* const extension = X509V3_EXT_nconf(nullptr, nullptr, name, value.c_str());
        REQUIRE(X509_add_ext(certificate, extension, -1) == 1);
        X509_EXTENSION_free(extension);
    }

    std::shared_ptr<X509> draft(const certificate_request& request, EVP_PKEY* key) {
        constexpr long day = 86'400;
        std::shared_ptr<X509> made(X509_new(), X509_free);
        X509_set_version(made.get(), X509_VERSION_3);
        ASN1_INTEGER_set(X509_get_serialNumber(made.get()), ++serial_);
        X509_gmtime_adj(X509_getm_notBefore(made.get()), request.first_day * day);
        X509_gmtime_adj(X509_getm_notAfter(made.get()), request.last_day * day);
        X509_set_pubkey(made.get(), key);
        const auto* const name = reinterpret_cast<const unsigned char*>(request.name.c_str());
        const std::shared_ptr<X509_NAME> subject(X509_NAME_new(), X509_NAME_free);
        X509_NAME_add_entry_by_txt(subject.get(), "CN", MBSTRING_UTF8, name, -1, -1, 0);
        X509_set_subject_name(made.get(), subject.get());
        return made;
    }

    void sign_and_write(X509* certificate, const std::string& path) const {
        X509_set_issuer_name(certificate, X509_get_subject_name(own_.get()));
        REQUIRE(X509_sign(certificate, key_.get(), EVP_sha256()) > 0);
        REQUIRE(PEM_write_bio_X509(create(path).get(), certificate) == 1);
    }

    temporary_folder folder_;
    long serial_ = 0;
    std::shared_ptr<EVP_PKEY> key_;
    std::shared_ptr<X509> own_;
};

}  // namespace coterie::test
