// SPDX-License-Identifier: BSL-1.0

// The fault: retry_on gets a coroutine, which would throw only after retry_on has returned.

#include <coroutine>  // IWYU pragma: keep
#include <exception>

#include <coterie/adapt/retry_on.hpp>

void call_coroutine() {
#if COTERIE_MUST_FAIL
    const auto operation = [] { return std::suspend_always(); };
#else
    const auto operation = [] { return 1; };
#endif
    (void)coterie::adapt::retry_on<std::exception>(coterie::retry::retry_policy{}, operation,
                                                   coterie::adapt::by_error_code);
}
