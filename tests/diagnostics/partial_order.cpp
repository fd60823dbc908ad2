// SPDX-License-Identifier: BSL-1.0

// Whatever would take the causal order for a total one does not compile, and the error names the cure.

#include <algorithm>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/partial_order.hpp>
#include <coterie/causality/vector_clock.hpp>

#if COTERIE_MUST_FAIL
#include <functional>
#include <utility>

#include <coterie/causality/version_vector.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_register.hpp>
#endif

using namespace coterie;

// clang-format off
void compare_clocks(const causality::vector_clock<>& a, const causality::vector_clock<>& b, const causality::clock_interval& now) {
    (void)(happened_before(a, b) || a <= b || a >= b);
    (void)compare(now, now);
#if COTERIE_MUST_FAIL
    (void)(a < b);  // error: Call happened_before(a, b)
    (void)(a > b);  // error: Call happened_before(a, b)
    (void)(now <=> now);  // error: or compare(a, b)
#endif
}

void order_clocks(const causality::causal_context<int>& context, const causality::vector_clock<int>& clock) {
    (void)causality::total_less()(context, context);
    [[maybe_unused]] const auto& later = std::max(clock, clock, causality::total_less());
#if COTERIE_MUST_FAIL
    (void)std::less<causality::causal_context<int>>()(context, context);  // error: pass causality::total_less
    (void)std::max(clock, clock);  // error: pass causality::total_less
#endif
}

#if COTERIE_MUST_FAIL
static_assert(sizeof(crdt::g_set<causality::vector_clock<>>) > 0);  // error: replicas would diverge
static_assert(sizeof(crdt::max_register<std::pair<int, causality::version_vector<>>>) > 0);  // error: replicas would diverge
static_assert(sizeof(crdt::lww_register<int, causality::vector_clock<>>) > 0);  // error: keep concurrent values in an mv_register
#endif
// clang-format on
