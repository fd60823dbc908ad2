// SPDX-License-Identifier: BSL-1.0

// The fault: a max_register holds a struct with a version vector, so two values may have no maximum.

#include <compare>

#include <coterie/crdt/extreme_register.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/version_vector.hpp>
using version = coterie::causality::version_vector<>;
#else
using version = int;
#endif

struct result {
    double score = 0;
    version seen{};
    friend auto operator<=>(const result&, const result&) = default;
};

coterie::crdt::max_register<result> best;
