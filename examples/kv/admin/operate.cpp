// SPDX-License-Identifier: BSL-1.0

// `kv status`, `kv ready`, `kv members` and `kv repair`: what an operator asks a running cluster.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include <coterie/adapt/detail/asio/sockets.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/secret.hpp"
#include "common/shell.hpp"
#include "common/text_input.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/admin/health.hpp"
#include "kv/admin/raft_view.hpp"
#include "kv/admin/repair.hpp"
#include "kv/admin/say.hpp"
#include "kv/admin/tools.hpp"
#include "kv/engines/name_list.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

constexpr auto change_limit = 60s;  // for a change of the members that makes no progress

constexpr examples::help_text status_help{
    .summary = "Shows the state of each node of a running cluster.",
    .details =
        "The exit status is 1 if the cluster cannot serve. With raft, it then lacks a leader or a "
        "majority with free disk space. With dynamo, more than N - R nodes are down, fewer than W "
        "can store a write, or no node in --at can read.\n"
        "The example uses the cluster from the example of kv --help.",
    .example = "kv status"};

constexpr examples::help_text ready_help{
    .summary = "Checks that one node serves clients, for a readiness probe.",
    .details =
        "The exit status is 0 if the node has the cluster's data, reaches a quorum and can store "
        "writes, and otherwise 1. The node has 2 s to become ready. A dynamo node stays ready "
        "while only some keys lack their quorum. After a change of the password file, the check "
        "fails until the node gets SIGHUP.\n"
        "The example uses the cluster from the example of kv --help.",
    .example = "kv ready --at 127.0.0.1:6380"};

constexpr examples::help_text add_help{
    .summary = "Adds a running node to a Raft cluster as a voter.",
    .details =
        "Start the node with --join first. The command returns when the node has caught up and "
        "votes. The example uses the cluster from the example of kv --help.",
    .example =
        "kv --name d --join 127.0.0.1:7101 &\n"
        "kv members add d"};

constexpr examples::help_text remove_help{
    .summary = "Removes a member from a Raft cluster.",
    .details =
        "Stop the node only afterwards, since a stopped member still counts towards the quorum. "
        "The removal is refused unless a majority of the remaining voters responds and has free "
        "disk space.\n"
        "The example uses the cluster from the example of kv --help.",
    .example = "kv members remove c"};

constexpr examples::help_text transfer_help{
    .summary = "Transfers the Raft leadership to a member.",
    .details = "The example uses the cluster from the example of kv --help.",
    .example = "kv members transfer b"};

constexpr examples::help_text force_help{
    .summary = "Makes a node the only member after a Raft cluster has lost its quorum.",
    .details =
        "This can lose acknowledged writes. It is refused while a majority responds, unless a "
        "restored cluster waits for a node. The example uses the cluster from the example of kv "
        "--help, after you have stopped b and c.",
    .example = "kv members force a --accept-data-loss"};

constexpr examples::help_text repair_help{
    .summary = "Runs anti-entropy repair on a cluster of the dynamo engine.",
    .details =
        "It compares all replicas now, and copies what is missing. It succeeds when each node has "
        "all keys that the others had at its start. The exit status is 1 if a node does not "
        "respond, a key cannot be copied, or nothing progresses for 90 s.\n"
        "A corrupt row is dropped and fetched from another replica. With --n 1 it is kept, and its "
        "key returns errors. Rows held in memory, such as the latest 32 MiB of changes, are "
        "checked only at the node's next start.\n"
        "The example first starts two dynamo nodes in the background.",
    .example =
        "nodes=x=127.0.0.1:7111,y=127.0.0.1:7112\n"
        "kv --name x --nodes $nodes --engine dynamo --clients 127.0.0.1:6391 &\n"
        "kv --name y --nodes $nodes --engine dynamo --clients 127.0.0.1:6392 &\n"
        "sleep 2\n"
        "kv repair --at 127.0.0.1:6391"};

/// Adds a command that is carried out with the address of the cluster.
CLI::App* add_command(CLI::App& app, const char* name, const examples::help_text& help,
                      tool& chosen, std::function<int(const cluster_address&)> carry_out,
                      const cluster_arguments& defaults = {}) {
    CLI::App* const command = examples::add_subcommand(app, name, help);
    const auto asked = std::make_shared<cluster_arguments>(defaults);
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

int show_health(const cluster_address& cluster, const std::vector<node_view>& nodes) {
    const auto serves = check_cluster(cluster, nodes);
    if (!serves.has_value()) return fail("the cluster cannot serve: " + serves.error());
    if (std::ranges::any_of(
            nodes, [](const node_view& n) { return !n.silence.empty() && n.state == "alive"; }))
        say("the cluster serves, though not all nodes respond to this command");
    return 0;
}

int show_status(const cluster_address& cluster, bool watches) {
    for (;;) {
        const auto nodes = look_at(cluster);
        if (!nodes.has_value() && !watches) return fail("--at: " + nodes.error());
        const std::string text = nodes.has_value() ? draw(*nodes) : nodes.error() + '\n';
        if (watches && ::isatty(STDOUT_FILENO) != 0) fmt::print("\x1b[H\x1b[2J");
        fmt::print("{}", examples::for_terminal(text));
        std::fflush(stdout);
        if (!watches) return show_health(cluster, *nodes);
        std::this_thread::sleep_for(1s);
    }
}

int show_readiness(const cluster_address& node) {
    if (node.at.size() != 1) return fail("--at: expected one address", examples::bad_input);
    const auto ready = check_node(node.at.front(), node.password);
    if (!ready.has_value()) return fail("not ready: " + ready.error());
    say("ready");
    return 0;
}

// --- members ---

enum class member_order : std::uint8_t {
    add,
    remove,
    transfer
};

/// Whether a node knows that the vote of `name` counts, for the keys and for the coordination store.
bool counts_at(const node_view& node, const std::string& name) {
    return has_name(split_names(node.text("counted")), name) &&
           has_name(split_names(node.text("coordination_counted")), name);
}

/// What the cluster says once the order has been carried out; empty until then.
std::string outcome_of(member_order order, const std::string& name, const raft_view& view) {
    const node_view& leader = *view.leader();
    const node_view* const node = view.find(name);
    const std::string voters = leader.text("voters");
    const bool has_followed = leader.text("coordination_voters") == voters;
    switch (order) {
        case member_order::add:
            // A node that has applied the entry which lets it vote has applied all earlier ones.
            // A first voter with an empty disk still counts itself, but has no vote.
            if (has_followed && node != nullptr && counts_at(leader, name) &&
                counts_at(*node, name) && view.has_vote(name))
                return name + " is a member; the voters are " + voters;
            break;
        case member_order::remove:
            if (has_followed && !view.is_member(name))
                return name + " is no longer a member, so you can stop it; the voters are " +
                       voters;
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

/// Asks a cluster of the engine raft how it stands.
std::expected<raft_view, std::string> look_at_raft(const cluster_address& cluster) {
    auto nodes = look_at(cluster);
    if (!nodes.has_value()) return std::unexpected("--at: " + nodes.error());
    if (runs(*nodes, "dynamo"))
        return std::unexpected(
            "expected a cluster of the engine raft; the nodes of dynamo are fixed");
    return raft_view(*std::move(nodes));
}

/// Says what a command waits for, and ends its wait.
class waiter {
public:
    [[nodiscard]] bool goes_on() const { return steady_clock::now() < until_; }
    void wait_for(const std::string& what) {
        if (std::exchange(told_, what) != what) say("waits: " + what);
        std::this_thread::sleep_for(200ms);
    }
    /// Extends the wait if more is done than before.
    void note_progress(std::uint64_t done) {
        if (std::exchange(done_, done) < done) until_ = steady_clock::now() + change_limit;
    }
    [[nodiscard]] int give_up() const {
        return fail(fmt::format("not done within {} s: {}; it may still complete, so see kv status",
                                change_limit.count(), told_));
    }

private:
    steady_clock::time_point until_ = steady_clock::now() + change_limit;
    std::string told_;
    std::uint64_t done_ = 0;
};

/// How far a new member is.
std::string describe_progress(const node_view& node, const raft_view& view) {
    const node_view& leader = *view.leader();
    if (node.has_full_disk()) return "the disk of " + node.name + " is full";
    if (std::string snapshot = view.describe_snapshot(node.name); !snapshot.empty())
        return snapshot;
    if (has_name(split_names(node.text("counted")), node.name))
        return node.name + " gets the coordination store";
    return fmt::format("{} gets the data: {} of {} keys, entry {} of {}", node.name,
                       node.number("keys"), leader.number("keys"), node.number("applied"),
                       leader.number("applied"));
}

std::string explain_no_leader(const raft_view& view) {
    const name_list awaited = view.awaited_after_restore();
    if (awaited.empty()) return "no node leads; a majority of the members must run";
    return fmt::format("a restored cluster needs all its nodes; start {}, or see kv members force",
                       join_names(awaited));
}

int change_members(const cluster_address& cluster, member_order order, const std::string& name) {
    const auto began = steady_clock::now();
    bool is_asked = false, is_done = false;
    waiter waits;
    while (waits.goes_on()) {
        const auto view = look_at_raft(cluster);
        if (!view.has_value() && !is_done) return fail(view.error());
        if (!view.has_value()) {
            waits.wait_for(view.error());
            continue;
        }
        const node_view* const leader = view->leader();
        if (leader == nullptr) {
            waits.wait_for(is_asked ? "the members elect a leader" : explain_no_leader(*view));
            continue;
        }
        const node_view* const node = view->find(name);
        const bool removes = order == member_order::remove;
        if (removes && !is_asked && node == nullptr && !view->is_member(name))
            return fail(fmt::format("{}: expected a member; the voters are {}", name,
                                    leader->text("voters")),
                        examples::bad_input);
        // Nodes take a moment to notice that one has started or ended.
        const bool is_early = steady_clock::now() < began + 2s;
        const bool lacks_node = !removes && (node == nullptr || !node->silence.empty());
        if (lacks_node && is_early) {
            std::this_thread::sleep_for(200ms);
            continue;
        }
        // The leader itself refuses to add a lost disk, or a node of another cluster.
        const bool may_be_refused = order == member_order::add && !is_done && !lacks_node;
        const std::string obstacle = view->find_obstacle(name);
        if (!removes && !(may_be_refused ? view->find_obstacle_of_kv(name) : obstacle).empty())
            return fail(obstacle);
        if (const std::string outcome = outcome_of(order, name, *view); !outcome.empty()) {
            say(outcome);
            return 0;
        }
        if (lacks_node) {
            // The change goes on when the node responds again, even if the others take it for dead meanwhile.
            const bool is_joining = order == member_order::add && view->is_member(name) &&
                                    !has_name(view->counted(), name);
            if (is_done || is_joining) {
                waits.wait_for(name + " does not respond");
                continue;
            }
            return fail(fmt::format("{}: expected a node that runs; {}", name,
                                    order == member_order::add
                                        ? fmt::format("start it by kv --name {} --join HOST:PORT",
                                                      examples::shell_word(name))
                                        : "kv status lists them"));
        }
        if (is_done && order == member_order::add && view->is_member(name)) {
            // A node applies nothing while it gets a snapshot.
            if (!has_name(view->counted(), name))
                waits.note_progress(node->number("applied") + view->snapshot_received(name));
            waits.wait_for(describe_progress(*node, *view));
            continue;
        }
        if (is_done) {
            waits.wait_for("the other nodes learn of it");
            continue;
        }
        if (removes && leader->text("voters") == name)
            return fail(name + " is the only voter; expected another one, by kv members add");
        // Once the leader has noticed that a voter has ended, it refuses the removal itself.
        name_list left = view->counted();
        std::erase(left, name);
        if (removes && !view->has_majority(left) && is_early) {
            waits.wait_for("too few of the other voters respond");
            continue;
        }
        if (const std::string full = view->find_needed_full_disk(left); removes && !full.empty())
            return fail(
                fmt::format("{}: refused, since no majority would store writes afterwards; the "
                            "disk of {} is full",
                            name, full));
        const char* const word = order == member_order::add ? "ADD"
                                 : removes                  ? "REMOVE"
                                                            : "TRANSFER";
        is_asked = true;
        const auto said = ask_node(leader->clients, cluster.password, {"KV", word, name}, 10s);
        if (said.has_value())
            is_done = true;
        else if (removes && said.error().starts_with("ERR this change"))
            waits.wait_for("the cluster has not heard from its newest member yet");
        else if (!said.error().starts_with("ERR"))
            waits.wait_for(said.error());
        else if (is_early && order == member_order::add)
            std::this_thread::sleep_for(200ms);
        else
            return fail(obstacle.empty() || removes ? said.error().substr(4) : obstacle);
    }
    return waits.give_up();
}

std::string describe_cluster(const raft_view& view, const node_view& node) {
    name_list names;
    for (const node_view& other : view.nodes())
        if (other.number("last") > 0 && !raft_view::have_two_histories(node, other))
            names.push_back(other.name);
    const std::string id = node.text("cluster_id");
    return fmt::format("{} with {} keys on {}",
                       id == "0" && node.fields.contains("needs_all_voters") ? "a restored backup"
                                                                             : "the cluster " + id,
                       node.number("keys"), join_names(names));
}

/// Why a node must not become the only member; empty if it may.
std::string find_reason_not_to_force(const raft_view& view, const std::string& name) {
    const node_view* const node = view.find(name);
    if (node == nullptr || !node->silence.empty())
        return name + ": expected a node that runs; kv status lists them";
    // Terms order the logs of one history only. Which of two histories is the right one, only the operator knows.
    for (const std::string& member : split_names(node->text("voters")))
        if (const node_view* const other = view.find(member);
            other != nullptr && raft_view::have_two_histories(*node, *other))
            return fmt::format(
                "the members have different data: {}, and {}; stop the nodes whose data "
                "is to be lost, and force one of the others",
                describe_cluster(view, *node), describe_cluster(view, *other));
    const bool can_elect =
        view.has_majority(view.counted()) && view.awaited_after_restore().empty();
    if (view.counted() != name_list{name} && can_elect)
        return "a majority responds, so nothing was forced; use kv members remove";
    const auto end_of_log = [](const node_view& n) {
        return std::pair(n.number("last_term"), n.number("last"));
    };
    for (const std::string& member : view.counted())
        if (const node_view* const other = view.find(member);
            other != nullptr && !raft_view::have_two_histories(*node, *other) &&
            end_of_log(*other) > end_of_log(*node))
            return fmt::format("{} has a later log than {}; expected kv members force {}", member,
                               name, examples::shell_word(member));
    return {};
}

int force_member(const cluster_address& cluster, const std::string& name, bool is_confirmed) {
    if (!is_confirmed)
        return fail(
            "force: acknowledged writes may be lost; expected --accept-data-loss, see kv members "
            "force --help",
            examples::bad_input);
    bool is_forced = false;
    waiter waits;
    while (waits.goes_on()) {
        const auto view = look_at_raft(cluster);
        if (!view.has_value()) return fail(view.error());
        if (const std::string reason = find_reason_not_to_force(*view, name); !reason.empty())
            return fail(reason);
        const node_view& node = *view->find(name);
        if (is_forced && node.text("role") == "leader" &&
            node.text("coordination_leader") == name) {
            say(name + " is the only member; start the others with empty folders, and add them");
            return 0;
        }
        const auto said = ask_node(node.clients, cluster.password,
                                   {"KV", "FORCE", name, "ACCEPT-DATA-LOSS"}, 10s);
        if (!said.has_value() && said.error().starts_with("ERR"))
            return fail(said.error().substr(4));
        is_forced = said.has_value();
        waits.wait_for(is_forced ? name + " elects itself" : said.error());
    }
    return waits.give_up();
}

}  // namespace

void add_cluster_arguments(CLI::App& command, cluster_arguments& into) {
    command.add_option("--at", into.at, "client addresses of one or more nodes")
        ->default_str(fmt::to_string(fmt::join(into.at, ",")))
        ->delimiter(',')
        ->allow_extra_args(false)
        ->type_name("HOST:PORT")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address())
        ->check(examples::not_empty());
    command
        .add_option("--password", into.password_file,
                    "file of up to 1 MiB with the password for clients")
        ->default_str("none")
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
    add_command(app, "status", status_help, chosen, [watches](const cluster_address& c) {
        return show_status(c, *watches);
    })->add_flag("--watch", *watches, "refresh once a second, until Ctrl-C");
}

void add_ready(CLI::App& app, tool& chosen) {
    cluster_arguments one_node;
    one_node.at.resize(1);
    add_command(app, "ready", ready_help, chosen, show_readiness, one_node)
        ->get_option("--at")
        ->description("client address of the node");
}

void add_members(CLI::App& app, tool& chosen) {
    CLI::App* const members = examples::add_subcommand(
        app, "members",
        {.summary = "Changes the members or the leader of a Raft cluster.",
         .details = "It finds the leader itself, and exits with status 1 after 60 s without "
                    "progress. The change also applies to the coordination store.\n"
                    "The example uses the cluster from the example of kv --help.",
         .example = "kv members transfer b"});
    members->callback([&chosen, members] {
        if (members->get_subcommands().empty())
            chosen = [] {
                fmt::print(stderr, "kv: members: expected add, remove, transfer or force\n");
                return examples::bad_input;
            };
    });
    const auto node = std::make_shared<std::string>();
    const auto add = [&](const char* name, const examples::help_text& help, auto carry_out) {
        CLI::App* const command = add_command(*members, name, help, chosen, carry_out);
        command->add_option("node", *node, "name of the node")
            ->required()
            ->type_name("NODE")
            ->check(examples::not_empty("a name"));
        return command;
    };
    const auto change = [&](member_order order) {
        return [node, order](const cluster_address& c) { return change_members(c, order, *node); };
    };
    add("add", add_help, change(member_order::add));
    add("remove", remove_help, change(member_order::remove));
    add("transfer", transfer_help, change(member_order::transfer));
    const auto is_confirmed = std::make_shared<bool>(false);
    add("force", force_help,
        [node, is_confirmed](const cluster_address& c) {
            return force_member(c, *node, *is_confirmed);
        })
        ->add_flag("--accept-data-loss", *is_confirmed,
                   "confirm that writes which only the other members had are lost; never start "
                   "those members with their old data directories again");
}

void add_repair(CLI::App& app, tool& chosen) {
    const auto lost = std::make_shared<name_list>();
    add_command(app, "repair", repair_help, chosen,
                [lost](const cluster_address& c) { return repair(c, *lost); })
        ->add_option("--accept-loss-of", *lost,
                     "stop waiting for these dead nodes; writes that no other node has are lost")
        ->default_str("none")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->type_name("NODE")
        ->check(examples::not_empty("a name"));
}

}  // namespace kv
