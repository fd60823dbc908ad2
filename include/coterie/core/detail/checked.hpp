// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks options inside a member initializer, before a member can use them.

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Returns `options`. Requires: options.find_bad() == nullptr.
template <class Options>
[[nodiscard]] constexpr Options& checked(Options& options) {
    COTERIE_DETAIL_REQUIRE_VALID(options);
    return options;  // NOLINT(bugprone-return-const-ref-from-parameter): callers pass lvalues
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
