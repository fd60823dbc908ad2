// SPDX-License-Identifier: BSL-1.0
#pragma once

// The name of a type, without run-time type information.

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A text that holds the name of a type. Compilers spell it differently.
template <class T>
consteval const char* text_with_name_of() {
#ifdef __GNUC__
    return __PRETTY_FUNCTION__;
#else
    return __FUNCSIG__;
#endif
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
