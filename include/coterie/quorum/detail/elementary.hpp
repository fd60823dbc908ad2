// SPDX-License-Identifier: BSL-1.0
#pragma once

// Small functions that every header of this room computes with.

#include <coterie/core/detail/elementary.hpp>
#include <coterie/core/detail/unfused.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail {

using coterie::detail::exponential_of;
using coterie::detail::natural_log;
using coterie::detail::unfused;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail
