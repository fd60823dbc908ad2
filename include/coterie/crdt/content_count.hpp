// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <coterie/core/detail/content_count.hpp>  // IWYU pragma: export
#include <coterie/core/detail/deprecated.hpp>

COTERIE_DETAIL_DEPRECATED_HEADER("coterie/core.hpp")
