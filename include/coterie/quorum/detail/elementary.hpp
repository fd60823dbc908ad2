// SPDX-License-Identifier: BSL-1.0
#pragma once

// Small functions that every header of this room computes with.

#include <coterie/core/detail/elementary.hpp>
#include <coterie/core/detail/unfused.hpp>

namespace coterie::inline v0::quorum::detail {

using coterie::detail::exponential_of;
using coterie::detail::natural_log;
using coterie::detail::unfused;

// std::min and std::max, without the 17,000 lines of <algorithm>.
template <class T>
constexpr T smaller(T a, T b) noexcept {
    return b < a ? b : a;
}
template <class T>
constexpr T larger(T a, T b) noexcept {
    return a < b ? b : a;
}

}  // namespace coterie::inline v0::quorum::detail
