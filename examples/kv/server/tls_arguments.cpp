// SPDX-License-Identifier: BSL-1.0
#include "kv/server/tls_arguments.hpp"

#include <cstdint>
#include <expected>
#include <string>

#include <fmt/format.h>
#include <CLI/App.hpp>

#include "common/arguments.hpp"

namespace kv {

void add_tls_arguments(CLI::App& app, const std::string& group, const std::string& prefix,
                       const std::string& subject, tls_arguments& into) {
    const auto add = [&](const char* name, std::string& file, const std::string& what) {
        app.add_option(prefix + name, file, what)
            ->group(group)
            ->type_name("FILE")
            ->default_str("none")
            ->check(examples::not_empty());
    };
    add("cert-file", into.files.certificate, "PEM certificate that names " + subject);
    add("key-file", into.files.key, "its private key, without a passphrase");
    add("trusted-ca-file", into.files.authorities, "PEM certificates of the CAs to accept");
    const auto set_switch = [&into](std::int64_t count) { into.verifies_clients = count > 0; };
    app.add_flag_function(prefix + "client-cert-auth", set_switch,
                          "accepted as in etcd; certificates are always required")
        ->group(group);
}

std::expected<void, std::string> check_tls_arguments(const std::string& prefix,
                                                     const tls_arguments& a) {
    if (a.files.empty() && a.verifies_clients != true) return {};
    if (a.files.certificate.empty() || a.files.key.empty() || a.files.authorities.empty())
        return std::unexpected(fmt::format(
            "expected all of {0}cert-file, {0}key-file and {0}trusted-ca-file for TLS", prefix));
    if (a.verifies_clients == false)
        return std::unexpected(prefix +
                               "client-cert-auth=false: not supported; TLS is always mutual");
    return {};
}

}  // namespace kv
