// SPDX-License-Identifier: BSL-1.0

// A member that would run on the machine in a test, and a wait that would block an event loop.

#include <coterie/core/any_environment.hpp>
#include <coterie/core/host.hpp>
#include <coterie/id/ulid_generator.hpp>
#if COTERIE_MUST_FAIL
#include <system_error>

#include <coterie/adapt/retry_on.hpp>
#include <coterie/adapt/with_retry.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/task.hpp>
#endif

using namespace coterie;

void given(const any_environment& env, host& node) {
    const id::ulid_generator<any_environment> of_service(env);
    const id::ulid_generator<host_environment> of_host(node);
}

// clang-format off
#if COTERIE_MUST_FAIL
void not_given() {
    const causality::hybrid_logical_clock<any_environment> clock;  // error: Pass the environment as the constructor's first argument
}

std::error_code store();
void send();
sim::task<expected<int, int>> fetch(retry::attempt);
retry::failure classify(int);

void blocked_loop(host& node, sim::node& self, const any_environment& env) {
    const any_environment held = node.environment();  // error: cannot wait. Name its own type
    (void)adapt::with_retry(node.environment(), {}, store);  // error: neither can a host
    adapt::retry_on<std::system_error>(self.environment(), {}, send);  // error: A simulated node cannot block
    (void)retry::retry_async<sim::task, expected<int, int>>(env, {}, fetch, classify);  // error: Pass retry::timer_environment
}
#endif
// clang-format on
