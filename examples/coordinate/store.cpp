// SPDX-License-Identifier: BSL-1.0
#include "coordinate/store.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <expected>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <coterie/coordination/client_options.hpp>

#include "common/secret.hpp"

namespace coordinate {

namespace {

template <class... Args>
auto refusal(fmt::format_string<Args...> text, Args&&... args) {
    return std::unexpected(fmt::format(text, std::forward<Args>(args)...));
}

/// HOST:PORT, with https:// before it where the kind of store knows that; the host of IPv6 stands in brackets.
bool is_address(std::string_view kind, std::string_view text) {
    constexpr std::string_view secure = "https://";
    if (kind == "etcd" && text.starts_with(secure)) text.remove_prefix(secure.size());
    const std::size_t colon = text.rfind(':');
    if (colon == text.npos || colon == 0) return false;
    const std::string_view host = text.substr(0, colon);
    const bool is_v6 = host.front() == '[' && host.back() == ']' && host.size() > 2;
    if (!is_v6 && host.find_first_of(":/[] \t") != host.npos) return false;
    std::uint16_t port = 0;
    const char* const end = text.data() + text.size();
    const auto [rest, error] = std::from_chars(text.data() + colon + 1, end, port);
    return error == std::errc() && rest == end && port != 0;
}

[[maybe_unused]] link_or_error missing(const store_address& at, std::string_view library) {
    return refusal("--{}: expected a program that was built where {} is installed", at.kind,
                   library);
}

}  // namespace

std::string store_address::text() const {
    return servers.empty() ? "--" + kind : fmt::format("--{} {}", kind, fmt::join(servers, ","));
}

std::expected<store_address, std::string> read_store_arguments(const store_arguments& a) {
    store_address at;
    if (a.in_memory) at.kind = "memory";
    for (const auto& [kind, servers] :
         {std::pair("etcd", &a.etcd), {"zookeeper", &a.zookeeper}, {"raft", &a.raft}}) {
        if (servers->empty()) continue;
        if (!at.kind.empty())
            return refusal("--{}: expected one store, not --{} too", kind, at.kind);
        at.kind = kind;
        at.servers = *servers;
        for (const std::string& server : at.servers)
            if (!is_address(kind, server))
                return refusal("--{} {}: expected HOST:PORT, as 127.0.0.1:2379", kind, server);
    }
    if (at.kind.empty())
        return refusal("expected a store: --etcd, --zookeeper or --raft HOST:PORT,...");
    if (a.user.empty() != a.password_file.empty())
        return refusal("--{}: expected --{} too", a.user.empty() ? "password" : "user",
                       a.user.empty() ? "user" : "password");
    if (!a.user.empty() && at.kind == "raft")
        return refusal("--user {}: expected --key FILE instead, with --raft", a.user);
    if (!a.key_file.empty() && at.kind != "raft")
        return refusal("--key {}: expected --raft beside it", a.key_file);
    at.user = a.user;
    auto password = examples::read_password(a.password_file);
    if (!password.has_value()) return std::unexpected(std::move(password.error()));
    at.password = *std::move(password);
    if (!a.key_file.empty()) {
        auto key = examples::read_secret("--key", a.key_file);
        if (!key.has_value()) return std::unexpected(std::move(key.error()));
        at.key = *std::move(key);
    }
    return at;
}

link_or_error connect(const store_address& at, coterie::coordination::client_options& options) {
    options.servers = at.servers;
    if (at.kind == "memory") return connect_memory(at);
    if (at.kind == "etcd") return connect_etcd(at);
    if (at.kind == "zookeeper") return connect_zookeeper(at);
    return connect_raft(at);
}

#ifndef COORDINATE_HAS_ETCD
link_or_error connect_etcd(const store_address& at) { return missing(at, "cpp-httplib"); }
#endif
#ifndef COORDINATE_HAS_ZOOKEEPER
link_or_error connect_zookeeper(const store_address& at) { return missing(at, "libzookeeper"); }
#endif
#ifndef COORDINATE_HAS_RAFT
link_or_error connect_raft(const store_address& at) { return missing(at, "Asio and libsodium"); }
#endif

}  // namespace coordinate
