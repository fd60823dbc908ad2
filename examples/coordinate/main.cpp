// SPDX-License-Identifier: BSL-1.0

// Locks, leaders, configuration and worker ids for commands and scripts, in etcd, ZooKeeper or a cluster of kv.
//
//   export COORDINATE_ETCD=127.0.0.1:2379
//   coordinate lock nightly -- ./backup.sh

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <CLI/CLI.hpp>

#include "common/arguments.hpp"
#include "common/program.hpp"
#include "coordinate/connection.hpp"
#include "coordinate/tools.hpp"

namespace {

constexpr const char* examples_text =
    "One machine at a time, which is not the one that runs the others:\n"
    "  coordinate lock nightly --etcd 127.0.0.1:2379 -- ./backup.sh\n"
    "Instead of --etcd, --zookeeper or --raft, the environment can have COORDINATE_ETCD,\n"
    "COORDINATE_ZOOKEEPER or COORDINATE_RAFT. `coordinate lock --help` shows what a command "
    "takes.\n";

void add_store_arguments(CLI::App& app, coordinate::store_arguments& into) {
    const auto add = [&](const char* name, auto& value, const char* type, const char* what) {
        return app.add_option(name, value, what)
            ->group("The store")
            ->type_name(type)
            ->check(examples::not_empty());
    };
    add("--etcd", into.etcd, "HOST:PORT", "servers of etcd")
        ->check(examples::no_octal_address())
        ->delimiter(',')
        ->allow_extra_args(false);
    add("--zookeeper", into.zookeeper, "HOST:PORT", "servers of ZooKeeper")
        ->check(examples::no_octal_address())
        ->delimiter(',')
        ->allow_extra_args(false);
    add("--raft", into.raft, "HOST:PORT", "nodes of kv --engine raft --coordination")
        ->check(examples::no_octal_address())
        ->delimiter(',')
        ->allow_extra_args(false);
    add("--user", into.user, "NAME", "who asks, where the store has users");
    add("--password", into.password_file, "FILE", "the password of --user");
    add("--key", into.key_file, "FILE", "the key of the cluster, with --raft");
    app.add_flag("--memory", into.in_memory)->group("");  // for tests
}

/// Where the command line names no store, the environment may.
void read_environment(coordinate::store_arguments& into) {
    if (!into.etcd.empty() || !into.zookeeper.empty() || !into.raft.empty() || into.in_memory)
        return;
    for (const auto& [name, servers] : {std::pair("COORDINATE_ETCD", &into.etcd),
                                        {"COORDINATE_ZOOKEEPER", &into.zookeeper},
                                        {"COORDINATE_RAFT", &into.raft}}) {
        const char* const value = std::getenv(name);
        std::istringstream all(value == nullptr ? "" : value);
        for (std::string server; std::getline(all, server, ',');) servers->push_back(server);
    }
}

int run(int argc, char** argv) {
    CLI::App app{"Locks, leaders, configuration and worker ids for commands and scripts.",
                 "coordinate"};
    app.get_formatter()->column_width(30);
    app.fallthrough();  // the store may be named before the command or after it
    coordinate::common_arguments common;
    coordinate::tool chosen;
    // What follows -- is not this program's.
    char** const end = argv + argc;
    char** const dashes = std::find(argv, end, std::string("--"));
    common.has_command = dashes != end;
    if (common.has_command) common.command.assign(std::next(dashes), end);

    add_store_arguments(app, common.store);
    coordinate::add_lock(app, common, chosen);
    coordinate::add_elect(app, common, chosen);
    coordinate::add_config(app, common, chosen);
    coordinate::add_worker_id(app, common, chosen);
    app.footer(examples_text);  // after the commands, which would have it too
    if (const auto status = examples::parse(app, static_cast<int>(dashes - argv), argv))
        return *status;
    if (!chosen)
        return coordinate::fail(
            "expected a command: lock, elect, config or worker-id; see coordinate --help",
            examples::bad_input);
    if (common.has_command && common.command.empty())
        return coordinate::fail("--: expected a program after it, and its arguments",
                                examples::bad_input);
    read_environment(common.store);
    return chosen();
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("coordinate", run, argc, argv); }
