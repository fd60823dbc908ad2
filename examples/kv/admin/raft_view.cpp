// SPDX-License-Identifier: BSL-1.0
#include "kv/admin/raft_view.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "common/shell.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/raft/founding_state.hpp"

namespace kv {

namespace {

/// Returns whether a node has lately refused another one for its cluster.
bool refuses(const node_view& node, const std::string& other) {
    return has_name(split_names(node.text("other_clusters")), other);
}

/// Returns whether a node has committed entries that the leader of its cluster lacks.
bool refuses_leader(const node_view& node) {
    // Up to 0.4.0 a node has only the second field, which each election clears for a moment.
    return node.fields.contains("waits.log_reverted") || !node.text("refused_leader").empty();
}

/// A node of a new cluster awaits the other voters too, but has no entries.
bool waits_after_restore(const node_view& node) {
    // Up to 0.4.0, a node says only which voters it awaits.
    const bool needs_all =
        node.fields.contains("needs_all_voters") || node.fields.contains("awaits");
    return needs_all && node.number("last") > 0;
}

}  // namespace

raft_view::raft_view(std::vector<node_view> nodes) : nodes_(std::move(nodes)) {
    std::vector<const node_view*> members;
    for (const node_view& n : nodes_)
        if (n.silence.empty() && n.text("role") != "no member" && n.text("role") != "stopped")
            members.push_back(&n);
    // Of several clusters, the operator means one whose address was given, and then the one with a leader and with more
    // nodes. In it, the highest term knows best, unless that node refuses the leader.
    const auto rank = [&](const node_view* n) {
        const std::uint64_t id = n->number("cluster_id");
        bool is_given = false;
        bool is_led = false;
        std::size_t size = 0;
        for (const node_view* other : members) {
            if (other->number("cluster_id") != id) continue;
            is_given = is_given || (other->is_given && other->number("last") > 0);
            is_led = is_led || other->text("role") == "leader";
            ++size;
        }
        return std::tuple(is_given, is_led, !refuses_leader(*n), id != 0 || waits_after_restore(*n),
                          size, id != 0, n->number("term"), n->text("role") == "leader",
                          n->number("last"));
    };
    if (!members.empty()) known_ = **std::ranges::max_element(members, {}, rank);
    // A node of the release ec43dc4 does not say whose vote counts.
    counted_ = split_names(known_.text(known_.fields.contains("counted") ? "counted" : "voters"));
}

const node_view* raft_view::find(const std::string& name) const {
    const auto found = std::ranges::find(nodes_, name, &node_view::name);
    return found == nodes_.end() ? nullptr : &*found;
}

const node_view* raft_view::leader() const {
    const node_view* const found = find(known_.text("leader"));
    return found != nullptr && found->text("role") == "leader" ? found : nullptr;
}

name_list raft_view::awaited_after_restore() const {
    if (!waits_after_restore(known_)) return {};
    name_list awaited = counted_;
    std::erase_if(awaited, [&](const std::string& name) {
        const node_view* const node = find(name);
        return node != nullptr && node->silence.empty() && !is_foreign(name);
    });
    return awaited;
}

bool raft_view::have_two_histories(const node_view& a, const node_view& b) {
    if (a.number("last") == 0 || b.number("last") == 0) return false;
    // A leader is refused when its side went back in time. The higher terms of that side then prove nothing.
    if (refuses_leader(a) != refuses_leader(b)) return true;
    const std::uint64_t id = a.number("cluster_id");
    const std::uint64_t other_id = b.number("cluster_id");
    if (id != 0 && other_id != 0) return id != other_id;
    // A restored node has no id yet, and its term is a checksum of its backup.
    if (waits_after_restore(a) || waits_after_restore(b))
        return id != other_id || a.number("last_term") != b.number("last_term");
    return refuses(a, b.name) || refuses(b, a.name);
}

bool raft_view::is_member(const std::string& name) const {
    return has_name(split_names(known_.text("voters") + ' ' + known_.text("learners")), name);
}

bool raft_view::is_foreign(const std::string& name) const {
    const node_view* const node = find(name);
    if (node == nullptr || !node->silence.empty()) return refuses(known_, name);
    const std::uint64_t id = node->number("cluster_id");
    const std::uint64_t own = known_.number("cluster_id");
    if (node->text("role") == "stopped") return true;
    if (id != 0 && own != 0) return id != own;
    if (id == own || node->number("last") == 0) return false;
    // A restored cluster has no id until all of its first voters have met. Its nodes report the others that they refuse.
    return refuses(*node, known_.name) || refuses(known_, name);
}

bool raft_view::has_vote(const std::string& name) const {
    const node_view* const node = find(name);
    const bool is_empty = node != nullptr && node->text("last") == "0" && known_.number("last") > 0;
    return has_name(counted_, name) && !is_empty && find_obstacle(name).empty();
}

std::size_t raft_view::count_answering(const name_list& voters) const {
    return static_cast<std::size_t>(std::ranges::count_if(voters, [&](const std::string& name) {
        const node_view* const node = find(name);
        return node != nullptr && node->silence.empty() && has_vote(name);
    }));
}

std::string raft_view::find_needed_full_disk(const name_list& voters) const {
    name_list storing, full;
    for (const std::string& name : voters)
        if (const node_view* const node = find(name))
            (node->has_full_disk() ? full : storing).push_back(name);
    return full.empty() || count_answering(storing) > voters.size() / 2 ? "" : full.front();
}

std::string raft_view::replace_folder(const std::string& name) const {
    return "start it with an empty folder and --join; " +
           (is_member(name) ? replace_orders(name)
                            : "kv members add " + examples::shell_word(name));
}

std::string raft_view::find_obstacle(const std::string& name) const {
    const node_view* const node = find(name);
    if (node != nullptr && node->text("role") == "stopped") return describe_mistake(name);
    const std::string replace = replace_folder(name);
    if (is_foreign(name)) {
        // A cluster with a leader takes writes, and only the operator knows which ones matter.
        const std::string leader = node == nullptr ? "" : node->text("leader");
        // The folder may be the only one with the latest writes of its cluster, so replacing it comes last.
        if (leader.empty() && is_member(name))
            return name + " belongs to another cluster: keep that folder, and start " + name +
                   " with its folder of this cluster; if there is none, " + replace;
        return name + " belongs to another cluster" +
               (leader.empty() ? ": "
                               : ", which " + leader + " leads; if that is the wrong one, ") +
               replace;
    }
    if (has_name(split_names(known_.text("lost_disks")), name))
        return name + " has come back with an empty disk: " + replace_orders(name);
    return find_obstacle_of_kv(name);
}

std::string raft_view::find_obstacle_of_kv(const std::string& name) const {
    const node_view* const node = find(name);
    if (node == nullptr) return {};
    if (node->text("role") == "stopped") return describe_mistake(name);
    if (refuses_leader(*node))
        return name +
               " refuses its leader, which lacks committed entries; to keep them, stop the other "
               "nodes and see kv members force --help; to lose them, " +
               replace_folder(name);
    if (node->text("last") == "0" && node->text("state") != known_.text("state") &&
        known_.text("state") == "disk")
        return name + " cannot take keys that are on disk; start it with --state-on-disk";
    return {};
}

// Both ends count, but one of them may be silent, or run a release that does not.
std::uint64_t raft_view::snapshot_received(const std::string& name) const {
    const node_view* const node = find(name);
    return std::max(node == nullptr ? 0 : node->number("snapshot_received"),
                    known_.number("snapshot_sent." + name));
}

std::string raft_view::describe_snapshot(const std::string& name) const {
    const std::uint64_t received = snapshot_received(name);
    if (received == 0) return {};
    const auto megabytes = [](std::uint64_t bytes) { return static_cast<double>(bytes) / 1e6; };
    const node_view* const node = find(name);
    const std::uint64_t size = node == nullptr ? 0 : node->number("snapshot_size");
    if (size == 0)
        return fmt::format("{} gets a snapshot: {:.1f} MB so far", name, megabytes(received));
    return fmt::format("{} gets a snapshot: {:.1f} of {:.1f} MB", name, megabytes(received),
                       megabytes(size));
}

}  // namespace kv
