// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives an error its class, from what the library knows of it and from the caller's `classify`.

#include <concepts>
#include <optional>
#include <type_traits>

#include <coterie/retry/attempt.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// The base of an operation that knows more than its result shows. It may also have `classify(result)`.
struct protocol_call {
    static constexpr bool is_idempotent() noexcept { return false; }
    static constexpr bool may_be_done() noexcept { return false; }
    static constexpr bool is_replay() noexcept { return false; }
};

/// Stands for a `classify` that was not given.
struct by_traits {};

struct classified_error {
    /// Decides about the retry.
    failure chosen;
    /// What the error tells of its attempt. It differs from `chosen` if the caller gave one class for all errors, which
    /// says what to retry and cannot know what became of an attempt.
    error_class shown = chosen.what;
    /// Whether this is the stored answer to all attempts of the call, so that no outcome is unknown any more.
    bool is_outcome_of_call = false;
};

/// Returns the class of an error by `classify`. `own` is the failure that the library sees in it, if it sees one.
///
/// Requires: an `own` if `classify` is by_traits.
template <class Classify>
classified_error classify_with([[maybe_unused]] Classify& classify,
                               [[maybe_unused]] const auto& error,
                               const std::optional<failure>& own) {
    classified_error result = [&]() -> classified_error {
        if constexpr (std::is_same_v<std::remove_const_t<Classify>, by_traits>) {
            return {own.value_or(error_class::ambiguous)};
        } else if constexpr (std::is_same_v<std::remove_const_t<Classify>, error_class>) {
            return {classify, own.value_or(classify).what};
        } else if constexpr (std::is_same_v<decltype(classify(error)), classified_error>) {
            return classify(error);
        } else {
            return {failure(classify(error))};
        }
    }();
    // The server's wish holds whatever class the program gives the error.
    if (own && !result.chosen.retry_after) result.chosen.retry_after = own->retry_after;
    return result;
}

template <class Result>
const auto& error_in(const Result& result) {
    if constexpr (requires { result_traits<Result>::error(result); }) {
        return result_traits<Result>::error(result);
    } else {
        return result;
    }
}

/// Returns the failure by the operation or the traits, or std::nullopt if neither knows the error.
template <class Operation, class Error>
auto known_failure(Operation& operation, const Error& error, const auto& env) {
    using traits = result_traits<Error>;
    if constexpr (std::derived_from<Operation, protocol_call> &&
                  requires { operation.classify(error); }) {
        return failure(operation.classify(error));
    } else if constexpr (requires { traits::classify(error, env.wall_now()); }) {
        return failure(traits::classify(error, env.wall_now()));
    } else if constexpr (classified<Error>) {
        return failure(traits::classify(error));
    } else {
        return std::nullopt;
    }
}

/// Returns the class of an error that an operation has returned.
template <class Classify, class Operation>
classified_error classify_returned(Classify& classify, Operation& operation, const auto& error,
                                   const auto& env) {
    const auto own = detail::known_failure(operation, error, env);
    static_assert(
        std::is_same_v<decltype(own), const failure> ||
            !std::is_same_v<std::remove_const_t<Classify>, by_traits>,
        "A retried call cannot tell which errors of this type are safe to retry. After "
        "the operation, pass a function that classifies an error, or "
        "retry::error_class::ambiguous, which is retried if the policy says is_idempotent");
    classified_error result = detail::classify_with(classify, error, own);
    if constexpr (std::derived_from<Operation, protocol_call>) {
        if (operation.may_be_done()) {
            result.shown = error_class::ambiguous;
            if (is_retryable(result.chosen.what)) result.chosen.what = error_class::ambiguous;
        }
        result.is_outcome_of_call = operation.is_replay() && result.shown == error_class::permanent;
    }
    return result;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
