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

#include <chrono>
#include <filesystem>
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
    bool has_chain = true;  // The file also has the intermediate certificates.
};

struct authority_request {
    std::string name;
    std::string constraints{};
    long first_day = -2;
    long last_day = 2;
};

class certificate_authority {
public:
    explicit certificate_authority(const std::string& name)
        : certificate_authority({.name = name}, nullptr) {}

    /// Makes an intermediate CA, or without a parent a root. Requires: the parent outlives it.
    certificate_authority(const authority_request& request, const certificate_authority* parent)
        : parent_(parent),
          key_(new_key()),
          own_(draft(
              {.name = request.name, .first_day = request.first_day, .last_day = request.last_day},
              key_.get())) {
        extend(own_.get(), "basicConstraints", "CA:TRUE");
        if (!request.constraints.empty())
            extend(own_.get(), "nameConstraints", request.constraints);
        (parent == nullptr ? this : parent)->sign_and_write(own_.get(), file());
    }

    [[nodiscard]] std::string file() const { return folder_.path() / "ca.pem"; }

    /// Returns a new file with this authority and then another one.
    [[nodiscard]] std::string file_with(const certificate_authority& other) {
        const std::string path = folder_.path() / (std::to_string(++serial_) + ".cas");
        const auto out = create(path);
        REQUIRE(PEM_write_bio_X509(out.get(), own_.get()) == 1);
        REQUIRE(PEM_write_bio_X509(out.get(), other.own_.get()) == 1);
        return path;
    }

    /// Returns new files, which trust the root of this authority. No certificate has a key id.
    adapt::tls_options issue(const certificate_request& request) {
        const auto key = new_key();
        const auto certificate = draft(request, key.get());
        extend(certificate.get(), "subjectAltName", request.alternatives);
        extend(certificate.get(), "extendedKeyUsage", request.usage);
        const std::string base = folder_.path() / std::to_string(serial_);
        const auto out = sign_and_write(certificate.get(), base + ".pem");
        const certificate_authority* root = this;
        for (; root->parent_ != nullptr; root = root->parent_)
            if (request.has_chain) REQUIRE(PEM_write_bio_X509(out.get(), root->own_.get()) == 1);
        REQUIRE(PEM_write_bio_PrivateKey(create(base + ".key").get(), key.get(), nullptr, nullptr,
                                         0, nullptr, nullptr) == 1);
        return {.certificate = base + ".pem", .key = base + ".key", .authorities = root->file()};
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

    // NOLINTNEXTLINE(modernize-use-nodiscard): only a chain adds to the file
    std::shared_ptr<BIO> sign_and_write(X509* certificate, const std::string& path) const {
        X509_set_issuer_name(certificate, X509_get_subject_name(own_.get()));
        REQUIRE(X509_sign(certificate, key_.get(), EVP_sha256()) > 0);
        auto out = create(path);
        REQUIRE(PEM_write_bio_X509(out.get(), certificate) == 1);
        return out;
    }

    const certificate_authority* parent_;
    temporary_folder folder_;
    long serial_ = 0;
    std::shared_ptr<EVP_PKEY> key_;
    std::shared_ptr<X509> own_;
};

/// Replaces a file as a renewal does.
inline void replace_file(const std::string& path, const std::string& by) {
    const auto before = std::filesystem::last_write_time(path);
    std::filesystem::copy_file(by, path, std::filesystem::copy_options::overwrite_existing);
    // The times of files are coarser than a test is fast.
    std::filesystem::last_write_time(path, before + std::chrono::seconds(1));
}

/// Replaces a certificate and its key.
inline void renew(const adapt::tls_options& files, const adapt::tls_options& by) {
    replace_file(files.certificate, by.certificate);
    replace_file(files.key, by.key);
}

}  // namespace coterie::test
