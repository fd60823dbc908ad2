// SPDX-License-Identifier: BSL-1.0

// The fault: a vector clock is the element of a g_set, which sorts its elements.

#include <coterie/crdt/g_set.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/vector_clock.hpp>
using ordered = coterie::causality::vector_clock<>;
#else
using ordered = double;
#endif

coterie::crdt::g_set<ordered> seen;
