// SPDX-License-Identifier: BSL-1.0

// `kv backup`: fetches the keys and the coordination store from one running node into a file.

#include <sys/stat.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <memory>
#include <random>
#include <span>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/App.hpp>
#include <CLI/CLI.hpp>  // IWYU pragma: keep

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup_error.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/core/text.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "kv/admin/backup_layout.hpp"
#include "kv/admin/client.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/admin/progress.hpp"
#include "kv/admin/raft_members.hpp"
#include "kv/admin/say.hpp"
#include "kv/admin/tools.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/keyspace.hpp"

namespace kv {

namespace {

using backup_target = coterie::consensus::backup_file<coterie::adapt::posix_files>;

constexpr std::chrono::seconds part_patience{30};
constexpr std::chrono::seconds election_patience{10};

struct backup_arguments {
    cluster_arguments cluster;
    std::string file;
    std::string from;
};

/// A node and the connection to it.
struct backup_node {
    node_view view;
    client connection;
};

/// Asks for a part. Errors: the node's error reply, or what became of the connection.
std::expected<answer, std::string> ask_for_part(client& connection, const words& command) {
    auto part = connection.call(command);
    if (!part.has_value()) return part;
    if (part->what == answer::kind::error) return std::unexpected(part->text);
    if (part->list.size() != 3) return std::unexpected("a response in another protocol");
    return part;
}

/// Asks for the first part, and waits for an election if there is one.
std::expected<answer, std::string> ask_for_first_part(client& connection, const char* state) {
    const auto until = std::chrono::steady_clock::now() + election_patience;
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
        auto part = ask_for_part(connection, {"KV", "BACKUP", state});
        if (part.has_value() || !part.error().starts_with("TRYAGAIN") ||
            byte_progress::is_interrupted() || std::chrono::steady_clock::now() > until)
            return part;
    }
}

/// Writes a first part and all that follow it. Errors: a line for the operator.
std::expected<void, std::string> fetch_parts(backup_node& node, const char* state,
                                             std::expected<answer, std::string> part,
                                             backup_target& file, byte_progress& progress) {
    for (;;) {
        if (byte_progress::is_interrupted()) return std::unexpected("cancelled");
        if (!part.has_value()) return std::unexpected(explain_refusal(node.view, part.error()));
        const std::string& bytes = part->list[1].text;
        if (const auto written = file.write(std::as_bytes(std::span(bytes))); !written.has_value())
            return std::unexpected(written.error().detail);
        progress.add(bytes.size());
        if (part->list[2].number != 0) return {};
        part = ask_for_part(node.connection, {"KV", "BACKUP", state, part->list[0].text});
    }
}

/// Fetches both backups from the first node that begins one. Returns: the name of that node.
std::expected<std::string, std::string> fetch_backup(const std::vector<node_view>& nodes,
                                                     const std::string& password,
                                                     backup_target& file, byte_progress& progress) {
    std::string refusals;
    for (const node_view& view : nodes) {
        auto connection = client::connect(view.clients, part_patience, password);
        auto first = connection.has_value() ? ask_for_first_part(*connection, "KEYS")
                                            : std::unexpected(connection.error());
        if (!first.has_value()) {
            refusals += (refusals.empty() ? "" : "; ") + explain_refusal(view, first.error());
            continue;
        }
        backup_node node{view, *std::move(connection)};
        auto done = fetch_parts(node, "KEYS", std::move(first), file, progress);
        const std::vector<std::byte> trailer = backup_layout::trailer(progress.done());
        if (done.has_value())
            done = fetch_parts(node, "COORDINATION",
                               ask_for_first_part(node.connection, "COORDINATION"), file, progress);
        if (!done.has_value()) return std::unexpected(done.error());
        if (const auto written = file.write(trailer); !written.has_value())
            return std::unexpected(written.error().detail);
        progress.add(trailer.size());
        return view.name;
    }
    return std::unexpected(refusals);
}

/// Reads the file back, so that only a backup that can be restored replaces an older one.
std::expected<coterie::consensus::backup_summary, coterie::consensus::backup_error> check_fetched(
    const backup_layout& layout, std::uint64_t size) {
    using coterie::consensus::check_backup;
    byte_progress progress("checked", size);
    auto keys = check_backup<keyspace>(progress.watch(layout.keys()));
    if (!keys.has_value()) return keys;
    auto store =
        check_backup<coterie::coordination::keyspace>(progress.watch(layout.coordination()));
    return store.has_value() ? keys : store;
}

/// Returns whether a file begins as one of `kv backup` does. It may be damaged further on, or of a later release.
bool begins_as_backup(const std::string& path) {
    using coterie::consensus::backup_errc;
    constexpr std::uint64_t head_bytes = 32;
    coterie::adapt::posix_files files;
    const auto head = coterie::consensus::check_backup<keyspace>(
        coterie::consensus::read_backup_file(files, path, 0, head_bytes));
    return head.has_value() || head.error().code == backup_errc::truncated ||
           head.error().code == backup_errc::damaged ||
           head.error().code == backup_errc::unsupported_version;
}

int back_up(const backup_arguments& a) {
    const auto cluster = read_cluster_arguments(a.cluster);
    if (!cluster.has_value()) return fail(cluster.error(), examples::bad_input);
    // The new file would take the place of a device or of a link, and not go through it.
    std::error_code ignored;
    const auto status = std::filesystem::symlink_status(a.file, ignored);
    if (std::filesystem::exists(status) && !std::filesystem::is_regular_file(status))
        return fail(a.file + ": expected a new name or a regular file", examples::bad_input);
    // An empty file, as mktemp makes it, has nothing to lose.
    if (std::filesystem::exists(status) && !std::filesystem::is_empty(a.file, ignored) &&
        !begins_as_backup(a.file))
        return fail(a.file + ": expected a new name or an older backup; no other file is replaced",
                    examples::bad_input);
    ::umask(077);  // The file has all data.
    coterie::adapt::posix_files files;
    backup_target file(files, a.file, std::random_device()());
    if (const auto created = file.write({}); !created.has_value())
        return fail(a.file + ": expected a folder that exists and can be written",
                    examples::bad_input);
    byte_progress progress("received");
    auto nodes = find_raft_members(*cluster);
    if (!nodes.has_value()) return fail(nodes.error());
    std::erase_if(*nodes, [&](const node_view& n) { return !a.from.empty() && n.name != a.from; });
    if (nodes->empty())
        return fail("--from " + a.from + ": expected a member that responds; see kv status");
    const auto give_up = [](const std::string& why) { return fail(why + "; no backup was made"); };
    const auto source = fetch_backup(*nodes, cluster->password, file, progress);
    if (!source.has_value()) return give_up(source.error());
    const auto summary =
        check_fetched({files, file.temporary_path(), progress.done()}, progress.done());
    if (!summary.has_value()) return give_up(coterie::to_string(summary.error()));
    if (const auto done = file.commit(); !done.has_value()) return fail(done.error().detail);
    say(fmt::format("{}: the state after entry {}, from {}, {}", a.file, summary->index, *source,
                    size_text(progress.done())));
    return 0;
}

}  // namespace

void add_backup(CLI::App& app, tool& chosen) {
    const auto a = std::make_shared<backup_arguments>();
    CLI::App* const command = examples::add_subcommand(
        app, "backup",
        {.summary = "Saves a consistent snapshot of a running Raft cluster in a file.",
         .details =
             "The file has the keys after one log entry, and the coordination store as of a moment "
             "later. It is not encrypted, and only its owner may read it. Only a complete backup "
             "replaces an older one. After kill -9 or a power loss, delete the leftover *.part.\n"
             "The exit status is 0 if the file is complete and on disk. It is 1 if no member gave "
             "a backup, the file could not be stored, or the command was interrupted. It is 2 if "
             "the file cannot be created, or holds something other than a backup.\n"
             "The example uses the cluster from the example of kv --help.",
         .example = "kv backup monday.backup"});
    command->add_option("file", a->file, "file to write the backup to")
        ->required()
        ->type_name("FILE")
        ->check(examples::not_empty());
    add_cluster_arguments(*command, a->cluster);
    command->add_option("--from", a->from, "member to read from")
        ->default_str("a follower")
        ->type_name("NODE")
        ->check(examples::not_empty("a name"));
    command->callback([&chosen, a] { chosen = [a] { return back_up(*a); }; });
}

}  // namespace kv
