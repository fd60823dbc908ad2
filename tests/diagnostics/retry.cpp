// SPDX-License-Identifier: BSL-1.0

// Calls that would not retry an error, or would retry one that may have taken effect.

#include <optional>
#include <stdexcept>
#include <system_error>

#include <coterie/adapt/asio_retry.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/test_environment.hpp>
#if COTERIE_MUST_FAIL
#include <coterie/sim/node.hpp>
#endif

#include <asio/awaitable.hpp>

using namespace coterie;
using error = std::runtime_error;

expected<int, int> fetch();
std::error_code store();
std::optional<int> look_up();
asio::awaitable<expected<int, int>> fetch_later();

// clang-format off
void returned_errors(const retry::retry_policy<>& policy, const test_environment& env) {
    const retry::retry_environment here{env, env, env};
    adapt::retry_on<error>(policy, fetch).value();  // warning: Use adapt::with_retry
    adapt::retry_on<error>(env, policy, store).clear();  // warning: Use adapt::with_retry
    adapt::retry_on<error>(retry::pipeline<>(), policy, {}, here, fetch).value();  // warning: Use adapt::with_retry
    (void)adapt::async_retry_on<error>(policy, fetch_later);  // warning: Use adapt::async_retry
    (void)adapt::async_retry_on<error>(env, policy, fetch_later);  // warning: Use adapt::async_retry
    adapt::retry_on<error>(policy, look_up);
}

#if COTERIE_MUST_FAIL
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
