// SPDX-License-Identifier: BSL-1.0
#pragma once

// Removes the nodes of erased keys from a folder that has too many children. For adapt/detail/zookeeper/client.hpp.
//
// An erased key keeps its node so that its version does not restart. That matters only to a client that has read the key
// before it was erased and has not sent its multi yet. No such client is left after zookeeper_options::keep_erased.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <coterie/adapt/detail/zookeeper/key.hpp>
#include <coterie/adapt/detail/zookeeper/task.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Looks at a sample of the nodes beside the key of its request. Errors only leave the nodes where they are.
class zookeeper_sweep final : public zookeeper_task {
public:
    using zookeeper_task::zookeeper_task;

    /// One sweep for so many erased keys keeps up with them while a quarter of the sample can be removed.
    static constexpr std::uint64_t erases_per_sweep = 64;

private:
    static constexpr std::size_t sample_size = 4 * erases_per_sweep;

    void advance() override {
        if (!std::exchange(has_begun_, true)) {
            const zookeeper_key k = nodes_of(asked_.keys.key);
            const std::string folder = zookeeper_folder(k.escaped.path);
            count(folder);
            if (k.natural && zookeeper_folder(k.natural->path) != folder)
                count(zookeeper_folder(k.natural->path));
            return;
        }
        for (const auto& [path, changed_at] : std::exchange(empty_, {}))
            if (std::chrono::milliseconds(newest_ - changed_at) >= c_.options.keep_erased)
                remove(path, changed_at);
        if (!waits()) finish({});
    }
    void count(const std::string& folder) {
        server().exists(folder, false, then([this, folder](const answer& a) {
                            if (std::cmp_less_equal(a.stat.numChildren, c_.options.max_keys))
                                return;
                            server().children(folder, false, then([this, folder](const answer& b) {
                                                  sample(folder, b);
                                              }));
                        }));
    }
    // Some children always stay, because a key on a container would end with the last one.
    void sample(const std::string& folder, const answer& all) {
        const std::size_t n = all.names.size();
        const std::size_t excess = n - std::min(n, c_.options.max_keys);
        const auto first = static_cast<std::uint64_t>(all.stat.pzxid) * sample_size;
        for (std::size_t i = 0; i < std::min(excess, sample_size); ++i) {
            const std::string path =
                zookeeper_child(folder, all.names[static_cast<std::size_t>((first + i) % n)]);
            server().exists(
                path, false, then([this, path](const answer& a) {
                    newest_ = std::max(newest_, a.stat.mtime);
                    if (a.stat.dataLength == 0 && a.stat.numChildren == 0 && a.stat.version != 0)
                        empty_[path] = a.stat.mtime;
                }));
        }
    }
    // Only its data tell an erased key from one with an empty value.
    void remove(const std::string& path, std::int64_t changed_at) {
        server().get(path, false, then([this, path, changed_at](answer&& a) {
                         const zookeeper_node n{path, a.code == ZOK, a.stat, std::move(a.data)};
                         if (n.is_erased() && n.stat.mtime == changed_at)
                             server().commit({{zookeeper_change::remove, path, n.stat.version}},
                                             then([](const answer&) {}));
                     }));
    }

    bool has_begun_ = false;
    // Times are the server's, in milliseconds. The newest one stands for now, so the client's clock does not matter.
    std::map<std::string, std::int64_t> empty_;
    std::int64_t newest_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
