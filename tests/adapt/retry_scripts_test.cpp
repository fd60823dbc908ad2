// SPDX-License-Identifier: BSL-1.0

// Each form of a retried call on the random scripts of retry/call_scripts.hpp. asio_retry_test.cpp has Asio's forms.

#include <chrono>
#include <coroutine>
#include <optional>
#include <system_error>

#include <coterie/adapt/retry_on.hpp>
#include <coterie/adapt/sim_retry.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/retry/classify.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/task.hpp>
#include <coterie/sim/world.hpp>

#include "retry/call_scripts.hpp"
#include "retry/tasks.hpp"
#include "support/assembled_environment.hpp"
#include "support/catch.hpp"

using namespace coterie;
using test::scripts::cancellation;
using test::scripts::check_scripts;
using test::scripts::code_of;
using test::scripts::player;
using test::scripts::response;

namespace {

template <class T>
struct ready : std::suspend_never {
    T value;
    [[nodiscard]] T await_resume() const { return value; }
};

struct awaited_sleeper {
    player* service;
    [[nodiscard]] ready<bool> sleep_until(steady_time t) const {
        return {{}, service->sleep_until(t)};
    }
};

}  // namespace

TEST_CASE("with_retry follows the model on random scripts") {
    check_scripts(cancellation::in_backoff, [](player& service) {
        const auto operation = [&](retry::attempt a) { return service.respond(a); };
        return code_of(adapt::with_retry(service.environment(), service.policy, operation,
                                         {.report = &service.report}));
    });
}

TEST_CASE("retry_on follows the model on random scripts") {
    check_scripts(cancellation::in_backoff, [](player& service) {
        const auto operation = [&](retry::attempt a) { return service.respond_or_throw(a); };
        try {
            adapt::retry_on<std::system_error>(service.environment(), service.policy, operation,
                                               {.report = &service.report});
            return std::errc();
        } catch (const std::system_error& thrown) {
            return std::errc(thrown.code().value());
        } catch (const adapt::call_refused&) {
            CHECK(service.seen.starts.empty());
            return std::errc::timed_out;
        }
    });
}

TEST_CASE("retry_async follows the model on random scripts") {
    check_scripts(cancellation::in_backoff, [](player& service) {
        const auto operation = [&](retry::attempt a) {
            return ready<response>{{}, service.respond(a)};
        };
        const awaited_sleeper timer{&service};
        const auto task = retry::retry_async<test::task, response>(
            retry::timer_environment{timer, test::clock_environment(service.env, service.random)},
            service.policy, operation, {.report = &service.report});
        REQUIRE(task.is_done());
        return code_of(task.result());
    });
}

TEST_CASE("a call_state follows the model on random scripts") {
    check_scripts(cancellation::in_backoff, [](player& service) {
        bool may_be_done = false;
        {
            auto call =
                retry::pipeline<>().start(service.env, service.policy, {.report = &service.report});
            while (call.begin_attempt()) {
                const response result = service.respond(call.current());
                if (result.has_value()) {
                    call.on_success();
                } else if (service.cancelled == cancellation::in_flight) {
                    call.cancel();
                } else if (const auto next = call.on_error(
                               result.error(), retry::classify_error_code(result.error()))) {
                    if (!service.sleep_until(*next)) call.cancel();
                }
            }
            may_be_done = call.may_be_done();
        }
        CHECK(may_be_done == service.report.may_be_done);
    });
}

TEST_CASE("a retry_state follows the model on random scripts") {
    check_scripts(cancellation::in_backoff, [](player& service) {
        const auto& env = service.env;
        retry::retry_state call(service.policy, env.now());
        auto next = call.on_start(env.now());
        while (next.has_value()) {
            const response result =
                service.respond({call.attempts(), call.until(), call.remaining()});
            if (result.has_value()) {
                call.on_success(env.now());
                break;
            }
            if (service.cancelled == cancellation::in_flight) {
                call.on_cancel();
                break;
            }
            const auto what = retry::classify_error_code(result.error());
            next = call.on_failure(env.now(), what, std::nullopt, env);
            if (!next.has_value()) break;
            const bool is_time = service.sleep_until(*next);
            next = call.on_wake(env.now(), is_time, what);
        }
        service.report = {.attempts = call.attempts(), .may_be_done = call.may_be_done()};
    });
}

// A simulated node has no way to cancel a whole call, except by its crash.
TEST_CASE("with_retry on a simulated node follows the model on random scripts") {
    check_scripts(cancellation::never, [](player& service) {
        std::errc last = std::errc::not_supported;
        sim::world world(1);
        world.add("n1", [&](sim::node& self) -> sim::task<> {
            const steady_time start = self.now();
            const auto operation = [&](retry::attempt a) -> sim::task<std::errc> {
                const auto played = service.begin(a, self.now() - start);
                co_await self.sleep(played.first);
                co_return played.second;
            };
            const adapt::retry_options<> options{.report = &service.report};
            last = co_await adapt::with_retry(self, service.policy, operation, options);
            service.seen.has_succeeded = last == std::errc();
            service.env.advance(self.now() - start);
        });
        world.run_for(std::chrono::seconds(1));
        return last;
    });
}
