// SPDX-License-Identifier: BSL-1.0

// Calls that would not retry an error, or would retry one that may have taken effect.

#include <optional>
#include <stdexcept>
#include <system_error>

#include <coterie/adapt/asio_retry.hpp>
#include <coterie/core/expected.hpp>
#if COTERIE_MUST_FAIL
#include <coterie/core/test_environment.hpp>
#include <coterie/sim/node.hpp>

#include <asio/awaitable.hpp>
#endif

using namespace coterie;
using error = std::runtime_error;

expected<int, int> fetch();
std::error_code store();
std::optional<int> look_up();

// clang-format off
void optional_result(const retry::retry_policy<>& policy) {
    adapt::retry_on<error>(policy, look_up);
}

#if COTERIE_MUST_FAIL
asio::awaitable<expected<int, int>> fetch_later();
asio::awaitable<std::error_code> store_later();
expected<void, int> erase();

void returned_errors(const retry::retry_policy<>& policy, const test_environment& env) {
    const retry::retry_environment here{env, env, env};
    (void)adapt::retry_on<error>(policy, fetch);  // error: Use adapt::with_retry
    (void)adapt::retry_on<error>(env, policy, store);  // error: Use adapt::with_retry
    (void)adapt::retry_on<error>(retry::pipeline<>(), policy, {}, here, erase);  // error: Use adapt::with_retry
    (void)adapt::async_retry_on<error>(policy, fetch_later);  // error: Use adapt::async_retry
    (void)adapt::async_retry_on<error>(env, policy, store_later);  // error: Use adapt::async_retry
}

std::optional<std::error_code> error_if_any();

void blocked_node(const retry::retry_policy<>& policy, sim::node& self) {
    (void)adapt::with_retry(self.environment(), policy, store);  // error: A simulated node cannot block
}

void unknown_errors(const retry::retry_policy<>& policy) {
    (void)adapt::with_retry(policy, fetch);  // error: which errors of this type are safe to retry
    (void)adapt::with_retry(policy, [] { return 0; });  // error: does not know this result
    (void)adapt::with_retry(policy, error_if_any);  // error: does not know this result
}
#endif
// clang-format on
