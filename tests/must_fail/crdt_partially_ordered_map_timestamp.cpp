// SPDX-License-Identifier: BSL-1.0

// The fault: a vector clock is the timestamp of an lww_map, so concurrent assignments to a key have no winner.

#include <coterie/crdt/lww_map.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/vector_clock.hpp>
using ordered = coterie::causality::vector_clock<>;
#else
using ordered = double;
#endif

coterie::crdt::lww_map<int, int, ordered> settings;
