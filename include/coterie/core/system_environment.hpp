// SPDX-License-Identifier: BSL-1.0
#pragma once

// The machine as an environment (core/environment.hpp). Pass it to a template that a test gives a test_environment. It
// is empty, and its calls are not virtual.
//
//   auto fetch(const waiting_environment auto& env) { return adapt::with_retry(env, policy, get); }
//   fetch(system_environment());

#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The machine's clocks, a blocking sleeper, and the secure random bytes of the operating system.
///
/// Thread safety: any number of threads; fork() is safe.
struct system_environment {
    using result_type = std::uint64_t;

    /// `sleeper_fits` reads it.
    static constexpr bool is_blocking = true;

    /// Return the steady time, the wall time, and the wall clock as an object.
    [[nodiscard]] static steady_time now() noexcept { return steady_clock::now(); }
    [[nodiscard]] static wall_time wall_now() noexcept { return system_clock::now(); }
    [[nodiscard]] static system_clock wall_clock() noexcept { return {}; }

    /// Returns false.
    [[nodiscard]] static constexpr bool is_simulated() noexcept { return false; }

    /// Block the thread. Returns: true.
    static bool sleep_for(saturated_nanoseconds d) noexcept {
        return blocking_sleeper().sleep_for(d);
    }
    static bool sleep_until(steady_time t) noexcept { return blocking_sleeper().sleep_until(t); }

    /// Fills `out` from an `os_entropy` of the calling thread.
    [[nodiscard]] static expected<void, entropy_errc> fill(std::span<std::byte> out) noexcept;

    /// Makes each thread take a new key before its next random bytes. Call it after a virtual machine was cloned or
    /// restored.
    static void reseed() noexcept;

    /// Returns 64 random bits for jitter. Where the system has no entropy they come from the time, so take secrets from
    /// `fill`.
    result_type operator()() const noexcept {
        std::byte bytes[sizeof(result_type)] = {};
        if (fill(bytes).has_value()) return detail::load<result_type, std::endian::little>(bytes);
        return rng(static_cast<std::uint64_t>(now().time_since_epoch().count()))();
    }

    /// The range of a draw: all 64-bit numbers.
    [[nodiscard]] static constexpr result_type min() noexcept { return rng::min(); }
    [[nodiscard]] static constexpr result_type max() noexcept { return rng::max(); }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI

// --- details ---------------------------------------------------------------------------------------

namespace coterie::COTERIE_DETAIL_SHARED_ABI::detail {

/// Counts the calls of `reseed`, which cannot reach the keys of other threads. Both language modes share it.
COTERIE_DETAIL_PROCESS_WIDE inline constinit std::atomic<std::uint32_t> reseeds{0};

}  // namespace coterie::COTERIE_DETAIL_SHARED_ABI::detail

namespace coterie::inline COTERIE_DETAIL_ABI {

inline void system_environment::reseed() noexcept { ++v0::detail::reseeds; }

inline expected<void, entropy_errc> system_environment::fill(std::span<std::byte> out) noexcept {
    // The destructor of another thread_local may call this after that of `mine`.
    thread_local bool is_destroyed = false;
    struct entropy_of_thread {
        os_entropy entropy;
        std::uint32_t reseeds = 0;
        ~entropy_of_thread() { is_destroyed = true; }
    };
    if (is_destroyed) [[unlikely]]
        return system_entropy::fill(out);

    thread_local entropy_of_thread mine;
    const std::uint32_t reseeds = v0::detail::reseeds.load(std::memory_order_relaxed);
    if (reseeds != mine.reseeds) [[unlikely]] {
        mine.entropy.reseed();
        mine.reseeds = reseeds;
    }
    return mine.entropy.fill(out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
