// SPDX-License-Identifier: BSL-1.0
#include "coordinate/credentials.hpp"

#include <algorithm>
#include <cstddef>
#include <expected>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <coterie/adapt/http_transport.hpp>

#include "common/file.hpp"
#include "common/secret.hpp"
#include "coordinate/store.hpp"

namespace coordinate {

namespace {

/// A value, and the name of the option or the variable that it comes from.
struct setting {
    std::string source;
    std::string value;
};

setting option_or_variable(const store_arguments& a, const char* option, const std::string& value,
                           const char* variable) {
    if (!value.empty() || a.variable(variable).empty()) return {option, value};
    return {variable, a.variable(variable)};
}

/// Reads a variable as etcdctl reads a boolean. Errors: it is neither true nor false.
std::expected<bool, std::string> read_switch(const store_arguments& a, const std::string& variable,
                                             bool usual) {
    using words = std::set<std::string_view>;
    const std::string value = a.variable(variable);
    if (value.empty()) return usual;
    if (words{"1", "t", "T", "true", "True", "TRUE"}.contains(value)) return true;
    if (words{"0", "f", "F", "false", "False", "FALSE"}.contains(value)) return false;
    return std::unexpected(variable + ' ' + value + ": expected true or false");
}

/// Returns what is wrong with a PEM file that must have a block of this kind, or nothing.
std::optional<std::string> find_bad_pem(const setting& file, const std::string& block) {
    if (file.value.empty()) return std::nullopt;
    const std::string name = file.source + ' ' + file.value;
    // Each new connection reads the file again, so a pipe does not do.
    std::error_code error;
    const auto text = std::filesystem::is_regular_file(file.value, error)
                          ? examples::read_file(file.value)
                          : std::nullopt;
    if (!text.has_value()) return name + ": expected a file that can be read";
    if (!text->contains(block + "-----"))
        return name + ": expected a PEM file in ASCII or UTF-8, with a " + block;
    if (block == "PRIVATE KEY" &&
        (text->contains("ENCRYPTED PRIVATE KEY") || text->contains("4,ENCRYPTED")))
        return name + ": expected a key without a passphrase";
    return std::nullopt;
}

std::expected<void, std::string> set_tls_files(const setting& authorities,
                                               const setting& certificate, const setting& key,
                                               store_address& at) {
    for (const auto& bad :
         {find_bad_pem(authorities, "CERTIFICATE"), find_bad_pem(certificate, "CERTIFICATE"),
          find_bad_pem(key, "PRIVATE KEY")})
        if (bad.has_value()) return std::unexpected(*bad);
    at.tls = {.authorities = authorities.value, .certificate = certificate.value, .key = key.value};
    return {};
}

}  // namespace

std::expected<void, std::string> read_user(const store_arguments& a, store_address& at) {
    const bool is_etcd = at.kind == "etcd";
    const setting user = is_etcd ? option_or_variable(a, "--user", a.user, "ETCDCTL_USER")
                                 : setting{"--user", a.user};
    if (user.value.empty()) {
        if (a.password_file.empty()) return {};
        return std::unexpected("--password: requires --user");
    }
    const std::size_t colon = user.value.find(':');
    if (at.kind == "raft")
        return std::unexpected("--user " + user.value.substr(0, colon) +
                               ": expected --key FILE instead, with --raft");
    if (a.user.contains(':'))
        return std::unexpected(
            std::string("--user: expected only a name, since other users can read a command line; "
                        "give the password by --password FILE") +
            (is_etcd ? " or ETCDCTL_PASSWORD" : ""));
    // As with etcdctl, the name in ETCDCTL_USER may have a colon if ETCDCTL_PASSWORD is set.
    const std::string variable = is_etcd ? a.variable("ETCDCTL_PASSWORD") : "";
    const bool is_whole = colon == std::string::npos || !variable.empty();
    at.user = is_whole ? user.value : user.value.substr(0, colon);
    at.password = is_whole ? variable : user.value.substr(colon + 1);
    if (!a.password_file.empty()) {
        auto password = examples::read_password(a.password_file);
        if (!password.has_value()) return std::unexpected(std::move(password.error()));
        at.password = *std::move(password);
    }
    if (at.user.empty()) return std::unexpected(user.source + ": expected a name before the colon");
    if (at.password.empty())
        return std::unexpected(user.source + (a.user.empty() ? ": requires ETCDCTL_PASSWORD"
                                                             : ": requires --password"));
    return {};
}

std::expected<void, std::string> read_tls(const store_arguments& a, store_address& at) {
    const setting authorities = option_or_variable(a, "--cacert", a.cacert_file, "ETCDCTL_CACERT");
    const setting certificate = option_or_variable(a, "--cert", a.cert_file, "ETCDCTL_CERT");
    const setting key = option_or_variable(a, "--key", a.key_file, "ETCDCTL_KEY");
    if (certificate.value.empty() != key.value.empty()) {
        const setting& given = key.value.empty() ? certificate : key;
        return std::unexpected(given.source + ' ' + given.value +
                               (key.value.empty() ? ": requires --key" : ": requires --cert"));
    }
    if (auto set = set_tls_files(authorities, certificate, key, at); !set.has_value()) return set;

    const auto may_be_plain = read_switch(a, "ETCDCTL_INSECURE_TRANSPORT", true);
    if (!may_be_plain.has_value()) return std::unexpected(may_be_plain.error());
    for (std::string& server : at.servers) {
        auto address =
            *may_be_plain ? at.tls.address_of(server) : coterie::adapt::https_address(server);
        if (!address.has_value())
            return std::unexpected(
                server +
                ": expected https://, since an option or a variable ETCDCTL_* asks for TLS");
        server = *std::move(address);
    }
    if (std::ranges::none_of(
            at.servers, [](const std::string& server) { return server.starts_with("https://"); }))
        return {};
    const std::string skip = "ETCDCTL_INSECURE_SKIP_TLS_VERIFY";
    const auto skips = read_switch(a, skip, false);
    if (!skips.has_value()) return std::unexpected(skips.error());
    if (*skips) return std::unexpected(skip + always_verifies);
    return {};
}

std::expected<void, std::string> read_raft_secrets(const store_arguments& a, store_address& at) {
    if (!a.cacert_file.empty() || !a.cert_file.empty()) {
        if (a.cacert_file.empty() || a.cert_file.empty() || a.key_file.empty())
            return std::unexpected("--raft: expected all of --cacert, --cert and --key for TLS");
        return set_tls_files({"--cacert", a.cacert_file}, {"--cert", a.cert_file},
                             {"--key", a.key_file}, at);
    }
    if (a.key_file.empty()) return {};
    auto key = examples::read_secret("--key", a.key_file);
    if (!key.has_value()) return std::unexpected(std::move(key.error()));
    at.key = *std::move(key);
    return {};
}

}  // namespace coordinate
