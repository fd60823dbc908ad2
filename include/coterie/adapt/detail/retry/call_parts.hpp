// SPDX-License-Identifier: BSL-1.0
#pragma once

// The short forms of the arguments of with_retry(), retry_on() and their coroutines.

#include <optional>
#include <system_error>  // IWYU pragma: keep
#include <type_traits>
#include <utility>

#include <coterie/retry/attempt.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class E>
concept has_classified_code =
    retry::detail::classified<std::remove_cvref_t<decltype(std::declval<const E&>().code())>>;

/// Returns the class of an error by its traits, or that of an exception by its code. It is empty if there is neither.
template <class E>
std::optional<retry::error_class> class_by_code([[maybe_unused]] const E& error) {
    if constexpr (retry::detail::classified<E>) {
        return retry::failure(retry::result_traits<E>::classify(error)).what;
    } else if constexpr (has_classified_code<E>) {
        return detail::class_by_code(error.code());
#ifdef __cpp_rtti
    } else if constexpr (std::is_polymorphic_v<E>) {
        // The program may have listed a base class, such as std::exception.
        const auto* const thrown = dynamic_cast<const std::system_error*>(&error);
        if (thrown != nullptr) return detail::class_by_code(thrown->code());
#endif
    }
    return std::nullopt;
}

template <class Classify>
concept one_class = std::is_same_v<std::remove_const_t<Classify>, retry::error_class>;

/// One class for all errors says what to retry, and cannot know what became of an attempt. The error's own class does.
inline retry::detail::attempt_failure failure_of_one_class(
    retry::error_class given, std::optional<retry::error_class> own) noexcept {
    return {given, own && retry::detail::has_unknown_outcome(*own)};
}

/// Returns the failure that an error is. `classify` is a function, or one error_class for all errors.
template <class Classify, class E>
retry::detail::attempt_failure failure_of(Classify& classify, const E& error) {
    if constexpr (one_class<Classify>) {
        return detail::failure_of_one_class(classify, detail::class_by_code(error));
    } else {
        return retry::detail::to_attempt_failure(classify(error));
    }
}

/// Calls an operation, with the attempt if it takes one.
template <class Operation>
auto start_attempt(Operation& operation, [[maybe_unused]] retry::attempt a) {
    if constexpr (std::is_invocable_v<Operation&, retry::attempt>) {
        return operation(a);
    } else {
        return operation();
    }
}

template <class Operation>
using attempt_result = decltype(detail::start_attempt(std::declval<Operation&>(), {}));

/// Returns the retry_environment of a call with these retry_options. It refers to the clock, the sleeper and the
/// generator of `parts`.
auto environment_of(auto&& parts, const auto& options) {
    retry::retry_environment here{parts.clock, parts.sleeper, parts.random, options.budget,
                                  options.observer};
    if constexpr (requires { here.report = options.report; }) here.report = options.report;
    return here;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
