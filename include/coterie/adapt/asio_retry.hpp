// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries in an Asio coroutine. The backoff waits on a timer of the coroutine's executor, and blocks no thread.
//
//   const auto page = co_await adapt::async_retry_on<std::system_error>(policy, get);
//   const auto user = co_await adapt::async_retry(policy, find);   // the result of `find`, such as an expected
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

#include <chrono>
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
#include <coterie/adapt/detail/retry/caught.hpp>
#include <coterie/adapt/retry_on.hpp>  // IWYU pragma: export
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/detail/retried_call.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

namespace detail {

/// What `co_await` gives for an attempt.
template <class Operation>
using awaited = attempt_result<Operation>::value_type;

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

void end_if_cancelled(auto& call, const auto& state) {
    if (detail::is_cancelled(state)) call.cancel();
    detail::throw_if_cancelled(state);
}

/// Waits until the time has passed or the coroutine is cancelled.
inline asio::awaitable<void> back_off(std::chrono::nanoseconds delay) {
    asio::steady_timer timer(co_await asio::this_coro::executor, delay);
    asio_error_code ignored;
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
}

// g++ warns that the frames of these coroutines hold the user's lambda, which has no linkage.
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Makes one attempt, and turns an exception of type `Error` into a value.
template <class Error, class Operation>
asio::awaitable<expected<awaited<Operation>, Error>> attempt_catching(Operation& operation,
                                                                      retry::attempt a) {
    try {
        if constexpr (std::is_void_v<awaited<Operation>>) {
            co_await retry::detail::start_attempt(operation, a);
            co_return expected<void, Error>();
        } else {
            co_return co_await retry::detail::start_attempt(operation, a);
        }
    } catch (...) {
        co_return unexpected(Error::current());
    }
}

}  // namespace detail

/// Awaits an operation, and retries it while it gives an error that the policy allows to retry.
///
/// It is with_retry() as a coroutine: `operation` returns an `asio::awaitable` of its result. The coroutine owns its
/// arguments. A test_environment, also within an any_environment, advances its time instead of a wait.
///
/// Returns: what with_retry() returns. Errors: throws `operation_aborted` if it is cancelled.
template <environment Environment, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::classifier Classify,
          detail::call_options Options = detail::default_options<detail::awaited<Operation>>>
[[nodiscard]] asio::awaitable<detail::awaited<Operation>> async_retry(
    Environment env, retry::retry_policy<Backoff> policy, Operation operation, Classify classify,
    Options options = Options()) {
    using result_type = detail::awaited<Operation>;
    detail::throw_if_cancelled(co_await asio::this_coro::cancellation_state);
    auto call = retry::detail::begin_call<result_type>(env, policy, options);
    while (call.begin_attempt()) {
        std::optional<result_type> result;
        std::exception_ptr thrown;
        try {
            result.emplace(co_await retry::detail::start_attempt(operation, call.current()));
        } catch (...) {
            thrown = std::current_exception();
        }
        // After a cancellation, an error or an exception only repeats that the attempt was cancelled.
        if (!result || !retry::result_traits<result_type>::is_ok(*result))
            detail::end_if_cancelled(call, co_await asio::this_coro::cancellation_state);
        if (!result) std::rethrow_exception(thrown);

        const auto next = call.end_attempt(std::move(*result), operation, classify);
        if (!next) break;
        const std::optional<bool> is_time = retry::detail::skip_to(env, *next);
        if (!is_time) co_await detail::back_off(*next - env.now());
        if (is_time == false || retry::detail::is_stopped(env)) call.cancel();
        // The cancellation may have come after the timer had expired.
        detail::end_if_cancelled(call, co_await asio::this_coro::cancellation_state);
    }
    co_return call.take_result();
}

/// Awaits an operation, and retries it if it throws one of `Exceptions`.
///
/// It is retry_on() as a coroutine: `operation` returns an `asio::awaitable<T>`. The coroutine owns its arguments.
///
/// Returns: the value of the operation, which may be void. Errors: those of retry_on(), and `operation_aborted` if it
/// is cancelled.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify, detail::call_options Options = retry_options<>>
[[nodiscard]] asio::awaitable<detail::awaited<Operation>> async_retry_on(
    Environment env, retry::retry_policy<Backoff> policy, Operation operation, Classify classify,
    Options options = Options()) {
    static_assert(!detail::may_hold_error<detail::awaited<Operation>>,
                  "async_retry_on does not retry a returned error. Use adapt::async_retry, or let "
                  "the operation store its result.");
    const auto attempt = [&](retry::attempt a) {
        return detail::attempt_catching<detail::caught<Exceptions...>>(operation, a);
    };
    const auto classify_caught = detail::classify_caught<Exceptions...>(classify);
    auto result = co_await adapt::async_retry(env, policy, attempt, classify_caught, options);
    co_return detail::value_or_throw(std::move(result));
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

/// Does what async_retry() does, with the error classes of retry::result_traits.
template <environment Environment, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation,
          detail::call_options Options = detail::default_options<detail::awaited<Operation>>>
[[nodiscard]] auto async_retry(const Environment& env, const retry::retry_policy<Backoff>& policy,
                               Operation operation, const Options& options = Options()) {
    return adapt::async_retry(env, policy, std::move(operation), detail::by_traits(), options);
}

/// Does what async_retry() does, in the system_environment.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify,
          detail::call_options Options = detail::default_options<detail::awaited<Operation>>>
[[nodiscard]] auto async_retry(const retry::retry_policy<Backoff>& policy, Operation operation,
                               Classify classify, const Options& options = Options()) {
    return adapt::async_retry(system_environment(), policy, std::move(operation),
                              std::move(classify), options);
}

/// Does the same with the error classes of retry::result_traits.
template <retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = detail::default_options<detail::awaited<Operation>>>
[[nodiscard]] auto async_retry(const retry::retry_policy<Backoff>& policy, Operation operation,
                               const Options& options = Options()) {
    return adapt::async_retry(system_environment(), policy, std::move(operation),
                              detail::by_traits(), options);
}

/// Does what async_retry_on() does, for exceptions that hold an error code.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
[[nodiscard]] auto async_retry_on(const Environment& env,
                                  const retry::retry_policy<Backoff>& policy, Operation operation,
                                  const Options& options = Options()) {
    return adapt::async_retry_on<Exceptions...>(env, policy, std::move(operation),
                                                detail::by_own_codes<Exceptions...>(), options);
}

/// Does what async_retry_on() does, in the system_environment.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::classifier Classify,
          detail::call_options Options = retry_options<>>
[[nodiscard]] auto async_retry_on(const retry::retry_policy<Backoff>& policy, Operation operation,
                                  Classify classify, const Options& options = Options()) {
    return adapt::async_retry_on<Exceptions...>(system_environment(), policy, std::move(operation),
                                                std::move(classify), options);
}

/// Does the same for exceptions that hold an error code.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::call_options Options = retry_options<>>
[[nodiscard]] auto async_retry_on(const retry::retry_policy<Backoff>& policy, Operation operation,
                                  const Options& options = Options()) {
    return adapt::async_retry_on<Exceptions...>(system_environment(), policy, std::move(operation),
                                                detail::by_own_codes<Exceptions...>(), options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
