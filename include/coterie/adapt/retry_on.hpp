// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries a function that throws. The template arguments name the exceptions to retry. The call returns the value of
// the function, or rethrows its last exception. The thread sleeps between the attempts.
//
//   const auto page = adapt::retry_on<unavailable>({.max_attempts = 5}, [&] { return get(url); });
//   adapt::retry_on<std::system_error>(policy, [&] { send(order); }, adapt::by_error_code);
//   adapt::retry_on<http_error>(policy, [&] { put(url, page); }, classify,
//                               adapt::retry_options{.until = until, .gates = guards, .budget = budget});
//
// asio_retry.hpp has the same for Asio's coroutines. For a function that returns its errors, see with_retry.hpp.

#include <exception>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include <coterie/adapt/detail/retry/call_parts.hpp>
#include <coterie/adapt/detail/retry/retry_parts.hpp>
#include <coterie/adapt/with_retry.hpp>  // IWYU pragma: export
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/retry/backoff.hpp>   // IWYU pragma: export
#include <coterie/retry/deadline.hpp>  // IWYU pragma: export
#include <coterie/retry/detail/call_environment.hpp>
#include <coterie/retry/error.hpp>        // IWYU pragma: export
#include <coterie/retry/pipeline.hpp>     // IWYU pragma: export
#include <coterie/retry/retry_call.hpp>   // IWYU pragma: export
#include <coterie/retry/retry_state.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Marks an exception that is a normal response, such as "not found": `retry_on<unavailable, permanent<not_found>>`.
///
/// It has the class `permanent`, whatever `classify` says. So it is rethrown at once, and the gates count a success.
/// The first matching type in the list wins, so list a derived class before its base.
template <class Exception>
struct permanent {};

/// A `classify` that gives a thrown error code, as in std::system_error, the class that with_retry() gives to a returned one.
///
/// So a timeout is retried only with `is_idempotent`. An exception without a code is `ambiguous`. It also takes the codes
/// that an operation of async_retry() returns.
inline constexpr detail::code_classifier by_error_code;

/// The exception of a call whose operation never ran, because a gate refused it or the deadline left no time.
class call_refused : public std::runtime_error {
public:
    explicit call_refused(retry::gate_kind by)
        : std::runtime_error(retry::detail::refusal_text(by)), refused_by_(by) {}

    /// Returns the gate that refused, or `retry::refused_by_deadline`.
    [[nodiscard]] retry::gate_kind refused_by() const noexcept { return refused_by_; }

private:
    retry::gate_kind refused_by_;
};

namespace detail {

/// Returns the value of a call. Otherwise throws `last`, or call_refused if the operation never ran.
template <class Result>
Result::value_type value_or_throw(Result& result, const std::exception_ptr& last) {
    if (result.has_value()) return *std::move(result);
    if (last) std::rethrow_exception(last);
    throw call_refused(result.error().error.refused_by);
}

}  // namespace detail

/// Calls a function, and retries it if it throws one of `Exceptions`, with your clock, sleeper and generator.
///
/// The arguments after `gates` are those of retry::pipeline::call(). See the short form below for the rest.
template <class... Exceptions, class... Gates,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class... Parts,
          class Operation, class Classify = retry::error_class>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const retry::pipeline<Gates...>& gates, const retry::retry_policy<Backoff>& policy,
              retry::deadline until, const retry::retry_environment<Parts...>& here,
              Operation&& operation, Classify&& classify = retry::error_class::transient) {
    using value = detail::attempt_result<Operation>;
    static_assert(!detail::may_hold_error<value>,
                  "retry_on does not retry a returned error. Use adapt::with_retry, or let the "
                  "operation store its result.");
    using error = detail::caught<Exceptions...>;
    // The result alone is not enough: it loses the exception if a gate refuses the retry.
    std::exception_ptr last;
    const auto attempt = [&](retry::attempt a) -> expected<value, error> {
        try {
            if constexpr (std::is_void_v<value>) {
                detail::start_attempt(operation, a);
                return {};
            } else {
                return detail::start_attempt(operation, a);
            }
        } catch (...) {
            last = std::current_exception();
            return unexpected(error::current());
        }
    };
    auto result = gates.call(policy, until, here, attempt,
                             [&](const error& e) { return detail::failure_of(classify, e); });
    return detail::value_or_throw(result, last);
}

/// Does the same in an environment that can wait. See the short form below for the other arguments.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify = retry::error_class, class Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const Environment& env, const retry::retry_policy<Backoff>& policy,
              Operation&& operation, Classify&& classify = retry::error_class::transient,
              const Options& options = {}) {
    const auto here = detail::environment_of(retry::detail::blocking_parts(env), options);
    return adapt::retry_on<Exceptions...>(options.gates, policy, options.until, here, operation,
                                          classify);
}

/// Calls a function, and retries it if it throws one of `Exceptions`.
///
/// `operation` takes a retry::attempt or nothing. `classify` is the class of all these exceptions, or a function that
/// returns a retry::failure for one. The default, `transient`, retries whatever `is_idempotent` says. Pass
/// `by_error_code` for std::system_error, and `ambiguous` for another exception that can follow a request which took
/// effect. The call runs in the system_environment.
///
/// Returns: the value of the operation, which may be void. Errors: rethrows the last exception if there is no further
/// attempt. Rethrows an exception of another type at once, which the gates count as a failure; see `permanent`. Throws
/// call_refused if the operation never ran.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::classifier Classify = retry::error_class,
          class Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const retry::retry_policy<Backoff>& policy, Operation&& operation,
              Classify&& classify = retry::error_class::transient, const Options& options = {}) {
    return adapt::retry_on<Exceptions...>(system_environment(), policy, operation, classify,
                                          options);
}

/// Takes options without a `classify`, so the exceptions are `transient`.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::call_options Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const retry::retry_policy<Backoff>& policy, Operation&& operation,
              const Options& options) {
    return adapt::retry_on<Exceptions...>(policy, operation, retry::error_class::transient,
                                          options);
}

/// Does the same in an environment that can wait.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const Environment& env, const retry::retry_policy<Backoff>& policy,
              Operation&& operation, const Options& options) {
    return adapt::retry_on<Exceptions...>(env, policy, operation, retry::error_class::transient,
                                          options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
