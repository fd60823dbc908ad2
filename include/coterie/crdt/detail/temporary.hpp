// SPDX-License-Identifier: BSL-1.0
#pragma once

// An or_map returns its values as copies. A pointer into such a temporary dangles, and an update of it is lost. These
// macros warn of both. The updates of a CRDT get no overload for temporaries, since programs take their addresses.
//
// The released functions have no ref-qualifier. An overload may have one only if their template parameters differ.

#include <coterie/core/detail/deprecated.hpp>

#define COTERIE_DETAIL_DANGLES \
    COTERIE_DETAIL_DEPRECATED( \
        "the result points into a temporary copy: keep the copy in a variable")

#define COTERIE_DETAIL_LOST    \
    COTERIE_DETAIL_DEPRECATED( \
        "this changes only a temporary copy: call or_map::update, or name the copy")

// clang-format off
/// Stands above a const function that returns a pointer into the CRDT, and adds an overload that warns. That wins for a
/// temporary because it is not const.
#define COTERIE_DETAIL_POINTS_INSIDE(name, parameters, arguments) \
    template <class = void>                                       \
    COTERIE_DETAIL_DANGLES auto name parameters && { return name arguments; }
// clang-format on
