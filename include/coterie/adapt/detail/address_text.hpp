// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <coterie/adapt/detail/names/address_text.hpp>  // IWYU pragma: export
#include <coterie/core/detail/deprecated.hpp>

COTERIE_DETAIL_DEPRECATED_HEADER("coterie/adapt/detail/names/address_text.hpp")
