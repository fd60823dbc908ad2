// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a CRDT holds, without its metadata. Text and JSON both show this.

#include <coterie/core/detail/printer.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
concept crdt_map = has_shape<T, printed_shape::crdt_map>;

template <class T>
concept crdt_set = has_shape<T, printed_shape::crdt_set>;

/// Returns a number, or for a register a pointer that is null while it is unset.
template <has_shape<printed_shape::crdt_value> T>
auto crdt_content(const T& x) {
    if constexpr (requires { x.get_if(); }) {
        return x.get_if();
    } else {
        return x.value();
    }
}

template <has_shape<printed_shape::crdt_flag> T>
bool crdt_content(const T& x) {
    return x.is_enabled();
}

template <has_shape<printed_shape::crdt_values> T>
auto crdt_content(const T& x) {
    return x.values();
}

/// A counter, a flag or a register.
template <class T>
concept crdt_cell = requires(const T& x) { detail::crdt_content(x); };

/// A struct with COTERIE_CRDT_FIELDS.
template <class T>
concept crdt_fields = requires { typename T::coterie_crdt_tag; };

template <class T>
concept library_crdt = crdt_map<T> || crdt_set<T> || crdt_cell<T> || crdt_fields<T>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
