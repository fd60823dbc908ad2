// SPDX-License-Identifier: BSL-1.0

// Shows who is in a cluster. In a terminal it is a table that is always up to date, elsewhere a line for each event.
//
//   members                                                     five nodes in a simulated world
//   members --name a --listen 127.0.0.1:7001
//   members --name b --listen 127.0.0.1:7002 --join 127.0.0.1:7001
//
// Nodes on other machines need a key: `openssl rand -hex 32 > key`, then --key key on each of them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "members/in_world.hpp"
#include "members/on_sockets.hpp"

namespace {

/// A text that others are told, of so many bytes at most.
CLI::Validator bytes_up_to(std::size_t most) {
    return {[most](const std::string& text) {
                if (text.size() <= most) return std::string();
                return fmt::format("expected at most {} bytes, not {}", most, text.size());
            },
            examples::in_help(fmt::format("up to {} bytes", most))};
}

int run(int argc, char** argv) {
    CLI::App app{"", "members"};
    examples::set_help_text(
        app, {.summary = "Shows cluster membership with the SWIM gossip protocol "
                         "and a phi accrual failure detector.",
              .details = "Without --name it simulates five nodes and their "
                         "failures. With --name it runs one real node until Ctrl-C.\n"
                         "Each line is an event that one node sees. A member is unanswered after a "
                         "failed probe, and silent when its heartbeats are overdue: the higher "
                         "phi, the less likely is a late one.",
              .example = "members --seed 7"});
    examples::process_options options;
    std::uint64_t seed = 1;
    double interval = 1;
    auto* const name = app.add_option("--name", options.name, "run one real node with this name")
                           ->default_str("a simulation")
                           ->check(examples::not_empty());
    const auto add = [&](const char* option, auto& value, const char* what) {
        return app.add_option(option, value, what)->needs(name);
    };
    add("--listen", options.listen, "address to listen on, as HOST:PORT")->capture_default_str();
    add("--advertise", options.advertise, "address that other nodes use for this one, as HOST:PORT")
        ->default_str("that of --listen")
        ->check(bytes_up_to(coterie::membership::max_member_address))
        ->check(examples::no_octal_address());
    add("--join", options.seeds, "address of a seed node, as HOST:PORT; can be repeated")
        ->default_str("none")
        ->check(examples::no_octal_address());
    add("--key", options.key_file,
        "file of up to 1 MiB with the cluster key, which is required beyond loopback; SIGHUP "
        "reloads it")
        ->default_str("none");
    app.add_flag("--tcp-only", options.tcp_only, "use no UDP; give it to all nodes")->needs(name);
    add("--metadata", options.member.metadata, "string that gossip spreads to all members")
        ->default_str("empty")
        ->check(bytes_up_to(coterie::membership::swim_options().max_metadata));
    add("--interval", interval, "probe interval, in seconds; all other times scale with it")
        ->capture_default_str()
        ->check(examples::between(0.01, 3600.0));
    app.add_flag("--json", options.wants_json,
                 "print a line of JSON for each event, and for the table")
        ->needs(name);
    app.add_option("--seed", seed, "seed of the simulation")
        ->check(examples::whole_number())
        ->capture_default_str()
        ->excludes(name);
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (options.name.empty()) {
        examples::run_in_world(seed);
        return 0;
    }
    options.member.interval = std::chrono::milliseconds(static_cast<std::int64_t>(interval * 1000));
    return examples::run_on_sockets(options);
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("members", run, argc, argv); }
