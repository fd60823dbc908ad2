// SPDX-License-Identifier: BSL-1.0
#pragma once

// One line that names the fields of a struct of CRDTs makes the struct a CRDT.
//
//   struct site {
//       crdt::pn_counter<> visits;
//       crdt::or_set<std::string> online;
//       COTERIE_CRDT_FIELDS(visits, online)
//   };
//
// The struct merges and compares field by field. It can be encoded, sealed, printed and replicated, and can be a field
// of another such struct. An update of several fields has one delta, so replicas see all of it or nothing.
//
// A field can be added at the end of the line. Old bytes still open, and old programs read the struct until the new
// field is first updated. See core/fields.hpp for the encoding.

#include <coterie/core/fields.hpp>                 // IWYU pragma: export
#include <coterie/crdt/detail/struct_lattice.hpp>  // IWYU pragma: export
#include <coterie/crdt/wire_type.hpp>              // IWYU pragma: export

/// Gives a struct of CRDTs `merge`, `delta_since`, `<=`, `==`, a codec and a text, from the names of its fields.
///
/// Write it after the fields, in a public section of a struct that is not local to a function.
/// Requires: it names every data member once; each is a `delta_lattice` with a codec, and starts empty.
// clang-format off
#define COTERIE_CRDT_FIELDS(...)                                                                   \
    COTERIE_FIELDS(__VA_ARGS__)                                                                    \
    struct coterie_crdt_tag;                                                                       \
    [[maybe_unused]] static constexpr bool has_constant_defaults = true;                           \
    [[maybe_unused]] static constexpr auto type_on_wire = ::coterie::crdt::wire_type::fields;      \
    template <::coterie::crdt::detail::has_tag<coterie_crdt_tag> CoterieSelf>                      \
    void merge(const CoterieSelf& coterie_other) {                                                 \
        ::coterie::crdt::detail::merge_fields(*this, coterie_other);                               \
    }                                                                                              \
    template <::coterie::crdt::detail::has_tag<coterie_crdt_tag> CoterieSelf>                      \
    [[nodiscard]] CoterieSelf delta_since(const CoterieSelf& coterie_other) const {                \
        return ::coterie::crdt::detail::fields_since(*this, coterie_other);                        \
    }                                                                                              \
    template <::coterie::crdt::detail::has_tag<coterie_crdt_tag> CoterieSelf>                      \
    bool operator<=(const CoterieSelf& coterie_other) const {                                      \
        return ::coterie::crdt::detail::are_fields_included(*this, coterie_other);                 \
    }                                                                                              \
    template <::coterie::crdt::detail::has_tag<coterie_crdt_tag> CoterieSelf>                      \
    bool operator==(const CoterieSelf& coterie_other) const {                                      \
        return ::coterie::crdt::detail::are_fields_equal(*this, coterie_other);                    \
    }
// clang-format on
