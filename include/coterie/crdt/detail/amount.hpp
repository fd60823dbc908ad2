// SPDX-License-Identifier: BSL-1.0
#pragma once

// The amount by which a counter changes. A parameter of the type std::uint64_t would turn -1 into 2^64 - 1 and 2.5
// into 2 without a warning. This one takes the same arguments and keeps their sign.

#include <concepts>
#include <cstdint>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// A number of any type, as its sign and its magnitude.
class amount {
public:
    constexpr amount() = default;

    template <std::convertible_to<std::uint64_t> N>
        requires(!std::is_class_v<N>)
    constexpr amount(N n) noexcept  // NOLINT(google-explicit-constructor)
        : is_negative_(+n < decltype(+n){}) {
        if constexpr (std::floating_point<N>) {
            const N size = is_negative_ ? -n : n;
            if (size < static_cast<N>(0x1p64)) magnitude_ = static_cast<std::uint64_t>(size);
            is_exact_ = static_cast<N>(magnitude_) == size;
        } else {
            magnitude_ = static_cast<std::uint64_t>(n);
            if (is_negative_) magnitude_ = 0 - magnitude_;
            if constexpr (sizeof(N) > sizeof(std::uint64_t))
                is_exact_ = (is_negative_ ? -static_cast<N>(magnitude_) : magnitude_) == n;
        }
    }

    /// Takes a class that converts to a number, such as std::atomic<int>.
    template <std::convertible_to<std::uint64_t> N>
        requires std::is_class_v<std::remove_cvref_t<N>>
    // NOLINTNEXTLINE(google-explicit-constructor,bugprone-forwarding-reference-overload)
    constexpr amount(N&& n) : amount(number_in(std::forward<N>(n))) {}

    /// Returns whether the amount is a whole number whose magnitude fits 64 bits.
    [[nodiscard]] constexpr bool is_exact() const noexcept { return is_exact_; }
    [[nodiscard]] constexpr bool is_negative() const noexcept { return is_negative_; }
    /// Returns whether the amount is exact and not negative.
    [[nodiscard]] constexpr bool is_count() const noexcept { return is_exact_ && !is_negative_; }
    [[nodiscard]] constexpr std::uint64_t magnitude() const noexcept { return magnitude_; }

private:
    template <class N>
    static constexpr auto number_in(N&& n) {
        // The unary plus converts to the class's own number type, which still has the sign.
        if constexpr (requires { requires std::is_arithmetic_v<decltype(+std::forward<N>(n))>; }) {
            return +std::forward<N>(n);
        } else {
            return static_cast<std::uint64_t>(std::forward<N>(n));
        }
    }

    std::uint64_t magnitude_ = 0;
    bool is_negative_ = false;
    bool is_exact_ = true;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
