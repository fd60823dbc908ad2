// SPDX-License-Identifier: BSL-1.0

// The fault: an exception is marked permanent after its base class, which would catch it and retry it.

#include <exception>
#include <stdexcept>

#include <coterie/adapt/retry_on.hpp>

void call_with_permanent() {
    using not_found = coterie::adapt::permanent<std::out_of_range>;
#if COTERIE_MUST_FAIL
    coterie::adapt::retry_on<std::exception, not_found>(
        coterie::retry::retry_policy{}, [] {}, coterie::adapt::by_error_code);
#else
    coterie::adapt::retry_on<not_found, std::exception>(
        coterie::retry::retry_policy{}, [] {}, coterie::adapt::by_error_code);
#endif
}
