// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns the exceptions of retry_on() and async_retry_on() into error values, which the forms for values then retry.

#include <exception>
#include <optional>
#include <system_error>  // IWYU pragma: keep
#include <type_traits>
#include <utility>

#include <coterie/retry/attempt.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/detail/call_arguments.hpp>
#include <coterie/retry/detail/classification.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

template <class Exception>
struct permanent;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// An entry in the list of exceptions.
template <class Exception>
struct listed {
    using type = Exception;
    static constexpr bool is_permanent = false;
};
template <class Exception>
struct listed<permanent<Exception>> {
    using type = Exception;
    static constexpr bool is_permanent = true;
};

/// Whether `First` catches the exceptions of `Later`, and so gives them another class than the user asked for.
template <class First, class Later>
concept hides = listed<First>::is_permanent != listed<Later>::is_permanent &&
                (std::is_same_v<typename listed<First>::type, typename listed<Later>::type> ||
                 std::is_base_of_v<typename listed<First>::type, typename listed<Later>::type>);

/// Calls `f` with the first entry that matches, and the exception. Rethrows the exception if none matches.
template <class First, class... Rest>
void visit_exception(const std::exception_ptr& thrown, const auto& f) {
    static_assert(
        !(hides<First, Rest> || ...),
        "list a derived exception before its base class, as in a series of catch clauses");
    try {
        std::rethrow_exception(thrown);
    } catch (const typename listed<First>::type& e) {
        f(listed<First>(), e);
    } catch (...) {
        if constexpr (sizeof...(Rest) > 0) {
            visit_exception<Rest...>(thrown, f);
        } else {
            throw;
        }
    }
}

/// An exception of one of the given types, as the error of an attempt.
template <class... Exceptions>
struct caught {
    static_assert(sizeof...(Exceptions) > 0,
                  "name the exceptions to retry, as in retry_on<std::system_error>(...)");

    /// Takes the exception that is being handled. Rethrows it if it has another type.
    static caught current() {
        const std::exception_ptr now = std::current_exception();
        // Only an exception that is foreign to C++, such as the cancellation of a thread, has no pointer.
        if (!now) throw;
        visit_exception<Exceptions...>(now, [](auto, const auto&) {});
        return {now};
    }

    std::exception_ptr thrown;
};

/// Returns the value of a call, or throws its exception.
template <class Result>
Result::value_type value_or_throw(Result result) {
    if (!result.has_value()) std::rethrow_exception(result.error().thrown);
    return *std::move(result);
}

template <class E>
concept has_classified_code =
    retry::detail::classified<std::remove_cvref_t<decltype(std::declval<const E&>().code())>>;

/// Returns the failure of an error by its traits, or that of an exception by its code. It is empty if there is neither.
template <class E>
std::optional<retry::failure> failure_by_code([[maybe_unused]] const E& error) {
    if constexpr (retry::detail::classified<E>) {
        return retry::failure(retry::result_traits<E>::classify(error));
    } else if constexpr (has_classified_code<E>) {
        return detail::failure_by_code(error.code());
#ifdef __cpp_rtti
    } else if constexpr (std::is_polymorphic_v<E>) {
        // The program may have listed a base class, such as std::exception.
        const auto* const thrown = dynamic_cast<const std::system_error*>(&error);
        if (thrown != nullptr) return detail::failure_by_code(thrown->code());
#endif
    }
    return std::nullopt;
}

struct code_classifier {
    retry::failure operator()(const auto& error) const {
        return detail::failure_by_code(error).value_or(retry::error_class::ambiguous);
    }
};

/// Whether each exception that an entry catches has a class without a `classify`.
template <class Entry>
concept has_own_class = Entry::is_permanent || retry::detail::classified<typename Entry::type> ||
                        has_classified_code<typename Entry::type>;

/// Returns the `classify` of a call that has none.
template <class... Exceptions>
code_classifier by_own_codes() {
    // Either default would be wrong: `transient` repeats a write, and `ambiguous` silently ends the retries.
    static_assert((has_own_class<listed<Exceptions>> && ...),
                  "This exception has no error code, so pass its class after the operation: "
                  "retry::error_class::ambiguous if the request may have run, or transient if the "
                  "exception shows that nothing was done");
    return {};
}

/// Returns the `classify` for caught exceptions, which refers to the caller's.
template <class... Exceptions, class Classify>
auto classify_caught(Classify& classify) {
    return [&classify](const caught<Exceptions...>& error) {
        retry::detail::classified_error result{retry::error_class::permanent};
        visit_exception<Exceptions...>(error.thrown, [&]<class Entry>(Entry, const auto& e) {
            if constexpr (!Entry::is_permanent)
                result = retry::detail::classify_with(classify, e, detail::failure_by_code(e));
        });
        return result;
    };
}

template <class T>
concept awaitable = requires(T value) { value.await_resume(); } ||
                    requires(T value) { std::move(value).operator co_await(); } ||
                    requires(T value) { value.operator co_await(); } ||
                    requires(T value) { operator co_await(std::move(value)); };

/// A coroutine throws when it is awaited, which is after retry_on() has returned. The compiler prints this name.
template <class Operation>
concept is_no_coroutine_or_else_call_async_retry_on =
    !awaitable<retry::detail::attempt_result<Operation>>;

template <class Result>
concept optional_result = std::is_same_v<Result, std::optional<typename Result::value_type>>;

/// For a function that throws its errors, an empty optional is a normal result.
template <class Result>
concept may_hold_error = retry::detail::known_result<Result> && !optional_result<Result>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

template <class... Exceptions>
struct error_hook<adapt::detail::caught<Exceptions...>> {
    static void tell(auto& observer, const adapt::detail::caught<Exceptions...>& error,
                     const failed_attempt& a) {
        adapt::detail::visit_exception<Exceptions...>(
            error.thrown, [&]<class E>(auto, const E& e) { error_hook<E>::tell(observer, e, a); });
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
