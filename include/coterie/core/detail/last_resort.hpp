// SPDX-License-Identifier: BSL-1.0
#pragma once

// A parameter type for a function that programs may have defined themselves, such as operator<<. Argument-dependent
// lookup finds both functions. This parameter needs a conversion, so the program's own wins and is never ambiguous.

#include <type_traits>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
struct converted_reference {
    // NOLINTNEXTLINE(google-explicit-constructor): the conversion is its purpose
    constexpr converted_reference(T& x) noexcept : value(x) {}

    T& value;
};

/// Takes a `T&`, and does not deduce `T`.
template <class T>
using last_resort = std::type_identity_t<converted_reference<T>>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
