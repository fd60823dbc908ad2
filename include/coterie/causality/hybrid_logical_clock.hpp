// SPDX-License-Identifier: BSL-1.0
#pragma once

// A hybrid logical clock: timestamps close to the time of day that also respect causality. If one event may have
// caused another, its timestamp is smaller. Use it for versions of rows, for snapshots and for reads "as of" a time.
// It does not show which events are concurrent: take a vector clock for that.
//
//   causality::hybrid_logical_clock clock;       // or atomic_hybrid_logical_clock, shared by threads
//   auto sent = clock.now();                     // expected<hybrid_timestamp, clock_error>
//   auto received = peer.receive(*sent);         // larger than *sent; refused if too far ahead
//
// As one number a timestamp is max(physical clock, last + 1, received + 1), as in the paper. The logical part counts
// up while the physical clock stands still. When its 16 bits are used up, the sum carries into the physical part. So a
// timestamp may be ahead of the physical clock, but by max_offset at most. A received timestamp that is further ahead
// is refused. If the physical clock steps back, the timestamps go on, and max_offset counts from its latest reading.
//
// With a high-water mark a clock that restarts never repeats a timestamp: it starts at the mark.
//
// Source: Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks and Consistent Snapshots in Globally
// Distributed Databases", UB TR 2014-04; the bounds are those of CockroachDB's package hlc.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/causality/clock_error.hpp>
#include <coterie/causality/detail/hybrid_rules.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>  // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/sleeper.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The options of a hybrid clock.
struct hybrid_clock_options {
    /// The longest time that a timestamp may be ahead of the physical clock. Make it larger than the difference
    /// between any two physical clocks, and the same on all nodes. Not negative.
    std::chrono::milliseconds max_offset = std::chrono::milliseconds(500);
    /// The time by which the mark is written ahead. Finite, and not negative. A shorter one needs more writes. If it
    /// is longer than max_offset, a restart may wait for the difference. After a restart the clock may be ahead by this
    /// time and the error of its machine. Keep that sum below max_offset: then other nodes accept its timestamps. The
    /// default is half of max_offset, and at most 500 ms.
    std::chrono::milliseconds mark_ahead =
        max_offset < std::chrono::seconds(1) ? max_offset / 2 : std::chrono::milliseconds(500);
    /// The longest real time that a call waits while another thread or process writes the mark. Not negative.
    /// Set it to zero if callers must not wait for each other.
    std::chrono::nanoseconds max_wait = std::chrono::seconds(1);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_offset);
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_wait);
        if (const char* const bad = coterie::detail::find_bad_mark_ahead(mark_ahead)) return bad;
        if (max_offset.count() < 0) return "max_offset: expected 0 or more";
        if (mark_ahead.count() < 0) return "mark_ahead: expected 0 or more";
        if (max_wait.count() < 0) return "max_wait: expected 0 or more";
        return nullptr;
    }
};

/// A hybrid clock for one thread.
///
/// Clock may be an environment, as in `hybrid_logical_clock<any_environment>`.
/// Clock and Mark may be reference types: then the clock shares them. Each timestamp is larger than all before it, and
/// than all received. Its physical part is never before the physical clock. It is ahead by at most max_offset and the
/// time that the clock was stepped back since.
/// Errors: before_epoch, time_exhausted; remote_too_far_ahead, of receive; clock_too_far_behind, if the timestamps
/// up to that bound are used up, or if the mark is further ahead than max_offset; mark_failed; mark_busy, if
/// another writer holds the mark for longer than max_wait.
/// After an error the clock is as it was.
/// Complexity: one read of the clock; with a mark, one write of it in each half of mark_ahead. Thread safety: none.
template <clock_or_environment Clock = system_clock, high_water_mark Mark = no_mark>
class hybrid_logical_clock {
public:
    /// Starts at the mark, if there is one. If the mark cannot be read, every call returns that error.
    /// Requires: options that are not negative.
    explicit constexpr hybrid_logical_clock(const hybrid_clock_options& options = {},
                                            Clock clock = coterie::detail::default_clock<Clock>(),
                                            Mark mark = Mark())
        : rules_(coterie::detail::checked(options).max_offset, options.mark_ahead),
          clock_(std::forward<Clock>(clock)),
          mark_(std::forward<Mark>(mark)),
          max_wait_(options.max_wait) {
        [[maybe_unused]] const auto begun = resume();
    }

    /// Reads the wall clock of an environment. A mark that is no temporary must outlive the clock.
    template <coterie::detail::gives_environment_for<Clock> Environment>
    explicit hybrid_logical_clock(Environment&& env, const hybrid_clock_options& options = {},
                                  Mark mark = Mark())
        : hybrid_logical_clock(options, coterie::detail::environment_in(env),
                               std::forward<Mark>(mark)) {}

    /// Takes over the clock. The clock that was moved from gives no more timestamps: time_exhausted.
    constexpr hybrid_logical_clock(hybrid_logical_clock&& other) noexcept
        : rules_(other.rules_),
          clock_(std::forward<coterie::detail::wall_clock_of<Clock>>(other.clock_)),
          mark_(std::forward<Mark>(other.mark_)),
          last_(std::exchange(other.last_, detail::hybrid_rules::no_word)),
          latest_(other.latest_),
          marked_(other.marked_),
          max_wait_(other.max_wait_),
          broken_(other.broken_) {}
    hybrid_logical_clock(const hybrid_logical_clock&) = delete;
    hybrid_logical_clock& operator=(const hybrid_logical_clock&) = delete;

    /// Returns the timestamp of a local event, or of a message that you send.
    [[nodiscard]] constexpr expected<hybrid_timestamp, clock_error> now() {
        const auto now = clock_.now();
        if (detail::hybrid_rules::goes_on(last_, now)) [[likely]]
            return hybrid_timestamp::from_word(++last_);
        return issue(hybrid_timestamp(), now);
    }

    /// Returns the timestamp of the receipt of a message that was sent at `remote`.
    [[nodiscard]] constexpr expected<hybrid_timestamp, clock_error> receive(
        hybrid_timestamp remote) {
        return issue(remote, clock_.now());
    }

    /// Reads the mark again after it could not be read. Otherwise it does nothing.
    [[nodiscard]] constexpr expected<void, clock_error> resume();

private:
    template <class Time>
    constexpr expected<hybrid_timestamp, clock_error> issue(hybrid_timestamp remote, Time now) {
        if constexpr (detail::keeps_mark<Mark>) {
            if (broken_.has_value()) [[unlikely]]
                return unexpected(*broken_);
        }
        const auto word = rules_.next(last_, remote, now, latest_);
        if (!word.has_value()) [[unlikely]]
            return unexpected(word.error());
        if constexpr (detail::keeps_mark<Mark>) {
            const auto marked = rules_.move_mark(mark_, *word >> 16, marked_, max_wait_);
            if (!marked.has_value()) [[unlikely]]
                return unexpected(marked.error());
            marked_ = *marked;
        }
        last_ = *word;
        latest_ = rules_.later_of(latest_, now);
        return hybrid_timestamp::from_word(last_);
    }

    detail::hybrid_rules rules_;
    [[no_unique_address]] coterie::detail::wall_clock_of<Clock> clock_;
    [[no_unique_address]] Mark mark_;
    std::uint64_t last_ = 0;    // what was issued last
    std::uint64_t latest_ = 0;  // the latest reading of the physical clock, in milliseconds
    std::uint64_t marked_ = 0;  // milliseconds below this one are covered by the mark
    std::chrono::nanoseconds max_wait_;
    std::optional<clock_error> broken_;
};

/// A hybrid clock that several threads share. It takes a lock only to write its mark.
///
/// As hybrid_logical_clock, but the physical clock is read by several threads. No two calls return the same timestamp.
/// One thread writes the mark ahead of time while the others go on. If they have reached the old mark, as after a
/// pause, they wait for that write.
/// Complexity: one read of the clock and one compare-exchange. Thread safety: now and receive from any number of
/// threads.
/// (Sharing is for the library's tests.)
template <clock_or_environment Clock = system_clock, high_water_mark Mark = no_mark,
          class Sharing = coterie::detail::shared_by_threads>
class atomic_hybrid_logical_clock {
public:
    /// \copydoc hybrid_logical_clock::hybrid_logical_clock
    explicit atomic_hybrid_logical_clock(const hybrid_clock_options& options = {},
                                         Clock clock = coterie::detail::default_clock<Clock>(),
                                         Mark mark = Mark())
        : rules_(coterie::detail::checked(options).max_offset, options.mark_ahead),
          clock_(std::forward<Clock>(clock)),
          mark_(std::forward<Mark>(mark)),
          max_wait_(options.max_wait) {
        [[maybe_unused]] const auto begun = resume();
    }

    /// Reads the wall clock of an environment. A mark that is no temporary must outlive the clock.
    template <coterie::detail::gives_environment_for<Clock> Environment>
    explicit atomic_hybrid_logical_clock(Environment&& env,
                                         const hybrid_clock_options& options = {},
                                         Mark mark = Mark())
        : atomic_hybrid_logical_clock(options, coterie::detail::environment_in(env),
                                      std::forward<Mark>(mark)) {}

    atomic_hybrid_logical_clock(const atomic_hybrid_logical_clock&) = delete;
    atomic_hybrid_logical_clock& operator=(const atomic_hybrid_logical_clock&) = delete;

    /// \copydoc hybrid_logical_clock::now
    [[nodiscard]] expected<hybrid_timestamp, clock_error> now() {
        std::uint64_t last = last_.load(std::memory_order_acquire);
        const auto now = clock_.now();
        while (detail::hybrid_rules::goes_on(last, now)) [[likely]] {
            if (last_.compare_exchange_weak(last, last + 1, std::memory_order_acq_rel,
                                            std::memory_order_acquire)) [[likely]] {
                return hybrid_timestamp::from_word(last + 1);
            }
        }
        return issue(hybrid_timestamp(), last, now);
    }

    /// \copydoc hybrid_logical_clock::receive
    [[nodiscard]] expected<hybrid_timestamp, clock_error> receive(hybrid_timestamp remote) {
        const std::uint64_t last = last_.load(std::memory_order_acquire);
        return issue(remote, last, clock_.now());
    }

    /// \copydoc hybrid_logical_clock::resume
    /// Thread safety: none; call it while no other thread uses the clock.
    [[nodiscard]] expected<void, clock_error> resume();

private:
    template <class Time>
    expected<hybrid_timestamp, clock_error> issue(hybrid_timestamp remote, std::uint64_t last,
                                                  Time now);
    expected<void, clock_error> cover(std::uint64_t physical);

    typename Sharing::template cell<std::uint64_t> last_{0};  // what was issued last
    detail::hybrid_rules rules_;
    [[no_unique_address]] coterie::detail::wall_clock_of<Clock> clock_;
    [[no_unique_address]] Mark mark_;
    typename Sharing::template cell<std::uint64_t> marked_{
        0};  // milliseconds below this one are covered by the mark
    Sharing::lock marking_;
    std::chrono::nanoseconds max_wait_;
    // The latest reading of the physical clock, in milliseconds. A race can only lower it, which refuses sooner.
    std::atomic<std::uint64_t> latest_{0};
    std::optional<clock_error> broken_;
};

// --- details ---------------------------------------------------------------------------------------

template <coterie::detail::gives_environment Environment, high_water_mark Mark = no_mark>
hybrid_logical_clock(Environment&&, const hybrid_clock_options& = {}, Mark&& = {})
    -> hybrid_logical_clock<coterie::detail::environment_type<Environment>, Mark>;

template <coterie::detail::gives_environment Environment, high_water_mark Mark = no_mark>
atomic_hybrid_logical_clock(Environment&&, const hybrid_clock_options& = {}, Mark&& = {})
    -> atomic_hybrid_logical_clock<coterie::detail::environment_type<Environment>, Mark>;

template <clock_or_environment Clock, high_water_mark Mark>
constexpr expected<void, clock_error> hybrid_logical_clock<Clock, Mark>::resume() {
    if constexpr (detail::keeps_mark<Mark>) {
        if (marked_ != 0) return {};
        const auto start = rules_.begin_at(mark_.load());
        if (!start.has_value()) {
            broken_ = start.error();
            last_ = detail::hybrid_rules::no_word;
            return unexpected(*broken_);
        }
        last_ = start->word;
        marked_ = start->mark;
        broken_.reset();
    }
    return {};
}

template <clock_or_environment Clock, high_water_mark Mark, class Sharing>
expected<void, clock_error> atomic_hybrid_logical_clock<Clock, Mark, Sharing>::resume() {
    if constexpr (detail::keeps_mark<Mark>) {
        if (marked_.load(std::memory_order_relaxed) != 0) return {};
        const auto start = rules_.begin_at(mark_.load());
        if (!start.has_value()) {
            broken_ = start.error();
            last_.store(detail::hybrid_rules::no_word, std::memory_order_relaxed);
            return unexpected(*broken_);
        }
        last_.store(start->word, std::memory_order_relaxed);
        marked_.store(start->mark, std::memory_order_relaxed);
        broken_.reset();
    }
    return {};
}

template <clock_or_environment Clock, high_water_mark Mark, class Sharing>
template <class Time>
expected<hybrid_timestamp, clock_error> atomic_hybrid_logical_clock<Clock, Mark, Sharing>::issue(
    hybrid_timestamp remote, std::uint64_t last, Time now) {
    if constexpr (detail::keeps_mark<Mark>) {
        if (broken_.has_value()) [[unlikely]]
            return unexpected(*broken_);
    }
    for (bool is_fresh = false;;) {
        const std::uint64_t latest = latest_.load(std::memory_order_relaxed);
        const auto word = rules_.next(last, remote, now, latest);
        if (!word.has_value()) [[unlikely]] {
            // Other threads may have moved the word beyond an old reading of the clock: read it again.
            if (is_fresh) return unexpected(word.error());
            last = last_.load(std::memory_order_acquire);
            now = clock_.now();
            is_fresh = true;
            continue;
        }
        if constexpr (detail::keeps_mark<Mark>) {
            const auto covered = cover(*word >> 16);
            if (!covered.has_value()) [[unlikely]]
                return unexpected(covered.error());
        }
        if (last_.compare_exchange_weak(last, *word, std::memory_order_acq_rel,
                                        std::memory_order_acquire)) [[likely]] {
            const std::uint64_t later = rules_.later_of(latest, now);
            if (later != latest) latest_.store(later, std::memory_order_relaxed);
            return hybrid_timestamp::from_word(*word);
        }
        is_fresh = false;
    }
}

template <clock_or_environment Clock, high_water_mark Mark, class Sharing>
expected<void, clock_error> atomic_hybrid_logical_clock<Clock, Mark, Sharing>::cover(
    std::uint64_t physical) {
    const auto is_far = [&] {
        return rules_.is_far_from(physical, marked_.load(std::memory_order_acquire));
    };
    const auto is_covered = [&] {
        return rules_.is_covered(physical, marked_.load(std::memory_order_acquire));
    };
    if (is_far()) return {};
    std::optional<steady_time> deadline;
    while (!marking_.try_acquire()) {
        if (is_covered()) return {};
        // The wait is for another thread, so it takes real time even if the physical clock is a test's.
        const steady_time now = steady_clock::now();
        if (!deadline.has_value()) deadline = saturating_add(now, max_wait_);
        if (now >= *deadline) return unexpected(clock_error{clock_errc::mark_busy});
        blocking_sleeper().sleep_for(std::chrono::microseconds(250));
    }
    const auto rest = deadline.has_value() ? *deadline - steady_clock::now() : max_wait_;
    const auto moved =
        rules_.move_mark(mark_, physical, marked_.load(std::memory_order_acquire), rest);
    if (moved.has_value()) marked_.store(*moved, std::memory_order_release);
    marking_.release();
    if (!moved.has_value()) return unexpected(moved.error());
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
