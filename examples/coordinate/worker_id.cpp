// SPDX-License-Identifier: BSL-1.0

// `coordinate worker-id`: a number that no other process has, for makers of Snowflakes.

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/coordination/worker_ids.hpp>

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

struct worker_request {
    std::string folder = "workers";
    std::uint64_t count = 1024;
    lease_arguments lease;
    std::vector<std::string> stray;
};

/// Returns whether every id below --count has a holder.
bool are_all_taken(const worker_request& asked, const std::vector<key_value>& keys) {
    const auto taken = std::ranges::count_if(keys, [&](const key_value& k) {
        const char* const begin = k.key.data() + std::min(k.key.size(), asked.folder.size() + 1);
        std::uint64_t worker = 0;
        const char* const rest = std::from_chars(begin, k.key.data() + k.key.size(), worker).ptr;
        return rest != begin && std::string_view(rest) == ".holder" && worker < asked.count;
    });
    return static_cast<std::uint64_t>(taken) >= asked.count;
}

/// Waits for a worker id. Errors: the exit status.
std::expected<coterie::adapt::holding, int> acquire_id(const worker_request& asked,
                                                       const lease_times& times,
                                                       const connection& client,
                                                       const runner& run) {
    const std::string all_taken = fmt::format("all {} ids are taken", asked.count);
    std::vector<key_value> before;
    const wanted id{
        .name = asked.folder,
        .range = all_below(asked.folder + '/'),
        .find_holder =
            [&](const wanted::keys& keys) {
                before = keys;
                return are_all_taken(asked, keys) ? std::optional(all_taken) : std::nullopt;
            },
        .announce =
            [&](const wanted::keys&) {
                note(fmt::format("{}: {}; waiting for one", asked.folder, all_taken));
            },
        .take =
            [&](std::chrono::nanoseconds wait) {
                worker_options options{.folder = asked.folder,
                                       .count = asked.count,
                                       .value = own_name(),
                                       .wait = wait};
                auto held = client->claim_worker(options, run.stopped());
                if (held.has_value() || held.error() != store_errc::timed_out || wait.count() > 0)
                    return held;
                // An id that was just given back rests for the clock error, although nobody has it.
                const auto keys = client->read(all_below(asked.folder + '/'));
                if (!keys.has_value()) return wanted::attempt(std::unexpected(keys.error()));
                if (are_all_taken(asked, *keys)) return held;
                options.wait = 2 * options.max_clock_error;
                return client->claim_worker(options, run.stopped());
            },
        .refusal = "each id is taken, or still reserved for its last holder"};
    auto held = acquire(id, times, client, run);
    if (!held.has_value()) return held;
    // The record of an id keeps the next holder away from the last one. If somebody has removed the record during the
    // wait, the last holder's command needs time to stop.
    const std::string record = fmt::format("{}/{}", asked.folder, held->acquired().worker);
    if (const auto old = std::ranges::find(before, record, &key_value::key); old != before.end()) {
        const auto found = client.read({.key = record});
        if (!found.has_value() || found->empty() || found->front().created != old->created)
            run.pause(times.lease.stop_time);
    }
    return held;
}

/// Runs the command, or prints the id and waits. Returns: the exit status.
int use_id(const coterie::adapt::holding& held, bool has_command, runner& run) {
    const std::uint64_t worker = held.acquired().worker;
    const std::string loss = fmt::format("worker id {} was lost", worker);
    if (has_command) {
        const auto end = run.run(held, worker);
        return end.has_value() ? status_after(*end, held, loss) : run.status();
    }
    fmt::print("{}\n", worker);
    std::fflush(stdout);
    run.wait(held);
    return run.stopped().stop_requested() ? run.status() : fail(loss + why_ended(held), was_lost);
}

int claim(const worker_request& asked, const common_arguments& common) {
    if (!asked.stray.empty())
        return fail(fmt::format("{}: expected -- before the program, as coordinate worker-id -- {}",
                                asked.stray.front(), examples::shell_word(asked.stray.front())),
                    bad_input);
    if (!is_lock_name(asked.folder))
        return fail(fmt::format("--of {}: expected a name, as workers",
                                asked.folder.empty() ? "\"\"" : asked.folder),
                    bad_input);
    const auto times = read_lease_arguments(asked.lease);
    if (!times.has_value()) return fail(times.error(), bad_input);
    const auto store = read_store_arguments(common.store);
    if (!store.has_value()) return fail(store.error(), bad_input);

    std::optional<guarded_command> command;
    if (common.has_command)
        command = {.words = common.command,
                   .variables = {},
                   .number_variable = "COORDINATE_WORKER",
                   .grace = times->grace};
    runner run(command);
    const auto client = connection::open(*store, times->lease);
    if (!client.has_value()) return fail(client.error());
    auto held = acquire_id(asked, *times, *client, run);
    if (!held.has_value()) return held.error();
    const int status = use_id(*held, common.has_command, run);
    // If the lease ends before the store has the id back, the id stays reserved for half a minute.
    if (held->is_held())
        if (const auto released = held->release(); !released.has_value())
            note(client->explain(released.error()));
    return status;
}

}  // namespace

void add_worker_id(CLI::App& app, const common_arguments& common, tool& chosen) {
    CLI::App* const command = examples::add_subcommand(
        app, "worker-id",
        {.summary = "Leases a unique worker id, as a Snowflake generator needs.",
         .details = "The program follows --, and finds the id in COORDINATE_WORKER. Without a "
                    "program, the command prints the id and holds it until Ctrl-C.\n"
                    "The example uses the server from the example of coordinate --help.",
         .example = "coordinate worker-id --raft 127.0.0.1:7201 -- printenv COORDINATE_WORKER"});
    const auto asked = std::make_shared<worker_request>();
    command->add_option("STRAY", asked->stray)->group("");
    command->add_option("--count", asked->count, "number of ids, which start at 0")
        ->capture_default_str()
        ->type_name("NUMBER")
        ->check(examples::between(std::uint64_t{1}, std::uint64_t{1} << 32));
    command->add_option("--of", asked->folder, "name of the pool in which the ids are unique")
        ->capture_default_str()
        ->type_name("NAME");
    add_lease_arguments(*command, asked->lease);
    command->callback(
        [&chosen, &common, asked] { chosen = [&common, asked] { return claim(*asked, common); }; });
}

}  // namespace coordinate
