// SPDX-License-Identifier: BSL-1.0
#pragma once

// An or_map returns its values as copies. A pointer into such a temporary dangles, and an update of it is lost. These
// macros stand above a member function, and give it an overload for temporaries that warns.
//
// The released functions have no ref-qualifier. An overload may have one only if their template parameters differ.

#include <coterie/core/detail/deprecated.hpp>

#define COTERIE_DETAIL_DANGLES \
    COTERIE_DETAIL_DEPRECATED( \
        "the result points into a temporary copy: keep the copy in a variable")

// clang-format off
/// Marks a const function that returns a pointer into the CRDT. The overload wins because it is not const.
#define COTERIE_DETAIL_POINTS_INSIDE(name, parameters, arguments) \
    template <class = void>                                       \
    COTERIE_DETAIL_DANGLES auto name parameters && { return name arguments; }
// clang-format on
