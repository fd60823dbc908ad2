// SPDX-License-Identifier: BSL-1.0
#pragma once

// A Lamport clock: a number that grows with each event, and beyond the number in each message. If one event may have
// caused another, its number is smaller. The other direction does not hold: two events that do not know of each other
// also have numbers in some order. Use the clock to put events into one order that respects causality. Take a vector
// clock to see which events are concurrent. Take a hybrid clock if the order should also follow the time of day.
//
//   causality::lamport_clock here, there;
//   auto sent = here.tick();                  // expected<std::uint64_t, causality::clock_errc>
//   auto received = there.receive(*sent);     // larger than *sent, and than all of `there` before
//   causality::lamport_timestamp<std::uint32_t> unique{*received, 7};   // with the replica 7: no two are equal
//
// The number never wraps: after the largest one there is an error. A peer that lies can bring the clock there with one
// message. If you do not trust your peers, limit how far ahead a message may be:
//
//   there.receive(claimed, 1'000'000'000);    // each lie costs the clock a billion at most, of 18 billion billions
//
// Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7), 1978.

#include <atomic>
#include <concepts>
#include <cstdint>
#include <limits>

#include <coterie/causality/clock_error.hpp>
#include <coterie/causality/lamport_timestamp.hpp>  // IWYU pragma: export
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

namespace detail {

inline constexpr std::uint64_t any_lamport_time = std::numeric_limits<std::uint64_t>::max();

}  // namespace detail

/// The logical time of one process: a number that grows with each event. You can copy it, compare it, and store it
/// with your state.
///
/// Errors: counter_exhausted; remote_too_far_ahead, of receive. After an error the clock is as it was.
/// Complexity: constant. Thread safety: none.
class lamport_clock {
public:
    constexpr lamport_clock() = default;
    /// Makes a clock that goes on after `time`, for example after a restart.
    explicit constexpr lamport_clock(std::uint64_t time) noexcept : time_(time) {}

    /// Counts a local event, or a message that you send. Returns: its time, which goes with the message.
    constexpr expected<std::uint64_t, clock_errc> tick() noexcept {
        return receive(std::uint64_t{0});
    }

    /// Counts the receipt of a message that was sent at `remote`. Returns: the time of the receipt.
    /// Errors: remote_too_far_ahead, if `remote` is more than `max_ahead` after the last event here.
    [[nodiscard]] constexpr expected<std::uint64_t, clock_errc> receive(
        std::uint64_t remote, std::uint64_t max_ahead = detail::any_lamport_time) noexcept;
    /// Takes a signed time. A negative one is before all events.
    template <std::signed_integral Time>
    [[nodiscard]] constexpr expected<std::uint64_t, clock_errc> receive(
        Time remote, std::uint64_t max_ahead = detail::any_lamport_time) noexcept {
        return receive(static_cast<std::uint64_t>(remote < 0 ? 0 : remote), max_ahead);
    }

    /// Returns the time of the last event, or zero if there was none.
    [[nodiscard]] constexpr std::uint64_t time() const noexcept { return time_; }

    friend constexpr bool operator==(const lamport_clock&, const lamport_clock&) = default;

private:
    std::uint64_t time_ = 0;
};

namespace detail {

/// The logical time of one process, shared by its threads without a lock.
///
/// No two calls return the same time, and what a thread gets is larger than all that it knew of before.
/// Errors: as lamport_clock. Complexity: one compare-exchange, again for each thread that came first.
/// Thread safety: any number of threads.
template <class Sharing>
class basic_atomic_lamport_clock {
public:
    basic_atomic_lamport_clock() = default;
    /// \copydoc lamport_clock::lamport_clock(std::uint64_t)
    explicit basic_atomic_lamport_clock(std::uint64_t time) noexcept : time_(time) {}

    basic_atomic_lamport_clock(const basic_atomic_lamport_clock&) = delete;
    basic_atomic_lamport_clock& operator=(const basic_atomic_lamport_clock&) = delete;

    /// \copydoc lamport_clock::tick
    expected<std::uint64_t, clock_errc> tick() noexcept { return receive(std::uint64_t{0}); }

    /// \copydoc lamport_clock::receive
    [[nodiscard]] expected<std::uint64_t, clock_errc> receive(
        std::uint64_t remote, std::uint64_t max_ahead = any_lamport_time) noexcept;
    template <std::signed_integral Time>
    [[nodiscard]] expected<std::uint64_t, clock_errc> receive(
        Time remote, std::uint64_t max_ahead = any_lamport_time) noexcept {
        return receive(static_cast<std::uint64_t>(remote < 0 ? 0 : remote), max_ahead);
    }

    /// \copydoc lamport_clock::time
    [[nodiscard]] std::uint64_t time() const noexcept {
        return time_.load(std::memory_order_acquire);
    }

private:
    typename Sharing::template cell<std::uint64_t> time_{0};
};

}  // namespace detail

/// A Lamport clock that several threads share, without a lock.
using atomic_lamport_clock = detail::basic_atomic_lamport_clock<coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The time after `time` and `remote`.
[[nodiscard]] constexpr expected<std::uint64_t, clock_errc> next_lamport_time(
    std::uint64_t time, std::uint64_t remote, std::uint64_t max_ahead) noexcept {
    if (time < remote && remote - time > max_ahead) {
        return unexpected(clock_errc::remote_too_far_ahead);
    }
    const std::uint64_t last = time < remote ? remote : time;
    if (last == any_lamport_time) return unexpected(clock_errc::counter_exhausted);
    return last + 1;
}

}  // namespace detail

constexpr expected<std::uint64_t, clock_errc> lamport_clock::receive(
    std::uint64_t remote, std::uint64_t max_ahead) noexcept {
    const auto next = detail::next_lamport_time(time_, remote, max_ahead);
    if (next.has_value()) time_ = *next;
    return next;
}

template <class Sharing>
inline expected<std::uint64_t, clock_errc> detail::basic_atomic_lamport_clock<Sharing>::receive(
    std::uint64_t remote, std::uint64_t max_ahead) noexcept {
    std::uint64_t last = time_.load(std::memory_order_acquire);
    auto next = detail::next_lamport_time(last, remote, max_ahead);
    while (next.has_value() && !time_.compare_exchange_weak(last, *next, std::memory_order_acq_rel,
                                                            std::memory_order_acquire)) {
        next = detail::next_lamport_time(last, remote, max_ahead);
    }
    return next;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

template <>
struct coterie::detail::printer<coterie::causality::lamport_clock> {
    static void write(auto& out, const causality::lamport_clock& x) { out(x.time()); }
};
