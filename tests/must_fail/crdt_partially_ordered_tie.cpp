// SPDX-License-Identifier: BSL-1.0

// The fault: the value of an lww_register is partially ordered and has no codec, so nothing can break a tie.

#include <tuple>

#include <coterie/crdt/lww_register.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/vector_clock.hpp>
using value = std::tuple<int, coterie::causality::vector_clock<>>;
#else
using value = std::tuple<int, double>;
#endif

using last_value = coterie::crdt::lww_register<value>;

void merge(last_value& a, const last_value& b) { a.merge(b); }
