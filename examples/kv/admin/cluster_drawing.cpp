// SPDX-License-Identifier: BSL-1.0

// draw() of cluster_view.hpp: a headline that says whether the cluster works, a line for each node, and what needs somebody.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/token.hpp>

#include "common/shell.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/admin/raft_view.hpp"
#include "kv/engines/clock_watch.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"

namespace kv {

namespace {

constexpr std::size_t bar_width = 20;
constexpr const char* never_met =
    "no contact yet; check that it runs, with the same --key and --cluster";

/// Lines of cells below each other. A heading that begins with > has its column to the right.
class table {
public:
    explicit table(std::vector<std::string> heads) : rows_{std::move(heads)} {}

    void add(std::vector<std::string> cells) { rows_.push_back(std::move(cells)); }

    [[nodiscard]] std::string text() const {
        std::vector<std::size_t> widths(rows_.front().size());
        for (const auto& row : rows_)
            for (std::size_t i = 0; i < row.size(); ++i)
                widths[i] = std::max(widths[i], row[i].size() - (row[i].starts_with('>') ? 1 : 0));
        std::string all;
        for (const auto& row : rows_) {
            std::string line;
            for (std::size_t i = 0; i < row.size(); ++i) {
                const bool is_right = rows_.front()[i].starts_with('>');
                const std::string_view cell =
                    std::string_view(row[i]).substr(row[i].starts_with('>') ? 1 : 0);
                line += is_right ? fmt::format("{:>{}}  ", cell, widths[i])
                                 : fmt::format("{:{}}  ", cell, widths[i]);
            }
            line.erase(line.find_last_not_of(' ') + 1);
            all += line + '\n';
        }
        return all;
    }

private:
    std::vector<std::vector<std::string>> rows_;
};

/// How much of something there is, as ######....
std::string bar(std::uint64_t part, std::uint64_t whole) {
    const std::size_t full = whole == 0 ? 0 : std::min(part, whole) * bar_width / whole;
    return std::string(full, '#') + std::string(bar_width - full, '.');
}

std::string bytes_text(std::uint64_t bytes) {
    if (bytes < 10'000) return fmt::format("{} B", bytes);
    if (bytes < 10'000'000) return fmt::format("{} kB", bytes / 1'000);
    return fmt::format("{} MB", bytes / 1'000'000);
}

const node_view* find(const std::vector<node_view>& nodes, std::string_view name) {
    const auto found = std::ranges::find(nodes, name, &node_view::name);
    return found == nodes.end() ? nullptr : &*found;
}

/// What nodes that are silent look like to the others.
std::string state_of(const node_view& node) {
    return node.silence.empty() || node.state != "alive" ? node.state : "silent";
}

std::string describe_silence(const std::vector<node_view>& nodes) {
    std::string text;
    for (const node_view& node : nodes)
        if (!node.silence.empty())
            text += (text.empty() ? "\n" : "") +
                    fmt::format("{} does not respond: {}\n", node.name, node.silence);
    return text;
}

/// Which clocks must be set.
std::string describe_clocks(const std::vector<node_view>& nodes) {
    std::string text;
    for (const node_view& node : nodes) {
        const std::int64_t ms = parse_integer(node.text("clock_offset_ms")).value_or(0);
        if (std::abs(ms) <= clock_watch::limit.count()) continue;
        text += fmt::format("the clock of {} is {:.1f} s {} most others; synchronize it with NTP\n",
                            node.name, std::abs(static_cast<double>(ms)) / 1'000,
                            ms < 0 ? "behind" : "ahead of");
    }
    return text;
}

/// Which disks need room.
std::string describe_disks(const std::vector<node_view>& nodes) {
    std::string text;
    for (const node_view& node : nodes)
        if (node.has_full_disk())
            text += fmt::format("the disk of {} is full, so it stores no writes; free some space\n",
                                node.name);
    return text;
}

/// Which nodes miss datagrams.
std::string describe_links(const std::vector<node_view>& nodes) {
    std::string text;
    for (const node_view& node : nodes)
        if (const std::string missing = node.describe_missing_udp(); !missing.empty())
            text += node.name + ' ' + missing + '\n';
    return text;
}

/// Which certificates have expired. The open connections hide that until a node restarts.
std::string describe_certificates(const std::vector<node_view>& nodes) {
    std::string text;
    for (const node_view& node : nodes) {
        const auto has_expired = [&node](const char* field) {
            return parse_integer(node.text(field)).value_or(1) <= 0;
        };
        if (has_expired("certificate_seconds_left") ||
            has_expired("coordination_certificate_seconds_left"))
            text += fmt::format(
                "a certificate of {} has expired, so new connections fail; renew it\n", node.name);
    }
    return text;
}

// --- raft ---

/// Why nobody leads, where more voters than a majority are needed: the log of an empty disk has no entry, and its node has no vote yet.
std::string describe_empty_disks(const std::vector<node_view>& nodes,
                                 const std::vector<std::string>& voters) {
    std::string empty, silent;
    bool has_entries = false;
    for (const std::string& name : voters) {
        const node_view& node = *find(nodes, name);
        if (!node.silence.empty())
            silent += ' ' + name;
        else if (node.number("last") == 0)
            empty += ' ' + name;
        else
            has_entries = true;
    }
    if (empty.empty() || silent.empty()) return {};
    if (has_entries)
        return fmt::format("an empty disk has no vote:{}; start{} too\n", empty, silent);
    return fmt::format("a new cluster begins when all its nodes run; start{} too\n", silent);
}

/// Adds the nodes that belong to the cluster and that nobody has heard of.
void add_missing(std::vector<node_view>& nodes, const std::vector<std::string>& names) {
    for (const std::string& name : names)
        if (find(nodes, name) == nullptr)
            nodes.push_back({.name = name,
                             .state = "missing",
                             .clients = {},
                             .fields = {},
                             .silence = never_met});
}

/// Where the programs of coordination/ are served, and whether they can be.
std::string describe_coordination(const std::vector<node_view>& nodes, const raft_view& view) {
    const node_view& known = view.known();
    std::string at;
    for (const node_view& node : nodes)
        if (const std::string address = node.text("coordination");
            !address.empty() && !view.is_foreign(node.name))
            at += (at.empty() ? "" : ",") + address;
    if (at.empty()) return {};
    const std::string leader = known.text("coordination_leader");
    return fmt::format("coordination: {}, {} keys, {} leases, at\n  {}\n",
                       leader.empty() ? "no leader" : leader + " leads",
                       known.number("coordination_keys"), known.number("coordination_leases"), at);
}

/// Which nodes need the operator.
std::string describe_obstacles(const std::vector<node_view>& nodes, const raft_view& view) {
    std::string text, reverted;
    for (const node_view& node : nodes) reverted += node.text("reverted_logs") + ' ';
    for (const node_view& node : nodes) {
        if (const std::string obstacle = view.find_obstacle(node.name); !obstacle.empty())
            text += obstacle + '\n';
        else if (has_name(split_names(reverted), node.name))
            text += node.name +
                    " came back with a shorter log, and was sent the rest; check its disk\n";
    }
    return text;
}

std::string draw_raft(std::vector<node_view> nodes) {
    const raft_view view(nodes);
    const node_view& known = view.known();
    if (known.fields.empty())
        return "engine raft: no member of the cluster responds\n" + describe_obstacles(nodes, view);
    const auto voters = split_names(known.text("voters"));
    const auto learners = split_names(known.text("learners"));
    add_missing(nodes, voters);
    add_missing(nodes, learners);
    add_missing(nodes, split_names(known.text("other_clusters")));
    // Who was removed and has ended concerns nobody.
    std::erase_if(nodes, [&](const node_view& n) {
        return !n.silence.empty() && !view.is_member(n.name) && !view.is_foreign(n.name);
    });
    const node_view* const leader = view.leader();

    std::string text =
        fmt::format("engine raft, term {}: {}\n", known.number("term"),
                    leader == nullptr ? "no leader, so commands fail" : leader->name + " leads");
    const name_list awaited = view.awaited_after_restore();
    if (!awaited.empty())
        text += fmt::format("a restored cluster begins when all its nodes run; it waits for {}\n",
                            join_names(awaited));
    else if (!voters.empty())
        text += fmt::format("{} of {} voters respond; a majority is {}\n",
                            view.count_answering(view.counted()), view.counted().size(),
                            view.counted().size() / 2 + 1);
    if (leader == nullptr) text += describe_empty_disks(nodes, voters);
    const bool lacks_voters = !awaited.empty() || !view.has_majority(view.counted());
    if (leader == nullptr && known.number("last") > 0 && lacks_voters)
        text += "if the other voters are lost for good, see kv members force --help\n";
    text += describe_coordination(nodes, view);
    text += '\n';

    const auto lag_of = [&](const std::string& name) {
        return leader == nullptr ? 0 : leader->number("lag." + name);
    };
    std::uint64_t shown =
        bar_width;  // the last entries of the log, as many as somebody lacks and some more
    for (const node_view& node : nodes) shown = std::max(shown, lag_of(node.name) * 5 / 4);
    table lines({"node", "state", "clients", "role", fmt::format("last {} log entries", shown),
                 ">behind", ">keys"});
    for (const node_view& node : nodes) {
        const bool is_silent = !node.silence.empty();
        std::string role = is_silent ? "voter" : node.text("role");
        if (role.ends_with("candidate")) role = "candidate";
        if (!view.has_vote(node.name)) role = "no vote";
        if (has_name(learners, node.name)) role = "learner";
        if (!view.is_member(node.name)) role = "no member";
        if (view.is_foreign(node.name)) role = "foreign";
        const bool has_lag =
            view.is_member(node.name) && !view.is_foreign(node.name) && leader != nullptr;
        const std::uint64_t lag = lag_of(node.name);
        lines.add({node.name, state_of(node), node.clients, role,
                   has_lag ? bar(shown - std::min(lag, shown), shown) : "",
                   has_lag ? std::to_string(lag) : "", is_silent ? "" : node.text("keys")});
    }
    text += lines.text();
    for (const node_view& node : nodes)
        if (const std::string snapshot = view.describe_snapshot(node.name); !snapshot.empty())
            text += snapshot + '\n';
    return text + describe_obstacles(nodes, view) + describe_silence(nodes);
}

// --- dynamo ---

/// The part of all keys that each node has, in the order of the names.
std::vector<double> shares(const std::vector<std::string>& names, unsigned copies) {
    std::vector<double> all(names.size());
    std::vector<coterie::placement::node> nodes;
    for (const std::string& name : names) nodes.push_back({.name = name});
    const auto ring = coterie::placement::hash_ring::make(nodes, {.copies = copies});
    if (!ring.has_value()) return all;
    for (std::uint64_t hash = 0;;) {
        const coterie::placement::hash_token token(hash);
        const std::uint64_t end = ring->same_until(token);
        for (const auto node : ring->replicas(token)) {
            const auto place = std::ranges::find(names, ring->nodes()[node].name) - names.begin();
            all[static_cast<std::size_t>(place)] += static_cast<double>(end - hash) / 0x1p64;
        }
        if (end == ~std::uint64_t{0}) return all;
        hash = end + 1;
    }
}

std::string draw_dynamo(const node_view& one, std::vector<node_view> nodes) {
    auto names = split_names(one.text("nodes"));
    if (names.empty())
        for (const node_view& node : nodes) names.push_back(node.name);
    add_missing(nodes, names);
    const auto answering =
        std::ranges::count_if(nodes, [](const node_view& n) { return n.silence.empty(); });
    std::string text = fmt::format(
        "engine dynamo: {} replicas of each key; a read asks {}, a write waits for {}\n"
        "{} of {} nodes respond\n\n",
        one.text("n"), one.text("r"), one.text("w"), answering, nodes.size());
    const auto part = shares(names, static_cast<unsigned>(one.number("n")));

    table lines({"node", "state", "clients", ">of keys", "complete ranges", "", ">hints", ">keys"});
    std::uint64_t missing = 0, hints = 0;
    for (const node_view& node : nodes) {
        const auto place = std::ranges::find(names, node.name);
        const std::string share =
            place == names.end()
                ? ""
                : fmt::format("{:.0f} %",
                              100 * part[static_cast<std::size_t>(place - names.begin())]);
        if (!node.silence.empty()) {
            lines.add({node.name, state_of(node), node.clients, share, "", "", "", ""});
            continue;
        }
        const std::uint64_t ranges = node.number("ranges"), complete = node.number("complete");
        missing += ranges - std::min(complete, ranges);
        hints += node.number("hint_bytes");
        lines.add({node.name, state_of(node), node.clients, share, bar(complete, ranges),
                   fmt::format("{}/{}", complete, ranges), bytes_text(node.number("hint_bytes")),
                   node.text("keys")});
    }
    text += lines.text();
    for (const node_view& node : nodes)
        if (node.number("store_refused") > 0)
            text += fmt::format("{} refuses its keys; kv ready --at {} says why\n", node.name,
                                examples::shell_word(node.clients));
    if (hints > 0) text += "hints are writes that a node keeps for an unreachable replica\n";
    if (missing > 0)
        text +=
            "an incomplete range may lack writes; anti-entropy repairs it, and kv repair does so "
            "at once\n";
    return text + describe_silence(nodes);
}

}  // namespace

std::string draw(const std::vector<node_view>& nodes) {
    // An empty node with the wrong engine knows nothing of the cluster, so any other one speaks for it.
    const auto known = std::ranges::min_element(nodes, {}, [](const node_view& n) {
        return std::pair(!n.silence.empty(), n.fields.contains("wrong_engine"));
    });
    if (known == nodes.end() || !known->silence.empty())
        return "no node responds\n" + describe_silence(nodes);
    const std::string engine = known->text("engine");
    std::string text = engine == "raft" ? draw_raft(nodes) : draw_dynamo(*known, nodes);
    text += describe_clocks(nodes) + describe_disks(nodes) + describe_links(nodes) +
            describe_certificates(nodes);
    for (const node_view& node : nodes) {
        if (!node.silence.empty() || node.text("engine") == engine) continue;
        text += node.fields.contains("wrong_engine")
                    ? node.text("wrong_engine") + '\n'
                    : fmt::format("{} runs with the engine {}; expected {} on all nodes\n",
                                  node.name, node.text("engine"), engine);
    }
    return text;
}

}  // namespace kv
