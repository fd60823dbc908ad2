// SPDX-License-Identifier: BSL-1.0
#include "coordinate/store.hpp"

#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <coterie/coordination/client_options.hpp>

#include "coordinate/credentials.hpp"
#include "coordinate/endpoints.hpp"

namespace coordinate {

namespace {

template <class... Args>
auto refusal(fmt::format_string<Args...> text, Args&&... args) {
    return std::unexpected(fmt::format(text, std::forward<Args>(args)...));
}

/// A list of servers, and the option or the variable that gives it.
struct named_store {
    std::string kind, source, list;
};

/// Options come before COORDINATE_*, and those before the variable of etcdctl.
std::vector<named_store> named_stores(const store_arguments& a) {
    std::vector<named_store> named;
    if (a.in_memory) named.push_back({"memory", "--memory", ""});
    for (const auto& [kind, servers] :
         {std::pair("etcd", &a.etcd), {"zookeeper", &a.zookeeper}, {"raft", &a.raft}})
        if (!servers->empty())
            named.push_back(
                {kind, fmt::format("--{}", kind), fmt::to_string(fmt::join(*servers, ","))});
    if (!named.empty()) return named;
    const auto add = [&](const char* kind, const char* variable) {
        if (!a.variable(variable).empty()) named.push_back({kind, variable, a.variable(variable)});
    };
    add("etcd", "COORDINATE_ETCD");
    add("zookeeper", "COORDINATE_ZOOKEEPER");
    add("raft", "COORDINATE_RAFT");
    if (named.empty()) add("etcd", "ETCDCTL_ENDPOINTS");
    return named;
}

/// Refuses an option that this kind of store would ignore.
std::expected<void, std::string> check_options(const store_arguments& a, const std::string& kind) {
    if (a.skips_verification) return refusal("--insecure-skip-tls-verify{}", always_verifies);
    for (const auto& [option, file] :
         {std::pair("--key", &a.key_file), {"--cacert", &a.cacert_file}, {"--cert", &a.cert_file}})
        if (!file->empty() && kind != "raft" && kind != "etcd")
            return refusal("{} {}: requires --etcd or --raft", option, *file);
    if (a.has_natural_names && kind != "zookeeper")
        return refusal("--natural-names: requires --zookeeper");
    if (!a.locks.empty() && kind != "zookeeper")
        return refusal("--locks {}: requires --zookeeper", a.locks);
    return {};
}

[[maybe_unused]] link_or_error missing(const store_address& at, std::string_view library) {
    return refusal("--{}: expected a program that was built where {} is installed", at.kind,
                   library);
}

}  // namespace

std::string store_arguments::variable(const std::string& name) const {
    const auto at = environment.find(name);
    return at == environment.end() ? "" : at->second;
}

std::string store_address::text() const {
    return servers.empty() ? "--" + kind
                           : fmt::format("--{} {}{}", kind, fmt::join(servers, ","), chroot);
}

std::expected<store_address, std::string> read_store_arguments(const store_arguments& a) {
    const std::vector<named_store> named = named_stores(a);
    if (named.empty())
        return refusal("expected a store: --etcd, --zookeeper or --raft HOST:PORT,...");
    if (named.size() > 1)
        return refusal("{}: expected one store, not {} too", named[1].source, named[0].source);
    store_address at;
    at.kind = named[0].kind;
    if (!a.in_memory) {
        auto found = parse_endpoints(at.kind, named[0].list);
        if (!found.has_value()) return refusal("{} {}", named[0].source, found.error());
        at.servers = std::move(found->servers);
        at.chroot = std::move(found->chroot);
    }
    at.locks = a.locks;
    at.has_natural_names = a.has_natural_names;
    at.marks = a.marks.empty() ? a.variable("COORDINATE_MARKS") : a.marks;
    if (!at.marks.empty() && !at.marks.ends_with('/')) at.marks += '/';
    auto checked = check_options(a, at.kind);
    if (checked.has_value()) checked = read_user(a, at);
    if (checked.has_value() && at.kind == "etcd") checked = read_tls(a, at);
    if (checked.has_value() && at.kind == "raft") checked = read_raft_secrets(a, at);
    if (!checked.has_value()) return std::unexpected(std::move(checked.error()));
    return at;
}

link_or_error connect(const store_address& at, coterie::coordination::client_options& options) {
    options.servers = at.servers;
    if (!at.marks.empty()) options.marks = at.marks;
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
