// SPDX-License-Identifier: BSL-1.0

// A store for texts, numbers and sets that speaks the Redis protocol, on several machines.
//
//   kv --name a --nodes a,b,c          and b, and c, each in a terminal of its own
//   redis-cli set colour red

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "common/help.hpp"
#include "common/program.hpp"
#include "common/sockets/hangup.hpp"
#include "kv/admin/tools.hpp"
#include "kv/server/command_line.hpp"
#include "kv/server/node.hpp"

namespace {

int run(int argc, char** argv) {
    CLI::App app{"", "kv"};
    examples::set_help_text(
        app,
        {.summary = "Runs a node of a replicated key-value store that speaks the Redis protocol.",
         .details =
             "The raft engine uses Raft consensus, and is linearizable. The dynamo engine uses "
             "leaderless replication with read and write quorums. The subcommands operate a "
             "running "
             "cluster. SIGHUP makes a node reload its keys, password and certificates. It keeps "
             "the old secret if a file is bad, and clients stay logged in.\n"
             "Files with a key or a password may be UTF-8 or UTF-16. They must not be "
             "world-readable, unless COTERIE_ALLOW_READABLE_SECRETS is 1.\n"
             "A name has up to 64 letters, digits, dashes, underscores and dots. The only member "
             "of a Raft cluster refuses a restart with other --nodes or with --join; give it a new "
             "--store for that.\n"
             "A node resolves its listen addresses once, prefers IPv4, and waits about a minute "
             "for DNS. With a key or TLS and a host name in --nodes, it listens on all IPv4 "
             "interfaces unless you set --listen.\n"
             "The example starts three Raft nodes in the background; then try: redis-cli set "
             "colour red\n"
             "On three machines, use: --nodes a=10.0.0.1:7101,b=10.0.0.2:7101,c=10.0.0.3:7101 "
             "--key FILE",
         .example = "kv --name a --nodes a,b,c &\n"
                    "kv --name b --nodes a,b,c &\n"
                    "kv --name c --nodes a,b,c &"});
    app.get_formatter()->column_width(24);
    kv::tool chosen;
    kv::add_status(app, chosen);
    kv::add_ready(app, chosen);
    kv::add_members(app, chosen);
    kv::add_backup(app, chosen);
    kv::add_restore(app, chosen);
    kv::add_verify(app, chosen);
    kv::add_repair(app, chosen);
    kv::add_load(app, chosen);
    kv::node_arguments arguments;
    kv::add_node_arguments(app, arguments);
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (chosen) {
        // A command would ignore the options of a node, and so ask another cluster than the user means.
        for (const CLI::Option* option : app.get_options())
            if (option->count() > 0)
                return kv::fail(
                    fmt::format("{}: this option starts a node, and cannot be combined with a "
                                "command; see kv {} --help",
                                option->get_name(), app.get_subcommands().front()->get_name()),
                    examples::bad_input);
        return chosen();
    }
    examples::catch_hangups();
    const auto options = kv::read_node_arguments(arguments);
    if (options.has_value()) return kv::run_node(*options);
    return kv::fail(options.error(), examples::bad_input);
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("kv", run, argc, argv); }
