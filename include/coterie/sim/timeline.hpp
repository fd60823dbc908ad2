// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <coterie/check/detail/timeline.hpp>  // IWYU pragma: export
#include <coterie/core/detail/deprecated.hpp>

COTERIE_DETAIL_DEPRECATED_HEADER("coterie/check.hpp")
