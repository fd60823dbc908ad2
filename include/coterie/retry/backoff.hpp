// SPDX-License-Identifier: BSL-1.0
#pragma once

// How long to wait before the next attempt. A policy says how the ceiling of the delay grows, where it stops, and how
// a delay is drawn below it. The policy is a value that never changes. What changes from one attempt to the next is a
// separate state of at most 8 bytes. The random generator is an argument.
//
//   constexpr retry::exponential_backoff backoff{.base = 100ms, .cap = 20s};   // full jitter
//   retry::exponential_backoff<>::state_type state;
//   std::chrono::nanoseconds delay = backoff.next(state, random);              // at most 100 ms, then 200 ms
//
// The ceiling is limited to the cap before the delay is drawn. If the delay were limited instead, many clients would
// sleep for exactly the cap, and come back together. Polly's "decorrelated jitter V2" does that: with a base of 1 s
// and a cap of 30 s it happens to 54 % of the clients at the seventh delay.
//
// Source: Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015, for full, equal and decorrelated
// jitter; gRPC, "Connection Backoff Protocol", for the proportional one.

#include <chrono>
#include <concepts>
#include <cstdint>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/unfused.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The default `base` and `cap` of a backoff: each follows the other one.
///
/// The base is 100 ms, or a tenth of the cap if that is less. The cap is 20 s, or ten times the base if that is more.
inline constexpr std::chrono::nanoseconds automatic = std::chrono::nanoseconds::min();

/// Draws a delay uniformly from a range below a ceiling.
///
/// `high()` is the end of the range as a multiple of the ceiling. `lowest(highest)` is its begin, if `highest` is its
/// end. Both ends are included.
template <class J>
concept jitter = requires(const J& j, std::chrono::nanoseconds highest) {
    { j.high() } -> std::same_as<double>;
    { j.lowest(highest) } -> std::same_as<std::chrono::nanoseconds>;
};

/// A policy whose `next(state, random)` returns the next delay.
///
/// A default state is the one before the first failure. Complexity: constant, whatever the attempt. Thread safety:
/// threads may share a policy; each call has its own state.
template <class B>
concept backoff_policy = std::regular<typename B::state_type> &&
                         requires(const B& b, typename B::state_type& state, rng& random) {
                             { b.next(state, random) } -> std::same_as<std::chrono::nanoseconds>;
                         };

/// Waits for exactly the ceiling. Use it for tests, or for a single client.
///
/// Many clients that failed together would come back together.
struct no_jitter {
    static constexpr double high() noexcept { return 1; }
    static constexpr std::chrono::nanoseconds lowest(std::chrono::nanoseconds highest) noexcept {
        return highest;
    }
    friend bool operator==(const no_jitter&, const no_jitter&) = default;
};

/// Draws any delay from zero to the ceiling. Take it by default.
///
/// It makes the fewest calls when many clients contend.
struct full_jitter {
    static constexpr double high() noexcept { return 1; }
    static constexpr std::chrono::nanoseconds lowest(std::chrono::nanoseconds) noexcept {
        return std::chrono::nanoseconds::zero();
    }
    friend bool operator==(const full_jitter&, const full_jitter&) = default;
};

/// Draws a delay between half the ceiling and the ceiling.
///
/// Take it if the server throttles, and would refuse a retry that comes too soon.
struct equal_jitter {
    static constexpr double high() noexcept { return 1; }
    static constexpr std::chrono::nanoseconds lowest(std::chrono::nanoseconds highest) noexcept {
        return highest / 2;
    }
    friend bool operator==(const equal_jitter&, const equal_jitter&) = default;
};

/// Draws a delay near the ceiling: 1 s, 2 s, 4 s, each +-20 %.
///
/// The delay never passes the cap. Requires: 0 <= factor <= 1.
class proportional_jitter {
public:
    constexpr proportional_jitter() noexcept : proportional_jitter(0.2) {}
    explicit constexpr proportional_jitter(double factor) noexcept
        : high_(1 + factor), low_to_high_(factor > 0 ? (1 - factor) / (1 + factor) : 1) {}

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (!(1 <= high_ && high_ <= 2)) {
            return "jitter: expected a backoff with a factor from 0 to 1";
        }
        return nullptr;
    }

    /// See `jitter`.
    constexpr double high() const noexcept { return high_; }
    constexpr std::chrono::nanoseconds lowest(std::chrono::nanoseconds highest) const noexcept;
    friend bool operator==(const proportional_jitter&, const proportional_jitter&) = default;

private:
    double high_;
    double low_to_high_;  // divided once, and not for each delay
};

/// Waits equally long before each attempt.
///
/// The default does not wait. Requires: delay >= 0.
template <jitter Jitter = no_jitter>
struct constant_backoff {
    std::chrono::nanoseconds delay{};
    [[no_unique_address]] Jitter jitter{};

    /// The state; there is nothing to remember.
    struct state_type {
        friend bool operator==(const state_type&, const state_type&) = default;
    };

    /// Returns the next delay.
    template <random_bit_generator G>
    constexpr std::chrono::nanoseconds next(state_type& state, G&& random) const;
    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept;
    friend bool operator==(const constant_backoff&, const constant_backoff&) = default;
};

/// Waits longer by `step` each time, up to the cap.
///
/// The ceilings are base, base + step, and so on. The default does not wait. An `automatic` cap is at least ten
/// steps. Requires: 0 <= base <= cap, step >= 0.
template <jitter Jitter = full_jitter>
struct linear_backoff {
    std::chrono::nanoseconds base{};
    std::chrono::nanoseconds step{};
    std::chrono::nanoseconds cap = automatic;
    [[no_unique_address]] Jitter jitter{};

    /// The number of steps that were taken.
    struct state_type {
        double steps = 0;
        friend bool operator==(const state_type&, const state_type&) = default;
    };

    /// Returns the next delay.
    template <random_bit_generator G>
    constexpr std::chrono::nanoseconds next(state_type& state, G&& random) const;
    /// Returns the state after so many delays. Use it if you store only the number of attempts.
    [[nodiscard]] constexpr state_type state_after(std::uint32_t delays) const noexcept;
    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept;
    friend bool operator==(const linear_backoff&, const linear_backoff&) = default;
};

/// Multiplies the wait each time, up to the cap.
///
/// The ceilings are base, base * multiplier, and so on. Requires: 0 < base <= cap, multiplier >= 1.
template <jitter Jitter = full_jitter>
struct exponential_backoff {
    std::chrono::nanoseconds base = automatic;
    std::chrono::nanoseconds cap = automatic;
    double multiplier = 2;
    [[no_unique_address]] Jitter jitter{};

    /// The next ceiling as a multiple of the base. So two policies with different bases can share the state.
    struct state_type {
        double growth = 1;
        friend bool operator==(const state_type&, const state_type&) = default;
    };

    /// Returns the next delay.
    template <random_bit_generator G>
    constexpr std::chrono::nanoseconds next(state_type& state, G&& random) const;
    /// \copydoc linear_backoff::state_after
    [[nodiscard]] constexpr state_type state_after(std::uint32_t delays) const noexcept;
    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept;
    friend bool operator==(const exponential_backoff&, const exponential_backoff&) = default;
};

#if COTERIE_DETAIL_AGGREGATE_GUIDES
constant_backoff(...) -> constant_backoff<>;
linear_backoff(...) -> linear_backoff<>;
exponential_backoff(...) -> exponential_backoff<>;
#endif

/// Says whether decorrelated jitter limits the ceiling or the delay to the cap.
enum class clamp_order : std::uint8_t {
    before_draw,  ///< limits the ceiling: U(base, min(cap, 3 * previous))
    /// limits the delay, as published: min(cap, U(base, 3 * previous)); many clients then wait for exactly the cap
    after_draw,
};

/// Draws each delay between the base and three times the delay before.
///
/// This is a policy of its own, not a jitter. Requires: 0 < base <= cap.
struct decorrelated_jitter {
    std::chrono::nanoseconds base = automatic;
    std::chrono::nanoseconds cap = automatic;
    clamp_order clamp = clamp_order::before_draw;

    /// The last delay; zero before the first.
    struct state_type {
        std::chrono::nanoseconds previous{};
        friend bool operator==(const state_type&, const state_type&) = default;
    };

    /// Returns the next delay.
    template <random_bit_generator G>
    constexpr std::chrono::nanoseconds next(state_type& state, G&& random) const;
    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept;
    friend bool operator==(const decorrelated_jitter&, const decorrelated_jitter&) = default;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Beyond every number of nanoseconds.
constexpr double unbounded = 0x1p63;

/// Returns what find_bad() says of a jitter or a backoff. A user's type may have no such member.
template <class Options>
constexpr const char* find_bad_in(const Options& options) noexcept {
    if constexpr (requires { options.find_bad(); }) return options.find_bad();
    return nullptr;
}

/// Returns the base that applies: see `automatic`.
constexpr std::chrono::nanoseconds base_of(std::chrono::nanoseconds base,
                                           std::chrono::nanoseconds cap) noexcept {
    if (base != automatic) return base;
    if (cap == automatic || cap >= std::chrono::seconds(1)) return std::chrono::milliseconds(100);
    return cap.count() >= 10 ? cap / 10 : std::chrono::nanoseconds(1);
}

/// Returns the cap that applies: see `automatic`.
constexpr std::chrono::nanoseconds cap_of(std::chrono::nanoseconds base,
                                          std::chrono::nanoseconds cap) noexcept {
    if (cap != automatic) return cap;
    if (base <= std::chrono::seconds(2)) return std::chrono::seconds(20);
    return base > std::chrono::nanoseconds::max() / 10 ? std::chrono::nanoseconds::max()
                                                       : base * 10;
}

/// Names the fault of an invalid base or cap. It is not inlined, because `next` checks both for each delay.
[[gnu::cold, gnu::noinline, gnu::returns_nonnull]] constexpr const char* name_bad_range(
    std::chrono::nanoseconds base, std::chrono::nanoseconds cap) noexcept {
    COTERIE_DETAIL_REFUSE_OVERFLOW(base);
    COTERIE_DETAIL_REFUSE_OVERFLOW(cap);
    if (base_of(base, cap).count() <= 0)
        return "base: expected a backoff above 0, up to coterie::no_limit";
    return "cap: expected a backoff from base to coterie::no_limit";
}

/// Checks the base and cap of a backoff that multiplies.
constexpr const char* find_bad_range(std::chrono::nanoseconds base,
                                     std::chrono::nanoseconds cap) noexcept {
    if (base.count() > 0 && base <= cap) return nullptr;
    if (base_of(base, cap).count() > 0 && base_of(base, cap) <= cap_of(base, cap)) return nullptr;
    return name_bad_range(base, cap);
}

/// `units` nanoseconds to the nearest, at most `cap`. Requires: units >= 0.
constexpr std::chrono::nanoseconds at_most(std::chrono::nanoseconds cap, double units) noexcept {
    if (units >= static_cast<double>(cap.count())) return cap;
    units = coterie::detail::unfused(units);
    // NOLINTNEXTLINE(bugprone-incorrect-roundings): a nanosecond more or less is all that it can cost
    return std::chrono::nanoseconds(static_cast<std::int64_t>(units + 0.5));
}

/// A delay drawn from a ceiling, which comes down to where no delay is above the cap.
template <class Jitter, class G>
constexpr std::chrono::nanoseconds draw(const Jitter& jitter, double ceiling,
                                        std::chrono::nanoseconds cap, G& random) {
    const auto highest = at_most(cap, ceiling * jitter.high());
    const auto lowest = jitter.lowest(highest);
    if (lowest == highest) return highest;
    return std::chrono::nanoseconds(uniform_between(random, lowest.count(), highest.count()));
}

/// base^exponent, at most `unbounded`: a step for each bit of the exponent.
constexpr double bounded_power(double base, std::uint32_t exponent) noexcept {
    double power = 1;
    for (; exponent != 0; exponent >>= 1) {
        if ((exponent & 1) != 0) power = power * base < unbounded ? power * base : unbounded;
        base = base * base < unbounded ? base * base : unbounded;
    }
    return power;
}

}  // namespace detail

constexpr std::chrono::nanoseconds proportional_jitter::lowest(
    std::chrono::nanoseconds highest) const noexcept {
    return detail::at_most(highest, static_cast<double>(highest.count()) * low_to_high_);
}

template <jitter Jitter>
constexpr const char* constant_backoff<Jitter>::find_bad() const noexcept {
    COTERIE_DETAIL_REFUSE_OVERFLOW(delay);
    if (delay.count() < 0) return "delay: expected a backoff from 0 to coterie::no_limit";
    return detail::find_bad_in(jitter);
}

template <jitter Jitter>
constexpr const char* linear_backoff<Jitter>::find_bad() const noexcept {
    COTERIE_DETAIL_REFUSE_OVERFLOW(base);
    COTERIE_DETAIL_REFUSE_OVERFLOW(step);
    if (cap != automatic) COTERIE_DETAIL_REFUSE_OVERFLOW(cap);
    if (base.count() < 0) return "base: expected a backoff from 0 to coterie::no_limit";
    if (step.count() < 0) return "step: expected a backoff step from 0 to coterie::no_limit";
    if (cap < base && cap != automatic)
        return "cap: expected a backoff from base to coterie::no_limit";
    return detail::find_bad_in(jitter);
}

template <jitter Jitter>
constexpr const char* exponential_backoff<Jitter>::find_bad() const noexcept {
    if (const char* const bad = detail::find_bad_range(base, cap)) return bad;
    if (!(multiplier >= 1)) return "multiplier: expected a backoff factor of at least 1";
    return detail::find_bad_in(jitter);
}

constexpr const char* decorrelated_jitter::find_bad() const noexcept {
    return detail::find_bad_range(base, cap);
}

template <jitter Jitter>
template <random_bit_generator G>
constexpr std::chrono::nanoseconds constant_backoff<Jitter>::next(state_type&, G&& random) const {
    COTERIE_DETAIL_REQUIRE_VALID(*this);
    return detail::draw(jitter, static_cast<double>(delay.count()), std::chrono::nanoseconds::max(),
                        random);
}

template <jitter Jitter>
template <random_bit_generator G>
constexpr std::chrono::nanoseconds linear_backoff<Jitter>::next(state_type& state,
                                                                G&& random) const {
    COTERIE_DETAIL_REQUIRE_VALID(*this);
    const double ceiling =
        static_cast<double>(base.count()) +
        coterie::detail::unfused(static_cast<double>(step.count()) * state.steps);
    state.steps += 1;
    return detail::draw(jitter, ceiling, detail::cap_of(base > step ? base : step, cap), random);
}

template <jitter Jitter>
constexpr auto linear_backoff<Jitter>::state_after(std::uint32_t delays) const noexcept
    -> state_type {
    return {static_cast<double>(delays)};
}

template <jitter Jitter>
template <random_bit_generator G>
constexpr std::chrono::nanoseconds exponential_backoff<Jitter>::next(state_type& state,
                                                                     G&& random) const {
    COTERIE_DETAIL_REQUIRE_VALID(*this);
    const double ceiling = static_cast<double>(detail::base_of(base, cap).count()) * state.growth;
    const double grown = state.growth * multiplier;
    state.growth = grown < detail::unbounded ? grown : detail::unbounded;
    return detail::draw(jitter, ceiling, detail::cap_of(base, cap), random);
}

template <jitter Jitter>
constexpr auto exponential_backoff<Jitter>::state_after(std::uint32_t delays) const noexcept
    -> state_type {
    return {detail::bounded_power(multiplier, delays)};
}

template <random_bit_generator G>
constexpr std::chrono::nanoseconds decorrelated_jitter::next(state_type& state, G&& random) const {
    COTERIE_DETAIL_REQUIRE_VALID(*this);
    const auto shortest = detail::base_of(base, cap), longest = detail::cap_of(base, cap);
    const auto most = clamp == clamp_order::before_draw ? longest : std::chrono::nanoseconds::max();
    const auto previous = state.previous < shortest ? shortest : state.previous;
    const auto ceiling = previous > most / 3 ? most : previous * 3;
    const std::chrono::nanoseconds drawn(
        uniform_between(random, shortest.count(), ceiling.count()));
    state.previous = drawn < longest ? drawn : longest;
    return state.previous;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
