// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <coterie/core/detail/deprecated.hpp>
#include <coterie/core/detail/unfused.hpp>  // IWYU pragma: export

COTERIE_DETAIL_DEPRECATED_HEADER("coterie/core.hpp")
