// SPDX-License-Identifier: BSL-1.0

// The fault: COTERIE_FIELDS omits a member, whose value would be lost.

#include <coterie/core/fields.hpp>

struct point {
    int x = 0;
    int y = 0;
#if COTERIE_MUST_FAIL
    COTERIE_FIELDS(x)
#else
    COTERIE_FIELDS(x, y)
#endif
};

static_assert(coterie::encodable<point>);
