// SPDX-License-Identifier: BSL-1.0
#pragma once

// What retry_on.hpp and asio_retry.hpp share: exceptions as error values.

#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/adapt/detail/retry/call_parts.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/call_state.hpp>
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

template <class Classify, class... Exceptions>
retry::detail::attempt_failure failure_of(Classify& classify, const caught<Exceptions...>& error) {
    retry::detail::attempt_failure f;
    visit_exception<Exceptions...>(error.thrown, [&]<class Entry>(Entry, const auto& e) {
        if constexpr (Entry::is_permanent) {
            f.what = retry::error_class::permanent;
        } else {
            f = detail::failure_of(classify, e);
        }
    });
    return f;
}

struct code_classifier {
    retry::error_class operator()(const auto& error) const {
        return detail::class_by_code(error).value_or(retry::error_class::ambiguous);
    }
};

template <class T>
concept awaitable = requires(T value) { value.await_resume(); } ||
                    requires(T value) { std::move(value).operator co_await(); } ||
                    requires(T value) { value.operator co_await(); } ||
                    requires(T value) { operator co_await(std::move(value)); };

/// A coroutine throws when it is awaited, which is after retry_on() has returned. The compiler prints this name.
template <class Operation>
concept is_no_coroutine_or_else_call_async_retry_on = !awaitable<attempt_result<Operation>>;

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
