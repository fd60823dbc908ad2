// SPDX-License-Identifier: BSL-1.0

// The fault: a std::set orders vector clocks by its default comparator, and would take concurrent ones for one key.

#include <set>

#include <coterie/causality/vector_clock.hpp>

using version = coterie::causality::vector_clock<>;

#if COTERIE_MUST_FAIL
using version_set = std::set<version>;
#else
using version_set = std::set<version, coterie::causality::total_less>;
#endif

void add(version_set& versions, const version& latest) { versions.insert(latest); }
