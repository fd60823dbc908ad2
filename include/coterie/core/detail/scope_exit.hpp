// SPDX-License-Identifier: BSL-1.0
#pragma once

// Restores an invariant where users' code may throw, in headers that also build without exceptions.

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Calls a function at the end of a scope, also if that is an exception.
template <class F>
class scope_exit {
public:
    explicit scope_exit(F f) noexcept : f_(f) {}
    scope_exit(const scope_exit&) = delete;
    scope_exit& operator=(const scope_exit&) = delete;
    ~scope_exit() { f_(); }

private:
    F f_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
