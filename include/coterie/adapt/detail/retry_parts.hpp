// SPDX-License-Identifier: BSL-1.0
#pragma once

// What retry_on.hpp and asio_retry.hpp share: exceptions as error values, and the short forms of their arguments.

#include <cstdint>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/error.hpp>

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

/// Returns the failure that an error is. `classify` is a function, or one error_class for all errors.
template <class Classify, class E>
retry::failure failure_of(Classify& classify, const E& error) {
    if constexpr (std::is_same_v<std::remove_const_t<Classify>, retry::error_class>) {
        return classify;
    } else {
        return classify(error);
    }
}

template <class Classify, class... Exceptions>
retry::failure failure_of(Classify& classify, const caught<Exceptions...>& error) {
    retry::failure f;
    visit_exception<Exceptions...>(error.thrown, [&]<class Entry>(Entry, const auto& e) {
        if constexpr (Entry::is_permanent) {
            f = retry::error_class::permanent;
        } else {
            f = detail::failure_of(classify, e);
        }
    });
    return f;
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

template <class T>
concept awaitable = requires(T value) { value.await_resume(); } ||
                    requires(T value) { std::move(value).operator co_await(); } ||
                    requires(T value) { value.operator co_await(); } ||
                    requires(T value) { operator co_await(std::move(value)); };

/// A coroutine throws when it is awaited, which is after retry_on() has returned. The compiler prints this name.
template <class Operation>
concept is_no_coroutine_or_else_call_async_retry_on = !awaitable<attempt_result<Operation>>;

/// A generator for jitter that is seeded at its first draw, so that a successful call needs no system call.
class lazy_rng {
public:
    static constexpr std::uint64_t min() noexcept { return rng::min(); }
    static constexpr std::uint64_t max() noexcept { return rng::max(); }

    std::uint64_t operator()() noexcept {
        if (!random_)
            random_.emplace(coterie::detail::start_number("retry", 0, steady_clock::now()));
        return (*random_)();
    }

private:
    std::optional<rng> random_;
};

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
