// SPDX-License-Identifier: BSL-1.0
#pragma once

// Marks what remains only for programs of an earlier release. docs/upgrading.md lists it.
//
// A build that turns warnings into errors can define COTERIE_NO_DEPRECATION_WARNINGS until it has moved on.

#include <coterie/core/detail/platform.hpp>

#ifdef COTERIE_NO_DEPRECATION_WARNINGS
#define COTERIE_DETAIL_DEPRECATED(advice)
#define COTERIE_DETAIL_DEPRECATED_HEADER(successor)
#else
#define COTERIE_DETAIL_DEPRECATED(advice) [[deprecated(advice)]]
#define COTERIE_DETAIL_PRAGMA(text) _Pragma(#text)
// A message does not fail a build with -Werror, as #warning would.
#define COTERIE_DETAIL_DEPRECATED_HEADER(successor) \
    COTERIE_DETAIL_PRAGMA(message("This header is deprecated. Use <" successor ">."))
#endif
