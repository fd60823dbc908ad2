// SPDX-License-Identifier: BSL-1.0

// `coordinate elect`: one of many leads, and runs a command as long as it does. Others can watch who that is.

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/election.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/transaction.hpp>

#include "common/help.hpp"
#include "common/program.hpp"
#include "common/shell.hpp"
#include "common/text_input.hpp"
#include "coordinate/acquire.hpp"
#include "coordinate/connection.hpp"
#include "coordinate/delay_reporter.hpp"
#include "coordinate/guard.hpp"
#include "coordinate/runner.hpp"
#include "coordinate/store.hpp"
#include "coordinate/times.hpp"
#include "coordinate/tools.hpp"

namespace coordinate {

namespace {

using namespace coterie::coordination;
using examples::bad_input;

struct election_request {
    std::string name;
    std::string value;
    bool watches = false;
    lease_arguments lease;
    std::vector<std::string> stray;
};

/// Scripts read this line by line.
void say(const std::string& line) {
    fmt::print("{}\n", examples::for_terminal(line));
    std::fflush(stdout);
}

/// Prints who leads, and again whenever that changes.
int watch(const election_request& asked, store_address store) {
    store.is_for_watch = true;
    const runner signals(std::nullopt);
    const auto client = connection::open(store);
    if (!client.has_value()) return fail(client.error());
    if (const auto queue = client->read(queue_of(asked.name)); !queue.has_value())
        return fail(queue.error());
    configuration candidates;
    std::string told;
    const auto watch = (*client)->watch(queue_of(asked.name), [&](const client_event& e) {
        if (!candidates.take(e, coterie::adapt::boottime_clock::now())) return;
        const key_value* const leader = leader_of(candidates);
        if (e.is_restored) note_restored();
        const std::string line = leader == nullptr ? "nobody leads"
                                                   : fmt::format("{} leads in term {}",
                                                                 name_in(*leader), leader->created);
        if (std::exchange(told, line) != line) say(line);
    });
    const delay_reporter reporter(*client);
    signals.wait(watch);
    return signals.stopped().stop_requested()
               ? signals.status()
               : fail(fmt::format("{}: the watch has ended{}", asked.name, why_ended(watch)));
}

/// Wants to lead until a signal comes, or until the command has ended by itself.
int campaign(const election_request& asked, const common_arguments& common,
             const store_address& store, const lease_times& times) {
    std::optional<guarded_command> command;
    if (common.has_command)
        command = {.words = common.command,
                   .variables = {{"COORDINATE_ELECTION", asked.name}},
                   .number_variable = "COORDINATE_TOKEN",
                   .grace = times.grace};
    runner run(command);
    const auto client = connection::open(store, times.lease);
    if (!client.has_value()) return fail(client.error());
    const std::string name = asked.value.empty() ? own_name() : asked.value;
    const auto tell = [&](const std::string& line) { command ? note(line) : say(line); };
    wanted office = wanted_lock(asked.name, name, *client, run);
    office.announce = [&](const wanted::keys& queue) { tell(first_in(queue) + " leads; waiting"); };
    while (!run.stopped().stop_requested()) {
        const auto held = acquire(office, times, *client, run);
        if (!held.has_value()) return held.error();
        office.was_held = true;
        tell(fmt::format("{} leads in term {}", name, held->token().value));
        if (!command) {
            run.wait(*held);
        } else {
            const auto end = run.run(*held, held->token().value);
            if (end.has_value() && (!end->was_stopped || end->is_guard_gone))
                return status_after(*end, *held, "");
        }
        if (!run.stopped().stop_requested()) tell(name + " leads no longer");
    }
    return run.status();
}

int elect(const election_request& asked, const common_arguments& common) {
    if (!asked.stray.empty())
        return fail(fmt::format("{}: expected -- before the program, as coordinate elect {} -- {}",
                                asked.stray.front(), examples::shell_word(asked.name),
                                examples::shell_word(asked.stray.front())),
                    bad_input);
    if (!is_lock_name(asked.name))
        return fail(fmt::format("elect {}: expected a name, as jobs/leader, that does not end in / "
                                "and has no part that begins with ~",
                                asked.name.empty() ? "\"\"" : asked.name),
                    bad_input);
    if (asked.watches && common.has_command)
        return fail("--watch: cannot be combined with a program", bad_input);
    if (asked.watches && !asked.value.empty())
        return fail("--watch: cannot be combined with --value", bad_input);
    const auto times = read_lease_arguments(asked.lease);
    if (!times.has_value()) return fail(times.error(), bad_input);
    const auto store = read_store_arguments(common.store);
    if (!store.has_value()) return fail(store.error(), bad_input);
    return asked.watches ? watch(asked, *store) : campaign(asked, common, *store, *times);
}

}  // namespace

void add_elect(CLI::App& app, const common_arguments& common, tool& chosen) {
    CLI::App* const command = examples::add_subcommand(
        app, "elect",
        {.summary = "Joins a leader election, and runs a program while it leads.",
         .details = "The program follows --, and finds the term in COORDINATE_TOKEN, for use as a "
                    "fencing token. The election's name is in COORDINATE_ELECTION. The program is "
                    "stopped before another candidate can lead, and started again in this "
                    "candidate's next term. The command ends when the program exits by itself.\n"
                    "The example uses the server from the example of coordinate --help.",
         .example =
             "coordinate elect jobs/leader --raft 127.0.0.1:7201 -- printenv COORDINATE_TOKEN"});
    const auto asked = std::make_shared<election_request>();
    command->add_option("NAME", asked->name, "name of the election, as jobs/leader")->required();
    command->add_option("STRAY", asked->stray)->group("");
    command->add_flag("--watch", asked->watches,
                      "only print the leader, and each change of leader");
    command
        ->add_option("--value", asked->value,
                     "value that this candidate publishes, such as its address")
        ->default_str("HOST:PID")
        ->type_name("TEXT");
    add_lease_arguments(*command, asked->lease);
    command->callback(
        [&chosen, &common, asked] { chosen = [&common, asked] { return elect(*asked, common); }; });
}

}  // namespace coordinate
