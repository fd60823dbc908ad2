// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <exception>
#include <expected>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

// This header comes before Asio's, so that it can enable the coroutines of Asio 1.22 for clang.
#include <coterie/adapt/asio_retry.hpp>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/awaitable.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#else
#include <asio/awaitable.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/cancellation_type.hpp>
#include <asio/co_spawn.hpp>  // IWYU pragma: keep
#include <asio/io_context.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <cstddef>
#include <system_error>
#endif

#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/stop_token.hpp>
#include <coterie/core/any_environment.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>

#include "retry/call_scenarios.hpp"
#include "retry/call_scripts.hpp"
#include "support/catch.hpp"

using namespace coterie;
using retry::error_class;
using std::chrono::hours;
using std::chrono::milliseconds;

namespace {

struct http_status {
    int code;
};

}  // namespace

template <>
struct coterie::retry::result_traits<http_status> {
    static http_status refused(gate_kind by) { return {by == refused_by_deadline ? 408 : 429}; }
};

namespace {

#ifdef COTERIE_BOOST_ASIO
namespace net = boost::asio;
using net_error = boost::system::system_error;
#else
namespace net = ::asio;
using net_error = std::system_error;
#endif

using policy = retry::retry_policy<retry::constant_backoff<>>;
constexpr policy quick{.backoff = {milliseconds(1)}, .max_attempts = 3};
constexpr policy patient{.backoff = {hours(24)}, .max_attempts = 3};

struct event_log : retry::no_observer {
    void on_error(const std::exception& e, retry::failed_attempt) { events.emplace_back(e.what()); }
    void on_error(http_status s, retry::failed_attempt) {
        events.push_back(std::to_string(s.code));
    }
    void on_stop(unsigned, error_class, retry::stop_reason r) { events.emplace_back(describe(r)); }
    std::vector<std::string> events;
};

using strings = std::vector<std::string>;

/// Runs one coroutine, with a breaker and an observer for its calls.
struct service {
    void start(net::awaitable<void> task) {
        const auto done = [this](const std::exception_ptr& ended_with) {
            thrown = ended_with;
            try {
                if (thrown) std::rethrow_exception(thrown);
                outcome = "returned";
            } catch (const net_error& e) {
                outcome = e.code() == net::error::operation_aborted ? "aborted" : e.what();
            } catch (const std::exception& e) {
                outcome = e.what();
            }
        };
        outcome = "waiting";
        // NOLINTNEXTLINE(misc-include-cleaner): the check asks for an internal header of Asio.
        net::co_spawn(io, std::move(task), net::bind_cancellation_slot(signal.slot(), done));
    }
    std::string run(net::awaitable<void> task) {
        start(std::move(task));
        io.restart();
        io.run();
        return outcome;
    }
    /// Cancels the task at its first wait.
    std::string cancel(net::awaitable<void> task) {
        start(std::move(task));
        io.poll();
        REQUIRE(outcome == "waiting");
        signal.emit(net::cancellation_type::terminal);
        io.run();
        return outcome;
    }

    retry::circuit_breaker<> breaker{{.minimum_calls = 4, .open_for = hours(24)}};
    event_log log;
    adapt::retry_options<retry::pipeline<retry::breaker_gate<retry::circuit_breaker<>>>,
                         retry::no_budget, event_log>
        options{.gates = retry::pipeline{retry::breaker_gate{breaker}}, .observer = log};
    net::cancellation_signal signal;
    net::io_context io;
    std::string outcome;
    std::exception_ptr thrown;
};

/// An operation that throws a number of times, and may wait for a day first.
struct throwing {
    unsigned failures = 0;
    bool hangs = false;

    net::awaitable<void> operator()(retry::attempt a) const {
        net::steady_timer timer(co_await net::this_coro::executor, hangs ? hours(24) : hours(0));
        co_await timer.async_wait(net::use_awaitable);
        if (a.number <= failures) throw std::runtime_error("failure " + std::to_string(a.number));
    }
};

using reply = std::expected<std::unique_ptr<int>, http_status>;

/// The same with std::expected. It ignores the error of its wait.
struct returning {
    unsigned failures = 0;
    bool hangs = false;

    net::awaitable<reply> operator()(retry::attempt a) const {
        if (hangs) {
            net::steady_timer timer(co_await net::this_coro::executor, hours(24));
            adapt::detail::asio_error_code ignored;
            co_await timer.async_wait(net::redirect_error(net::use_awaitable, ignored));
        }
        if (a.number <= failures)
            co_return std::unexpected(http_status{500 + static_cast<int>(a.number)});
        co_return std::make_unique<int>(7);
    }
};

net::awaitable<void> call(service& s, policy p, throwing operation) {
    return adapt::async_retry_on<std::exception>(p, operation, error_class::transient, s.options);
}

net::awaitable<void> call(service& s, policy p, returning operation) {
    const auto classify = [](http_status status) {
        return status.code == 502 ? error_class::ambiguous : error_class::transient;
    };
    const auto result = co_await adapt::async_retry(p, operation, classify, s.options);
    s.log.events.push_back(result ? "value " + std::to_string(**result)
                                  : "error " + std::to_string(result.error().code));
}

namespace calls = test::calls;

/// Plays a scenario of retry/call_scenarios.hpp on an io_context.
struct stage {
    stage(const calls::scenario& played, calls::outcome& o) : s(played), seen(o) {}

    net::awaitable<calls::fate> attempt(retry::attempt a) {
        const calls::fate f = s.attempts.at(static_cast<std::size_t>(seen.attempts++));
        net::steady_timer timer(io, milliseconds(1));
        if (f == calls::fate::cancelled_after_deadline)
            timer.expires_after(a.until.remaining(steady_clock::now()));
        co_await timer.async_wait(net::use_awaitable);
        const bool hangs =
            f == calls::fate::cancelled || f == calls::fate::cancelled_after_deadline;
        is_to_cancel = hangs || s.cancels_backoff;
        if (hangs) {
            timer.expires_after(hours(24));
            co_await timer.async_wait(net::use_awaitable);
        }
        co_return f;
    }

    /// Runs `call(options)`. A deadline that passes before the first attempt starts is doubled.
    void run(const auto& gates, auto& budget, const auto& call) {
        const bool has_deadline = s.attempts[0] == calls::fate::cancelled_after_deadline;
        for (milliseconds limit(20); seen.attempts == 0; limit *= 2) {
            const auto until =
                has_deadline ? retry::deadline::in(limit, steady_clock::now()) : retry::deadline();
            const adapt::retry_options options{
                .until = until, .gates = gates, .budget = budget, .observer = seen};
            const auto ignore_result = [](const std::exception_ptr&, const auto&) {};
            // NOLINTNEXTLINE(misc-include-cleaner): the check asks for an internal header of Asio.
            net::co_spawn(io, call(options),
                          net::bind_cancellation_slot(signal.slot(), ignore_result));
            io.restart();
            while (io.run_one() > 0) {
                if (!std::exchange(is_to_cancel, false)) continue;
                io.poll();
                signal.emit(net::cancellation_type::terminal);
            }
        }
    }

    const calls::scenario& s;
    calls::outcome& seen;
    net::cancellation_signal signal;
    net::io_context io;
    bool is_to_cancel = false;
};

net::awaitable<calls::response> respond(stage& here, retry::attempt a) {
    co_return calls::respond(co_await here.attempt(a));
}

net::awaitable<int> respond_or_throw(stage& here, retry::attempt a) {
    co_return calls::respond_or_throw(co_await here.attempt(a));
}

template <class Options>
net::awaitable<bool> call_for_value(stage& here, calls::policy_type p, Options options) {
    const auto operation = [&](retry::attempt a) { return respond(here, a); };
    const auto result = co_await adapt::async_retry(p, operation, calls::classify_value, options);
    co_return result.has_value();
}

namespace scripts = test::scripts;

/// Suspends as a request does. Boost 1.81's co_spawn throws if a coroutine is cancelled before it has ever suspended.
net::awaitable<void> suspend() {
    net::steady_timer timer(co_await net::this_coro::executor, hours(0));
    co_await timer.async_wait(net::use_awaitable);
}

/// Plays the random scripts with `call(player, operation, options)`, which returns a coroutine that throws its error.
///
/// A backoff in a test_environment does not suspend, so no cancellation can arrive in it. The scenarios cover that.
void check_asio_scripts(const auto& respond_to, const auto& call) {
    scripts::check_scripts(scripts::cancellation::in_flight, [&](scripts::player& played) {
        service s;
        played.on_cancelled = [&] { s.signal.emit(net::cancellation_type::terminal); };
        const auto operation = [&](retry::attempt a) { return respond_to(played, a); };
        const adapt::retry_options<> options{.report = &played.report};
        const bool was_aborted = s.run(call(played, operation, options)) == "aborted";
        if (played.cancelled == scripts::cancellation::in_flight) {
            CHECK(was_aborted);
            CHECK(played.report.reason == retry::stop_reason::cancelled);
        }
        try {
            if (s.thrown) std::rethrow_exception(s.thrown);
            return std::errc();
        } catch (const std::system_error& e) {
            return std::errc(e.code().value());
        } catch (const adapt::call_refused&) {
            return std::errc::timed_out;
        } catch (...) {
            // Boost has an exception of its own.
            return was_aborted ? std::errc::operation_canceled : std::errc::not_supported;
        }
    });
}

/// Waits until a timer of its own cancels the wait, as a request to a server that hangs does.
net::awaitable<void> hang_until_timeout(retry::attempt a) {
    const auto executor = co_await net::this_coro::executor;
    net::steady_timer socket(executor, hours(24));
    net::steady_timer timer(executor, a.timeout());
    timer.async_wait([&](const adapt::detail::asio_error_code& error) {
        if (!error) socket.cancel();
    });
    co_await socket.async_wait(net::use_awaitable);
}

template <class Operation>
concept is_for_retry_on =
    requires(Operation operation) { adapt::retry_on<net_error>(quick, operation); };

// It would return the coroutine before that has started, and count a success.
static_assert(!is_for_retry_on<throwing> && is_for_retry_on<int (*)()>);

}  // namespace

TEST_CASE("Asio's form with error values follows the manual") {
    calls::check_form(calls::cancels::call, [](const auto& s, const auto& p, const auto& gates,
                                               auto& budget, auto& seen) {
        stage here{s, seen};
        here.run(gates, budget,
                 [&](const auto& options) { return call_for_value(here, p, options); });
    });
}

TEST_CASE("Asio's form with exceptions follows the manual") {
    calls::check_form(calls::cancels::call, [](const auto& s, const auto& p, const auto& gates,
                                               auto& budget, auto& seen) {
        stage here{s, seen};
        here.run(gates, budget, [&](const auto& options) {
            return adapt::async_retry_on<calls::listed_error,
                                         adapt::permanent<calls::not_found_error>>(
                p, [&](retry::attempt a) { return respond_or_throw(here, a); },
                calls::classify_exception, options);
        });
    });
}

TEST_CASE("async_retry follows the model on random scripts") {
    const auto respond_to = [](scripts::player& played,
                               retry::attempt a) -> net::awaitable<scripts::response> {
        co_await suspend();
        co_return played.respond(a);
    };
    check_asio_scripts(
        respond_to,
        [](scripts::player& played, auto operation, auto options) -> net::awaitable<void> {
            const auto result =
                co_await adapt::async_retry(played.env, played.policy, operation, options);
            if (!result) throw std::system_error(result.error());
        });
}

TEST_CASE("async_retry_on follows the model on random scripts") {
    const auto respond_to = [](scripts::player& played, retry::attempt a) -> net::awaitable<void> {
        co_await suspend();
        played.respond_or_throw(a);
    };
    check_asio_scripts(respond_to, [](scripts::player& played, auto operation, auto options) {
        return adapt::async_retry_on<std::system_error>(played.env, played.policy, operation,
                                                        options);
    });
}

TEST_CASE("an attempt that its own timer cancels is a timeout") {
    const bool is_idempotent = GENERATE(false, true);
    const policy limited{
        .max_attempts = 4, .is_idempotent = is_idempotent, .attempt_timeout = milliseconds(2)};
    service s;
    retry::call_report report;
    s.options.report = &report;
    CHECK(s.run(adapt::async_retry_on<net_error>(limited, hang_until_timeout, s.options)) ==
          "aborted");
    CHECK(report.attempts == (is_idempotent ? 4 : 1));
    CHECK(report.may_be_done);
    CHECK(s.breaker.try_acquire(steady_clock::now()).has_value() == !is_idempotent);
}

TEST_CASE("Asio's forms take a policy in braces, and options without a class") {
    service s;
    const test_environment env(1);
    retry::call_report report;
    const auto hang = [](retry::attempt a) { return hang_until_timeout(a); };
    SECTION("async_retry_on") {
        s.run(adapt::async_retry_on<net_error>(
            {.max_attempts = 2, .is_idempotent = true, .attempt_timeout = milliseconds(1)}, hang,
            {.report = &report}));
    }
    SECTION("async_retry_on in a test environment") {
        s.run(adapt::async_retry_on<net_error>(
            env, {.max_attempts = 2, .attempt_timeout = milliseconds(1)}, hang,
            error_class::transient, {.report = &report}));
    }
    SECTION("async_retry") {
        const auto task = [&]() -> net::awaitable<void> {
            const returning fail{9};
            const adapt::retry_options<> options{.report = &report};
            // g++ 12 cannot compile these braces inside a co_await expression.
            auto real = adapt::async_retry({.max_attempts = 3}, fail, error_class::transient);
            auto tested = adapt::async_retry(env, {.max_attempts = 2, .is_idempotent = true}, fail,
                                             error_class::ambiguous, options);
            const auto first = co_await std::move(real);
            const auto second = co_await std::move(tested);
            CHECK(first.error().code == 503);
            CHECK(second.error().code == 502);
        };
        CHECK(s.run(task()) == "returned");
    }
    SECTION("async_retry with a plain code") {
        const auto task = [&]() -> net::awaitable<void> {
            const auto fail = []() -> net::awaitable<std::errc> { co_return std::errc::timed_out; };
            auto real = adapt::async_retry({.max_attempts = 2, .is_idempotent = true}, fail,
                                           {.report = &report});
            const std::errc error = co_await std::move(real);
            CHECK(error == std::errc::timed_out);
        };
        CHECK(s.run(task()) == "returned");
    }
    CHECK(report.attempts == 2);
    CHECK(report.may_be_done);
}

TEST_CASE("async_retry_on retries, rethrows the last exception, and names a refusal") {
    service s;
    CHECK(s.run(call(s, quick, throwing{1})) == "returned");
    CHECK(s.log.events == strings{"failure 1"});
    // The second failure of this call opens the breaker.
    CHECK(s.run(call(s, quick, throwing{9})) == "failure 2");
    CHECK(s.run(call(s, quick, throwing{0})) ==
          "no attempt was made: refused by the circuit breaker");
    s.breaker.reset();
    CHECK(s.run(call(s, quick, throwing{9})) == "failure 3");
}

TEST_CASE("async_retry_on returns a value, and does not retry other exceptions") {
    service s;
    int calls = 0;
    const auto operation = [&]() -> net::awaitable<std::unique_ptr<int>> {
        if (++calls == 1) throw std::runtime_error("again");
        if (calls == 3) throw std::logic_error("a bug");
        co_return std::make_unique<int>(7);
    };
    int value = 0;
    const auto task = [&]() -> net::awaitable<void> {
        value = *co_await adapt::async_retry_on<std::runtime_error>(quick, operation,
                                                                    error_class::transient);
    };
    CHECK(s.run(task()) == "returned");
    CHECK(value == 7);
    CHECK(s.run(task()) == "a bug");
    CHECK(calls == 3);
}

TEST_CASE("async_retry_on owns its operation") {
    service s;
    const auto make_call = [] {
        auto operation = [left = std::make_unique<int>(2)]() -> net::awaitable<void> {
            if (--*left > 0) throw std::runtime_error("again");
            co_return;
        };
        return adapt::async_retry_on<std::runtime_error>(quick, std::move(operation),
                                                         error_class::transient);
    };
    CHECK(s.run(make_call()) == "returned");
}

TEST_CASE("async_retry returns the value, the last error, or that of a refusal") {
    service s;
    CHECK(s.run(call(s, quick, returning{1})) == "returned");
    CHECK(s.log.events == strings{"501", "value 7"});
    s.run(call(s, quick, returning{9}));
    CHECK(s.log.events.back() == "error 502");
    s.run(call(s, quick, returning{0}));
    CHECK(s.log.events.back() == "error 429");
    s.options.until = retry::deadline(steady_clock::now());
    s.run(call(s, quick, returning{0}));
    CHECK(s.log.events.back() == "error 408");
}

TEST_CASE("a cancellation ends the backoff of a coroutine") {
    service s;
    CHECK(s.cancel(call(s, patient, returning{9})) == "aborted");
    CHECK(s.log.events == strings{"501", "cancelled"});
    CHECK(s.breaker.tally(steady_clock::now()) == retry::call_tally{1, 1, 0});
}

TEST_CASE("an attempt that is cancelled early is not retried, and is no failure of the service") {
    service s;
    SECTION("it throws") { CHECK(s.cancel(call(s, quick, throwing{9, true})) == "aborted"); }
    SECTION("it returns an error") {
        CHECK(s.cancel(call(s, quick, returning{9, true})) == "aborted");
    }
    CHECK(s.log.events == strings{"cancelled"});
    CHECK(s.breaker.tally(steady_clock::now()) == retry::call_tally{});
}

TEST_CASE("an attempt that succeeds despite a cancellation returns its value") {
    service s;
    CHECK(s.cancel(call(s, quick, returning{0, true})) == "returned");
    CHECK(s.log.events == strings{"value 7"});
}

TEST_CASE("a coroutine that was cancelled before makes no attempt") {
    service s;
    const auto task = [&]() -> net::awaitable<void> {
        co_await net::this_coro::throw_if_cancelled(false);
        co_await returning{0, true}({});
        co_await call(s, quick, returning{0});
    };
    CHECK(s.cancel(task()) == "aborted");
    CHECK(s.log.events.empty());
}

TEST_CASE("after a request to stop in its backoff, a coroutine makes no further attempt") {
    service s;
    std::stop_source source;
    net::steady_timer expired(s.io, hours(0));
    const auto fail = [&]() -> net::awaitable<void> {
        expired.async_wait([&](const adapt::detail::asio_error_code&) { source.request_stop(); });
        throw std::runtime_error("down");
        co_return;
    };
    CHECK(s.run(adapt::async_retry_on<std::exception>(
              adapt::stop_token_environment(source.get_token()), quick, fail,
              error_class::transient, s.options)) == "down");
    CHECK(s.log.events == strings{"down", "cancelled"});
}

TEST_CASE("an any_environment backs off on a timer, unless it holds a test's time") {
    service s;
    const auto call_in = [](const any_environment& env) {
        return adapt::async_retry_on<std::exception>(env, patient, throwing{2},
                                                     error_class::transient);
    };
    SECTION("the machine") {
        // A wait that blocked the thread would keep the cancellation from arriving for a day.
        CHECK(s.cancel(call_in({})) == "aborted");
    }
    SECTION("a test") {
        const test_environment env(1);
        CHECK(s.run(call_in(env)) == "returned");
        CHECK(env.elapsed() == hours(48));
    }
}

TEST_CASE("the adapters back off in the time of a test environment") {
    const test_environment env(1);
    event_log log;
    const adapt::retry_options options{.observer = log};
    const auto fail_twice = [](retry::attempt a) {
        if (a.number < 3) throw std::runtime_error("503");
        return 200;
    };
    const auto throwing = [&](retry::attempt a) -> net::awaitable<int> { co_return fail_twice(a); };
    const auto returning = [](retry::attempt a) -> net::awaitable<std::expected<int, http_status>> {
        if (a.number < 3) co_return std::unexpected(http_status{503});
        co_return 200;
    };
    constexpr auto transient = error_class::transient;
    std::vector<int> statuses;
    const auto both = [&]() -> net::awaitable<void> {
        const int first = co_await adapt::async_retry_on<std::exception>(env, patient, throwing,
                                                                         transient, options);
        const auto second =
            co_await adapt::async_retry(env, patient, returning, transient, options);
        statuses.push_back(first);
        statuses.push_back(second.value());
    };
    net::io_context io;
    // NOLINTNEXTLINE(misc-include-cleaner): the check asks for an internal header of Asio.
    net::co_spawn(io, both(), [](const std::exception_ptr&) {});
    io.run();
    statuses.push_back(
        adapt::retry_on<std::exception>(env, patient, fail_twice, transient, options));

    CHECK(statuses == std::vector(3, 200));
    CHECK(log.events == strings(6, "503"));
    CHECK(env.elapsed() == 6 * hours(24));
}

TEST_CASE("with_retry knows the errors of Asio") {
    const auto attempts = [](adapt::detail::asio_error_code error, bool is_idempotent) {
        retry::call_report report;
        const auto fail = [&] { return error; };
        CHECK(adapt::with_retry(test_environment(1), {.is_idempotent = is_idempotent}, fail,
                                {.report = &report}) == error);
        return report.attempts;
    };
    CHECK(attempts({}, true) == 1);
    CHECK(attempts(net::error::connection_refused, false) == 4);
    CHECK(attempts(net::error::eof, false) == 1);
    CHECK(attempts(net::error::eof, true) == 4);
    CHECK(attempts(net::error::operation_aborted, true) == 1);
}
