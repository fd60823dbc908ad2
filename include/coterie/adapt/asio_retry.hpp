// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries in an Asio coroutine. The backoff waits on a timer of the coroutine's executor, and blocks no thread.
//
//   const auto page = co_await adapt::async_retry_on<std::system_error>(policy, get, adapt::by_error_code);
//   const auto user = co_await adapt::async_retry(policy, find, classify);   // expected
//
// To time out one attempt, let a timer cancel its socket after `attempt.timeout()`. That attempt is `ambiguous`.
//
// Asio's per-operation cancellation reaches the attempt in flight or the backoff. The call then throws Asio's
// system_error with `operation_aborted`, as any other co_await does, and makes no further attempt. The gates count
// a timeout if the attempt's time has passed, so give `call || timer` a deadline that is no later than the timer. An
// attempt that still succeeds returns its value.
//
// For Boost.Asio, define COTERIE_BOOST_ASIO. g++ 12 destroys the captures of a lambda twice if the lambda is written
// inside a co_await expression. With that compiler, capture by reference, or store the lambda in a variable first.

#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/awaitable.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#else
// Asio 1.22 looks for clang's coroutines only in <experimental/coroutine>, and otherwise leaves its headers empty.
#if defined(__clang__) && !defined(ASIO_HAS_CO_AWAIT) && !defined(ASIO_DISABLE_CO_AWAIT)
#ifdef ASIO_AWAITABLE_HPP
#error "Asio was included without its coroutines: compile with -DASIO_HAS_CO_AWAIT"
#endif
#define ASIO_HAS_CO_AWAIT 1
#endif
#include <asio/awaitable.hpp>
#include <asio/cancellation_type.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <system_error>
#endif

#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/retry/call_parts.hpp>
#include <coterie/adapt/detail/retry/retry_parts.hpp>
#include <coterie/adapt/retry_on.hpp>  // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/detail/call_environment.hpp>
#include <coterie/retry/detail/call_result.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The error of an attempt in a coroutine. It is empty if the whole call was cancelled.
template <class E>
struct unless_cancelled {
    std::optional<E> error;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

template <class E>
struct error_hook<adapt::detail::unless_cancelled<E>> {
    static void tell(auto& observer, const adapt::detail::unless_cancelled<E>& e,
                     const failed_attempt& a) {
        if (e.error) error_hook<E>::tell(observer, *e.error, a);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

namespace detail {

/// What `co_await` gives for an attempt.
template <class Operation>
using awaited = attempt_result<Operation>::value_type;

template <class Result>
using cancellable =
    expected<typename Result::value_type, unless_cancelled<typename Result::error_type>>;

inline bool is_cancelled(const auto& state) {
    return state.cancelled() != asio::cancellation_type::none;
}

inline void throw_if_cancelled(const auto& state) {
    if (!detail::is_cancelled(state)) return;
#ifdef COTERIE_BOOST_ASIO
    throw ::boost::system::system_error(asio::error::operation_aborted);
#else
    throw std::system_error(asio::error::operation_aborted);
#endif
}

template <class Environment>
struct backoff_timer {
    const Environment& env;

    /// Returns: false if the coroutine was cancelled, also if the timer had already expired by then.
    asio::awaitable<bool> sleep_until(steady_time t) const {
        asio::steady_timer timer(co_await asio::this_coro::executor);
        timer.expires_after(t - env.now());
        asio_error_code ignored;
        co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
        co_return !detail::is_cancelled(co_await asio::this_coro::cancellation_state);
    }
};

// g++ warns that the frames of these coroutines hold the user's lambda, which has no linkage.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Makes one attempt. After a cancellation, its error or exception only repeats that it was cancelled.
template <class Operation>
asio::awaitable<cancellable<awaited<Operation>>> attempt_unless_cancelled(Operation& operation,
                                                                          retry::attempt a) {
    unless_cancelled<typename awaited<Operation>::error_type> failed;
    std::exception_ptr thrown;
    try {
        auto result = co_await detail::start_attempt(operation, a);
        if (result.has_value()) {
            co_return retry::detail::succeeded<cancellable<awaited<Operation>>>(result);
        }
        failed.error.emplace(std::move(result.error()));
    } catch (...) {
        thrown = std::current_exception();
    }
    if (detail::is_cancelled(co_await asio::this_coro::cancellation_state)) {
        failed.error.reset();
    } else if (thrown) {
        std::rethrow_exception(thrown);
    }
    co_return unexpected(std::move(failed));
}

/// Makes one attempt, and turns an exception of type `Error` into a value. `last` keeps the exception.
template <class Error, class Operation>
asio::awaitable<expected<awaited<Operation>, Error>> attempt_catching(Operation& operation,
                                                                      retry::attempt a,
                                                                      std::exception_ptr& last) {
    try {
        if constexpr (std::is_void_v<awaited<Operation>>) {
            co_await detail::start_attempt(operation, a);
            co_return expected<void, Error>();
        } else {
            co_return co_await detail::start_attempt(operation, a);
        }
    } catch (...) {
        last = std::current_exception();
        co_return unexpected(Error::current());
    }
}

}  // namespace detail

/// Awaits an operation that gives a expected, and retries it as the policy says.
///
/// `operation` takes a retry::attempt or nothing, and returns an `asio::awaitable<expected<T, E>>`. `classify`
/// returns the retry::failure of an `E`, or is one class for all errors. The coroutine owns its arguments.
/// A test_environment, also within an any_environment, advances its time instead of a wait.
///
/// Returns: what retry::pipeline::call() returns, `expected<T, retry_error<gate_error<E>>>`. Errors: throws
/// `operation_aborted` if it is cancelled. An exception of the operation ends the call and passes through.
template <environment Environment, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, class Classify, class Options = retry_options<>>
[[nodiscard]] asio::awaitable<
    retry::detail::retried<retry::detail::guarded<detail::awaited<Operation>>>>
async_retry(Environment env, retry::retry_policy<Backoff> policy, Operation operation,
            Classify classify, Options options = Options()) {
    using result_type = detail::awaited<Operation>;
    using error = result_type::error_type;
    detail::throw_if_cancelled(co_await asio::this_coro::cancellation_state);
    auto parts = retry::detail::awaiting_parts(env, detail::backoff_timer<Environment>{env});
    const auto here = detail::environment_of(parts, options);
    const auto attempt = [&](retry::attempt a) {
        return detail::attempt_unless_cancelled(operation, a);
    };
    const auto classify_attempt = [&](const detail::unless_cancelled<error>& e) {
        if (e.error) return detail::failure_of(classify, *e.error);
        retry::detail::attempt_failure cancelled;
        cancelled.is_call_cancelled = true;
        return cancelled;
    };
    auto result = co_await options.gates
                      .template call_async<asio::awaitable, detail::cancellable<result_type>>(
                          policy, options.until, here, attempt, classify_attempt);
    if (result.has_value()) {
        co_return retry::detail::succeeded<
            retry::detail::retried<retry::detail::guarded<result_type>>>(result);
    }
    detail::throw_if_cancelled(co_await asio::this_coro::cancellation_state);
    auto& [last, reason, attempts, may_be_done] = result.error();
    retry::gate_error<error> plain{last.error ? std::move(last.error->error) : std::nullopt,
                                   last.refused_by};
    co_return unexpected(retry::retry_error<retry::gate_error<error>>{std::move(plain), reason,
                                                                      attempts, may_be_done});
}

/// Awaits an operation, and retries it if it throws one of `Exceptions`.
///
/// It is retry_on() as a coroutine: `operation` returns an `asio::awaitable<T>`. The coroutine owns its arguments.
///
/// Returns: the value of the operation, which may be void. Errors: those of retry_on(), and `operation_aborted` if it
/// is cancelled.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify = retry::error_class, class Options = retry_options<>>
[[nodiscard]] asio::awaitable<detail::awaited<Operation>> async_retry_on(
    Environment env, retry::retry_policy<Backoff> policy, Operation operation,
    Classify classify = retry::error_class::transient, Options options = Options()) {
    static_assert(!detail::may_hold_error<detail::awaited<Operation>>,
                  "async_retry_on does not retry a returned error. Use adapt::async_retry, or let "
                  "the operation store its result.");
    std::exception_ptr last;
    const auto attempt = [&](retry::attempt a) {
        return detail::attempt_catching<detail::caught<Exceptions...>>(operation, a, last);
    };
    auto result = co_await adapt::async_retry(env, policy, attempt, std::move(classify), options);
    co_return detail::value_or_throw(result, last);
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

/// Does what async_retry() does, in the system_environment.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          class Classify, class Options = retry_options<>>
[[nodiscard]] auto async_retry(const retry::retry_policy<Backoff>& policy, Operation operation,
                               Classify classify, const Options& options = Options()) {
    return adapt::async_retry(system_environment(), policy, std::move(operation),
                              std::move(classify), options);
}

/// Does what async_retry_on() does, in the system_environment.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::classifier Classify = retry::error_class,
          class Options = retry_options<>>
[[nodiscard]] auto async_retry_on(const retry::retry_policy<Backoff>& policy, Operation operation,
                                  Classify classify = retry::error_class::transient,
                                  const Options& options = Options()) {
    return adapt::async_retry_on<Exceptions...>(system_environment(), policy, std::move(operation),
                                                std::move(classify), options);
}

/// Takes options without a `classify`, so the exceptions are `transient`.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::call_options Options = retry_options<>>
[[nodiscard]] auto async_retry_on(const retry::retry_policy<Backoff>& policy, Operation operation,
                                  const Options& options) {
    return adapt::async_retry_on<Exceptions...>(policy, std::move(operation),
                                                retry::error_class::transient, options);
}

/// Does the same in an environment.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
[[nodiscard]] auto async_retry_on(const Environment& env,
                                  const retry::retry_policy<Backoff>& policy, Operation operation,
                                  const Options& options) {
    return adapt::async_retry_on<Exceptions...>(env, policy, std::move(operation),
                                                retry::error_class::transient, options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
