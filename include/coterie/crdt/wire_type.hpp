// SPDX-License-Identifier: BSL-1.0
#pragma once

// The number that says which replicated value an envelope holds; see envelope.hpp.
//
//   1 to 95     coterie's types; each number keeps its meaning for ever
//   96 to 127   the types of elements, keys and timestamps, in the signature of an envelope
//   128 to 255  your own types; coterie never uses these
//
//   struct checklist {
//       static constexpr crdt::wire_type type_on_wire = crdt::user_wire_type<128>;
//       ...

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// The replicated value that an envelope holds.
///
/// Numbers from 128 to 255 have no name here: they are for your own types, by `user_wire_type`.
enum class wire_type : std::uint8_t {
    g_counter = 1,
    pn_counter = 2,
    bounded_counter = 3,
    g_set = 4,
    two_phase_set = 5,
    or_set = 6,
    rw_set = 7,
    lww_register = 8,
    mv_register = 9,
    max_register = 10,
    min_register = 11,
    ew_flag = 12,
    dw_flag = 13,
    lww_map = 14,
    or_map = 15,
    fields = 16,  ///< a struct with COTERIE_CRDT_FIELDS
    or_counter = 17,
};

/// The wire type of a CRDT of your own: a number from 128 to 255.
///
/// Another number does not compile. Give each of your types a number of its own, and never give that number to
/// another type: `open` tells them apart by it, and by a `name_on_wire` if their codecs have one.
template <int Number>
    requires(Number >= 128 && Number <= 255)
inline constexpr wire_type user_wire_type{Number};

namespace detail {

/// Whether a number belongs to a type of coterie's or to a user. The last enumerator is the bound.
constexpr bool is_assigned(wire_type t) noexcept {
    return (t >= wire_type::g_counter && t <= wire_type::or_counter) || t >= user_wire_type<128>;
}

/// Whether the template arguments of a type say what it holds. Those of a user's struct may mean anything.
constexpr bool is_library_template(wire_type t) noexcept {
    return t < user_wire_type<128> && t != wire_type::fields;
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
