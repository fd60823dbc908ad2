// SPDX-License-Identifier: BSL-1.0

// The fault: a default value that changes would replace the value of an omitted field.

#include <cstddef>
#include <vector>

#include <coterie/core/fields.hpp>

int today();

struct entry {
#if COTERIE_MUST_FAIL
    int day = today();
#else
    int day = 0;
#endif
    COTERIE_FIELDS(day)
};

std::vector<std::byte> bytes_of(const entry& x) { return coterie::encode(x); }
