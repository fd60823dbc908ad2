// SPDX-License-Identifier: BSL-1.0

// `kv status`, `kv members` and `kv repair`: what an operator asks a running cluster.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <functional>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <unistd.h>

#include <fmt/core.h>
#include <CLI/CLI.hpp>

#include <coterie/adapt/asio_sockets.hpp>

#include "common/arguments.hpp"
#include "common/program.hpp"
#include "common/secret.hpp"
#include "common/text_input.hpp"
#include "kv/cluster_view.hpp"
#include "kv/tools.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

constexpr auto limit = 60s;  // for a change of the members

void say(const std::string& line) {
    fmt::print("{}\n", examples::for_terminal(line));
    std::fflush(stdout);
}

/// Adds a command that is carried out with the address of the cluster.
CLI::App* add_command(CLI::App& app, const char* name, const char* what, tool& chosen,
                      std::function<int(const cluster_address&)> carry_out) {
    CLI::App* const command = app.add_subcommand(name, what);
    const auto asked = std::make_shared<cluster_arguments>();
    add_cluster_arguments(*command, *asked);
    command->callback([&chosen, asked, carry_out = std::move(carry_out)] {
        chosen = [asked, carry_out] {
            const auto cluster = read_cluster_arguments(*asked);
            return cluster.has_value() ? carry_out(*cluster)
                                       : fail(cluster.error(), examples::bad_input);
        };
    });
    return command;
}

int show_status(const cluster_address& cluster, bool watches) {
    for (;;) {
        const auto nodes = look_at(cluster);
        if (!nodes.has_value() && !watches) return fail("--at: " + nodes.error());
        const std::string text = nodes.has_value() ? draw(*nodes) : nodes.error() + '\n';
        if (watches && ::isatty(STDOUT_FILENO) != 0) fmt::print("\x1b[H\x1b[2J");
        fmt::print("{}", examples::for_terminal(text));
        std::fflush(stdout);
        if (!watches) return 0;
        std::this_thread::sleep_for(1s);
    }
}

// --- members ---

enum class member_order : std::uint8_t {
    add,
    remove,
    transfer
};

bool has_word(const std::string& text, const std::string& word) {
    return (' ' + text + ' ').find(' ' + word + ' ') != std::string::npos;
}

/// Who leads, as the answering nodes say.
const node_view* find_leader(const std::vector<node_view>& nodes) {
    const node_view* leader = nullptr;
    for (const node_view& node : nodes)
        if (node.text("role") == "leader" &&
            (leader == nullptr || node.number("term") > leader->number("term")))
            leader = &node;
    return leader;
}

/// Whether the store behind coordination/ has followed the voters (coordination.hpp). A node with an older program has none.
bool has_followed(const node_view& leader) {
    const std::string voters = leader.text("coordination_voters");
    std::istringstream all(leader.text("voters"));
    std::size_t size = 0;
    for (std::string name; all >> name; size += name.size() + 1)
        if (!has_word(voters, name)) return voters.empty();
    return voters.empty() || voters.size() + 1 == size;
}

/// What the cluster says once the order has been carried out; empty until then.
std::string outcome_of(member_order order, const std::string& name, const node_view& leader) {
    const std::string voters = leader.text("voters");
    if (order != member_order::transfer && !has_followed(leader)) return {};
    switch (order) {
        case member_order::add:
            if (has_word(voters, name)) return name + " is a member; the voters are " + voters;
            break;
        case member_order::remove:
            if (!has_word(voters, name) && !has_word(leader.text("learners"), name))
                return name + " is no member and may be stopped; the voters are " + voters;
            break;
        case member_order::transfer:
            if (leader.name == name) return name + " leads";
            break;
    }
    return {};
}

bool runs(const std::vector<node_view>& nodes, const std::string& engine) {
    return std::ranges::any_of(nodes,
                               [&](const node_view& n) { return n.text("engine") == engine; });
}

int change_members(const cluster_address& cluster, member_order order, const std::string& name) {
    const auto until = steady_clock::now() + limit;
    std::string told;  // the last line about what it waits for
    const auto wait_for = [&](const std::string& what) {
        if (told != what) say("waits: " + what);
        told = what;
        std::this_thread::sleep_for(200ms);
    };
    bool is_asked = false, is_done = false;
    while (steady_clock::now() < until) {
        const auto nodes = look_at(cluster);
        if (!nodes.has_value()) return fail("--at: " + nodes.error());
        if (runs(*nodes, "dynamo"))
            return fail("expected a cluster of the engine raft; the nodes of dynamo are fixed");
        const node_view* const leader = find_leader(*nodes);
        if (leader == nullptr) {
            wait_for(is_asked ? "the members elect a leader"
                              : "no node leads; a majority of the members must run");
            continue;
        }
        const auto known = std::ranges::find(*nodes, name, &node_view::name);
        const std::string members = leader->text("voters") + ' ' + leader->text("learners");
        if (order == member_order::remove && !is_asked && known == nodes->end() &&
            !has_word(members, name))
            return fail(fmt::format("{}: expected a member; the voters are {}", name,
                                    leader->text("voters")),
                        examples::bad_input);
        if (const std::string outcome = outcome_of(order, name, *leader); !outcome.empty()) {
            say(outcome);
            return 0;
        }
        if (order != member_order::remove && (known == nodes->end() || !known->silence.empty()))
            return fail(
                fmt::format("{}: expected a node that runs; {}", name,
                            order == member_order::add
                                ? fmt::format("start it by kv --name {} --join HOST:PORT", name)
                                : "kv status shows which do"));
        if (is_done) {
            wait_for(order == member_order::add ? name + " gets the data"
                                                : "the others hear of it");
            continue;
        }
        if (order == member_order::remove && leader->text("voters") == name)
            return fail(name + " is the only voter; expected another one, by kv members add");
        const char* const word = order == member_order::add      ? "ADD"
                                 : order == member_order::remove ? "REMOVE"
                                                                 : "TRANSFER";
        is_asked = true;
        const auto said = ask_node(leader->clients, cluster.password, {"KV", word, name}, 10s);
        if (said.has_value())
            is_done = true;
        else if (order == member_order::remove && said.error().starts_with("ERR this change"))
            wait_for("the cluster has not heard from its newest member yet");
        else if (said.error().starts_with("ERR"))
            return fail(said.error().substr(4));
        else
            wait_for(said.error());
    }
    return fail(fmt::format("not done within {} s; it may still be: see kv status", limit.count()));
}

// --- repair ---

int repair(const cluster_address& cluster) {
    auto nodes = look_at(cluster);
    if (!nodes.has_value()) return fail("--at: " + nodes.error());
    if (runs(*nodes, "raft"))
        return fail("expected a cluster of the engine dynamo; raft copies by itself");
    std::vector<std::string> asked;
    std::set<std::string> silent;
    for (const node_view& node : *nodes) {
        // Those that this node has not heard of since its start are silent as well.
        std::istringstream all(node.text("nodes"));
        for (std::string name; all >> name;)
            if (std::ranges::find(*nodes, name, &node_view::name) == nodes->end())
                silent.insert(name);
        if (!node.silence.empty()) {
            silent.insert(node.name);
            continue;
        }
        const auto said = ask_node(node.clients, cluster.password, {"KV", "REPAIR"}, 5s);
        if (!said.has_value()) return fail(node.name + ": " + said.error());
        asked.push_back(node.name);
    }
    std::string missing;
    for (const std::string& name : silent) missing += (missing.empty() ? "" : " ") + name;
    if (!missing.empty()) say("not repaired, since they do not answer: " + missing);
    std::string told;
    for (;;) {
        nodes = look_at(cluster);
        if (!nodes.has_value()) return fail("--at: " + nodes.error());
        std::string line;
        std::uint64_t left = 0, incomplete = 0, copied = 0;
        for (const node_view& node : *nodes) {
            if (std::ranges::find(asked, node.name) == asked.end()) continue;
            if (!node.silence.empty()) return fail(node.name + " has ended: " + node.silence);
            line += fmt::format("{} {}, ", node.name, node.number("to_compare"));
            left += node.number("to_compare");
            incomplete += node.number("ranges") - node.number("complete");
            copied += node.number("copied");
        }
        line += fmt::format("keys copied since the start {}", copied);
        if (line != told) say("comparisons left: " + line);
        told = line;
        if (left == 0 && !missing.empty())
            return fail("not all copies were compared; start " + missing +
                        ", and call kv repair again");
        if (left == 0 && incomplete == 0) {
            say("all ranges are complete");
            return 0;
        }
        std::this_thread::sleep_for(500ms);
    }
}

}  // namespace

void add_cluster_arguments(CLI::App& command, cluster_arguments& into) {
    command
        .add_option("--at", into.at,
                    "where a node listens for clients, or several do;\ndefault "
                    "127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->type_name("HOST:PORT")
        ->check(examples::no_octal_address())
        ->check(examples::not_empty());
    command.add_option("--password", into.password_file, "a file with the password for clients")
        ->type_name("FILE")
        ->check(examples::not_empty());
}

std::expected<cluster_address, std::string> read_cluster_arguments(const cluster_arguments& a) {
    for (const std::string& node : a.at)
        if (!coterie::adapt::detail::split_address(node).has_value())
            return std::unexpected("--at " + node + ": expected HOST:PORT, as 127.0.0.1:6379");
    auto password = examples::read_password(a.password_file);
    if (!password.has_value()) return std::unexpected(std::move(password.error()));
    return cluster_address{a.at, *std::move(password)};
}

void add_status(CLI::App& app, tool& chosen) {
    const auto watches = std::make_shared<bool>(false);
    add_command(app, "status", "how the cluster stands", chosen,
                [watches](const cluster_address& c) { return show_status(c, *watches); })
        ->add_flag("--watch", *watches, "once a second, until Ctrl-C");
}

void add_members(CLI::App& app, tool& chosen) {
    CLI::App* const members =
        app.add_subcommand("members", "raft: add a node, remove one, or let one lead");
    members->callback([&chosen, members] {
        if (members->get_subcommands().empty())
            chosen = [] {
                fmt::print(stderr, "kv: members: expected add, remove or transfer\n");
                return examples::bad_input;
            };
    });
    const auto add = [&](const char* name, const char* what, member_order order) {
        const auto node = std::make_shared<std::string>();
        add_command(
            *members, name, what, chosen,
            [node, order](const cluster_address& c) { return change_members(c, order, *node); })
            ->add_option("node", *node, "the name of the node")
            ->required()
            ->type_name("NODE")
            ->check(examples::not_empty("a name"));
    };
    add("add", "make a running node a member", member_order::add);
    add("remove", "end the membership of a node, which is stopped afterwards",
        member_order::remove);
    add("transfer", "let a member lead", member_order::transfer);
}

void add_repair(CLI::App& app, tool& chosen) {
    add_command(app, "repair", "dynamo: compare all copies now, and copy what is missing", chosen,
                repair);
}

}  // namespace kv
