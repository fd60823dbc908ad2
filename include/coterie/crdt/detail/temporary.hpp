// SPDX-License-Identifier: BSL-1.0
#pragma once

// The reads that return a pointer into a CRDT have an overload for temporaries. It does the same as the const function,
// and stays because released declarations are never removed.
//
// The const functions have no ref-qualifier. An overload may have one only if their template parameters differ.

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

// clang-format off
/// Stands above a const function that returns a pointer into the CRDT, and adds that overload.
#define COTERIE_DETAIL_POINTS_INSIDE(name, parameters, arguments) \
    template <class = void>                                       \
    auto name parameters && { return name arguments; }
// clang-format on
