// SPDX-License-Identifier: BSL-1.0
#pragma once

// The certificates for mutual TLS, as options refer to them. This header needs no OpenSSL. To make a context, include
// adapt/tls.hpp.

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The paths of the PEM files for mutual TLS, and the domain of the nodes.
struct tls_options {
    std::string certificate;  ///< the own certificate, followed by any intermediate certificates
    std::string key;          ///< its private key, without a passphrase
    std::string
        authorities;  ///< the CAs of the peers, roots or intermediates; those of the system are not trusted
    /// With "kv.ns.svc", a certificate for "a.kv.ns.svc" also names the node "a".
    std::string domain{};

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR const char* find_bad() const noexcept {
        if (certificate.empty()) return "certificate: expected the path of a PEM file";
        if (key.empty()) return "key: expected the path of a PEM file";
        if (authorities.empty()) return "authorities: expected the path of a PEM file";
        if (domain.starts_with('.') || domain.ends_with('.') ||
            domain.find_first_of("* ") != domain.npos)
            return "domain: expected a name such as kv.ns.svc, without a wildcard or a dot at "
                   "either end";
        return nullptr;
    }
};

/// Why the files for TLS cannot be used.
enum class tls_errc : std::uint8_t {
    /// A path is empty, or the domain is malformed. To do: give all three files, and a plain domain.
    bad_option,
    /// The certificate cannot be read, is not valid at this time, or does not name its node. Or a reload would break its
    /// chain or its key usage. To do: replace it, and append its intermediate certificates.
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
/// Each new connection first reloads the files if they have changed. Hosts and store servers also call `find_problem`
/// regularly, and log its result. Thread safety: any number of threads.
class tls_context {
public:
    /// Reads the files. Errors: tls_errc. Requires: the caller includes adapt/tls.hpp.
    [[nodiscard]] static inline expected<std::shared_ptr<tls_context>, tls_error> load(
        tls_options files);
    tls_context(const tls_context&) = delete;
    tls_context& operator=(const tls_context&) = delete;
    virtual ~tls_context() = default;

    /// Reads the files again. Open connections stay, unless their peer's CA is no longer trusted.
    ///
    /// Errors: tls_errc, also if the own chain would get a fault that it does not have now. The earlier files then remain
    /// in use.
    [[nodiscard]] virtual expected<void, tls_error> reload() = 0;
    /// Reads the files again if their modification times have changed since the last good reading. Errors: tls_errc.
    [[nodiscard]] virtual expected<void, tls_error> reload_if_changed() = 0;

    /// Returns the time until the own certificate or a CA of its chain expires. It is negative afterwards.
    [[nodiscard]] virtual std::chrono::seconds time_left() const = 0;
    /// Calls `reload_if_changed`. Returns a warning if that fails, or if the own chain is about to expire or has expired.
    ///
    /// The warning of expiry begins in the last tenth of a certificate's lifetime, and at most 30 days ahead. Without a
    /// problem, the result is empty.
    [[nodiscard]] virtual std::string find_problem() = 0;

private:
    friend detail::tls_provider;

    tls_context() = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
