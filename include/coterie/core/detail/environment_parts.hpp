// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lets a generator or a clock take an environment in the place of its wall clock, and draw its other parts from it.

#include <concepts>
#include <type_traits>
#include <utility>

#include <coterie/core/environment.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// The wall clock that an object with this first template argument holds.
template <class Clock>
using wall_clock_of = std::conditional_t<environment<Clock>, environment_clock<Clock>, Clock>;

/// The default for its steady clock.
template <class Clock, class Otherwise>
using environment_or = std::conditional_t<environment<Clock>, Clock, Otherwise>;

/// An environment, its wall clock, or a filter of that.
template <class Clock>
concept clock_of_environment = requires(const wall_clock_of<Clock>& clock) {
    requires environment<std::remove_cvref_t<decltype(clock.source())>>;
};

/// Stands for the environment of the clock, as the entropy source or the sleeper of a generator. With the machine's, a
/// test would draw ids that its seed does not repeat, and would sleep while its clock stands still.
struct from_clock {};

template <class Clock, class Otherwise>
using from_clock_or = std::conditional_t<clock_of_environment<Clock>, from_clock, Otherwise>;

/// Returns the part that a generator on `clock` uses.
template <class Part>
constexpr decltype(auto) resolve_part(Part&& part, [[maybe_unused]] const auto& clock) noexcept {
    if constexpr (std::same_as<std::remove_cvref_t<Part>, from_clock>) {
        return clock.source();
    } else {
        return std::forward<Part>(part);
    }
}

template <class Part, class Clock>
struct resolved : std::type_identity<Part> {};
template <class Clock>
struct resolved<from_clock, Clock>
    : std::remove_cvref<decltype(std::declval<const wall_clock_of<Clock>&>().source())> {};

/// The type of that part.
template <class Part, class Clock>
using resolved_part = resolved<Part, Clock>::type;

/// Returns the default argument for a clock. A default any_environment would be the machine, also in a test.
template <class Clock>
constexpr Clock default_clock() {
    static_assert(!environment<Clock>, "Pass the environment as the constructor's first argument");
    return Clock();
}

/// Returns an environment itself, or that of a host or of a simulated node.
template <environment Environment>
constexpr Environment environment_in(const Environment& env) noexcept {
    return env;
}
template <class Node>
    requires environment<decltype(std::declval<Node&>().environment())>
constexpr auto environment_in(Node& node) noexcept {
    return node.environment();
}

template <class Giver>
using environment_type =
    std::remove_cvref_t<decltype(detail::environment_in(std::declval<Giver&>()))>;

template <class Giver>
concept gives_environment = requires { typename environment_type<Giver>; };

/// The first argument of a constructor, whose class has the first template argument `Clock`.
template <class Giver, class Clock>
concept gives_environment_for =
    environment<Clock> && std::convertible_to<environment_type<Giver>, Clock>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
