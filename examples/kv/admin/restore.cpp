// SPDX-License-Identifier: BSL-1.0

// `kv restore`: makes the folder of one node of a new cluster from the file of `kv backup`.
//
// The folder is built under another name and renamed at the end. So it is either whole or absent, also after a crash.

#include <stdlib.h>  // NOLINT(modernize-deprecated-headers): mkdtemp is of POSIX

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <expected>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/App.hpp>
#include <CLI/CLI.hpp>  // IWYU pragma: keep

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup_error.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/text.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "kv/admin/backup_layout.hpp"
#include "kv/admin/progress.hpp"
#include "kv/admin/say.hpp"
#include "kv/admin/tools.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/raft/disk_table.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/engines/raft/keyspace.hpp"
#include "kv/server/command_line.hpp"
#include "kv/server/node.hpp"
#include "kv/server/state_folder.hpp"
#include "kv/server/store_folder.hpp"

namespace kv {

namespace {

using coterie::consensus::backup_errc;
using coterie::consensus::backup_error;
using coterie::consensus::restore_options;
using restore_result = std::expected<coterie::consensus::backup_summary, backup_error>;

std::unexpected<backup_error> folder_error(std::string why) {
    return std::unexpected(backup_error{backup_errc::storage, std::move(why)});
}

coterie::consensus::raft_identity first_voter(const node_options& node) {
    coterie::consensus::raft_identity identity{.name = node.name, .first_voters = {node.name}};
    for (const auto& [name, address] : node.join) identity.first_voters.push_back(name);
    return identity;
}

restore_result restore_keys(const backup_layout& layout, const node_options& node,
                            byte_progress& progress) {
    const auto rows = open_state(node);
    if (!rows.has_value()) return folder_error(rows.error());
    keyspace keys = *rows == nullptr ? keyspace() : keyspace(*rows);
    coterie::adapt::posix_files files;
    restore_result done = coterie::consensus::restore_backup(
        progress.watch(layout.keys()), first_voter(node), keys, files, node.store + "/keys");
    if (done.has_value() && *rows != nullptr && disk_table(*rows).is_newer())
        return std::unexpected(backup_error{backup_errc::unsupported_version});
    return done;
}

/// Fills the empty folder `node.store`. Returns: the summary of the keys, with the revision of the coordination store.
restore_result fill_folder(const backup_layout& layout, std::uint64_t size, node_options node,
                           const restore_options& options) {
    const auto folder = store_folder::take(node);
    if (!folder.has_value()) return folder_error(folder.error());
    byte_progress progress("restored", size);
    restore_result keys = restore_keys(layout, node, progress);
    if (!keys.has_value() && keys.error().code == backup_errc::needs_store) {
        node.is_state_on_disk = true;
        progress = byte_progress("restored", size);
        keys = restore_keys(layout, node, progress);
    }
    // Without the trailer, the reader of the keys takes the coordination store for bytes after the end.
    if (!keys.has_value() && keys.error().code == backup_errc::damaged && !layout.has_trailer())
        keys.error() = {backup_errc::truncated, "its last bytes are missing or wrong"};
    if (!keys.has_value()) return keys;
    coterie::adapt::posix_files files;
    coterie::coordination::keyspace locks;
    restore_result store = coterie::consensus::restore_backup(
        progress.watch(layout.coordination()), first_voter(node), options, locks, files,
        node.store + "/coordination-keys");
    // The keys are whole, so this is a backup, whatever its second half looks like.
    if (!store.has_value() && store.error().code == backup_errc::not_a_backup)
        store.error() = {backup_errc::truncated, "expected the coordination store after the keys"};
    if (!store.has_value()) return store;
    keys->revision = store->revision;
    if (const auto saved = save_origin(node.store, keys->cluster_id); !saved.has_value())
        return folder_error(saved.error());
    // Its log names its members. As a founder it would stop serving when a node of the old cluster claims it.
    if (const auto saved = save_founding(node.store, founding_state::joins); !saved.has_value())
        return folder_error(saved.error());
    return keys;
}

/// Builds the folder beside its place, and moves it there. A rename replaces nothing but an empty folder.
restore_result make_folder(const backup_layout& layout, std::uint64_t size, node_options node,
                           const restore_options& options) {
    std::error_code error;
    // A rename does not follow a link, and the folder behind it may be on another file system.
    if (std::filesystem::is_symlink(node.store, error)) {
        const std::filesystem::path target = std::filesystem::canonical(node.store, error);
        if (error) return folder_error(node.store + ": " + error.message());
        node.store = target;
    }
    error.clear();
    const std::string place = node.store;
    node.store += ".restoring-XXXXXX";
    if (::mkdtemp(node.store.data()) == nullptr)
        return folder_error(place +
                            ": expected a folder that can be made: " + std::strerror(errno));
    restore_result done = fill_folder(layout, size, node, options);
    if (done.has_value()) std::filesystem::rename(node.store, place, error);
    if (error) done = folder_error(place + ": " + error.message());
    if (!done.has_value()) {
        std::filesystem::remove_all(node.store, error);
        return done;
    }
    const auto synced = coterie::adapt::posix_files().sync_directory(place + "/..");
    return synced.has_value() ? done : folder_error(place + ": " + describe(synced.error()));
}

/// No backup that exists now knows of this restore, so the operator has to carry its revision to the next one.
void tell_tokens(std::uint64_t revision, const restore_options& options) {
    say(fmt::format("fencing tokens jump by {}, and continue above {}", options.revision_jump,
                    revision));
    say(
        fmt::format("back up the new cluster soon; to replace it from any earlier backup, pass "
                    "--revision-jump {}",
                    revision + restore_options().revision_jump));
    if (revision >= std::uint64_t{1} << 52)
        say("warning: a double, as in JavaScript or Lua, rounds tokens above 2^53");
}

int restore_node(const std::string& file, node_arguments arguments,
                 const restore_options& options) {
    arguments.engine = "raft";
    // A folder does not keep the addresses, so the list of the command line of the node serves as it is.
    for (std::string& node : arguments.nodes) node = node.substr(0, node.find('='));
    auto node = read_node_arguments(arguments);
    if (!node.has_value()) return fail(node.error(), examples::bad_input);
    while (node->store.size() > 1 && node->store.ends_with('/')) node->store.pop_back();
    std::error_code error;
    if (std::filesystem::exists(std::filesystem::symlink_status(node->store, error)) &&
        !(std::filesystem::is_directory(node->store, error) &&
          std::filesystem::is_empty(node->store, error)))
        return fail("--store " + node->store +
                        ": expected a new or empty folder; restore overwrites nothing",
                    examples::bad_input);
    const std::filesystem::path path = std::filesystem::canonical(file, error);
    if (error) return fail(file + ": " + error.message(), examples::bad_input);
    const std::uint64_t size = std::filesystem::file_size(path, error);
    if (error) return fail(file + ": expected a regular file", examples::bad_input);
    coterie::adapt::posix_files files;
    const restore_result done = make_folder({files, path, size}, size, *node, options);
    if (done.has_value()) {
        say(fmt::format("{}: the state after entry {}, for {} in a new cluster of {}", node->store,
                        done->index, node->name,
                        arguments.nodes.empty() ? node->name : join_names(arguments.nodes)));
        tell_tokens(done->revision, options);
        return 0;
    }
    const backup_error& why = done.error();
    if (why.code == backup_errc::storage) return fail(why.detail + "; nothing was restored");
    if (why.code == backup_errc::cancelled) return fail("cancelled; nothing was restored");
    const bool is_foreign =
        why.code == backup_errc::not_a_backup || why.code == backup_errc::other_machine;
    return fail(fmt::format("{}: {}; {}", file, coterie::to_string(why),
                            is_foreign ? "expected a file of kv backup" : "nothing was restored"),
                examples::bad_input);
}

}  // namespace

void add_restore(CLI::App& app, tool& chosen) {
    const auto file = std::make_shared<std::string>();
    const auto node = std::make_shared<node_arguments>();
    const auto options = std::make_shared<restore_options>();
    CLI::App* const command = examples::add_subcommand(
        app, "restore",
        {.summary = "Creates the data directory of a new Raft node from a backup.",
         .details =
             "The node belongs to a new cluster. That cluster refuses the nodes of the old one, "
             "and serves only after all its own nodes have started. Keys keep their deadlines, so "
             "those that have expired since the backup are gone. A backup of keys on disk is "
             "always restored to disk. If the nodes get different values of --revision-jump, kv "
             "ready fails on those with a smaller one; then restore all again.\n"
             "The directory is built under a temporary name and then renamed, so it may be a "
             "symbolic link but not a mount point. After kill -9 or a power loss, delete the "
             "leftover *.restoring-*.\n"
             "The exit status is 0 if the directory is complete and on disk. It is 1 if reading or "
             "storing failed, or the command was interrupted. It is 2 if the directory is not "
             "empty, or the file is missing, damaged, no backup, or of a later release.\n"
             "The example first backs up the cluster from the example of kv --help.",
         .example = "kv backup monday.backup\n"
                    "kv restore monday.backup --name restored"});
    const auto add = [&](const char* name, auto& value, const char* type, const char* what) {
        return command->add_option(name, value, what)
            ->type_name(type)
            ->check(examples::not_empty());
    };
    add("file", *file, "FILE", "file that kv backup wrote")->required();
    add("--name", node->name, "NAME", "name of the node")->required();
    add("--nodes", node->nodes, "NAMES",
        "all members of the new cluster; restore the same file on each")
        ->default_str("this node alone")
        ->delimiter(',')
        ->allow_extra_args(false);
    add("--store", node->store, "FOLDER", "new or empty data directory")->default_str("NAME.data");
    command->add_flag("--state-on-disk", node->is_state_on_disk,
                      "keep the keys in SQLite; default as in the backup");
    command
        ->add_option("--revision-jump", options->revision_jump,
                     "raise fencing tokens by this much; the same on each node")
        ->type_name("N")
        ->check(examples::whole_number())
        ->capture_default_str();
    command->callback([&chosen, file, node, options] {
        chosen = [file, node, options] { return restore_node(*file, *node, *options); };
    });
}

}  // namespace kv
