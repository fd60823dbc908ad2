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
#include "common/help.hpp"
#include "common/program.hpp"
#include "coordinate/connection.hpp"
#include "coordinate/tools.hpp"

namespace {

void add_store_arguments(CLI::App& app, coordinate::store_arguments& into) {
    const auto add = [&](const char* name, auto& value, const char* type, const char* what) {
        return app.add_option(name, value, what)
            ->group("The store")
            ->type_name(type)
            ->check(examples::not_empty());
    };
    const auto add_servers = [&](const char* name, auto& value, const char* what) {
        return add(name, value, "HOST:PORT", what)->allow_extra_args(false);
    };
    add_servers("--etcd,--endpoints", into.etcd,
                "etcd servers, optionally with http:// or https://")
        ->default_str("$COORDINATE_ETCD, then $ETCDCTL_ENDPOINTS");
    add_servers("--zookeeper", into.zookeeper,
                "ZooKeeper servers and an optional chroot, as a:2181,b/app")
        ->default_str("$COORDINATE_ZOOKEEPER");
    add_servers("--raft", into.raft, "--coordination addresses of the nodes of kv")
        ->default_str("$COORDINATE_RAFT");
    add("--user", into.user, "NAME", "user name")->default_str("none, or $ETCDCTL_USER for etcd");
    add("--password", into.password_file, "FILE", "file of up to 1 MiB with the password of --user")
        ->default_str("none, or the password in $ETCDCTL_PASSWORD for etcd");
    add("--cacert", into.cacert_file, "FILE",
        "PEM file of the CA that signed the certificates of etcd or kv")
        ->default_str("none, or $ETCDCTL_CACERT for etcd");
    add("--cert", into.cert_file, "FILE", "PEM file of the client certificate for etcd or kv")
        ->default_str("none, or $ETCDCTL_CERT for etcd");
    add("--key", into.key_file, "FILE",
        "PEM file of the private key of --cert; with --raft and no --cert, the file that kv has "
        "as --coordination-key, of up to 1 MiB")
        ->default_str("none, or $ETCDCTL_KEY for etcd");
    add("--marks", into.marks, "PREFIX", "prefix of this client's deduplication keys")
        ->default_str("$COORDINATE_MARKS, then coterie/clients/");
    add("--locks", into.locks, "RECIPE",
        "lock recipe for --zookeeper, where curator and kazoo also exclude the locks of that "
        "library")
        ->default_str("own")
        ->check(examples::one_of({"own", "curator", "kazoo"}));
    app.add_flag("--natural-names", into.has_natural_names,
                 "with --zookeeper, name new znodes as zkCli does")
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
    CLI::App app{"", "coordinate"};
    examples::set_help_text(
        app,
        {.summary = "Gives shell scripts distributed locks, leader election, configuration and "
                    "unique worker ids.",
         .details =
             "It keeps them in etcd, in ZooKeeper or in a Raft cluster of kv. One of --etcd, "
             "--zookeeper and --raft is required, or its environment variable.\n"
             "An etcd address without a scheme uses TLS if there is a CA or a client certificate. "
             "TLS to kv needs --cacert, --cert and --key. Server certificates are always verified, "
             "and a private key must have no passphrase.\n"
             "A key or a password is read only once. Its file must not be world-readable, "
             "unless COTERIE_ALLOW_READABLE_SECRETS is 1.\n"
             "The example starts kv in the background, and prints the fencing token of a lock.",
         .example =
             "kv --name locks --coordination 127.0.0.1:7201 &\n"
             "sleep 2\n"
             "coordinate lock jobs/nightly --raft 127.0.0.1:7201 -- printenv COORDINATE_TOKEN"});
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
