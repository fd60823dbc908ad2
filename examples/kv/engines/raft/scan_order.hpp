// SPDX-License-Identifier: BSL-1.0
#pragma once

// The order in which SCAN lists the keys of the engine `raft`.
//
// Keys are ordered by a hash, and a cursor is a value of that hash. So no node keeps anything for a scan. A scan may continue at
// another node or after a restart, and writes cannot make it miss or repeat a key.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include <coterie/core/hash.hpp>

namespace kv {

/// Returns the place of a key in a scan. It has 53 bits, so that a client may keep a cursor in a floating-point number.
[[nodiscard]] inline std::uint64_t scan_position(std::string_view key) noexcept {
    return coterie::hash64(key) >> 11;
}

/// An index of keys by scan_position(). It refers to the keys, which must stay in place.
class scan_order {
public:
    /// A page ends early once its keys have this many bytes.
    static constexpr std::size_t page_bytes = std::size_t{1} << 20;

    void insert(std::string_view key) { keys_.emplace(scan_position(key), key); }
    void erase(std::string_view key) { keys_.erase({scan_position(key), key}); }

    /// Calls `visit` for about `count` keys from `cursor` on. Returns the next cursor, or 0 at the end. Requires: count > 0.
    template <class Visit>
    std::uint64_t list(std::uint64_t cursor, std::size_t count, Visit visit) const {
        std::size_t listed = 0, bytes = 0;
        for (auto at = keys_.lower_bound({cursor, {}}); at != keys_.end(); ++at) {
            const auto& [position, key] = *at;
            // No cursor lies between two keys of one position, so they share a page.
            if ((listed >= count || bytes >= page_bytes) && position != cursor) return position;
            visit(key);
            cursor = position;
            ++listed;
            bytes += key.size();
        }
        return 0;
    }

private:
    std::set<std::pair<std::uint64_t, std::string_view>> keys_;
};

}  // namespace kv
