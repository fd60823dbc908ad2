// SPDX-License-Identifier: BSL-1.0

// Nodes that count for each other and never forget a count, whatever crashes. The same program runs in a simulated world
// and as real processes.
//
//   pingpong                                                    three nodes in a world; b crashes and comes back
//   pingpong --name a --listen 127.0.0.1:7101 --peer b=127.0.0.1:7102 --store a.records
//   pingpong --name b --listen 127.0.0.1:7102 --peer a=127.0.0.1:7101 --store b.records

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "pingpong/node.hpp"
#include "pingpong/on_sockets.hpp"

namespace {

void run_in_world(std::uint64_t seed) {
    using namespace std::chrono_literals;
    const std::vector<std::string> names{"a", "b", "c"};
    coterie::sim::world world(seed);
    coterie::sim::host_network net(world);
    const auto run = [&](coterie::host& node) {
        std::vector<std::string> peers;
        for (const std::string& name : names)
            if (name != node.name()) peers.push_back(name);
        examples::run_node(node, peers);
    };
    for (const std::string& name : names) net.add(name, run);
    world.run_for(2500ms);
    fmt::print("         --- b crashes\n");
    world.crash(1);
    world.run_for(1s);
    fmt::print(
        "         --- b restarts with its stored counter; each line shows its node's uptime\n");
    world.restart(1);
    world.run_for(1500ms);
}

int run(int argc, char** argv) {
    CLI::App app{"", "pingpong"};
    examples::set_help_text(
        app,
        {.summary = "Runs the same node code in a deterministic simulation or as real processes.",
         .details = "Once a second, each node asks its peers to increment a durable counter, which "
                    "survives a crash. Without --name it simulates three nodes, of which one "
                    "crashes and restarts. With --name it runs one real node until Ctrl-C.",
         .example = "pingpong --seed 7"});
    examples::node_options options;
    std::uint64_t seed = 1;
    std::vector<std::string> peers;
    auto* const name = app.add_option("--name", options.name, "run one real node with this name")
                           ->default_str("a simulation")
                           ->check(examples::not_empty());
    app.add_option("--listen", options.listen, "address to listen on, as HOST:PORT")
        ->capture_default_str()
        ->needs(name);
    app.add_option("--peer", peers, "another node, as NAME=HOST:PORT; can be repeated")
        ->default_str("none")
        ->check(examples::no_octal_address())
        ->needs(name);
    app.add_option("--store", options.store, "data directory")
        ->default_str("NAME.records")
        ->check(examples::not_empty())
        ->needs(name);
    app.add_option("--seed", seed, "seed of the simulation")
        ->check(examples::whole_number())
        ->capture_default_str()
        ->excludes(name);
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (options.name.empty()) {
        run_in_world(seed);
        return 0;
    }
    for (const std::string& peer : peers) {
        const std::size_t equals = peer.find('=');
        const auto refuse = [&](const char* expected) {
            return examples::report_error("pingpong",
                                          fmt::format("--peer {}: expected {}", peer, expected));
        };
        if (equals == 0 || equals == std::string::npos)
            return refuse("name=host:port, as b=127.0.0.1:7102");
        const std::string address = peer.substr(equals + 1);
        if (options.peers.try_emplace(peer.substr(0, equals), address).first->second != address)
            return refuse("one address for each peer");
    }
    if (options.store.empty()) options.store = options.name + ".records";
    return examples::run_on_sockets(options);
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("pingpong", run, argc, argv); }
