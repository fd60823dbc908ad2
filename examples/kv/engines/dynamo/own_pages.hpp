// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads pages of the keys that this node holds in the engine dynamo, each with a callback.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/store_event.hpp>

#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"

namespace kv {

/// The scans of one node's store that are in flight.
class own_pages {
public:
    using page = coterie::replication::scanned_page<std::string, entry>;
    /// Gets nothing if the node is busy, is not complete, or cannot read its store.
    using handler = coterie::callback<void(std::optional<page>)>;

    explicit own_pages(coterie::hosted<entry_map>& map) : map_(&map) {}

    /// Reads about `max_keys` keys from a token on. Calls `done` once, now or later.
    void read(std::uint64_t first, std::size_t max_keys, handler done) {
        const bool is_begun = map_->call([&](entry_map& m, coterie::steady_time, auto& out) {
            const auto request = m.scan(first, max_keys, out);
            if (request.has_value()) waiting_.emplace(*request, std::move(done));
            return request.has_value();
        });
        if (!is_begun) done(std::nullopt);
    }

    /// Takes an event of the map. Returns: whether it has ended a scan.
    bool take(const entry_answer& a) {
        auto scan = waiting_.extract(a.request);
        if (!scan) return false;
        std::optional<page> found;
        if (a.result == coterie::replication::outcome::ok)
            found = map_->call(
                [&](entry_map& m, coterie::steady_time, auto&) { return m.take_page(a.request); });
        scan.mapped()(std::move(found));
        return true;
    }

private:
    coterie::hosted<entry_map>* map_;
    std::map<std::uint64_t, handler> waiting_;
};

}  // namespace kv
