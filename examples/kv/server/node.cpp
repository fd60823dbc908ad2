// SPDX-License-Identifier: BSL-1.0
#include "kv/server/node.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <expected>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/host_log.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/adapt/store_thread.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/replication/store_operation.hpp>

#include "common/program.hpp"
#include "common/sockets/hangup.hpp"
#include "common/sockets/secret_files.hpp"
#include "common/sockets/socket_node.hpp"
#include "common/text_input.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/raft/engine_raft.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/server/address_book.hpp"
#include "kv/server/client_server.hpp"
#include "kv/server/clock_guard.hpp"
#include "kv/server/coordination.hpp"
#include "kv/server/disk_guard.hpp"
#include "kv/server/folder_entries.hpp"
#include "kv/server/members.hpp"
#include "kv/server/state_folder.hpp"
#include "kv/server/store_folder.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using coterie::adapt::log_level;

// Of the files that a process may open, what is left for other nodes and for the disk.
constexpr rlim_t files_of_node = 640;
// A founder with an empty disk must be reached before it founds again: see founding_guard.hpp.
constexpr auto longest_reconnect = 500ms;
// This outlasts the connect timeout, so that messages for a dead peer do not count as left behind.
constexpr auto stop_limit = 6s;
constexpr auto quiet_opening = 2s;  // Opening the keys is logged after this time.

/// Tells whoever runs the node. A log that is full, or that nobody reads any more, ends no node.
void tell(const std::string& what) {
    const std::string line = "kv: " + examples::for_terminal(what) + '\n';
    (void)std::fwrite(line.data(), 1, line.size(), stderr);
}

void log_line(log_level level, std::string_view text) {
    // A node of kv keeps its command line for life, so its operator has no first_voters to update.
    if (text.contains(": first_voters differs")) return;
    tell(fmt::format("{}: {}", describe(level), text));
}

/// Whatever was acknowledged is in the log, so an orderly end would save nothing.
[[noreturn]] void end_at_once(const std::string& why) {
    tell(why + "; this node has stopped");
    std::_Exit(1);
}

/// Sees to it that clients cannot take the files that the disk needs. Returns: how many clients there may be.
std::size_t make_room_for(std::size_t clients) {
    rlimit files{};
    if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return clients;
    files.rlim_cur = std::max(files.rlim_cur, std::min(files.rlim_max, clients + files_of_node));
    if (::setrlimit(RLIMIT_NOFILE, &files) != 0) ::getrlimit(RLIMIT_NOFILE, &files);
    if (files.rlim_cur >= clients + files_of_node) return clients;
    const std::size_t fit = files.rlim_cur - std::min(files.rlim_cur * 2 / 3, files_of_node);
    tell("takes " + std::to_string(fit) + " clients, not " + std::to_string(clients) +
         ": the system lets it open only " + std::to_string(files.rlim_cur) +
         " files; see ulimit -n");
    return fit;
}

/// The same for both kinds of clients.
void share_files(node_options& options) {
    if (options.coordination.empty()) options.max_coordination_clients = 0;
    const std::size_t wanted = options.max_clients + options.max_coordination_clients;
    const std::size_t fit = make_room_for(wanted);
    options.max_coordination_clients = options.max_coordination_clients * fit / wanted;
    options.max_clients = fit - options.max_coordination_clients;
}

/// Returns a field of an engine's status, or an empty text.
std::string field_of(const engine& commands, const std::string& name) {
    for (const auto& [field, value] : commands.status())
        if (field == name) return value;
    return {};
}

/// Opens the keys, and says so if that takes long, as the migration of an older state does.
auto open_state_aloud(const node_options& options) {
    std::promise<void> opened;
    const std::jthread notice([&options, done = opened.get_future()] {
        if (done.wait_for(quiet_opening) == std::future_status::timeout)
            tell("opens the keys in " + options.store +
                 "; those of an earlier release are migrated once, which can take minutes");
    });
    auto rows = open_state(options);
    opened.set_value();
    return rows;
}

/// The secrets of a node. `files.reload()` updates them in place.
struct node_secrets {
    examples::secret_files files;
    std::shared_ptr<const std::string> password;
    std::shared_ptr<const coterie::adapt::key_ring> keys;
    std::shared_ptr<const coterie::adapt::key_ring> coordination_keys;
    examples::shared_tls peer_tls;
    examples::shared_tls coordination_tls;
};

std::expected<node_secrets, std::string> load_secrets(const node_options& options) {
    examples::secret_files files;
    const auto password = files.load_password(options.password_file);
    if (!password.has_value()) return std::unexpected(password.error());
    const auto keys = files.load_keys("--key", options.key_file);
    if (!keys.has_value()) return std::unexpected(keys.error());
    const auto lock_keys =
        options.coordination_key_file.empty()
            ? keys
            : files.load_keys("--coordination-key", options.coordination_key_file);
    if (!lock_keys.has_value()) return std::unexpected(lock_keys.error());
    const auto peers = files.load_tls("--peer-key-file", options.peer_tls);
    if (!peers.has_value()) return std::unexpected(peers.error());
    const auto coordination = files.load_tls("--key-file", options.coordination_tls);
    if (!coordination.has_value()) return std::unexpected(coordination.error());
    return node_secrets{std::move(files), *password, *keys, *lock_keys, *peers, *coordination};
}

using started_engine = std::expected<std::unique_ptr<engine>, std::string>;

/// `is_store_full` follows the store of the engine dynamo, which the host does not know.
started_engine start_engine(examples::socket_node& process, const node_options& options,
                            const node_secrets& secrets, const address_book& book,
                            const std::shared_ptr<bool>& is_store_full) {
    coterie::host& node = process.host();
    std::vector<std::string> names;
    for (const auto& [name, address] : options.join) names.push_back(name);
    if (options.seeds.empty()) names.push_back(options.name);
    std::ranges::sort(names);
    if (options.engine == "raft") {
        const auto founding = load_founding(options, book.knows_others());
        if (!founding.has_value()) return std::unexpected(founding.error());
        const auto save = [folder = options.store](founding_state state) {
            return save_founding(folder, state).has_value();
        };
        const auto origin = load_origin(options.store);
        if (!origin.has_value()) return std::unexpected(origin.error());
        const auto keep_origin = [folder = options.store](std::uint64_t id) {
            return save_origin(folder, id).has_value();
        };
        // The engine with the coordination port owns this one, and is set before the host runs.
        const auto outer = std::make_shared<engine*>();
        const auto rows = open_state_aloud(options);
        if (!rows.has_value()) return std::unexpected(rows.error());
        auto made = start_raft_engine(
            node, {.first_voters = names,
                   .reads = options.reads_by_lease ? read_mode::by_lease : read_mode::by_index,
                   .founding = *founding,
                   .save_founding = save,
                   .origin = *origin,
                   .save_origin = keep_origin,
                   .tell = tell,
                   .before_stop = [outer] { (*outer)->stop(); },
                   .rows = *rows,
                   .on_failure = end_at_once,
                   .bytes_received = [&process] { return process.network().bytes_received; },
                   .priority = options.priority});
        if (!made.has_value()) {
            const bool may_lack_store =
                *rows == nullptr && made.error().detail.starts_with("state in the snapshot");
            return std::unexpected(
                (may_lack_store
                     ? "keys.state is missing, if this node had --state-on-disk; otherwise: "
                     : "") +
                coterie::to_string(made.error()));
        }
        // Both logs are made before either has an entry. Without this one the node would count for keys, but not for locks.
        const std::string store = options.store + "/coordination-keys";
        if (std::error_code ignored;
            field_of(**made, "last") != "0" && !std::filesystem::exists(store, ignored))
            return std::unexpected(store + " is missing; treat the whole folder as a lost disk");
        if (!is_founded(*founding)) names.clear();
        const bool is_stopped = *founding == founding_state::mistaken;
        const auto log_refusal = [least = options.log_level](std::string_view text) {
            if (least <= log_level::warning) log_line(log_level::warning, text);
        };
        auto whole = add_coordination(process, *std::move(made),
                                      {.listen = is_stopped ? "" : options.coordination,
                                       .max_clients = options.max_coordination_clients,
                                       .keys = secrets.coordination_keys.get(),
                                       .tls = secrets.coordination_tls,
                                       .first_voters = names,
                                       .on_refusal = log_refusal});
        if (whole.has_value()) *outer = whole->get();
        return whole;
    }
    std::error_code error;
    std::filesystem::create_directory(options.store, error);
    if (error) return std::unexpected("--store " + options.store + ": " + error.message());
    auto opened =
        coterie::adapt::sqlite_store<std::string, entry>::open(dynamo_store_in(options.store));
    if (!opened.has_value()) {
        const bool is_damaged = opened.error().code == coterie::adapt::sqlite_errc::damaged;
        return std::unexpected(coterie::to_string(opened.error()) +
                               (is_damaged ? "; treat the whole folder as a lost disk" : ""));
    }
    const auto connect = [&](coterie::hosted<entry_map>& map,
                             coterie::callback<void(const entry_answer&)> on_answer)
        -> coterie::callback<void(const entry_map::event&)> {
        return coterie::adapt::store_thread(
            map, process.executor(), *std::move(opened), std::move(on_answer),
            [is_store_full](const std::expected<void, coterie::replication::store_errc>& disk) {
                const bool is_full =
                    !disk.has_value() && disk.error() == coterie::replication::store_errc::no_space;
                const bool was_full = std::exchange(*is_store_full, is_full);
                if (disk.has_value() ? !was_full : !is_full)
                    tell(disk.has_value() ? "the store works again" : describe(disk.error()));
            });
    };
    auto made = start_dynamo_engine(
        node,
        {.nodes = names, .n = options.n, .r = options.r, .w = options.w, .syncs = options.syncs},
        connect);
    if (!made.has_value()) return std::unexpected(coterie::to_string(made.error()));
    return *std::move(made);
}

/// The engine, which heeds how the clock and the disk of the node stand. Only `dynamo` orders writes by clocks.
started_engine start_guarded_engine(examples::socket_node& process, const node_options& options,
                                    const node_secrets& secrets, const address_book& book) {
    const auto is_store_full = std::make_shared<bool>(false);
    auto commands = start_engine(process, options, secrets, book, is_store_full);
    if (!commands.has_value()) return commands;
    std::vector<std::string> others;
    for (const auto& [name, address] : options.join)
        if (name != options.name) others.push_back(name);
    auto made = guard_clock(process.host(), *std::move(commands),
                            {.others = others, .refuses_writes = options.engine == "dynamo"}, tell);
    const auto problem = [&process, is_store_full, folder = options.store] {
        return *is_store_full ? folder + ": " + describe(coterie::record_log_errc::no_space)
                              : process.host().storage_problem();
    };
    if (made.has_value()) made = guard_disk(process.host(), *std::move(made), problem, tell);
    if (!made.has_value()) return std::unexpected(coterie::to_string(made.error()));
    return *std::move(made);
}

/// Returns the flags with which an empty node would join the members that it has met, in a sentence. Otherwise an empty text.
std::string advise_on_engine(const node_options& options, const engine& commands,
                             const member_view& members) {
    const bool is_raft = options.engine == "raft";
    const std::string other = is_raft ? "dynamo" : "raft";
    name_list names;
    for (const member& m : members.all()) {
        if (m.state != "alive" || m.name == options.name) continue;
        // Such nodes serve without the others, and a stray one must not stop them. Empty raft nodes serve nothing anyway.
        if (!is_raft && m.settings.starts_with("engine=dynamo")) return {};
        if (m.settings.starts_with("engine=" + other)) names.push_back(m.name);
    }
    if (names.empty() || field_of(commands, is_raft ? "last" : "keys") != "0") return {};
    const bool needs_name = is_raft && options.cluster == default_cluster &&
                            !(options.key_file.empty() && options.peer_tls.empty());
    return fmt::format(
        "{} is empty, and its engine is not that of {}; to join, restart it with --engine {}{}",
        options.name, join_names(names), other, needs_name ? " --cluster " + options.cluster : "");
}

status_fields describe_network(examples::socket_node& process, const node_options& options) {
    const coterie::adapt::network_status network = process.network();
    const char* const without_tls = options.tcp_only ? "tcp" : "udp+tcp";
    status_fields fields{{"transport", options.peer_tls.empty() ? without_tls : "tls"},
                         {"peers_without_udp", std::to_string(network.peers_without_udp)},
                         {"failed_tls_handshakes", std::to_string(network.failed_tls_handshakes)}};
    if (const auto left = network.certificate_time_left)
        fields.emplace_back("certificate_seconds_left", std::to_string(left->count()));
    std::map<coterie::wait_cause, std::set<std::string>> awaited;
    for (const coterie::peer_wait& wait : process.host().waits())
        awaited[wait.cause].insert(wait.peer);
    for (const auto& [cause, names] : awaited)
        fields.emplace_back(std::string("waits.") + describe(cause), join_names(names));
    return fields;
}

void repeat_each_second(coterie::host& node, const std::function<void()>& step) {
    step();
    node.after(1s, [&node, step] { repeat_each_second(node, step); });
}

int fail_to_start(const std::string& why) {
    tell(why);
    return examples::bad_input;
}

/// Where clients find a node that others find at `advertised`: what listens at every address of a machine has the same host.
std::string find_clients(const std::string& listens, const std::string& advertised) {
    using coterie::adapt::detail::parse_endpoint;
    const auto at = parse_endpoint(listens);
    if (!at.has_value() || !at->address().is_unspecified()) return listens;
    return advertised.substr(0, advertised.rfind(':') + 1) + std::to_string(at->port());
}

}  // namespace

int run_node(node_options options) {
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGXFSZ, SIG_IGN);  // A file that may not grow is a full disk.
    share_files(options);
    auto secrets = load_secrets(options);
    if (!secrets.has_value()) return fail_to_start(secrets.error());
    asio::io_context io(1);
    const auto opened =
        examples::socket_node::open(io,
                                    {.name = options.name,
                                     .cluster = options.cluster,
                                     .listen = options.listen,
                                     .advertise = options.advertise,
                                     .peers = options.join,
                                     .seeds = options.seeds,
                                     .directory = options.store,
                                     .reconnect = {.base = 100ms, .cap = longest_reconnect},
                                     .tcp_only = options.tcp_only,
                                     .tls = secrets->peer_tls},
                                    secrets->keys);
    if (!opened.has_value()) return fail_to_start(opened.error());
    const auto folder = store_folder::take(options);
    if (!folder.has_value()) return fail_to_start(folder.error());
    examples::socket_node& process = **opened;
    coterie::host& node = process.host();
    coterie::adapt::on_log(node, log_line, options.log_level);
    address_book book(options);
    if (!book.ignored().empty())
        tell("the command line has changed, so the remembered addresses of " +
             join_names(book.ignored()) + " are not used; --nodes or --join must lead to them");
    book.teach(node);
    // The engine dynamo shares this SWIM.
    const auto members = member_view::start(node, common_settings(options), tell);
    auto commands = start_guarded_engine(process, options, *secrets, book);
    if (!commands.has_value()) return fail_to_start(commands.error());
    std::string advice;
    const auto network_fields = [&] {
        status_fields fields = describe_network(process, options);
        if (!advice.empty()) fields.emplace_back("wrong_engine", advice);
        return fields;
    };
    auto clients = client_server::open(io, node, **commands,
                                       {.listen = options.clients,
                                        .password = *secrets->password,
                                        .network_fields = network_fields,
                                        .max_clients = options.max_clients,
                                        .is_engine_atomic = options.engine == "raft"});
    if (!clients.has_value()) return fail_to_start("--clients " + clients.error());
    // A key that such a node took would never reach the cluster, and would bind its folder to the wrong engine.
    const auto check_engine = [&] {
        const std::string before =
            std::exchange(advice, advise_on_engine(options, **commands, *members));
        if (advice != before && !advice.empty()) tell(advice);
        (*clients)->set_refusal(advice.empty() ? "" : "CLUSTERDOWN " + advice);
    };
    members->serve(find_clients((*clients)->address(), node.address()),
                   [&](const std::string& name, bool is_reachable) {
                       (*commands)->set_reachable(name, is_reachable);
                       if (is_reachable) node.after(0s, check_engine);
                   });
    repeat_each_second(node, [&] {
        book.update(members->all());
        check_engine();
    });
    (*clients)->start(*members);
    examples::on_hangup(node, [&] {
        for (const std::string& line : secrets->files.reload()) tell(line);
        (*clients)->set_password(*secrets->password);
    });
    // Whoever reads that the node listens may send a signal at once.
    asio::signal_set signals(io, SIGINT, SIGTERM);
    if (options.join.empty() && options.seeds.empty())
        fmt::print("--nodes names no other node, so {} founds a cluster alone\n", options.name);
    fmt::print("{} listens for clients at {}, and for nodes at {}; Ctrl-C ends it\n", options.name,
               (*clients)->address(), process.listens_at());
    std::fflush(stdout);

    signals.async_wait([&](const asio::error_code& cancelled, int) {
        if (cancelled) return;
        // The clients come first, because one command may need several requests to other nodes.
        (*clients)->stop(3s, [&] {
            (*commands)->stop();
            members->announce_stop();
            // The node keeps its folder and its vote, so it does not `leave`. The host logs what is left behind.
            node.stop(stop_limit);
        });
    });
    node.on_failure([&](const std::string& why) {
        tell(why);
        signals.cancel();
        (*commands)->stop();
        (*clients)->stop(0s, {});
    });
    io.run();
    book.update(members->all());
    // With the clients that wait for an answer, who need the server.
    commands->reset();
    return node.failure().empty() ? 0 : 1;
}

}  // namespace kv
