// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a gate is, and what it is told about an attempt. gate.hpp has the gates of this library, and pipeline.hpp puts
// gates around a call. Include this header alone to write a gate of your own.

#include <concepts>
#include <cstdint>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The kinds of gates, in the order in which a call passes them.
enum class gate_kind : std::uint8_t {
    breaker,
    throttle,
    rate,
    concurrency
};

/// The `refused_by` of a call whose deadline left no time for the first attempt. No gate was asked.
inline constexpr gate_kind refused_by_deadline{4};

[[nodiscard]] constexpr const char* describe(gate_kind k) noexcept {
    if (k == refused_by_deadline) return "deadline";
    switch (k) {
        case gate_kind::breaker: return "circuit breaker";
        case gate_kind::throttle: return "throttle";
        case gate_kind::rate: return "rate limit";
        case gate_kind::concurrency: return "concurrency limit";
    }
    return "not a gate";
}

/// What a call says about the service.
enum class gate_outcome : std::uint8_t {
    answered,    ///< the service works: a success, or an error of the caller's
    failed,      ///< the service does not work, or the operation threw an exception
    overloaded,  ///< the service has too much to do, or did not answer in time
    nothing,     ///< the service was not asked, or the caller stopped waiting early
};

/// A type that lets calls through or refuses them.
///
/// `try_enter(now, random)` returns a permit or nothing, and `leave(permit, now, outcome)` takes the permit back. A
/// permit that comes back with `nothing` must leave no trace. A gate that cannot undo what it gave says
/// `static constexpr bool is_asked_last = true`. If a gate has `cancel(permit, now)`, that takes the permit of an attempt
/// that was cancelled before its deadline.
template <class G>
concept gate = requires(const G& g, steady_time now, rng& random) {
    { G::kind } -> std::convertible_to<gate_kind>;
    g.leave(*g.try_enter(now, random), now, gate_outcome::answered);
};

/// Returns what an error of this class says about the service.
[[nodiscard]] constexpr gate_outcome outcome_of(error_class e) noexcept {
    switch (e) {
        case error_class::transient: return gate_outcome::failed;
        case error_class::throttled:
        case error_class::ambiguous: return gate_outcome::overloaded;
        case error_class::permanent: return gate_outcome::answered;
        case error_class::refused:
        case error_class::cancelled: break;
    }
    return gate_outcome::nothing;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
