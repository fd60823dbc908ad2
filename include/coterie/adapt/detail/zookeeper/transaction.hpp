// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns a transaction (coordination/transaction.hpp) into ZooKeeper's `multi`. ZooKeeper cannot compare revisions, only
// a version of each node. So the client checks the conditions on the nodes that it has just read, and each part of the
// multi names the version that was read. The multi fails if a version is old. For adapt/zookeeper.hpp.
//
// Versions restart at 0 when a node is removed and created again. Three rules keep a version from matching by chance:
// an erased key keeps its node, a key that we create begins at version 1, and a node that replaces another one gets a
// different version.

#include <zookeeper/zookeeper.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper/key.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The parts of a multi, and what the nodes are when it was carried out.
class zookeeper_plan {
public:
    /// What a plan depends on, besides the transaction and its nodes.
    struct setting {
        std::uint64_t session = 0;
        bool natural_names = false;
        zookeeper_locks locks{};
        bool adds_keepers = true;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        std::set<std::string> missing_folders{};
    };

    /// Requires: the conditions hold; `keys` has all that they and the changes name; the session has the leases.
    zookeeper_plan(const coordination::transaction& t, const zookeeper_keys& keys, setting s);

    [[nodiscard]] const std::vector<zookeeper_change>& changes() const noexcept { return changes_; }
    /// Returns the folders to create before the multi, parents first, with their modes.
    [[nodiscard]] const std::map<std::string, int>& folders() const noexcept { return folders_; }
    /// Returns a node that the transaction names by two keys, such as "x" and "/x", or an empty string.
    [[nodiscard]] const std::string& named_twice() const noexcept { return named_twice_; }
    /// Returns the size of the request in bytes.
    [[nodiscard]] std::size_t size(std::size_t chroot_size) const;
    /// What has become of the keys that were put. `paths` has what ZooKeeper called the nodes that were created.
    [[nodiscard]] zookeeper_keys outcome(std::uint64_t revision,
                                         const std::vector<std::string>& paths) const;

private:
    using op = zookeeper_change;

    struct result {
        std::string key;
        zookeeper_key nodes;
        bool is_natural = false;
        std::size_t first_create = 0;  // the part that creates its node; twins follow
        std::size_t creates = 0;
    };

    void add(op::kind what, const std::string& path, int version,
             std::optional<std::string> data = {}, int mode = 0) {
        changes_.push_back({what, path, version, std::move(data), mode});
    }
    [[nodiscard]] bool has_folder(const zookeeper_node& n) const {
        return !setting_.missing_folders.contains(zookeeper_folder(n.path));
    }
    [[nodiscard]] zookeeper_node& node_for(zookeeper_key& k, bool is_exclusive) const;
    void create(const std::string& path, std::optional<std::string> data, int mode, bool stays);
    void leave(const zookeeper_node& n);
    void remove(const zookeeper_node& n, std::vector<std::string>& twins);
    void set(zookeeper_node& n, const std::string& value);
    void replace(result& r, zookeeper_node& n, const std::string& value, std::uint64_t owner);

    setting setting_;
    std::vector<zookeeper_change> changes_;
    std::map<std::string, int> folders_;
    std::vector<result> results_;
    std::string named_twice_;
};

// --- details ---------------------------------------------------------------------------------------

/// A new key gets its escaped node, which 0.1.1 finds too. It gets its natural node in a folder that only other
/// programs use, unless it has a lease or a condition: those must exclude clients of 0.1.1 that come later.
inline zookeeper_node& zookeeper_plan::node_for(zookeeper_key& k, bool is_exclusive) const {
    if (!k.natural) return k.escaped;
    if (k.holder() == &*k.natural) return *k.natural;
    if (k.escaped.exists) return k.escaped;
    const bool is_foreign_folder = has_folder(*k.natural) && !has_folder(k.escaped) &&
                                   zookeeper_folder(k.natural->path) != "/";
    const bool is_natural =
        k.natural->exists || setting_.natural_names || (is_foreign_folder && !is_exclusive);
    return is_natural ? *k.natural : k.escaped;
}

/// The folders of nodes that do not stay are containers, which the server removes when they are empty.
inline void zookeeper_plan::create(const std::string& path, std::optional<std::string> data,
                                   int mode, bool stays) {
    add(op::create, path, 0, std::move(data), mode);
    for (std::string folder = zookeeper_folder(path); setting_.missing_folders.contains(folder);
         folder = zookeeper_folder(folder))
        if (stays || !folders_.contains(folder))
            folders_[folder] = stays ? ZOO_PERSISTENT : ZOO_CONTAINER;
}

/// The node must be as it is. Only creating a node checks that it is absent.
inline void zookeeper_plan::leave(const zookeeper_node& n) {
    if (n.exists) return add(op::check, n.path, n.stat.version);
    create(n.path, {}, ZOO_PERSISTENT, false);
    add(op::remove, n.path, 0);
}

inline void zookeeper_plan::remove(const zookeeper_node& n, std::vector<std::string>& twins) {
    for (const std::string& twin : std::exchange(twins, {})) add(op::remove, twin, -1);
    if (n.has_keeper) add(op::remove, zookeeper_child(n.path, zookeeper_keeper), -1);
    if (n.exists) add(op::remove, n.path, n.stat.version);
}

/// The server removes a container with its last child, even if it has data, and does not tell containers from other
/// nodes. So a node that has had children, or was made as a folder, gets a child that stays.
inline void zookeeper_plan::set(zookeeper_node& n, const std::string& value) {
    const bool is_folder = n.stat.cversion != 0 || (!n.data && n.stat.version == 0);
    add(op::set, n.path, n.stat.version, value);
    n.stat.version = static_cast<std::int32_t>(static_cast<std::uint32_t>(n.stat.version) + 1);
    if (is_folder && n.owner() == 0 && !n.has_keeper && setting_.adds_keepers)
        create(zookeeper_child(n.path, zookeeper_keeper), {}, ZOO_PERSISTENT, true);
}

inline void zookeeper_plan::replace(result& r, zookeeper_node& n, const std::string& value,
                                    std::uint64_t owner) {
    remove(n, r.nodes.twins);
    const int mode = owner == 0 ? ZOO_PERSISTENT : ZOO_EPHEMERAL;
    r.first_create = changes_.size();
    int version = 0;
    if (r.nodes.is_place()) {
        const auto enqueue = [&](const std::string& path) {
            // A Lock of kazoo creates its folder only once.
            create(path, value, mode | ZOO_SEQUENCE,
                   owner == 0 || setting_.locks == zookeeper_locks::kazoo);
            ++r.creates;
        };
        enqueue(zookeeper_path(r.key).append(zookeeper_sequence_mark));
        if (owner != 0 && setting_.locks == zookeeper_locks::kazoo)
            enqueue(r.nodes.twin_prefix + "__lock__");
        if (owner != 0 && setting_.locks == zookeeper_locks::curator)
            for (const char* recipe : {"lock-", "latch-"}) enqueue(r.nodes.twin_prefix + recipe);
    } else {
        constexpr int highest_first_version = 8;
        const bool counts_on = n.stat.version > 0 && n.stat.version < highest_first_version;
        const int first = counts_on ? n.stat.version + 1 : 1;
        create(n.path, {}, mode, owner == 0);
        r.creates = 1;
        while (version < first - 1) add(op::set, n.path, version++);
        add(op::set, n.path, version++, value);
    }
    n = {.path = n.path};
    n.stat.version = version;
    n.stat.ephemeralOwner = static_cast<std::int64_t>(owner);
}

inline zookeeper_plan::zookeeper_plan(const coordination::transaction& t,
                                      const zookeeper_keys& keys, setting s)
    : setting_(std::move(s)) {
    std::map<std::string, const coordination::change*> changed;
    for (const coordination::change& c : t.then) changed[c.key] = &c;
    std::set<std::string> conditions;
    for (const coordination::condition& c : t.when) conditions.insert(c.key);
    std::set<std::string> paths;
    for (const auto& [key, known] : keys) {
        const coordination::change* const c = changed.contains(key) ? changed[key] : nullptr;
        const std::uint64_t owner = c != nullptr && c->lease != 0 ? setting_.session : 0;
        result r{.key = key, .nodes = known};
        zookeeper_node& n = node_for(r.nodes, owner != 0 || conditions.contains(key));
        r.is_natural = &n != &r.nodes.escaped;
        const bool was_key = known.holder() != nullptr;
        if (!paths.insert(n.path).second) named_twice_ = n.path;
        if (known.natural && !was_key && conditions.contains(key)) {
            const zookeeper_node& other = r.is_natural ? known.escaped : *known.natural;
            if (other.exists || has_folder(other)) leave(other);
        }
        if (c != nullptr && c->value) {
            if (n.exists && n.owner() == owner)
                set(n, *c->value);
            else
                replace(r, n, *c->value, owner);
            n.exists = true;
            n.data.emplace();
            results_.push_back(std::move(r));
        } else if (c != nullptr && (n.owner() != 0 || known.is_place())) {
            remove(n, r.nodes.twins);
        } else if (c != nullptr && was_key) {
            add(op::set, n.path, n.stat.version);
        } else if (n.exists || !known.is_place()) {  // The name of a place is used once.
            leave(n);
        }
    }
}

/// Source: the records of zookeeper.jute. A string or a buffer has four bytes for its length.
inline std::size_t zookeeper_plan::size(std::size_t chroot_size) const {
    constexpr std::size_t request_header = 8;
    constexpr std::size_t part_header = 9;
    constexpr std::size_t acl = 27;
    std::size_t bytes = request_header + part_header;
    for (const op& c : changes_) {
        bytes += part_header + 4 + chroot_size + c.path.size() + 4;
        if (c.what == op::create || c.what == op::set) bytes += 4 + (c.data ? c.data->size() : 0);
        if (c.what == op::create) bytes += acl;
    }
    return bytes;
}

inline zookeeper_keys zookeeper_plan::outcome(std::uint64_t revision,
                                              const std::vector<std::string>& paths) const {
    zookeeper_keys all;
    for (const result& r : results_) {
        zookeeper_key& k = all.emplace(r.key, r.nodes).first->second;
        zookeeper_node& n = k.natural && r.is_natural ? *k.natural : k.escaped;
        k.is_read = false;
        n.stat.mzxid = static_cast<std::int64_t>(revision);
        if (r.creates == 0) continue;
        n.stat.czxid = n.stat.mzxid;
        n.path = paths[r.first_create];
        for (std::size_t i = 1; i < r.creates; ++i) k.twins.push_back(paths[r.first_create + i]);
    }
    return all;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
