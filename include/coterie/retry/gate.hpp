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

#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/gate_outcome.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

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
    void cancel(const breaker_permit& p, steady_time now) const {
        if constexpr (requires { breaker.on_cancelled(p, now); }) {
            breaker.on_cancelled(p, now);
        } else {
            breaker.release(p);
        }
    }
};

/// The permit of gates that need nothing back.
struct no_permit {};

/// Makes a gate of an adaptive_throttle, for one thread or for many.
///
/// `Throttle` has try_acquire(now, random), on_accepted(now), and release(now) for a request that was never sent.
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
        if (o == gate_outcome::nothing) throttle.release(now);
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

#if COTERIE_DETAIL_AGGREGATE_GUIDES
template <class Breaker>
breaker_gate(Breaker&) -> breaker_gate<Breaker>;
template <class Throttle>
throttle_gate(Throttle&) -> throttle_gate<Throttle>;
template <class Bucket>
rate_gate(Bucket&) -> rate_gate<Bucket>;
#endif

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

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
