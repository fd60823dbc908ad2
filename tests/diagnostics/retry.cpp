// SPDX-License-Identifier: BSL-1.0

// Calls that would not retry an error, or would retry one that may have taken effect, or would have to invent one.

#include <optional>
#include <system_error>

#include <coterie/adapt/asio_retry.hpp>
#include <coterie/core/expected.hpp>
#if COTERIE_MUST_FAIL
#include <exception>
#include <memory>
#include <stdexcept>

#include <coterie/core/test_environment.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/token_bucket.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/task.hpp>

#include <asio/awaitable.hpp>
#endif

using namespace coterie;
using error = std::system_error;
constexpr auto transient = retry::error_class::transient;

expected<int, int> fetch();
std::error_code store();
std::optional<int> look_up();

// clang-format off
void optional_result(const retry::retry_policy<>& policy) {
    adapt::retry_on<error>(policy, look_up);
}

expected<int, int> report_alone(const retry::retry_policy<>& policy, retry::call_report& report) {
    return adapt::with_retry(policy, fetch, transient, {.report = &report});
}

#if COTERIE_MUST_FAIL
asio::awaitable<expected<int, int>> fetch_later();
asio::awaitable<std::error_code> store_later();

void returned_errors(const retry::retry_policy<>& policy, const test_environment& env) {
    (void)adapt::retry_on<error>(policy, fetch);  // error: Use adapt::with_retry
    (void)adapt::retry_on<error>(env, policy, store);  // error: Use adapt::with_retry
    (void)adapt::async_retry_on<error>(policy, fetch_later);  // error: Use adapt::async_retry
    (void)adapt::async_retry_on<error>(env, policy, store_later);  // error: Use adapt::async_retry
}

void post();
asio::awaitable<void> post_later();

void exceptions_without_a_code(const retry::retry_policy<>& policy) {
    adapt::retry_on<std::runtime_error>(policy, post);  // error: so pass its class after the operation
    adapt::retry_on<error, std::exception>(policy, post, {.report = nullptr});  // error: so pass its class after the operation
    (void)adapt::async_retry_on<std::logic_error>(policy, post_later);  // error: so pass its class after the operation
}

enum code { ok, cannot_connect };
expected<void, code> upload();
sim::task<expected<void, long>> upload_in_task();

void invented_errors(const retry::retry_policy<>& policy, const test_environment& env, retry::deadline until,
                     retry::pipeline<retry::rate_gate<retry::token_bucket>> gates) {
    const adapt::retry_options<decltype(gates)> options{.gates = gates};
    (void)adapt::with_retry(policy, upload, transient, options);  // error: Define retry::result_traits<Error>::refused
    (void)adapt::with_retry(policy, upload, transient, {.until = until});  // error: Define retry::result_traits<Error>::refused
    (void)adapt::async_retry(policy, fetch_later, transient, options);  // error: Define retry::result_traits<Error>::refused
    (void)retry::retry_async<sim::task, expected<void, long>>(env, policy, upload_in_task, transient, options);  // error: Define retry::result_traits<Error>::refused
    (void)gates.start(policy, options);  // error: its options can have none
}

struct owning_result { std::unique_ptr<int> connection; };
template <>
struct coterie::retry::result_traits<owning_result> {
    static bool is_ok(const owning_result&);
};
owning_result query();

void kept_connection(const retry::retry_policy<>& policy) {
    (void)adapt::with_retry(policy, query, transient);  // error: Define retry::result_traits<Result>::release
}

std::optional<std::error_code> error_if_any();

void blocked_node(const retry::retry_policy<>& policy, sim::node& self) {
    (void)adapt::with_retry(self.environment(), policy, store);  // error: A simulated node cannot block
}

void unknown_errors(const retry::retry_policy<>& policy) {
    (void)adapt::with_retry(policy, fetch);  // error: which errors of this type are safe to retry
    (void)adapt::with_retry(policy, [] { return 0; });  // error: does not know this result
    adapt::with_retry(policy, post);  // error: use retry_on
    (void)adapt::with_retry(policy, error_if_any);  // error: does not know this result
}
#endif
// clang-format on
