// SPDX-License-Identifier: BSL-1.0
#pragma once

// Marks that a function is on the stack, also where an exception ends it.

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Adds 1 to a count for the time of a scope.
class counted_scope {
public:
    explicit counted_scope(int& count) noexcept : count_(&count) { ++count; }
    counted_scope(const counted_scope&) = delete;
    counted_scope& operator=(const counted_scope&) = delete;
    ~counted_scope() { --*count_; }

private:
    int* count_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
