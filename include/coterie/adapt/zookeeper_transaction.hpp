// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns a transaction (coordination/transaction.hpp) into ZooKeeper's `multi`. ZooKeeper cannot compare revisions, only
// a version of each node. So the client checks the conditions by what it knows of the nodes, and each part of the multi
// names the known version. The multi fails if a version is old. For adapt/zookeeper.hpp.

#include <zookeeper/zookeeper.h>
#include <zookeeper/zookeeper.jute.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/adapt/zookeeper_view.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline v0::adapt::detail {

/// The node of a key.
struct zookeeper_node {
    std::string path;
    bool exists = false;
    bool has_data =
        false;  ///< without it there is no such key: the node is a folder, or the key was removed
    bool has_keeper = false;  ///< as far as is known; only a node that is read tells it
    int version = 0;
    std::uint64_t created = 0;
    std::uint64_t modified = 0;
    std::uint64_t owner = 0;  ///< the session that it ends with; 0: none
    bool is_read = false;     ///< just now, with its value
    std::string value{};      // NOLINT(readability-redundant-member-init): or g++ warns without it

    /// Of a key that is there, the revision that changed it last; else 0.
    [[nodiscard]] std::uint64_t revision() const noexcept {
        return exists && has_data ? modified : 0;
    }
    [[nodiscard]] coordination::key_value key(const std::string& name) const {
        if (revision() == 0) return {.key = name};
        return {
            .key = name, .value = value, .created = created, .modified = modified, .lease = owner};
    }
};

/// By their keys.
using zookeeper_nodes = std::map<std::string, zookeeper_node>;

[[nodiscard]] inline zookeeper_node node_of(std::string path, const Stat& s, bool has_data) {
    return {.path = std::move(path),
            .exists = true,
            .has_data = has_data,
            .version = s.version,
            .created = static_cast<std::uint64_t>(s.czxid),
            .modified = static_cast<std::uint64_t>(s.mzxid),
            .owner = owner_of(s)};
}

/// The parts of a multi, and what the nodes are when it was carried out.
class zookeeper_plan {
public:
    zookeeper_plan() = default;
    /// Requires: the conditions hold; `nodes` has all that they and the changes name; `session` has the leases.
    zookeeper_plan(const coordination::transaction& t, const zookeeper_nodes& nodes,
                   std::uint64_t session);

    [[nodiscard]] const std::vector<zookeeper_change>& changes() const noexcept { return changes_; }
    /// Whether the answer has the revision, which only nodes that are set tell.
    [[nodiscard]] bool tells_revision() const noexcept { return tells_revision_; }
    /// What has become of the nodes. `paths` has what ZooKeeper called those that were created.
    [[nodiscard]] zookeeper_nodes outcome(std::uint64_t revision,
                                          const std::vector<std::string>& paths) const;

private:
    using op = zookeeper_change;

    struct result {
        std::string key;
        zookeeper_node node;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        std::optional<std::size_t> created_by{};  // a part
    };

    void add(op::kind what, const std::string& path, int version,
             std::optional<std::string> data = {}, int mode = 0) {
        changes_.push_back({what, path, version, std::move(data), mode});
        tells_revision_ = tells_revision_ || what == op::set;
    }
    void leave(const std::string& key, const zookeeper_node& n);
    void remove(const std::string& key, zookeeper_node n);
    void put(const coordination::change& c, const zookeeper_node& n, std::uint64_t session);

    std::vector<zookeeper_change> changes_;
    std::vector<result> results_;
    bool tells_revision_ = false;
};

// --- details ---------------------------------------------------------------------------------------

/// The key is to be as it is.
inline void zookeeper_plan::leave(const std::string& key, const zookeeper_node& n) {
    if (n.exists) return add(op::check, n.path, n.version);
    if (coordination::is_place(key)) return;  // its name is used once
    add(op::create, n.path, 0);
    add(op::remove, n.path, 0);
}

/// The node of a key that can come again stays without data, and goes on to count its versions.
inline void zookeeper_plan::remove(const std::string& key, zookeeper_node n) {
    if (n.revision() == 0) return leave(key, n);
    if (n.owner != 0) {
        add(op::remove, n.path, n.version);
        n.exists = false;
    } else {
        add(op::set, n.path, n.version);
        ++n.version;
        n.has_data = false;
    }
    results_.push_back({key, std::move(n)});
}

inline void zookeeper_plan::put(const coordination::change& c, const zookeeper_node& n,
                                std::uint64_t session) {
    const std::uint64_t owner = c.lease == 0 ? 0 : session;
    result r{.key = c.key, .node = n};
    if (n.exists && n.owner == owner) {
        add(op::set, n.path, n.version, c.value);
        // A node that never had data may be a container, which ZooKeeper removes with its last
        // child. The server does not tell containers from other nodes.
        if (!n.has_data && n.version == 0)
            add(op::create, zookeeper_child(n.path, zookeeper_keeper), 0);
        ++r.node.version;
    } else {
        if (n.has_keeper) add(op::remove, zookeeper_child(n.path, zookeeper_keeper), -1);
        if (n.exists) add(op::remove, n.path, n.version);
        const bool is_place = coordination::is_place(c.key);
        const std::string path =
            is_place ? zookeeper_path(c.key) + std::string(zookeeper_sequence_mark) : n.path;
        r.created_by = changes_.size();
        add(op::create, path, 0, c.value,
            (owner == 0 ? ZOO_PERSISTENT : ZOO_EPHEMERAL) | (is_place ? ZOO_SEQUENCE : 0));
        r.node.version = 0;
        r.node.owner = owner;
        r.node.has_keeper = false;
    }
    r.node.exists = r.node.has_data = true;
    results_.push_back(std::move(r));
}

inline zookeeper_plan::zookeeper_plan(const coordination::transaction& t,
                                      const zookeeper_nodes& nodes, std::uint64_t session) {
    std::map<std::string, bool> seen;
    for (const coordination::change& c : t.then) {
        seen[c.key] = true;
        if (c.value)
            put(c, nodes.at(c.key), session);
        else
            remove(c.key, nodes.at(c.key));
    }
    for (const coordination::condition& c : t.when)
        if (!std::exchange(seen[c.key], true)) leave(c.key, nodes.at(c.key));
    // A node that is set tells the revision. One that was just created can be.
    for (std::size_t i = 0; i < results_.size() && !tells_revision_; ++i) {
        result& r = results_[i];
        if (!r.created_by || coordination::is_place(r.key)) continue;
        add(op::set, r.node.path, 0, changes_[*r.created_by].data);
        ++r.node.version;
    }
}

inline zookeeper_nodes zookeeper_plan::outcome(std::uint64_t revision,
                                               const std::vector<std::string>& paths) const {
    zookeeper_nodes all;
    for (const result& r : results_) {
        zookeeper_node& n = all[r.key] = r.node;
        n.modified = revision;
        n.is_read = false;
        n.value.clear();
        if (!r.created_by) continue;
        n.created = revision;
        if (*r.created_by < paths.size()) n.path = paths[*r.created_by];
    }
    return all;
}

}  // namespace coterie::inline v0::adapt::detail
