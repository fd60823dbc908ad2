// SPDX-License-Identifier: BSL-1.0
#pragma once

// Stops calls to a service that does not answer, and tries a few calls later. A breaker has three states. Closed, it
// lets all calls through and watches them. Open, it refuses all calls. Half open, it lets a few probes through, and
// their results open or close it.
//
//   retry::circuit_breaker<> breaker({.open_for = 5s});
//   const auto permit = breaker.try_acquire(now);
//   if (!permit) return retry::error_class::refused;          // not to be retried: see pipeline.hpp
//   call() ? breaker.on_success(*permit, later) : breaker.on_failure(*permit, later);
//
// A probe holds its place for `probe_lease` at most, and its result counts even after that. The breaker ignores results
// of calls that began before the last change of state. watched_breaker.hpp has breakers that report each change.
// Source: Nygard, "Release It!"; the windows and rates are those of resilience4j.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/detail/probe_slots.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Options of a breaker: when it opens, and for how long.
///
/// The defaults are resilience4j's. Requires: 0 < rates <= 1, 1 <= half_open_calls <= 32, open_for >= 0, and the
/// other times above 0.
template <call_window Window = count_window>
struct breaker_options {
    /// The calls that count: a count_window or a time_window.
    Window window{};
    /// The breaker opens when this part of the calls in the window has failed: 0.5 is half of them.
    double failure_rate = 0.5;
    /// The breaker also opens when this part of the calls has taken `slow_after` or longer.
    double slow_rate = 1.0;
    /// A call that takes so long counts as slow.
    std::chrono::nanoseconds slow_after = std::chrono::seconds(60);
    /// The breaker stays closed until the window holds so many calls. If the window is smaller: until it is full.
    std::uint32_t minimum_calls = 100;
    /// How long an open breaker refuses all calls, before it lets probes through.
    std::chrono::nanoseconds open_for = std::chrono::seconds(60);
    /// The number of probes that decide whether the breaker closes.
    std::uint32_t half_open_calls = 10;
    /// After this time, another probe may start in place of one that has no result yet.
    std::chrono::nanoseconds probe_lease = std::chrono::seconds(60);

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(slow_after);
        COTERIE_DETAIL_REFUSE_OVERFLOW(open_for);
        COTERIE_DETAIL_REFUSE_OVERFLOW(probe_lease);
        if (const char* const bad = window.find_bad()) {
            COTERIE_DETAIL_REFUSE_OVERFLOW_IN(window, bad);
            return "window: expected 1 to 1000000 calls, or a length from 1 s to coterie::no_limit";
        }
        if (!(0 < failure_rate && failure_rate <= 1)) {
            return "failure_rate: expected more than 0, at most 1";
        }
        if (!(0 < slow_rate && slow_rate <= 1)) return "slow_rate: expected more than 0, at most 1";
        if (slow_after.count() <= 0) return "slow_after: expected more than 0";
        if (open_for.count() < 0) return "open_for: expected at least 0";
        if (half_open_calls < 1 || half_open_calls > detail::probe_slots::capacity) {
            return "half_open_calls: expected 1 to 32";
        }
        if (probe_lease.count() <= 0) return "probe_lease: expected more than 0";
        return nullptr;
    }
};

#if COTERIE_DETAIL_AGGREGATE_GUIDES
breaker_options(...) -> breaker_options<>;
#endif

/// Says whether a breaker lets calls through.
enum class breaker_state : std::uint8_t {
    closed,
    open,
    half_open
};

[[nodiscard]] constexpr const char* describe(breaker_state s) noexcept {
    switch (s) {
        case breaker_state::closed: return "closed";
        case breaker_state::open: return "open";
        case breaker_state::half_open: return "half open";
    }
    return "not a breaker state";
}

/// Why a breaker refuses a call.
enum class breaker_errc : std::uint8_t {
    /// The service failed too often. To do: call again after `open_for`.
    open,
    /// The breaker is half open, and all its probes are in flight. To do: wait for their results.
    probes_away,
};

[[nodiscard]] constexpr const char* describe(breaker_errc e) noexcept {
    switch (e) {
        case breaker_errc::open: return "circuit breaker is open";
        case breaker_errc::probes_away:
            return "circuit breaker is half open, with all probes in flight";
    }
    return "not a breaker error";
}

/// The right to make one call. Give it back with the result of the call.
struct breaker_permit {
    std::uint64_t generation;  ///< the number of the state that gave the permit
    std::uint64_t lease;       ///< the number of the lease, if the call is a probe
    steady_time began;
    std::uint32_t slot;
};

namespace detail {

/// Reports no changes of state. watched_breaker.hpp has the alternative.
struct unwatched {
    static void push(breaker_state /*from*/, breaker_state /*to*/) noexcept {}
    static void deliver(auto& /*lock*/) noexcept {}
};

/// A circuit breaker for one thread or for many.
template <call_window Window, class Sharing, class Changes = unwatched>
class basic_circuit_breaker {
public:
    explicit basic_circuit_breaker(const breaker_options<Window>& o = {})
        : basic_circuit_breaker(o, unwatched()) {}

    /// Makes a watched breaker, which calls `on_change` with the old and the new state. See watched_breaker.hpp.
    template <class Callback>
    basic_circuit_breaker(const breaker_options<Window>& o, Callback on_change)
        : options_(coterie::detail::checked(o)), window_(o.window), changes_(std::move(on_change)) {
        if (options_.minimum_calls > window_.capacity()) {
            options_.minimum_calls = window_.capacity();
        }
    }

    basic_circuit_breaker(const basic_circuit_breaker&) = delete;
    basic_circuit_breaker& operator=(const basic_circuit_breaker&) = delete;

    /// Asks for a permit to make a call. Errors: open, probes_away. Complexity of a refusal: one or two loads.
    [[nodiscard]] expected<breaker_permit, breaker_errc> try_acquire(steady_time now) noexcept {
        const std::uint64_t word = word_.load(std::memory_order_acquire);
        if (state_of(word) == breaker_state::closed) {
            return breaker_permit{generation_of(word), 0, now, 0};
        }
        if (const auto why = refuses(word, now)) return unexpected(*why);
        return try_probe(now);
    }

    /// Reports a success. A call that took `slow_after` or longer counts as slow.
    void on_success(const breaker_permit& p, steady_time now) noexcept { settle(p, now, false); }

    /// Reports a failure of the service. Report a refused bad request as a success.
    void on_failure(const breaker_permit& p, steady_time now) noexcept { settle(p, now, true); }

    /// Reports that the caller stopped waiting. After `slow_after` the call counts as slow, and earlier as nothing.
    void on_cancelled(const breaker_permit& p, steady_time now) noexcept {
        if (is_slow(p, now)) {
            settle(p, now, false);
        } else {
            release(p);
        }
    }

    /// Gives a permit back without a result: there was no call, or it says nothing about the service.
    void release(const breaker_permit& p) noexcept;

    /// Opens the breaker until reset(). It admits no probes, and ignores the results of calls in flight.
    void force_open() noexcept {
        locked([&] {
            refuse_until(steady_time::max());
            change_to(breaker_state::open);
            return 0;
        });
    }

    /// Closes the breaker and empties its window. It ignores the results of calls in flight.
    void reset() noexcept {
        locked([&] {
            change_to(breaker_state::closed);
            return 0;
        });
    }

    /// Returns the state that the next call will find. Leases of probes are not considered.
    [[nodiscard]] breaker_state state(steady_time now) const noexcept {
        const std::uint64_t word = word_.load(std::memory_order_acquire);
        const bool asks = state_of(word) == breaker_state::open && !refuses(word, now);
        return asks ? breaker_state::half_open : state_of(word);
    }

    /// Returns the numbers of calls, failures and slow calls in the window.
    [[nodiscard]] call_tally tally(steady_time now) noexcept {
        const std::uint64_t word = word_.load(std::memory_order_acquire);
        return window_.tally(period_of(generation_of(word)), now);
    }

private:
    // The word: how often the breaker was closed, how many changes there were since, and the state.
    static constexpr unsigned change_bits = 33;
    static constexpr std::uint64_t change_mask = (std::uint64_t{1} << change_bits) - 1;

    static constexpr breaker_state state_of(std::uint64_t word) noexcept {
        return static_cast<breaker_state>(word & 3);
    }
    static constexpr std::uint64_t generation_of(std::uint64_t word) noexcept { return word >> 2; }
    static constexpr std::uint32_t period_of(std::uint64_t generation) noexcept {
        return static_cast<std::uint32_t>(generation >> change_bits);
    }

    /// Why a call is refused, as far as can be told without the lock.
    [[nodiscard]] std::optional<breaker_errc> refuses(std::uint64_t word,
                                                      steady_time now) const noexcept {
        if (now.time_since_epoch().count() >= refuse_until_.load(std::memory_order_relaxed)) {
            return std::nullopt;
        }
        return state_of(word) == breaker_state::open ? breaker_errc::open
                                                     : breaker_errc::probes_away;
    }
    void refuse_until(steady_time t) noexcept {
        refuse_until_.store(t.time_since_epoch().count(), std::memory_order_relaxed);
    }

    [[nodiscard]] bool is_slow(const breaker_permit& p, steady_time now) const noexcept {
        return now >= saturating_add(p.began, options_.slow_after);
    }

    template <class Change>
    auto locked(Change change) noexcept;
    void change_to(breaker_state next) noexcept;
    void open(steady_time now) noexcept;
    void settle(const breaker_permit& p, steady_time now, bool has_failed) noexcept;
    void settle_probe(const breaker_permit& p, steady_time now, bool has_failed) noexcept;
    expected<breaker_permit, breaker_errc> try_probe(steady_time now) noexcept;
    bool is_too_bad(const call_tally& t, std::uint32_t of) const noexcept;

    breaker_options<Window> options_;
    typename Sharing::template cell<std::uint64_t> word_{0};
    // Open, until when; half open, until when all places of the probes are taken.
    typename Sharing::template cell<std::int64_t> refuse_until_{0};
    decltype(window_for<Sharing>(std::declval<Window>())) window_;
    // The word changes under the lock only.
    [[no_unique_address]] Sharing::lock lock_;
    typename Sharing::template guarded<probe_slots> probes_;
    [[no_unique_address]] Changes changes_;
};

}  // namespace detail

/// A circuit breaker for one thread.
///
/// Complexity: constant, except at a change of state. A time_window adds up ten slices.
template <call_window Window = count_window>
using circuit_breaker = detail::basic_circuit_breaker<Window, detail::single_owner>;

/// A circuit breaker that threads share.
///
/// Complexity: a call through a closed breaker costs a load, and its result one atomic addition. A result that
/// changes the window costs three more operations. A refused call costs two loads. A lock is taken only for changes
/// of state and for probes, and only for a few instructions.
template <call_window Window = count_window>
using atomic_circuit_breaker = detail::basic_circuit_breaker<Window, detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <call_window Window, class Sharing, class Changes>
template <class Change>
auto basic_circuit_breaker<Window, Sharing, Changes>::locked(Change change) noexcept {
    lock_.acquire();
    const auto result = change();
    changes_.deliver(lock_);
    lock_.release();
    return result;
}

/// Closing begins a period of the window.
template <call_window Window, class Sharing, class Changes>
void basic_circuit_breaker<Window, Sharing, Changes>::change_to(breaker_state next) noexcept {
    const std::uint64_t word = word_.load(std::memory_order_relaxed);
    changes_.push(state_of(word), next);
    std::uint64_t generation = generation_of(word);
    if (next == breaker_state::closed) {
        generation = ((generation >> change_bits) + 1) << change_bits;
        window_.clear(period_of(generation));
    } else {
        generation = (generation & ~change_mask) | ((generation + 1) & change_mask);
    }
    word_.store(generation << 2 | static_cast<std::uint64_t>(next), std::memory_order_release);
}

template <call_window Window, class Sharing, class Changes>
void basic_circuit_breaker<Window, Sharing, Changes>::open(steady_time now) noexcept {
    refuse_until(saturating_add(now, options_.open_for));
    change_to(breaker_state::open);
}

template <call_window Window, class Sharing, class Changes>
bool basic_circuit_breaker<Window, Sharing, Changes>::is_too_bad(const call_tally& t,
                                                                 std::uint32_t of) const noexcept {
    using coterie::detail::reaches_share;
    return reaches_share(t.failures, options_.failure_rate, of) ||
           reaches_share(t.slow, options_.slow_rate, of);
}

template <call_window Window, class Sharing, class Changes>
void basic_circuit_breaker<Window, Sharing, Changes>::settle(const breaker_permit& p,
                                                             steady_time now,
                                                             bool has_failed) noexcept {
    const std::uint64_t word = word_.load(std::memory_order_acquire);
    if (generation_of(word) != p.generation) return;
    if (p.lease != 0) return settle_probe(p, now, has_failed);
    const call_tally t = window_.record(period_of(p.generation), now, has_failed, is_slow(p, now));
    if ((t.failures | t.slow) == 0 || t.calls < options_.minimum_calls) return;
    if (!is_too_bad(t, t.calls)) return;
    locked([&] {
        if (word_.load(std::memory_order_relaxed) == word) open(now);
        return 0;
    });
}

template <call_window Window, class Sharing, class Changes>
void basic_circuit_breaker<Window, Sharing, Changes>::settle_probe(const breaker_permit& p,
                                                                   steady_time now,
                                                                   bool has_failed) noexcept {
    locked([&] {
        if (generation_of(word_.load(std::memory_order_relaxed)) != p.generation) return 0;
        probe_slots& probes = probes_.write();
        if (!probes.give_up(p.slot, p.lease)) return 0;
        call_tally& t = probes.results;
        t = {t.calls + 1, t.failures + (has_failed ? 1U : 0U),
             t.slow + (is_slow(p, now) ? 1U : 0U)};
        if (is_too_bad(t, options_.half_open_calls)) {
            open(now);
        } else if (t.calls == options_.half_open_calls) {
            change_to(breaker_state::closed);
        }
        return 0;
    });
}

template <call_window Window, class Sharing, class Changes>
expected<breaker_permit, breaker_errc> basic_circuit_breaker<Window, Sharing, Changes>::try_probe(
    steady_time now) noexcept {
    return locked([&]() -> expected<breaker_permit, breaker_errc> {
        std::uint64_t word = word_.load(std::memory_order_relaxed);
        // Meanwhile another thread's probe may have closed it.
        if (state_of(word) == breaker_state::closed) {
            return breaker_permit{generation_of(word), 0, now, 0};
        }
        if (const auto why = refuses(word, now)) return unexpected(*why);
        probe_slots& probes = probes_.write();
        if (state_of(word) == breaker_state::open) {
            probes.clear();
            refuse_until(steady_time::min());
            change_to(breaker_state::half_open);
            word = word_.load(std::memory_order_relaxed);
        }
        const auto slot = probes.try_lease(now, options_.probe_lease, options_.half_open_calls);
        if (!slot) {
            refuse_until(probes.earliest_end(now, options_.half_open_calls));
            return unexpected(breaker_errc::probes_away);
        }
        return breaker_permit{generation_of(word), probes.lease_of(*slot), now, *slot};
    });
}

template <call_window Window, class Sharing, class Changes>
void basic_circuit_breaker<Window, Sharing, Changes>::release(const breaker_permit& p) noexcept {
    if (p.lease == 0) return;
    locked([&] {
        if (generation_of(word_.load(std::memory_order_relaxed)) != p.generation) return false;
        refuse_until(steady_time::min());
        return probes_.write().give_up(p.slot, p.lease);
    });
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
