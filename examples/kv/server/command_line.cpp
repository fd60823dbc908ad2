// SPDX-License-Identifier: BSL-1.0
#include "kv/server/command_line.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/log_level.hpp>

#include "common/arguments.hpp"
#include "common/program.hpp"
#include "common/sockets/resolve.hpp"
#include "kv/server/node.hpp"
#include "kv/server/store_folder.hpp"
#include "kv/server/tls_arguments.hpp"

namespace kv {

namespace {

using coterie::adapt::detail::parse_endpoint;
using coterie::adapt::detail::split_address;

constexpr std::size_t longest_name = 64;
constexpr unsigned most_copies = 16;  // A hash_ring takes no more.
// The first of --nodes without an address has these ports, the second one the next.
constexpr unsigned first_node_port = 7101;
constexpr unsigned first_client_port = 6379;
constexpr std::chrono::seconds wait_for_own_name(60);

template <class... Args>
auto refusal(fmt::format_string<Args...> text, Args&&... args) {
    return std::unexpected(fmt::format(text, std::forward<Args>(args)...));
}

bool is_name(std::string_view text) {
    return !text.empty() && text.size() <= longest_name && text.front() != '.' &&
           text.front() != '-' && std::ranges::all_of(text, [](char c) {
               return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') ||
                      c == '-' || c == '_' || c == '.';
           });
}

bool is_address(std::string_view text) {
    const auto parts = split_address(text);
    return parts.has_value() && parts->port != 0;
}

/// Whether clients or nodes on other machines can come there.
bool is_open(const std::string& listen) { return !parse_endpoint(listen)->address().is_loopback(); }

/// Returns HOST:PORT as an IP address and a port, or nothing if the host stays unknown. Of several addresses it prefers
/// one of IPv4. It waits for the name, because a container can start before DNS has published it.
std::optional<std::string> look_up(const std::string& address) {
    // The caller refuses what is no address at all.
    if (!split_address(address).has_value()) return address;
    const auto deadline = std::chrono::steady_clock::now() + wait_for_own_name;
    std::vector<std::string> found = examples::resolve(address);
    if (found.empty())
        examples::report_error("kv", fmt::format("{}: unknown host; waiting up to {} s for DNS",
                                                 address, wait_for_own_name.count()));
    while (found.empty()) {
        if (std::chrono::steady_clock::now() >= deadline) return std::nullopt;
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
        found = examples::resolve(address);
    }
    const auto ipv4 =
        std::ranges::find_if(found, [](const std::string& at) { return !at.starts_with('['); });
    return ipv4 == found.end() ? found.front() : *ipv4;
}

bool authenticates_peers(const node_arguments& a) {
    return !a.key_file.empty() || !a.peer_tls.files.empty();
}

/// Where a node listens that others find at this address.
std::string listen_for(const std::string& address, const node_arguments& a) {
    if (parse_endpoint(address).has_value() || !authenticates_peers(a)) return address;
    // Other machines may come even if the name means loopback here: Debian maps a machine's own name to 127.0.1.1.
    return fmt::format("0.0.0.0:{}", split_address(address)->port);
}

coterie::adapt::log_level level_of(std::string_view name) {
    using coterie::adapt::log_level;
    if (name == "debug") return log_level::debug;
    if (name == "warn") return log_level::warning;
    return name == "error" ? log_level::error : log_level::info;
}

std::expected<void, std::string> read_transport(const node_arguments& a, node_options& o) {
    if (!a.coordination_tls.files.empty() && a.coordination.empty())
        return refusal(
            "--cert-file, --key-file and --trusted-ca-file: require --coordination; "
            "the Redis port has no TLS");
    if (!a.coordination_key_file.empty() && a.coordination.empty())
        return refusal("--coordination-key: requires --coordination");
    if (!a.coordination_key_file.empty() && !a.coordination_tls.files.empty())
        return refusal("--coordination-key: cannot be combined with --cert-file");
    o.key_file = a.key_file;
    o.coordination_key_file = a.coordination_key_file;
    o.tcp_only = a.tcp_only;
    o.peer_tls = a.peer_tls.files;
    o.coordination_tls = a.coordination_tls.files;
    if (auto checked = check_tls_arguments("--peer-", a.peer_tls); !checked.has_value())
        return checked;
    return check_tls_arguments("--", a.coordination_tls);
}

std::expected<void, std::string> read_first_nodes(const node_arguments& a, node_options& o) {
    std::optional<std::size_t> own;
    for (std::size_t i = 0; i < a.nodes.size(); ++i) {
        const std::string& text = a.nodes[i];
        const std::size_t equals = text.find('=');
        const std::string name = text.substr(0, equals);
        if (!is_name(name)) return refusal("--nodes {}: expected NAME or NAME=HOST:PORT", text);
        std::string address = fmt::format("127.0.0.1:{}", first_node_port + i);
        if (equals != std::string::npos) address = text.substr(equals + 1);
        if (!is_address(address))
            return refusal("--nodes {}: expected NAME=HOST:PORT, as {}=10.0.0.1:7101", text, name);
        if (!o.join.emplace(name, address).second)
            return refusal("--nodes: {} is listed twice", name);
        if (name != a.name) continue;
        own = i;
        if (o.advertise.empty() && (equals != std::string::npos || o.listen.empty()))
            o.advertise = address;
        if (o.listen.empty()) o.listen = listen_for(address, a);
        if (o.clients.empty() && equals == std::string::npos)
            o.clients = fmt::format("127.0.0.1:{}", first_client_port + i);
    }
    if (!own.has_value())
        return refusal("--name {}: expected one of --nodes, which begin with {}", a.name,
                       a.nodes.front());
    o.join.erase(a.name);
    return {};
}

std::expected<void, std::string> read_copies(const node_arguments& a, node_options& o) {
    const auto nodes = static_cast<unsigned>(o.join.size() + 1);
    o.n = a.n.value_or(std::min(3U, nodes));
    if (o.n == 0 || o.n > nodes)
        return refusal("--n {}: expected 1 to {}, the number of nodes", o.n, nodes);
    o.r = a.r.value_or(o.n / 2 + 1);
    o.w = a.w.value_or(o.n / 2 + 1);
    if (o.r == 0 || o.r > o.n)
        return refusal("--r {}: expected 1 to {}, the replication factor", o.r, o.n);
    if (o.w == 0 || o.w > o.n)
        return refusal("--w {}: expected 1 to {}, the replication factor", o.w, o.n);
    o.syncs = a.syncs.value_or(true);
    return {};
}

std::expected<void, std::string> read_addresses(node_options& o) {
    for (const auto& [option, address] : {std::pair{"--listen", &o.listen},
                                          {"--clients", &o.clients},
                                          {"--coordination", &o.coordination}}) {
        const auto found = look_up(*address);
        if (!found.has_value())
            return refusal("{} {}: unknown host; expected a name or an IP address of this machine",
                           option, *address);
        *address = *found;
    }
    if (!parse_endpoint(o.listen).has_value())
        return refusal("--listen {}: expected HOST:PORT, as 127.0.0.1:7101", o.listen);
    if (!parse_endpoint(o.clients).has_value())
        return refusal("--clients {}: expected HOST:PORT, as 127.0.0.1:6379", o.clients);
    if (!o.advertise.empty() && !is_address(o.advertise))
        return refusal("--advertise {}: expected HOST:PORT, as db-1.example.com:7101", o.advertise);
    if (o.advertise.empty() && parse_endpoint(o.listen)->address().is_unspecified())
        return refusal("--listen {}: requires --advertise HOST:PORT, the address that peers use",
                       o.listen);
    if (!o.coordination.empty() && !parse_endpoint(o.coordination).has_value())
        return refusal("--coordination {}: expected HOST:PORT, as 127.0.0.1:7201", o.coordination);
    return {};
}

/// Refuses a port without a secret where other machines can reach it, or where it would get round the password.
std::expected<void, std::string> check_secrets(const node_arguments& a, const node_options& o) {
    const auto needs_secret = [&](const std::string& port) {
        return !port.empty() && (is_open(port) || !a.password_file.empty());
    };
    const auto cause = [](const std::string& port) {
        return is_open(port) ? "other machines can reach it" : "--password does not guard it";
    };
    if (needs_secret(o.listen) && !authenticates_peers(a))
        return refusal("--listen {}: expected --key FILE or --peer-cert-file FILE, since {}",
                       o.listen, cause(o.listen));
    if (!a.coordination_key_file.empty() && !authenticates_peers(a))
        return refusal(
            "--coordination-key: requires --key or --peer-cert-file, or anybody could join as a "
            "node");
    if (needs_secret(o.coordination) && a.coordination_key_file.empty() && a.key_file.empty() &&
        o.coordination_tls.empty())
        return refusal(
            "--coordination {}: expected --coordination-key FILE or --cert-file FILE, since {}",
            o.coordination, cause(o.coordination));
    if (is_open(o.clients) && a.password_file.empty())
        return refusal("--clients {}: expected --password FILE, since other machines can reach it",
                       o.clients);
    return {};
}

/// Returns the first option that only the engine dynamo has, or null.
const char* find_dynamo_option(const node_arguments& a) {
    if (a.n.has_value()) return "--n";
    if (a.r.has_value()) return "--r";
    if (a.w.has_value()) return "--w";
    return a.syncs.has_value() ? "--sync" : nullptr;
}

/// `stored` is the engine of the folder, or empty.
std::string choose_engine(const node_arguments& a, const std::string& stored) {
    if (!a.engine.empty()) return a.engine;
    if (!a.join.empty()) return "raft";
    return find_dynamo_option(a) != nullptr || stored == "dynamo" ? "dynamo" : "raft";
}

}  // namespace

void add_node_arguments(CLI::App& app, node_arguments& into) {
    const auto add = [&](const char* group, const char* name, auto& value, const char* type,
                         const char* what) {
        return app.add_option(name, value, what)
            ->group(group)
            ->type_name(type)
            ->check(examples::not_empty());
    };
    constexpr const char* node = "Node options";
    add(node, "--name", into.name, "NAME", "name of the node; required to start one");
    add(node, "--nodes", into.nodes, "NAMES",
        "initial members, the same on each node: a,b,c on this machine, or "
        "a=HOST:PORT,b=HOST:PORT,...")
        ->default_str("this node alone")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address())
        ->delimiter(',')
        ->allow_extra_args(false);
    add(node, "--join", into.join, "HOST:PORT",
        "instead of --nodes, the peer address of a running Raft node; then run `kv members add`")
        ->default_str("none")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address())
        ->delimiter(',')
        ->allow_extra_args(false);
    add(node, "--engine", into.engine, "ENGINE", "replication engine")
        ->default_str(
            "that of the data directory; for a new one raft, or dynamo with one of its options")
        ->check(examples::one_of({"dynamo", "raft"}));
    add(node, "--store", into.store, "FOLDER", "data directory")->default_str("NAME.data");
    add(node, "--cluster", into.cluster, "NAME",
        "cluster name, which the data directory records; nodes ignore peers of other clusters; "
        "required for a new dynamo directory with a key or TLS")
        ->default_str("kv");
    add(node, "--rename-from", into.former_cluster, "NAME",
        "previous cluster name of the data directory, to change it to --cluster")
        ->default_str("none");
    add(node, "--log-level", into.log_level, "LEVEL", "lowest level that is logged")
        ->default_str("info")
        ->check(examples::one_of({"debug", "info", "warn", "error"}));

    constexpr const char* network = "Network options";
    add(network, "--clients", into.clients, "HOST:PORT",
        "address for Redis clients, which has no TLS")
        ->default_str(
            "127.0.0.1:6379, with 6380 for the second node of a,b,c and so on, or a free port with "
            "--join")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address());
    add(network, "--password", into.password_file, "FILE",
        "file of up to 1 MiB with the password for clients, which is required beyond loopback")
        ->default_str("none");
    add(network, "--listen", into.listen, "HOST:PORT", "address to listen on for peers")
        ->default_str(
            "its address in --nodes, with ports from 7101 for a,b,c, or a free port with --join")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address());
    add(network, "--advertise", into.advertise, "HOST:PORT", "address that peers use for this node")
        ->default_str("its address in --nodes, or that of --listen")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address());
    add(network, "--key", into.key_file, "FILE",
        "file of up to 1 MiB with the key of the nodes; beyond loopback or with --password, this "
        "or TLS is required")
        ->default_str("none");
    app.add_flag("--tcp-only", into.tcp_only, "use no UDP between nodes; give it to all of them")
        ->group(network);
    constexpr const char* peer_tls = "TLS between nodes, which implies --tcp-only";
    add_tls_arguments(app, peer_tls, "--peer-", "this node, as CN or DNS SAN", into.peer_tls);
    add(peer_tls, "--peer-cert-domain", into.peer_tls.files.domain, "DOMAIN",
        "a certificate for NAME.DOMAIN also names the node NAME")
        ->default_str("none");
    add_tls_arguments(app, "TLS on --coordination, in place of a key", "--",
                      "the host that lock clients dial", into.coordination_tls);

    constexpr const char* dynamo = "With --engine dynamo";
    const auto copies = examples::between(1U, most_copies);
    add(dynamo, "--n", into.n, "REPLICAS", "replication factor N")
        ->default_str("3, or the number of nodes if that is less")
        ->check(copies);
    add(dynamo, "--r", into.r, "REPLICAS", "read quorum R")
        ->default_str("a majority of N")
        ->check(copies);
    add(dynamo, "--w", into.w, "REPLICAS", "write quorum W")
        ->default_str("a majority of N")
        ->check(copies);
    add(dynamo, "--sync", into.syncs, "yes|no", "whether a write waits for fsync")
        ->default_str("yes")
        ->check(examples::one_of({"yes", "no", "true", "false"}).description(""));

    constexpr const char* raft = "With --engine raft";
    add(raft, "--coordination", into.coordination, "HOST:PORT",
        "address of the service for locks, leases and elections, which `coordinate --raft` uses")
        ->default_str("none")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address());
    add(raft, "--coordination-key", into.coordination_key_file, "FILE",
        "file of up to 1 MiB with the key of lock clients, which does not let them run a node")
        ->default_str("that of --key");
    add(raft, "--priority", into.priority, "N",
        "leadership priority; the voter with the highest one leads, once it has kept up for a "
        "while")
        ->default_str("0")
        ->check(examples::whole_number());
    app.add_flag("--lease", into.reads_by_lease,
                 "serve reads from a leader lease, which saves a round trip but relies on the "
                 "nodes' clocks")
        ->group(raft);
    app.add_flag("--state-on-disk", into.is_state_on_disk,
                 "keep the keys in SQLite instead of memory, which holds 256 MiB at most; the data "
                 "directory keeps this setting")
        ->group(raft);
}

std::expected<node_options, std::string> read_node_arguments(const node_arguments& a) {
    if (a.name.empty())
        return refusal("expected --name NAME to start a node, or a command; see kv --help");
    for (const auto& [option, name] : {std::pair{"--name", a.name},
                                       {"--cluster", a.cluster},
                                       {"--rename-from", a.former_cluster}})
        if (!name.empty() && !is_name(name))
            return refusal(
                "{} {}: expected up to {} letters, digits, -, _ and ., with no - or . first",
                option, name, longest_name);
    if (!a.nodes.empty() && !a.join.empty())
        return refusal("--join {}: cannot be combined with --nodes, which founds a new cluster",
                       a.join.front());
    node_options o;
    o.name = a.name;
    if (!a.cluster.empty()) o.cluster = a.cluster;
    o.former_cluster = a.former_cluster;
    o.listen = a.listen;
    o.advertise = a.advertise;
    o.seeds = a.join;
    o.store = a.store.empty() ? a.name + ".data" : a.store;
    const std::string stored = stored_engine(o.store);
    o.engine = choose_engine(a, stored);
    o.reads_by_lease = a.reads_by_lease;
    o.priority = a.priority;
    o.is_state_on_disk = a.is_state_on_disk;
    o.coordination = a.coordination;
    o.clients = a.clients;
    o.password_file = a.password_file;
    o.log_level = level_of(a.log_level);
    if (auto read = read_transport(a, o); !read.has_value())
        return std::unexpected(std::move(read.error()));
    if (a.join.empty()) {
        node_arguments with_nodes = a;
        if (a.nodes.empty()) with_nodes.nodes = {a.name};
        if (auto read = read_first_nodes(with_nodes, o); !read.has_value())
            return std::unexpected(std::move(read.error()));
    }
    for (const std::string& address : a.join)
        if (!is_address(address))
            return refusal("--join {}: expected HOST:PORT, as 127.0.0.1:7101", address);
    const bool is_raft = o.engine == "raft";
    if (!a.join.empty() && !is_raft)
        return refusal(
            "--join {}: expected --engine raft; the nodes of dynamo are fixed by --nodes",
            a.join.front());
    // What joins takes free ports, so that it starts beside the others.
    if (o.listen.empty()) o.listen = "127.0.0.1:0";
    if (o.clients.empty()) o.clients = a.join.empty() ? "127.0.0.1:6379" : "127.0.0.1:0";
    if (auto read = read_addresses(o); !read.has_value())
        return std::unexpected(std::move(read.error()));
    if (auto checked = check_secrets(a, o); !checked.has_value())
        return std::unexpected(std::move(checked.error()));
    if (is_raft) {
        if (const char* const option = find_dynamo_option(a))
            return refusal("{}: requires --engine dynamo", option);
        return o;
    }
    if (a.reads_by_lease) return refusal("--lease: requires --engine raft");
    if (a.priority != 0) return refusal("--priority: requires --engine raft");
    if (a.is_state_on_disk) return refusal("--state-on-disk: requires --engine raft");
    if (!a.coordination.empty()) return refusal("--coordination: requires --engine raft");
    // A key keeps the nodes of two clusters apart, but not their folders.
    if (stored != "dynamo" && authenticates_peers(a) && a.cluster.empty())
        return refusal(
            "expected --cluster NAME for a new dynamo folder with a key or TLS, so that no other "
            "cluster takes its data; if the other nodes run without a name, give --cluster {}",
            default_cluster);
    if (auto read = read_copies(a, o); !read.has_value())
        return std::unexpected(std::move(read.error()));
    return o;
}

}  // namespace kv
