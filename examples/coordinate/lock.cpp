// SPDX-License-Identifier: BSL-1.0

// `coordinate lock`: runs a command while it has a lock.

#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/coordination/lock.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/shell.hpp"
#include "coordinate/acquire.hpp"
#include "coordinate/connection.hpp"
#include "coordinate/guard.hpp"
#include "coordinate/runner.hpp"
#include "coordinate/store.hpp"
#include "coordinate/times.hpp"
#include "coordinate/tools.hpp"

namespace coordinate {

namespace {

using namespace coterie::coordination;
using examples::bad_input;

struct lock_request {
    std::string name;
    lease_arguments lease;
    std::vector<std::string> stray;
};

int lock(const lock_request& asked, const common_arguments& common) {
    if (!asked.stray.empty())
        return fail(fmt::format("{}: expected -- before the program, as coordinate lock {} -- {}",
                                asked.stray.front(), examples::shell_word(asked.name),
                                examples::shell_word(asked.stray.front())),
                    bad_input);
    if (!common.has_command)
        return fail(fmt::format("expected a program to run, as coordinate lock {} -- ./backup.sh",
                                examples::shell_word(asked.name)),
                    bad_input);
    if (!is_lock_name(asked.name))
        return fail(fmt::format("lock {}: expected a name, as jobs/nightly, that does not end in / "
                                "and has no part that begins with ~",
                                asked.name.empty() ? "\"\"" : asked.name),
                    bad_input);
    const auto times = read_lease_arguments(asked.lease);
    if (!times.has_value()) return fail(times.error(), bad_input);
    const auto store = read_store_arguments(common.store);
    if (!store.has_value()) return fail(store.error(), bad_input);

    runner run(guarded_command{.words = common.command,
                               .variables = {{"COORDINATE_LOCK", asked.name}},
                               .number_variable = "COORDINATE_TOKEN",
                               .grace = times->grace});
    const auto client = connection::open(*store, times->lease);
    if (!client.has_value()) return fail(client.error());
    const auto held =
        acquire(wanted_lock(asked.name, own_name(), *client, run), *times, *client, run);
    if (!held.has_value()) return held.error();
    const auto end = run.run(*held, held->token().value);
    return end.has_value() ? status_after(*end, *held, asked.name + ": the lock was lost")
                           : run.status();
}

}  // namespace

void add_lease_arguments(CLI::App& command, lease_arguments& into) {
    command
        .add_option("--wait", into.wait, "longest wait, as a duration such as 500ms, 10s or 1min")
        ->default_str("no limit")
        ->type_name("TIME")
        ->check(examples::not_empty());
    command.add_flag("--try", into.tries, "give up at once instead of waiting");
    command
        .add_option(
            "--grace", into.grace,
            "time between SIGTERM and SIGKILL when the lease is lost, as a duration such as 500ms")
        ->capture_default_str()
        ->type_name("TIME")
        ->check(examples::not_empty());
    command
        .add_option(
            "--ttl", into.ttl,
            "lease duration, such as 30s, after which others take over from a failed holder")
        ->default_str("10s, or more if --grace needs it")
        ->type_name("TIME")
        ->check(examples::not_empty());
}

void add_lock(CLI::App& app, const common_arguments& common, tool& chosen) {
    CLI::App* const command = examples::add_subcommand(
        app, "lock",
        {.summary = "Runs a program under a distributed lock.",
         .details =
             "The program follows --, and finds the fencing token in COORDINATE_TOKEN and the "
             "lock's name in COORDINATE_LOCK. It is stopped if the lock is lost.\n"
             "The exit status is that of the program. It is 75 if another process holds the lock, "
             "76 if the lock was lost, and 1 if the store refuses or does not respond.\n"
             "The example uses the server from the example of coordinate --help.",
         .example =
             "coordinate lock jobs/nightly --raft 127.0.0.1:7201 -- printenv COORDINATE_TOKEN"});
    const auto asked = std::make_shared<lock_request>();
    command->add_option("NAME", asked->name, "name of the lock, as jobs/nightly")->required();
    command->add_option("STRAY", asked->stray)->group("");
    add_lease_arguments(*command, asked->lease);
    command->callback(
        [&chosen, &common, asked] { chosen = [&common, asked] { return lock(*asked, common); }; });
}

}  // namespace coordinate
