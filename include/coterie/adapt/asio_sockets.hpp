// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <coterie/adapt/detail/asio/sockets.hpp>  // IWYU pragma: export
#include <coterie/core/detail/deprecated.hpp>

COTERIE_DETAIL_DEPRECATED_HEADER("coterie/adapt/asio_host.hpp")
