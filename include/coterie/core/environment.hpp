// SPDX-License-Identifier: BSL-1.0
#pragma once

// An environment is the time and the randomness of a program, in one object. Generators, clocks and retry functions
// take one as their first argument, and use the machine's without it.
//
//   system_environment                    the machine
//   test_environment                      a seed, and clocks that a unit test moves
//   self.environment(), of a sim::node    the clocks and the seed of that node
//   node.environment(), of a host         the machine on sockets, and the seed in the simulation
//   any_environment                       one of the first two or your own, chosen at run time

#include <chrono>
#include <concepts>
#include <type_traits>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// A steady clock, a wall clock, an entropy source and a generator of 64 random bits in one.
///
/// `now()` and `wall_now()` return the precise time. `is_simulated()` is false if these are the machine's clocks, and never
/// changes. `sleep_for(d)` returns false if it has not waited. An optional `reseed()` discards buffered entropy.
/// All of these are const, and copies share one time and one stream of random numbers.
template <class E>
concept environment =
    monotonic_clock<const E> && entropy_source<const E> &&
    requires(const E& env, std::chrono::nanoseconds d) {
        { env.wall_now() } -> std::same_as<wall_time>;
        { env.is_simulated() } -> std::same_as<bool>;
        { env.sleep_for(d) } -> std::same_as<bool>;
        requires random_bit_generator<const E> && std::remove_reference_t<E>::max() == rng::max();
    } && std::copy_constructible<E>;

/// An environment that can wait within a call, as a blocking retry needs. That of a host or of a simulated node cannot.
template <class E>
concept waiting_environment = environment<E> && sleeper<const E>;

/// The first template argument of a generator or a logical clock: a wall clock, or an environment.
template <class T>
concept clock_or_environment = wall_clock<T> || environment<T>;

/// The wall clock of an environment. Thread safety: that of the environment.
template <class Environment>
class environment_clock {
public:
    explicit constexpr environment_clock(const Environment& env) noexcept : env_(env) {}

    /// `sleeper_fits` reads these two.
    static constexpr bool is_manual = detail::manual<Environment>;
    static constexpr bool shares_time_with_copies = true;

    /// Returns the wall time.
    [[nodiscard]] constexpr wall_time now() const noexcept { return env_.wall_now(); }

    /// Returns whether this is the machine's time. Snowflake generators then share their sequence.
    [[nodiscard]] constexpr bool shows_machine_time() const noexcept {
        return !env_.is_simulated();
    }

    /// Returns the environment. A generator on this clock takes its entropy and its waits from there.
    [[nodiscard]] constexpr const Environment& source() const noexcept { return env_; }

private:
    [[no_unique_address]] Environment env_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
