// SPDX-License-Identifier: BSL-1.0
#pragma once

// The environment (core/environment.hpp) of a deterministic unit test. Generators, clocks and retry functions
// accept it. A wait advances its time, so a test of an hour takes no real time.
//
//   test_environment env(42);
//   id::ulid_generator ids(env);
//   const auto before = ids.next();
//   env.step_wall_clock(-5s);
//   const auto after = ids.next();        // still larger
//
// For several nodes, with a network and disks, use the simulation in sim/.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

namespace detail {

struct environment_state {
    environment_state(std::uint64_t seed, wall_time start) noexcept
        : wall(start), entropy(seed), random(seed) {}

    /// Holds the lock of all other members until the result is destroyed.
    [[nodiscard]] auto hold() noexcept {
        lock.acquire();
        return scope_exit([this] { lock.release(); });
    }

    void advance(saturated_nanoseconds d) noexcept {
        steady = coterie::saturating_add(steady, d);
        wall = coterie::saturating_add(wall, d);
    }

    shared_by_threads::lock lock;
    steady_time steady;
    wall_time wall;
    seeded_entropy entropy;
    rng random;
};

}  // namespace detail

/// A steady clock, a sleeper, an entropy source and a random generator in one, with a wall clock.
///
/// All copies share one state and keep it alive, so pass it by value. Equal seeds and equal sequences of calls give
/// equal results on every platform. Both clocks stop at the last time that they can show.
/// Thread safety: any number of threads.
class test_environment {
public:
    using result_type = std::uint64_t;

    /// `sleeper_fits` reads these two.
    static constexpr bool is_manual = true;
    static constexpr bool shares_time_with_copies = true;

    /// Starts the wall clock at `start`, and the steady clock at zero.
    explicit test_environment(std::uint64_t seed,
                              wall_time start = std::chrono::sys_days(std::chrono::year(2026) / 1 /
                                                                      1))
        : state_(std::make_shared<detail::environment_state>(seed, start)) {}

    /// Shares the state. A move copies too, so that an environment is never empty.
    test_environment(const test_environment&) = default;
    test_environment& operator=(const test_environment&) = default;

    /// Returns the steady time.
    [[nodiscard]] steady_time now() const noexcept {
        const auto held = state_->hold();
        return state_->steady;
    }

    /// Returns the steady time that has passed, by `advance` and by waits.
    [[nodiscard]] std::chrono::nanoseconds elapsed() const noexcept {
        return now() - steady_time();
    }

    /// Returns the wall time.
    [[nodiscard]] wall_time wall_now() const noexcept {
        const auto held = state_->hold();
        return state_->wall;
    }

    /// Returns the wall clock, which also shares the state.
    [[nodiscard]] environment_clock<test_environment> wall_clock() const noexcept {
        return environment_clock<test_environment>(*this);
    }

    /// Returns true.
    [[nodiscard]] static constexpr bool is_simulated() noexcept { return true; }

    /// Moves both clocks forward. Requires: d >= 0.
    void advance(saturated_nanoseconds d) const noexcept {
        COTERIE_ASSERT(std::chrono::nanoseconds(d).count() >= 0 &&
                       "to go back, call step_wall_clock");
        sleep_for(d);
    }

    /// Steps the wall clock alone, as NTP or an operator does. A negative duration steps it back.
    void step_wall_clock(saturated_nanoseconds duration) const noexcept {
        const std::chrono::nanoseconds d = duration;
        const auto held = state_->hold();
        wall_time& wall = state_->wall;
        if (d.count() >= 0) {
            wall = saturating_add(wall, d);
        } else {
            wall = wall < wall_time::min() - d ? wall_time::min() : wall + d;
        }
    }

    /// Advances both clocks instead of waiting. A time that has passed changes nothing. Returns: true.
    bool sleep_for(saturated_nanoseconds d) const noexcept {
        const auto held = state_->hold();
        state_->advance(d);
        return true;
    }
    /// \copydoc sleep_for
    bool sleep_until(steady_time t) const noexcept {
        const auto held = state_->hold();
        if (t > state_->steady) state_->advance(t - state_->steady);
        return true;
    }
    /// \copydoc sleep_for
    bool sleep_until(wall_time t) const noexcept {
        const auto held = state_->hold();
        // From a time before 1970, the distance may be more than one duration can hold.
        while (t > state_->wall) {
            const wall_time furthest =
                saturating_add(state_->wall, std::chrono::nanoseconds::max());
            state_->advance((t < furthest ? t : furthest) - state_->wall);
        }
        return true;
    }

    /// Fills `out` with the next bytes of `seeded_entropy(seed)`. They are not secret.
    [[nodiscard]] expected<void, entropy_errc> fill(std::span<std::byte> out) const noexcept {
        const auto held = state_->hold();
        return state_->entropy.fill(out);
    }

    /// Returns the next 64 bits of `rng(seed)`. The two streams are independent, so a new id changes no jitter.
    result_type operator()() const noexcept {
        const auto held = state_->hold();
        return state_->random();
    }

    /// The range of a draw: all 64-bit numbers.
    [[nodiscard]] static constexpr result_type min() noexcept { return rng::min(); }
    [[nodiscard]] static constexpr result_type max() noexcept { return rng::max(); }

private:
    std::shared_ptr<detail::environment_state> state_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
