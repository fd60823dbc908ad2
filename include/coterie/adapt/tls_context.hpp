// SPDX-License-Identifier: BSL-1.0
#pragma once

// The certificates for mutual TLS, as options refer to them. This header needs no OpenSSL. To make a context, include
// adapt/tls.hpp.

#include <cstdint>
#include <memory>
#include <string>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The paths of the PEM files for mutual TLS.
struct tls_options {
    std::string certificate;  ///< the own certificate, followed by any intermediate certificates
    std::string key;          ///< its private key, without a passphrase
    std::string authorities;  ///< the root CAs of the peers; those of the system are not trusted

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR const char* find_bad() const noexcept {
        if (certificate.empty()) return "certificate: expected the path of a PEM file";
        if (key.empty()) return "key: expected the path of a PEM file";
        if (authorities.empty()) return "authorities: expected the path of a PEM file";
        return nullptr;
    }
};

/// Why the files for TLS cannot be used.
enum class tls_errc : std::uint8_t {
    /// A path is empty. To do: give all three files.
    bad_option,
    /// The certificate cannot be read, is not valid at this time, or does not name its node. To do: replace it.
    bad_certificate,
    /// The key cannot be read, has a passphrase, or belongs to another certificate. To do: give the matching key.
    bad_key,
    /// The file of certificate authorities cannot be read, or has no certificate. To do: give the CA's certificate.
    bad_authorities,
};

[[nodiscard]] constexpr const char* describe(tls_errc code) noexcept {
    switch (code) {
        case tls_errc::bad_option: return "bad TLS option";
        case tls_errc::bad_certificate: return "cannot use the certificate";
        case tls_errc::bad_key: return "cannot use the private key";
        case tls_errc::bad_authorities: return "cannot use the certificate authorities";
    }
    return "unknown TLS error";
}

/// Why the files for TLS cannot be used, with the file and the cause.
struct tls_error {
    tls_errc code;
    std::string detail;

    /// Appends "cannot use the certificate: a.pem: it has expired".
    void append_to(std::string& out) const { ((out += describe(code)) += ": ") += detail; }

    friend bool operator==(const tls_error&, const tls_error&) = default;
};

namespace detail {
class tls_provider;
}  // namespace detail

/// A certificate, its key and the trusted CAs, for hosts, store servers and their clients.
///
/// Each new connection first reloads the files if they have changed. Thread safety: any number of threads.
class tls_context {
public:
    /// Reads the files. Errors: tls_errc. Requires: the caller includes adapt/tls.hpp.
    static inline expected<std::shared_ptr<tls_context>, tls_error> load(tls_options files);
    tls_context(const tls_context&) = delete;
    tls_context& operator=(const tls_context&) = delete;
    virtual ~tls_context() = default;

    /// Reads the files again. Open connections stay, unless their peer's CA is no longer trusted.
    ///
    /// Errors: tls_errc; then the earlier files remain in use.
    virtual expected<void, tls_error> reload() = 0;
    /// Reads the files again if their modification times have changed since the last good reading. Errors: tls_errc.
    virtual expected<void, tls_error> reload_if_changed() = 0;

private:
    friend detail::tls_provider;

    tls_context() = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
