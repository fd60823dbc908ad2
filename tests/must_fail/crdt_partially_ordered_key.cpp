// SPDX-License-Identifier: BSL-1.0

// The fault: a vector clock is the key of an or_map, which sorts its keys.

#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/vector_clock.hpp>
using ordered = coterie::causality::vector_clock<>;
#else
using ordered = double;
#endif

coterie::crdt::or_map<ordered, coterie::crdt::g_counter<>> counts;
