// SPDX-License-Identifier: BSL-1.0
#pragma once

// Environments that refer to a clock, a sleeper and a generator of a test, so that the test can look at each of them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>

namespace coterie::test {

/// It cannot wait, as that of a host cannot.
template <class Clock>
class clock_environment {
public:
    using result_type = std::uint64_t;

    clock_environment(Clock& clock, rng& random) : clock_(&clock), random_(&random) {}

    [[nodiscard]] steady_time now() const noexcept { return clock_->now(); }
    [[nodiscard]] static wall_time wall_now() noexcept { return {}; }
    [[nodiscard]] static bool is_simulated() noexcept { return true; }
    static bool sleep_for(std::chrono::nanoseconds) noexcept { return false; }
    [[nodiscard]] expected<void, entropy_errc> fill(std::span<std::byte> out) const noexcept {
        return seeded_entropy((*random_)()).fill(out);
    }
    result_type operator()() const noexcept { return (*random_)(); }
    [[nodiscard]] static constexpr result_type min() noexcept { return rng::min(); }
    [[nodiscard]] static constexpr result_type max() noexcept { return rng::max(); }

private:
    Clock* clock_;
    rng* random_;
};

template <class Clock, class Sleeper>
class sleeper_environment : public clock_environment<Clock> {
public:
    sleeper_environment(Clock& clock, Sleeper& sleeper, rng& random)
        : clock_environment<Clock>(clock, random), sleeper_(&sleeper) {}

    bool sleep_until(steady_time t) const { return sleeper_->sleep_until(t); }
    bool sleep_for(std::chrono::nanoseconds d) const { return sleep_until(this->now() + d); }

private:
    Sleeper* sleeper_;
};

}  // namespace coterie::test
