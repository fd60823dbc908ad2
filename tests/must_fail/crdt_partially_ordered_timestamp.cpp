// SPDX-License-Identifier: BSL-1.0

// The fault: a vector clock is the timestamp of an lww_register, so concurrent assignments have no winner.

#include <coterie/crdt/lww_register.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/vector_clock.hpp>
using timestamp = coterie::causality::vector_clock<>;
#else
using timestamp = double;
#endif

coterie::crdt::lww_register<int, timestamp> last;
