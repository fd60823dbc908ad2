// SPDX-License-Identifier: BSL-1.0

// `coordinate lock`: runs a command while it has a lock.

#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/coordination/lock.hpp>

#include "common/arguments.hpp"
#include "common/program.hpp"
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
                                asked.stray.front(), asked.name, asked.stray.front()),
                    bad_input);
    if (!common.has_command)
        return fail(fmt::format("expected a program to run, as coordinate lock {} -- ./backup.sh",
                                asked.name),
                    bad_input);
    if (!is_lock_name(asked.name))
        return fail(fmt::format("lock {}: expected a name, as jobs/nightly, without / at its end "
                                "and ~ at the beginning of a part",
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
    command.add_option("--wait", into.wait, "give up after this time; default never")
        ->type_name("TIME")
        ->check(examples::not_empty());
    command.add_flag("--try", into.tries, "do not wait");
    command
        .add_option("--grace", into.grace,
                    "if the lock is lost, the program has so long to\n"
                    "end; default 2s")
        ->type_name("TIME")
        ->check(examples::not_empty());
    command
        .add_option("--ttl", into.ttl,
                    "if this machine is lost, others get the lock after\n"
                    "this time; default 10s, or what --grace needs")
        ->type_name("TIME")
        ->check(examples::not_empty());
}

void add_lock(CLI::App& app, const common_arguments& common, tool& chosen) {
    CLI::App* const command =
        app.add_subcommand("lock", "run a program while no other machine has the lock");
    const auto asked = std::make_shared<lock_request>();
    command->add_option("NAME", asked->name, "the lock, as jobs/nightly")->required();
    command->add_option("STRAY", asked->stray)->group("");
    add_lease_arguments(*command, asked->lease);
    command->footer(
        "  coordinate lock jobs/nightly -- ./backup.sh --all\n"
        "The program has the fencing token of the lock in its environment, COORDINATE_TOKEN, and "
        "the\n"
        "name in COORDINATE_LOCK. The exit status is that of the program, or 75: another has the "
        "lock;\n"
        "76: the lock was lost, and the program was stopped; 1: the store refuses or is silent.\n");
    command->callback(
        [&chosen, &common, asked] { chosen = [&common, asked] { return lock(*asked, common); }; });
}

}  // namespace coordinate
