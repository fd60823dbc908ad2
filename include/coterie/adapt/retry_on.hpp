// SPDX-License-Identifier: BSL-1.0
#pragma once

// Retries a function that throws. The template arguments name the exceptions to retry. The call returns the value of
// the function, or rethrows. The thread sleeps between the attempts.
//
//   adapt::retry_on<std::system_error>(policy, [&] { send(order); });
//   const auto page = adapt::retry_on<unavailable>(read_policy, [&] { return get(url); }, retry::error_class::ambiguous);
//   adapt::retry_on<http_error>(policy, [&] { put(url, page); }, classify,
//                               adapt::retry_options{.until = until, .gates = guards, .budget = budget});
//
// asio_retry.hpp has the same for Asio's coroutines. For a function that returns its errors, see with_retry.hpp.

#include <exception>
#include <stdexcept>
#include <type_traits>

#include <coterie/adapt/detail/retry/caught.hpp>
#include <coterie/adapt/with_retry.hpp>  // IWYU pragma: export
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/retry/attempt.hpp>   // IWYU pragma: export
#include <coterie/retry/backoff.hpp>   // IWYU pragma: export
#include <coterie/retry/deadline.hpp>  // IWYU pragma: export
#include <coterie/retry/detail/call_arguments.hpp>
#include <coterie/retry/error.hpp>        // IWYU pragma: export
#include <coterie/retry/pipeline.hpp>     // IWYU pragma: export
#include <coterie/retry/retry_state.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Marks an exception that is a normal response, such as "not found": `retry_on<unavailable, permanent<not_found>>`.
///
/// It has the class `permanent`, whatever `classify` says. So it is rethrown at once, and the gates count a success.
/// The first matching type in the list wins, so list a derived class before its base.
template <class Exception>
struct permanent {};

/// A `classify` for a base class, such as std::exception, of which only some exceptions hold an error code.
///
/// One that does, as std::system_error, gets the class of its code. Any other is `ambiguous`.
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

/// Calls a function, and retries it if it throws one of `Exceptions`.
///
/// The arguments are those of with_retry(). `classify` is the class of all these exceptions, or a function that returns a
/// retry::failure for one.
///
/// Returns: the value of the operation, which may be void. Errors: rethrows the exception that with_retry() would return as
/// an error. Rethrows an exception of another type at once, which the gates count as a failure; see `permanent`. Throws
/// call_refused if the operation never ran.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::classifier Classify, detail::call_options Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const Environment& env, const retry::retry_policy<Backoff>& policy,
              Operation&& operation, Classify&& classify, const Options& options = {}) {
    using value = detail::attempt_result<Operation>;
    static_assert(!detail::may_hold_error<value>,
                  "retry_on does not retry a returned error. Use adapt::with_retry, or let the "
                  "operation store its result.");
    using error = detail::caught<Exceptions...>;
    const auto attempt = [&](retry::attempt a) -> expected<value, error> {
        try {
            if constexpr (std::is_void_v<value>) {
                retry::detail::start_attempt(operation, a);
                return {};
            } else {
                return retry::detail::start_attempt(operation, a);
            }
        } catch (...) {
            return unexpected(error::current());
        }
    };
    return detail::value_or_throw(adapt::with_retry(
        env, policy, attempt, detail::classify_caught<Exceptions...>(classify), options));
}

/// Does the same for exceptions that hold an error code, as std::system_error does. The code decides, as a returned one does.
template <class... Exceptions, environment Environment,
          retry::backoff_policy Backoff = retry::exponential_backoff<>, class Operation,
          detail::call_options Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const Environment& env, const retry::retry_policy<Backoff>& policy,
              Operation&& operation, const Options& options = {}) {
    return adapt::retry_on<Exceptions...>(env, policy, operation,
                                          detail::by_own_codes<Exceptions...>(), options);
}

/// Does the same in the system_environment.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::classifier Classify,
          detail::call_options Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const retry::retry_policy<Backoff>& policy, Operation&& operation,
              Classify&& classify, const Options& options = {}) {
    return adapt::retry_on<Exceptions...>(system_environment(), policy, operation, classify,
                                          options);
}

/// Does the same in the system_environment, for exceptions that hold an error code.
template <class... Exceptions, retry::backoff_policy Backoff = retry::exponential_backoff<>,
          class Operation, detail::call_options Options = retry_options<>>
    requires detail::is_no_coroutine_or_else_call_async_retry_on<Operation>
auto retry_on(const retry::retry_policy<Backoff>& policy, Operation&& operation,
              const Options& options = {}) {
    return adapt::retry_on<Exceptions...>(system_environment(), policy, operation,
                                          detail::by_own_codes<Exceptions...>(), options);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

// --- details ---------------------------------------------------------------------------------------

template <class... Exceptions>
struct coterie::retry::result_traits<coterie::adapt::detail::caught<Exceptions...>> {
    static adapt::detail::caught<Exceptions...> refused(gate_kind by) {
        return {std::make_exception_ptr(adapt::call_refused(by))};
    }
};
