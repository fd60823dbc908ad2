// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a session knows of ZooKeeper's nodes. It reads each node with a watch. Until the watch fires, the node has not
// changed. So keys that were read one after another form the state of one moment, and after a change only the changed
// nodes are read again. For adapt/zookeeper.hpp.

#include <zookeeper/zookeeper.h>
#include <zookeeper/zookeeper.jute.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline v0::adapt::detail {

/// The session that a node ends with; 0: none. The server also reports 0 for containers and for nodes with a time to live.
[[nodiscard]] inline std::uint64_t owner_of(const Stat& s) noexcept {
    return static_cast<std::uint64_t>(s.ephemeralOwner);
}
/// A key as a node has it. A node without data is no key: it is a folder, or the key was removed.
[[nodiscard]] inline coordination::key_value key_of(std::string key, const Stat& s,
                                                    const std::optional<std::string>& data) {
    if (!data) return {.key = std::move(key)};
    return {.key = std::move(key),
            .value = *data,
            .created = static_cast<std::uint64_t>(s.czxid),
            .modified = static_cast<std::uint64_t>(s.mzxid),
            .lease = owner_of(s)};
}

/// Nodes and their watches. It lives as long as its session. Thread safety: none.
class zookeeper_view {
public:
    /// Keys of a range, or why there are none. Its revision is that of the last change of what it has looked at.
    struct picture {
        coordination::store_errc error{};
        std::uint64_t revision = 0;
        // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
        std::vector<coordination::key_value> keys{};
        std::vector<std::string> paths{};  // of `keys`
        std::vector<Stat> stats{};         // of `keys`
                                           // NOLINTEND(readability-redundant-member-init)

        std::size_t nodes = 0;  // that were looked at
    };

    zookeeper_view(zookeeper_connection& from, std::size_t max_keys)
        : from_(&from), max_keys_(max_keys) {}

    /// Nothing, where something is missing: it is asked for, and `answered()` reaches today's `asked()` when it is
    /// there.
    [[nodiscard]] std::optional<picture> look_below(const std::string& prefix);
    /// The same for one key, whose path is known. `may_come`: it is watched as well when it is not there.
    [[nodiscard]] std::optional<picture> look_at(const std::string& key, const std::string& path,
                                                 bool may_come);
    /// Has the server catch up with the others.
    void sync() {
        ++asked_;
        from_->sync([this](zookeeper_answer&& a) {
            ++answered_;
            if (a.code != ZOK) ++failed_;
        });
    }
    /// Forgets what a watch says that has fired.
    void forget(const zookeeper_event& e);

    /// Forgets all, and ends the watches.
    void forget_all() {
        std::erase_if(nodes_, [this](const auto& n) {
            if (n.second.has_data == state::asked || n.second.has_names == state::asked)
                return false;
            from_->unwatch(n.first);
            return true;
        });
    }
    [[nodiscard]] std::size_t size() const noexcept { return nodes_.size(); }  ///< nodes

    [[nodiscard]] std::uint64_t asked() const noexcept { return asked_; }        ///< requests
    [[nodiscard]] std::uint64_t answered() const noexcept { return answered_; }  ///< in order
    /// Answers that were none, since the connection was lost.
    [[nodiscard]] std::uint64_t failed() const noexcept { return failed_; }

private:
    enum class state : std::uint8_t {
        unknown,
        asked,
        known
    };
    struct node {
        state has_data = state::unknown;
        std::uint64_t request = 0;  // of the data; answers to earlier ones do not count
        state has_names = state::unknown;
        bool is_denied = false;  // this user may not read it
        bool exists = false;
        Stat stat{};
        std::optional<std::string> data;
        std::uint64_t since = 0;  // it has not been there since then at the latest
        std::vector<std::string> names;
        std::uint64_t names_changed = 0;
    };

    // Forgets a node that may not be read: there is no watch on it.
    bool refuse(const std::string& path, picture& found) {
        nodes_.erase(path);
        found.error = coordination::store_errc::denied;
        return true;
    }
    const node* data_of(const std::string& path, bool may_come);
    const node* names_of(const std::string& path);
    // Counts a request for the data of a node.
    std::uint64_t begin(const std::string& path) {
        node& n = nodes_[path];
        n.has_data = state::asked;
        return n.request = ++asked_;
    }
    // The node that a request was for, unless the answer comes too late.
    node* end(const std::string& path, std::uint64_t request, const zookeeper_answer& a) {
        ++answered_;
        if (a.code != ZOK && a.code != ZNONODE && a.code != ZNOAUTH) ++failed_;
        const auto at = nodes_.find(path);
        if (at == nodes_.end() || at->second.request != request) return nullptr;
        at->second.has_data = state::unknown;
        return &at->second;
    }
    void ask(const std::string& path, bool may_come);
    void ask_absent(const std::string& path);
    void ask_folder(const std::string& path, const std::string& folder);
    bool look_in(const std::string& path, const std::string& key, std::string_view prefix,
                 picture& found);

    zookeeper_connection* from_;
    std::size_t max_keys_;
    std::map<std::string, node> nodes_;
    std::uint64_t asked_ = 0;
    std::uint64_t answered_ = 0;
    std::uint64_t failed_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

/// Reads a node.
inline void zookeeper_view::ask(const std::string& path, bool may_come) {
    from_->get(path, true, [this, path, may_come, r = begin(path)](zookeeper_answer&& a) {
        node* const n = end(path, r, a);
        if (n == nullptr) return;
        if (a.code == ZNONODE && may_come) return ask_absent(path);
        if (a.code != ZOK && a.code != ZNONODE && a.code != ZNOAUTH) return;
        n->has_data = state::known;
        n->is_denied = a.code == ZNOAUTH;
        n->exists = a.code == ZOK;
        n->since = 0;
        n->stat = a.stat;
        n->data = std::move(a.data);
    });
}

/// Only this watches a node that is not there.
inline void zookeeper_view::ask_absent(const std::string& path) {
    from_->exists(path, true, [this, path, r = begin(path)](zookeeper_answer&& a) {
        if (end(path, r, a) != nullptr && a.code == ZNONODE)
            ask_folder(path, zookeeper_folder(path));
    });
}

/// A node was removed no later than its folder has changed, or the next one above that is there.
inline void zookeeper_view::ask_folder(const std::string& path, const std::string& folder) {
    from_->exists(folder, false, [this, path, folder, r = begin(path)](zookeeper_answer&& a) {
        node* const n = end(path, r, a);
        if (n == nullptr) return;
        if (a.code == ZNONODE && folder != "/") return ask_folder(path, zookeeper_folder(folder));
        if (a.code != ZOK && a.code != ZNONODE) return;
        n->has_data = state::known;
        n->exists = false;
        n->since = static_cast<std::uint64_t>(a.stat.pzxid);
    });
}

inline auto zookeeper_view::data_of(const std::string& path, bool may_come) -> const node* {
    const node& n = nodes_[path];
    if (n.has_data == state::unknown) ask(path, may_come);
    return n.has_data == state::known ? &n : nullptr;
}

inline auto zookeeper_view::names_of(const std::string& path) -> const node* {
    node& folder = nodes_[path];
    if (folder.has_names == state::known) return &folder;
    if (folder.has_names == state::asked) return nullptr;
    folder.has_names = state::asked;
    ++asked_;
    from_->children(path, true, [this, path](zookeeper_answer&& a) {
        ++answered_;
        node& n = nodes_[path];
        n.has_names = state::unknown;
        if (a.code != ZOK && a.code != ZNOAUTH) {
            if (a.code != ZNONODE) ++failed_;
            return;
        }
        n.has_names = state::known;
        n.is_denied = n.is_denied || a.code == ZNOAUTH;
        n.names = std::move(a.names);
        n.names_changed = static_cast<std::uint64_t>(a.stat.pzxid);
    });
    return nullptr;
}

inline void zookeeper_view::forget(const zookeeper_event& e) {
    const auto at = nodes_.find(e.path);
    if (at == nodes_.end()) return;
    node& n = at->second;
    const auto drop = [](state& s) {
        if (s == state::known) s = state::unknown;
    };
    if (e.type != ZOO_CHILD_EVENT) {
        drop(n.has_data);
        if (e.type == ZOO_CREATED_EVENT) {  // while its folder was asked for
            n.has_data = state::unknown;
            n.request = 0;
        }
    }
    if (e.type == ZOO_CHILD_EVENT || e.type == ZOO_DELETED_EVENT) drop(n.has_names);
    if (n.has_data == state::unknown && n.has_names == state::unknown) nodes_.erase(at);
}

inline auto zookeeper_view::look_at(const std::string& key, const std::string& path, bool may_come)
    -> std::optional<picture> {
    const node* const n = data_of(path, may_come);
    if (n == nullptr) return std::nullopt;
    picture found{.revision = n->exists ? static_cast<std::uint64_t>(n->stat.mzxid) : n->since};
    if (n->is_denied) {
        refuse(path, found);
        return found;
    }
    if (!n->exists || !n->data) return found;
    found.keys.push_back(key_of(key, n->stat, n->data));
    found.paths.push_back(path);
    found.stats.push_back(n->stat);
    return found;
}

/// Returns: whether all was known. It goes on where something was not, so that all is asked for at once.
inline bool zookeeper_view::look_in(const std::string& path, const std::string& key,
                                    std::string_view prefix, picture& found) {
    const node* const folder = names_of(path);
    if (folder == nullptr) return false;
    if (folder->is_denied) return refuse(path, found);
    found.revision = std::max(found.revision, folder->names_changed);
    bool is_all = true;
    for (const std::string& name : folder->names) {
        const auto parsed = parse_zookeeper_name(name);
        if (!parsed) continue;
        std::string child_key = path == "/" ? std::string() : key + '/';
        child_key += parsed->part;
        if (!child_key.starts_with(prefix)) continue;
        if (++found.nodes > max_keys_) {
            found.error = coordination::store_errc::too_large;
            return is_all;
        }
        const std::string child = zookeeper_child(path, name);
        const node* const n = data_of(child, false);
        if (n != nullptr && n->is_denied) return refuse(child, found);
        if (n == nullptr || !n->exists) {
            if (n != nullptr) nodes_.erase(child);  // it is not watched, and may have come again
            is_all = false;
            continue;
        }
        found.revision = std::max(found.revision, static_cast<std::uint64_t>(n->stat.mzxid));
        if (n->data) {
            found.keys.push_back(key_of(child_key, n->stat, n->data));
            found.paths.push_back(child);
            found.stats.push_back(n->stat);
        }
        if (owner_of(n->stat) == 0) is_all = look_in(child, child_key, {}, found) && is_all;
    }
    return is_all;
}

inline auto zookeeper_view::look_below(const std::string& prefix) -> std::optional<picture> {
    const std::string folder = zookeeper_folder_of(prefix);
    const node* const n = data_of(folder, true);
    if (n == nullptr) return std::nullopt;
    picture found{.revision = n->exists ? 0 : n->since};
    if (n->is_denied) {
        refuse(folder, found);
        return found;
    }
    if (!n->exists) return found;
    if (!look_in(folder, prefix.substr(0, prefix.rfind('/')), prefix, found)) return std::nullopt;
    return found;
}

}  // namespace coterie::inline v0::adapt::detail
