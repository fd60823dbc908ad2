// SPDX-License-Identifier: BSL-1.0
#pragma once

// Removes from any or_map. A map of g_counters or pn_counters has other names for that.

namespace coterie::test {

/// Removes a key, with `remove` or its counterpart for counters.
auto remove_key(auto& s, const auto& me, const auto& key) {
    if constexpr (requires { s.remove_unless_concurrently_updated(me, key); }) {
        return s.remove_unless_concurrently_updated(me, key);
    } else {
        return s.remove(me, key);
    }
}

/// The same for `clear`.
auto clear_keys(auto& s, const auto& me) {
    if constexpr (requires { s.clear_unless_concurrently_updated(me); }) {
        return s.clear_unless_concurrently_updated(me);
    } else {
        return s.clear(me);
    }
}

}  // namespace coterie::test
