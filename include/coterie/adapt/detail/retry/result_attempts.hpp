// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs an operation that returns any known result through a pipeline, which knows only `expected`.

#include <concepts>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/adapt/detail/retry/call_parts.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The base of an operation that knows more than its result shows. It may also have `classify(result)`.
struct protocol_call {
    static constexpr bool is_idempotent() noexcept { return false; }
    static constexpr bool may_be_done() noexcept { return false; }
};

/// Stands for a `classify` that was not given.
struct by_traits {};

template <class Error>
struct error_ref {
    const Error* error;
};

template <class Result>
const auto* error_in(const Result& result) {
    if constexpr (requires { retry::result_traits<Result>::error(result); }) {
        return &retry::result_traits<Result>::error(result);
    } else {
        return &result;
    }
}

/// Returns the failure by the operation or the traits. The result is void if neither knows the error.
template <class Operation, class Error>
auto known_failure(Operation& operation, const Error& error, const auto& wall) {
    using traits = retry::result_traits<Error>;
    if constexpr (std::derived_from<Operation, protocol_call> &&
                  requires { operation.classify(error); }) {
        return operation.classify(error);
    } else if constexpr (requires { traits::classify(error, wall.now()); }) {
        return retry::failure(traits::classify(error, wall.now()));
    } else if constexpr (retry::detail::classified<Error>) {
        return retry::failure(traits::classify(error));
    }
}

template <class Classify, class Operation>
retry::detail::attempt_failure chosen_failure(Classify& classify, Operation& operation,
                                              const auto& error, const auto& wall) {
    constexpr bool is_known =
        !std::is_void_v<decltype(detail::known_failure(operation, error, wall))>;
    constexpr bool is_given = !std::is_same_v<Classify, by_traits>;
    static_assert(is_known || is_given,
                  "with_retry cannot tell which errors of this type are safe to retry. As the "
                  "next argument, pass a function that classifies an error, or "
                  "retry::error_class::transient if the operation may run twice");
    retry::failure known;
    if constexpr (is_known) known = detail::known_failure(operation, error, wall);
    retry::detail::attempt_failure f{known};
    if constexpr (is_known && one_class<Classify>) {
        f = detail::failure_of_one_class(classify, known.what);
    } else if constexpr (is_given) {
        f = detail::failure_of(classify, error);
    }
    // The server's wish holds whatever class the program gives the error.
    if (!f.retry_after) f.retry_after = known.retry_after;
    if constexpr (std::derived_from<Operation, protocol_call>) {
        if (operation.may_be_done()) f.what = retry::error_class::ambiguous;
    }
    return f;
}

/// Stands in for the function below, so that the compiler reports one error with the advice.
template <class Operation, class Result = attempt_result<Operation>>
    requires(!retry::detail::known_result<Result> || !retry::detail::refusable<Result>)
Result attempt_results(const auto&, const auto&, const auto&, Operation& operation, auto&,
                       const auto&) {
    static_assert(
        retry::detail::known_result<Result>,
        "with_retry does not know this result. Include adapt/abseil.hpp, adapt/grpc.hpp or "
        "adapt/httplib.hpp, or specialise retry::result_traits. For exceptions, use retry_on. "
        "In place of an optional error, return the error or an expected");
    static_assert(retry::detail::refusable<Result> || !retry::detail::known_result<Result>,
                  "with_retry needs an error for a call that gets no attempt. Define "
                  "retry::result_traits<Error>::refused(retry::gate_kind)");
    return detail::start_attempt(operation, {});
}

template <class Operation, class Result = attempt_result<Operation>>
Result attempt_results(const auto& here, const auto& wall, const auto& policy, Operation& operation,
                       auto& classify, const auto& options) {
    if constexpr (std::derived_from<Operation, protocol_call>) {
        if (operation.is_idempotent() && !policy.is_idempotent) {
            auto idempotent = policy;
            idempotent.is_idempotent = true;
            return detail::attempt_results(here, wall, std::as_const(idempotent), operation,
                                           classify, options);
        }
    }
    using traits = retry::result_traits<Result>;
    std::optional<Result> last;
    using failed = error_ref<std::remove_cvref_t<decltype(*detail::error_in(*last))>>;
    const auto attempt = [&](retry::attempt a) -> expected<void, failed> {
        // A failed result may hold what the next attempt needs, such as a connection of a pool.
        last.reset();
        const Result& result = last.emplace(detail::start_attempt(operation, a));
        if (traits::is_ok(result)) return {};
        return unexpected(failed{detail::error_in(result)});
    };
    const auto ended = options.gates.call(policy, options.until, here, attempt, [&](failed f) {
        return detail::chosen_failure(classify, operation, *f.error, wall);
    });
    if (last) return std::move(*last);
    return traits::refused(ended.error().error.refused_by);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

template <class Error>
struct coterie::retry::detail::error_hook<coterie::adapt::detail::error_ref<Error>> {
    static void tell(auto& observer, adapt::detail::error_ref<Error> e, const failed_attempt& a) {
        error_hook<Error>::tell(observer, *e.error, a);
    }
};
