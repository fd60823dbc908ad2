// SPDX-License-Identifier: BSL-1.0
#pragma once

// The nodes of a key in ZooKeeper, and which of them holds its value. For adapt/zookeeper.hpp.

#include <zookeeper/zookeeper.jute.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper/names.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A node as it was read.
struct zookeeper_node {
    std::string path;
    bool exists = false;
    Stat stat{};
    std::optional<std::string> data{};
    bool has_keeper = false;

    /// Returns the session that the node ends with, or 0. The server reports 0 for containers as well.
    [[nodiscard]] std::uint64_t owner() const noexcept {
        return static_cast<std::uint64_t>(stat.ephemeralOwner);
    }
    /// A persistent node without data is a folder or an erased key.
    [[nodiscard]] bool is_key() const noexcept { return exists && (data || owner() != 0); }
    [[nodiscard]] bool is_erased() const noexcept {
        return exists && !is_key() && stat.version != 0;
    }
    /// Requires: is_key().
    [[nodiscard]] coordination::key_value as_key(std::string key) const {
        return {.key = std::move(key),
                .value = data.value_or(""),
                .created = static_cast<std::uint64_t>(stat.czxid),
                .modified = static_cast<std::uint64_t>(stat.mzxid),
                .lease = owner()};
    }
};

/// Returns the node that holds a key, or null. Either argument may be null.
///
/// The escaped node comes first, because 0.1.1 could store both "/x" and "x". When it is erased, it still hides a
/// natural node that has not changed since.
[[nodiscard]] inline const zookeeper_node* holder_of(const zookeeper_node* escaped,
                                                     const zookeeper_node* natural) noexcept {
    if (escaped != nullptr && escaped->is_key()) return escaped;
    if (natural == nullptr || !natural->is_key()) return nullptr;
    const bool is_hidden =
        escaped != nullptr && escaped->is_erased() && natural->stat.mzxid <= escaped->stat.mzxid;
    return is_hidden ? nullptr : natural;
}

/// All nodes of a key. They do not exist until they are read.
struct zookeeper_key {
    zookeeper_key(const std::string& key, bool has_chroot) : escaped{.path = zookeeper_path(key)} {
        std::optional<std::string> other = natural_path(key, has_chroot);
        if (coordination::is_place(key)) {
            twin_prefix = zookeeper_child(zookeeper_folder(other.value_or(escaped.path)),
                                          escaped.path.substr(escaped.path.rfind('/') + 1));
            twin_prefix += zookeeper_twin_mark;
        } else if (other) {
            natural = {.path = *std::move(other)};
        }
    }

    [[nodiscard]] const zookeeper_node* holder() const noexcept {
        return holder_of(&escaped, natural ? &*natural : nullptr);
    }
    /// Returns the revision that changed the key last, or 0 if there is no such key.
    [[nodiscard]] std::uint64_t revision() const noexcept {
        return holder() == nullptr ? 0 : static_cast<std::uint64_t>(holder()->stat.mzxid);
    }
    [[nodiscard]] bool is_place() const noexcept { return !twin_prefix.empty(); }

    zookeeper_node escaped;  ///< The path of a place that exists ends with its sequence number.
    std::optional<zookeeper_node> natural;
    std::string twin_prefix;         ///< of a place: how the paths of its twins begin
    std::vector<std::string> twins;  ///< their paths
    bool is_read = false;            ///< It was read for the current request, with its value.
};

using zookeeper_keys = std::map<std::string, zookeeper_key>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
