// SPDX-License-Identifier: BSL-1.0
#pragma once

// The short forms of the arguments of with_retry(), retry_on() and their coroutines.

#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns the failure that an error is. `classify` is a function, or one error_class for all errors.
template <class Classify, class E>
retry::failure failure_of(Classify& classify, const E& error) {
    if constexpr (std::is_same_v<std::remove_const_t<Classify>, retry::error_class>) {
        return classify;
    } else {
        return classify(error);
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

/// Returns the retry_environment of a call with these retry_options.
auto environment_of(auto& clock, auto& sleeper, auto& random, const auto& options) {
    retry::retry_environment here{clock, sleeper, random, options.budget, options.observer};
    if constexpr (requires { here.report = options.report; }) here.report = options.report;
    return here;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
