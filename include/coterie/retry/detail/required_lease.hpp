// SPDX-License-Identifier: BSL-1.0
#pragma once

// The type of the option `lease` of an idempotency table: nanoseconds that cannot be omitted.

#include <chrono>
#include <concepts>
#include <type_traits>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

struct required_lease : std::chrono::nanoseconds {
    // It is not deleted, because clang would then report only that no constructor takes the options.
    template <class Omitted = void>
    required_lease() : std::chrono::nanoseconds() {
        static_assert(!std::is_void_v<Omitted>,
                      "lease has no default. Set .lease to the time after which a duplicate may "
                      "run beside a request that has not ended, or to coterie::no_limit");
    }

    // NOLINTBEGIN(google-explicit-constructor): to initialize an option
    template <class Rep, class Period>
        requires std::convertible_to<std::chrono::duration<Rep, Period>, std::chrono::nanoseconds>
    constexpr required_lease(std::chrono::duration<Rep, Period> d) noexcept
        : std::chrono::nanoseconds(d) {}
    constexpr required_lease(no_limit_t /*unused*/) noexcept : std::chrono::nanoseconds(max()) {}
    // NOLINTEND(google-explicit-constructor)
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
