// SPDX-License-Identifier: BSL-1.0
#pragma once

// Mutual TLS 1.3 for adapt/asio_host.hpp, adapt/asio_store_server.hpp and adapt/server_link.hpp, by OpenSSL 3. Link with
// coterie::tls.
//
//   auto tls = adapt::tls_context::load({.certificate = "a.pem", .key = "a.key", .authorities = "ca.pem"});
//   if (!tls.has_value()) return fail(to_string(tls.error()));
//   auto node = adapt::asio_host::open(io, {.name = "a", .cluster = "orders", .listen = "10.0.0.1:7101", .tls = *tls});
//
// The certificate of a node has the node's name as its common name or as a DNS name, so no node can speak as another.
// A wildcard names no node, and the DNS name constraints of a CA also apply to the common name. A node's address is not
// checked, so nodes can move or stand behind proxies. The dialed host name is sent as SNI.

#include <openssl/ssl.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>

#include <coterie/adapt/detail/tls/certificates.hpp>
#include <coterie/adapt/detail/tls/names.hpp>
#include <coterie/adapt/detail/tls/openssl_stream.hpp>
#include <coterie/adapt/detail/tls/own_chain.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/tls_context.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Holds the last files that were good. Each reload makes a new SSL_CTX, since one that is in use must not change.
class openssl_context final : public tls_provider,
                              public std::enable_shared_from_this<openssl_context> {
public:
    explicit openssl_context(tls_options files) : files_(std::move(files)) {}

    [[nodiscard]] expected<void, tls_error> reload() override {
        const std::lock_guard lock(mutex_);
        return read_files();
    }

    [[nodiscard]] expected<void, tls_error> reload_if_changed() override {
        const std::lock_guard lock(mutex_);
        if (write_times() == read_times_) return {};
        return read_files();
    }

    [[nodiscard]] std::chrono::seconds time_left() const override {
        const std::lock_guard lock(mutex_);
        return chain_.time_left();
    }

    [[nodiscard]] std::string find_problem() override {
        const auto reloaded = reload_if_changed();
        const std::lock_guard lock(mutex_);
        std::string problem = chain_.find_expiry(files_.certificate);
        if (reloaded.has_value()) return problem;
        if (!problem.empty()) problem += "; ";
        return problem + "cannot renew the certificate: " + to_string(reloaded.error());
    }

    std::unique_ptr<tls_stream> begin(tls_role role, const std::string& address) override {
        // A certificate may be replaced before its key. Then this fails, and the next connection tries again.
        std::ignore = reload_if_changed();
        const auto current = [self = shared_from_this()] {
            const std::lock_guard lock(self->mutex_);
            return self->current_;
        };
        return std::make_unique<openssl_stream>(current, role, address, files_.domain);
    }

    void use_as(tls_role role) override {
        const std::lock_guard lock(mutex_);
        purposes_.insert(role == tls_role::server ? X509_PURPOSE_SSL_SERVER
                                                  : X509_PURPOSE_SSL_CLIENT);
    }

    [[nodiscard]] expected<void, tls_error> use_for_node(const std::string& name) override {
        const std::lock_guard lock(mutex_);
        if (auto checked = check_node(chain_, name); !checked.has_value()) return checked;
        nodes_.insert(name);
        purposes_.insert({X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT});
        return {};
    }

private:
    using file_times = std::array<std::filesystem::file_time_type, 3>;

    [[nodiscard]] file_times write_times() const {
        std::error_code ignored;
        return {std::filesystem::last_write_time(files_.certificate, ignored),
                std::filesystem::last_write_time(files_.key, ignored),
                std::filesystem::last_write_time(files_.authorities, ignored)};
    }

    expected<void, tls_error> read_files() {
        // The times are taken first, so that a change during the reading causes another one.
        const file_times times = write_times();
        auto context = read_tls_files(files_);
        if (!context.has_value()) return unexpected(context.error());
        own_chain chain(context->get(), context->get());
        for (const std::string& name : nodes_) {
            auto checked = check_node(chain, name);
            if (!checked.has_value()) return checked;
        }
        if (auto checked = check_renewal(context->get()); !checked.has_value()) return checked;
        current_ = *std::move(context);
        chain_ = std::move(chain);
        read_times_ = times;
        return {};
    }

    // The authorities are those of the peers, and need not include the own CA: a store server may have another CA than its
    // clients. So only a fault that the files in use do not have proves that the new files are wrong.
    [[nodiscard]] expected<void, tls_error> check_renewal(SSL_CTX* renewed) const {
        if (current_ == nullptr) return {};
        // A server or a client that keeps its certificate may stop trusting its own CA. Nodes would cut each other off.
        const bool is_kept = X509_cmp(SSL_CTX_get0_certificate(renewed),
                                      SSL_CTX_get0_certificate(current_.get())) == 0;
        const SSL_CTX* const earlier_verifier =
            is_kept && nodes_.empty() ? renewed : current_.get();
        for (const int purpose : purposes_) {
            const own_chain earlier(current_.get(), earlier_verifier, purpose);
            const std::string_view fault =
                own_chain(renewed, renewed, purpose).find_new_fault(earlier);
            if (!fault.empty())
                return unexpected(tls_error{tls_errc::bad_certificate,
                                            files_.certificate + ": " + std::string(fault)});
        }
        return {};
    }

    [[nodiscard]] expected<void, tls_error> check_node(const own_chain& chain,
                                                       const std::string& name) const {
        const char* const why = find_node_mismatch(chain.certificates(), name, files_.domain);
        if (why == nullptr) return {};
        return unexpected(tls_error{tls_errc::bad_certificate,
                                    files_.certificate + " for the node " + name + ": " + why});
    }

    tls_options files_;
    mutable std::mutex mutex_;  // of the rest
    std::shared_ptr<SSL_CTX> current_;
    own_chain chain_;  // of current_
    file_times read_times_;
    std::set<std::string> nodes_;
    std::set<int> purposes_{own_chain::no_purpose};  // that the users of this context need
};

}  // namespace detail

inline expected<std::shared_ptr<tls_context>, tls_error> tls_context::load(tls_options files) {
    if (const char* const bad = files.find_bad())
        return unexpected(tls_error{tls_errc::bad_option, bad});
    std::shared_ptr<tls_context> made = std::make_shared<detail::openssl_context>(std::move(files));
    const auto loaded = made->reload();
    if (!loaded.has_value()) return unexpected(loaded.error());
    return made;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
