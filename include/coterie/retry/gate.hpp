// SPDX-License-Identifier: BSL-1.0
#pragma once

// The gates of a pipeline (pipeline.hpp). A gate lets a call through or refuses it, and is told the result. There is
// one for each protection. A gate refers to its protection, which must outlive it. A gate of your own is a type with
// the members that `gate` asks for.
//
//   retry::breaker_gate{breaker}
//   retry::throttle_gate{throttle}
//   retry::rate_gate{bucket}
//   retry::concurrency_gate{limit}

#include <concepts>
#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/error.hpp>

namespace coterie::inline v0::retry {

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
    nothing,     ///< nothing: the service was not asked, or nobody waited for the answer
};

/// A type that lets calls through or refuses them.
///
/// `try_enter(now, random)` returns a permit or nothing, and `leave(permit, now, outcome)` takes the permit back. A
/// permit that comes back with `nothing` must leave no trace. A gate that cannot undo what it gave says
/// `static constexpr bool is_asked_last = true`.
template <class G>
concept gate = requires(const G& g, steady_time now, rng& random) {
    { G::kind } -> std::convertible_to<gate_kind>;
    g.leave(*g.try_enter(now, random), now, gate_outcome::answered);
};

/// Makes a gate of a circuit breaker, for one thread or for many.
template <class Breaker>
struct breaker_gate {
    static constexpr gate_kind kind = gate_kind::breaker;
    Breaker& breaker;

    /// See `gate`.
    std::optional<breaker_permit> try_enter(steady_time now, auto&) const {
        const auto permit = breaker.try_acquire(now);
        return permit.has_value() ? std::optional(*permit) : std::nullopt;
    }
    void leave(const breaker_permit& p, steady_time now, gate_outcome o) const {
        if (o == gate_outcome::nothing) return breaker.release(p);
        o == gate_outcome::answered ? breaker.on_success(p, now) : breaker.on_failure(p, now);
    }
};

/// The permit of gates that need nothing back.
struct no_permit {};

/// Makes a gate of an adaptive_throttle, for one thread or for many.
///
/// `Throttle` has try_acquire(now, random) and on_accepted(now). Without release(now), a request that was never sent
/// counts as one that the server rejected.
template <class Throttle>
struct throttle_gate {
    static constexpr gate_kind kind = gate_kind::throttle;
    Throttle& throttle;

    /// See `gate`.
    std::optional<no_permit> try_enter(steady_time now, auto& random) const {
        return throttle.try_acquire(now, random) ? std::optional(no_permit{}) : std::nullopt;
    }
    void leave(no_permit, steady_time now, gate_outcome o) const {
        if (o == gate_outcome::answered) throttle.on_accepted(now);
        if constexpr (requires { throttle.release(now); }) {
            if (o == gate_outcome::nothing) throttle.release(now);
        }
    }
};

/// Makes a gate of a token bucket, for one thread or for many.
///
/// A token does not come back. So a pipeline asks this gate after all others.
template <class Bucket>
struct rate_gate {
    static constexpr gate_kind kind = gate_kind::rate;
    static constexpr bool is_asked_last = true;
    Bucket& bucket;

    /// See `gate`.
    std::optional<no_permit> try_enter(steady_time now, auto&) const {
        return bucket.try_take(now) ? std::optional(no_permit{}) : std::nullopt;
    }
    void leave(no_permit, steady_time, gate_outcome) const {}
};

/// Makes a gate of a concurrency_limit.
struct concurrency_gate {
    static constexpr gate_kind kind = gate_kind::concurrency;
    concurrency_limit& limit;

    /// See `gate`.
    std::optional<no_permit> try_enter(steady_time, auto&) const {
        return limit.try_acquire() ? std::optional(no_permit{}) : std::nullopt;
    }
    void leave(no_permit, steady_time, gate_outcome o) const {
        if (o == gate_outcome::answered) return limit.on_success();
        o == gate_outcome::overloaded ? limit.on_overload() : limit.release();
    }
};

/// The error of a call through gates: the error of the operation, or the gate.
template <class E>
struct gate_error {
    std::optional<E> error;
    gate_kind refused_by{};  ///< the gate that refused the call; it counts only if `error` is empty

    friend bool operator==(const gate_error&, const gate_error&) = default;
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

}  // namespace coterie::inline v0::retry
