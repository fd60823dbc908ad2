// SPDX-License-Identifier: BSL-1.0
// Retries a function that throws, with exponential backoff and jitter.
// docs/retry.md has the rest.
#include <cstdio>
#include <exception>
#include <stdexcept>
#include <string>

#include <coterie/adapt/retry_on.hpp>

using namespace coterie;

struct unavailable : std::runtime_error {
    using std::runtime_error::runtime_error;
};

// Put your request here. This one succeeds at the third call.
std::string fetch() {
    static int calls = 0;
    ++calls;
    std::printf("call %d\n", calls);

    if (calls < 3) {
        throw unavailable("503");
    }
    return "hello";
}

int main() {
    try {
        // Only the exception `unavailable` causes a retry. It can follow a request
        // that has run, so it is ambiguous, and only an idempotent call is retried.
        const retry::retry_policy policy{.max_attempts = 5, .is_idempotent = true};
        const std::string page =
            adapt::retry_on<unavailable>(policy, fetch, retry::error_class::ambiguous);
        std::puts(page.c_str());
    } catch (const std::exception& error) {
        // This is the exception of the last attempt.
        std::fprintf(stderr, "gave up: %s\n", error.what());
        return 1;
    }
}
