// SPDX-License-Identifier: BSL-1.0

// Tables and windows that do not say when they may forget a key or run a request again, and verdicts read as a bool.

#include <type_traits>

#include <coterie/core/clock.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/idempotency_table.hpp>

using namespace coterie;
using table = retry::idempotency_table<int, int>;
using window = retry::dedup_window<int>;

static_assert(!std::is_constructible_v<retry::when_full, bool>);

// clang-format off
bool chosen(steady_time now) {
    const table calls({.lease = no_limit, .when_full = retry::when_full::refuse});
    window seen({.when_full = retry::when_full::evict});
    return seen.insert(1, now) == retry::dedup_verdict::accepted;
}

#if COTERIE_MUST_FAIL
void omitted() {
    const table no_options;  // error: Pass options, with .lease
    const window none_either;  // error: Pass options, with .when_full
    const table no_lease({.when_full = retry::when_full::refuse});  // error: lease has no default
    const window no_choice({.capacity = 1000});  // error: when_full has no default
}

bool as_bool(window& seen, steady_time now) {
    if (seen.insert(1, now)) return true;  // error: dedup_verdict
    return seen.insert(2, now) == false;  // error: dedup_verdict
}
#endif
// clang-format on
