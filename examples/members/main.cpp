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
    CLI::App app{"Shows who is in a cluster.", "members"};
    examples::process_options options;
    std::uint64_t seed = 1;
    double interval = 1;
    auto* const name = app.add_option("--name", options.name,
                                      "run as one real node of that name; default a world of five")
                           ->check(examples::not_empty());
    const auto add = [&](const char* option, auto& value, const char* what) {
        return app.add_option(option, value, what)->capture_default_str()->needs(name);
    };
    add("--listen", options.listen, "where it listens, host:port");
    add("--advertise", options.advertise,
        "where others reach it, host:port; default where it listens")
        ->check(bytes_up_to(coterie::membership::max_member_address))
        ->check(examples::no_octal_address());
    add("--join", options.seeds, "where another node is, host:port; repeat for more")
        ->check(examples::no_octal_address());
    add("--key", options.key_file, "a file with the key of the cluster; needed beyond loopback");
    add("--metadata", options.member.metadata, "a text that all others are told")
        ->check(bytes_up_to(coterie::membership::swim_options().max_metadata));
    add("--interval", interval, "seconds between questions to others; all other times follow it")
        ->check(examples::between(0.01, 3600.0));
    app.add_flag("--json", options.wants_json,
                 "print a line of JSON for each event, and for the table")
        ->needs(name);
    app.add_option("--seed", seed, "the seed of the world")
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
