// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the nodes of the engine raft say, put together: which of them are the cluster, who leads, and whose vote counts.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/admin/cluster_view.hpp"
#include "kv/engines/name_list.hpp"

namespace kv {

/// A cluster of the engine raft, as the operator's commands see it.
class raft_view {
public:
    explicit raft_view(std::vector<node_view> nodes);

    [[nodiscard]] const std::vector<node_view>& nodes() const { return nodes_; }
    /// Returns the node of a name, or null.
    [[nodiscard]] const node_view* find(const std::string& name) const;
    /// Returns the member that knows the cluster best. It has no fields if no member answers.
    [[nodiscard]] const node_view& known() const { return known_; }
    /// Returns the leader, or null if none answers.
    [[nodiscard]] const node_view* leader() const;
    /// Returns the voters of which a majority is needed.
    [[nodiscard]] const name_list& counted() const { return counted_; }
    /// Returns the voters without which a restored cluster does not begin; empty for any other cluster.
    [[nodiscard]] name_list awaited_after_restore() const;

    [[nodiscard]] bool is_member(const std::string& name) const;
    /// Returns whether a node has the data of another cluster.
    [[nodiscard]] bool is_foreign(const std::string& name) const;
    /// Returns whether the logs of two nodes have different origins, so that their terms cannot be compared.
    [[nodiscard]] static bool have_two_histories(const node_view& a, const node_view& b);
    /// Returns whether a node would vote if it ran.
    [[nodiscard]] bool has_vote(const std::string& name) const;
    /// Returns how many of these nodes answer and have a vote.
    [[nodiscard]] std::size_t count_answering(const name_list& voters) const;
    /// Returns whether these are more than half of them.
    [[nodiscard]] bool has_majority(const name_list& voters) const {
        return count_answering(voters) > voters.size() / 2;
    }
    /// Returns a voter with a full disk if the others that answer are no majority of these; else an empty text.
    [[nodiscard]] std::string find_needed_full_disk(const name_list& voters) const;
    /// Returns why a node cannot become a voter with the folder that it has, and what to do; empty if it can.
    [[nodiscard]] std::string find_obstacle(const std::string& name) const;
    /// Returns only those obstacles for which Raft would not refuse to add the node.
    [[nodiscard]] std::string find_obstacle_of_kv(const std::string& name) const;
    /// Returns the bytes that a node has of the snapshot that it gets; 0 if it gets none.
    [[nodiscard]] std::uint64_t snapshot_received(const std::string& name) const;
    /// Returns how far the snapshot of a node has come; empty if it gets none.
    [[nodiscard]] std::string describe_snapshot(const std::string& name) const;

private:
    [[nodiscard]] std::string replace_folder(const std::string& name) const;

    std::vector<node_view> nodes_;
    node_view known_;
    name_list counted_;
};

}  // namespace kv
