// SPDX-License-Identifier: BSL-1.0

// Locks, leaders, configuration and worker ids for commands and scripts, in etcd, ZooKeeper or a cluster of kv.
//
//   export COORDINATE_ETCD=127.0.0.1:2379
//   coordinate lock nightly -- ./backup.sh

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>

#include <unistd.h>

#include <fmt/format.h>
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
    "COORDINATE_ZOOKEEPER or COORDINATE_RAFT. For etcd it can also have ETCDCTL_ENDPOINTS,\n"
    "ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY, ETCDCTL_USER and ETCDCTL_PASSWORD.\n"
    "`coordinate lock --help` shows what a command takes.\n";

void add_store_arguments(CLI::App& app, coordinate::store_arguments& into) {
    const auto add = [&](const char* name, auto& value, const char* type, const char* what) {
        return app.add_option(name, value, what)
            ->group("The store")
            ->type_name(type)
            ->check(examples::not_empty());
    };
    const auto add_servers = [&](const char* name, auto& value, const char* what) {
        add(name, value, "HOST:PORT", what)->allow_extra_args(false);
    };
    add_servers("--etcd,--endpoints", into.etcd, "servers of etcd, also with http:// or https://");
    add_servers("--zookeeper", into.zookeeper, "servers of ZooKeeper, and a chroot: a:2181,b/app");
    add_servers("--raft", into.raft, "nodes of kv --engine raft --coordination");
    add("--user", into.user, "NAME", "who asks, where the store has users;\nalso NAME:PASSWORD");
    add("--password", into.password_file, "FILE", "the password of --user");
    add("--cacert", into.cacert_file, "FILE", "the CA that has signed the certificates of etcd");
    add("--cert", into.cert_file, "FILE", "the certificate of this client, with --etcd");
    add("--key", into.key_file, "FILE", "the key of --cert; with --raft, that of the cluster");
    add("--marks", into.marks, "PREFIX",
        "where this client writes its own keys; default\nCOORDINATE_MARKS, or coterie/clients/");
    add("--locks", into.locks, "RECIPE",
        "curator or kazoo: also exclude its locks, with\n--zookeeper")
        ->check(examples::one_of({"own", "curator", "kazoo"}));
    app.add_flag("--natural-names", into.has_natural_names,
                 "name new nodes as zkCli does, with --zookeeper")
        ->group("The store");
    app.add_flag("--insecure-skip-tls-verify", into.skips_verification)->group("");
    app.add_flag("--memory", into.in_memory)->group("");  // for tests
}

void read_environment(coordinate::store_arguments& into) {
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string_view text = *entry;
        if (const std::size_t equals = text.find('='); equals != text.npos)
            into.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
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
