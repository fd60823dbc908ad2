// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits how much all calls together may retry. A retry that helps one call costs the server another call. When most
// calls fail, retries multiply the load at the worst time. A budget lets retries through while failures are few, and
// stops them when failures are many.
//
//   retry::ratio_budget budget;                                  // one for each service that is called
//   retry::retry_state call(policy, now, until, budget);         // or put it into the retry_options
//
// Threads may share all budgets, without a lock. A retry that is refused costs nothing.

#include <coterie/retry/concurrency_budget.hpp>  // IWYU pragma: export
#include <coterie/retry/quota_budget.hpp>        // IWYU pragma: export
#include <coterie/retry/ratio_budget.hpp>        // IWYU pragma: export
#include <coterie/retry/token_budget.hpp>        // IWYU pragma: export
