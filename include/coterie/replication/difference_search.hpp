// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <coterie/core/detail/deprecated.hpp>
#include <coterie/replication/detail/reconciliation/difference_search.hpp>  // IWYU pragma: export

COTERIE_DETAIL_DEPRECATED_HEADER("coterie/replication.hpp")
