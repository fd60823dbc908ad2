// SPDX-License-Identifier: BSL-1.0
#pragma once

// The calls of CRDTs whose names differ between releases. The writers compile them against each one.

namespace coterie::test::stored {

/// Assigns to an LWW register or map, under a given timestamp.
template <class Lww>
Lww assign_at(Lww& x, const auto&... arguments) {
    if constexpr (requires { x.assign_at(arguments...); }) {
        return x.assign_at(arguments...);
    } else {
        return x.assign(arguments...);
    }
}

/// Removes a key of an lww_map, under a given timestamp.
template <class Map>
Map remove_at(Map& x, const auto&... arguments) {
    if constexpr (requires { x.remove_at(arguments...); }) {
        return x.remove_at(arguments...);
    } else {
        return x.remove(arguments...);
    }
}

/// Returns a pointer to the value of a register, or to that of a key of an lww_map.
const auto* get_if(const auto& x, const auto&... key) {
    if constexpr (requires { x.get_if(key...); }) {
        return x.get_if(key...);
    } else if constexpr (sizeof...(key) == 0) {
        return x.value();
    } else {
        return x.find(key...);
    }
}

}  // namespace coterie::test::stored
