// SPDX-License-Identifier: BSL-1.0
#pragma once

// The digest of the keys for `kv verify`. It is a sum of hashes: of the time, of each key that exists, and of each member of a
// set. So it does not depend on how a node keeps its keys. Nodes of different releases compare it, so it must never change.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <coterie/core/hash.hpp>

#include "kv/engines/raft/key_table.hpp"

namespace kv {

[[nodiscard]] inline std::uint64_t digest_of_time(std::int64_t time) noexcept {
    return coterie::hash64("time", static_cast<std::uint64_t>(time));
}
/// Returns what ties the hashes of a value and of members to their key.
[[nodiscard]] inline std::uint64_t salt_of_key(std::string_view key) noexcept {
    return coterie::hash64(key);
}
[[nodiscard]] inline std::uint64_t digest_of_value(std::uint64_t salt, const key_value& value) {
    salt = coterie::hash64("deadline", salt + static_cast<std::uint64_t>(value.deadline));
    return coterie::hash64(value.text, coterie::hash64("members", salt + value.members));
}
[[nodiscard]] inline std::uint64_t digest_of_member(std::uint64_t salt, std::string_view member) {
    return coterie::hash64(member, salt);
}

/// A scan for the digest that keys on disk had at one moment, while commands go on changing them.
///
/// A write to something that the scan has yet to reach adds the hash of the old content, and subtracts that of the new one. The
/// scan adds what it finds, so only the content at its beginning remains.
struct digest_scan {
    /// A set whose key is accounted for, and whose members are not yet.
    struct open_set {
        std::uint64_t salt = 0;
        std::string next_row;
    };

    std::int64_t time = 0;       ///< Keys that had expired by then do not count.
    std::uint64_t last_set = 0;  ///< Later sets did not exist then, so their members do not count.
    std::uint64_t sum = 0;
    std::optional<std::string> next_key_row;  ///< none: the scan has passed all keys
    std::map<std::uint64_t, open_set> open_sets;

    [[nodiscard]] bool counts(const key_value& value) const noexcept {
        return value.deadline == 0 || value.deadline > time;
    }
    [[nodiscard]] bool is_ahead(std::string_view key_row) const noexcept {
        return next_key_row.has_value() && key_row >= *next_key_row;
    }
};

}  // namespace kv
