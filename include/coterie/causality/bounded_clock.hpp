// SPDX-License-Identifier: BSL-1.0
#pragma once

// A clock that knows how wrong it may be. It returns an interval: the true time is between `earliest` and `latest`.
// Two intervals that do not overlap are in order for sure, also on different machines. After a commit wait a timestamp
// is in the past everywhere.
//
//   causality::bounded_clock clock;
//   auto stamp = clock.now();                      // earliest, latest, status
//   auto wait = clock.commit_wait(stamp);          // about 2 * error: sleep, and ask again
//   if (!wait) ...                                 // no bound: take a hybrid clock
//
// The bound comes from the kernel, which has it from the daemon that sets the clock. NTP's bound covers the delay to
// its servers, their own error, and drift. It does not cover a server that lies. Some daemons write no bound, and one
// does not clear the kernel's flag: see kernel_clock_options.
//
// Source: RFC 5905, section 11 (maximum error, frequency tolerance); adjtimex(2); Corbett et al., "Spanner: Google's
// Globally-Distributed Database", OSDI 2012, for the interval and the commit wait.

#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#ifdef __linux__
#include <sys/timex.h>
#endif

#include <coterie/causality/detail/clock_as_key.hpp>
#include <coterie/causality/partial_order.hpp>  // IWYU pragma: export
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The state of a machine's clock.
enum class clock_status : std::uint8_t {
    /// Nothing is known about the error, as outside Linux or where adjtimex is not allowed. To do: use a hybrid clock.
    unknown,
    /// The kernel says that no daemon sets the clock. To do: start a time daemon, and check `kernel_clock_options::rule`.
    not_synchronised,
    /// The true time is within the bounds. No call fails with this status. To do: nothing.
    synchronised,
    /// The daemon seems to write no error of its own, as systemd-timesyncd and phc2sys do. The kernel's error is then only
    /// the drift since the last update, which is no bound. To do: set `kernel_clock_options::additional_error`.
    drift_only,
};

[[nodiscard]] constexpr const char* describe(clock_status status) noexcept {
    switch (status) {
        case clock_status::unknown: return "unknown";
        case clock_status::not_synchronised: return "not synchronised";
        case clock_status::synchronised: return "synchronised";
        case clock_status::drift_only:
            return "drift only: the time daemon seems to write no error, so set additional_error";
    }
    return "not a clock status";
}

/// The error of a clock at one moment.
struct clock_error_bound {
    clock_status status = clock_status::unknown;
    /// The largest distance of the clock from the true time.
    std::chrono::nanoseconds max_error{0};
    /// The time by which the error may grow in each second: NTP's frequency tolerance.
    std::chrono::nanoseconds drift_per_second{0};

    friend constexpr bool operator==(const clock_error_bound&, const clock_error_bound&) = default;
};

/// A source that returns the error of the wall clock at this moment.
template <class S>
concept clock_error_source = requires(std::remove_reference_t<S>& source) {
    { source.read() } noexcept -> std::same_as<clock_error_bound>;
};

/// The rule that says when the kernel's clock is synchronised.
enum class kernel_clock_rule : std::uint8_t {
    /// While the kernel's flag STA_UNSYNC is not set. Right for every daemon that clears that flag.
    sync_flag,
    /// While the kernel's maximum error is below 16 s, which is its largest value. For chronyd without `rtcsync`,
    /// which keeps the maximum error up to date and never clears the flag.
    max_error,
};

/// The options of `kernel_clock_error`.
struct kernel_clock_options {
    /// When the clock counts as synchronised.
    kernel_clock_rule rule = kernel_clock_rule::sync_flag;
    /// The error that the daemon does not write, such as an offset that it has not yet corrected. Not negative.
    ///
    /// It is added to the kernel's maximum error. Once it is set, the status is never `drift_only`. systemd-timesyncd and
    /// phc2sys write no error, so state all of it. Zero says that the daemon writes its whole error.
    std::optional<std::chrono::nanoseconds> additional_error = std::nullopt;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (!additional_error.has_value()) return nullptr;
        if (coterie::detail::is_overflowed(*additional_error)) {
            return "additional_error" COTERIE_DETAIL_OVERFLOWED;
        }
        if (additional_error->count() < 0) return "additional_error: expected 0 or more";
        return nullptr;
    }
};

/// Reads the clock's error from the Linux kernel, by adjtimex(2).
///
/// On other systems, and where the call is not allowed, the status is unknown. The kernel repeats the bound that the
/// daemon wrote, and adds 500 us each second. The page docs/causality.md says what each daemon writes.
/// Complexity: one system call on Linux, about a microsecond. Thread safety: any number of threads.
class kernel_clock_error {
public:
    kernel_clock_error() = default;
    /// Requires: options that are not negative.
    explicit constexpr kernel_clock_error(const kernel_clock_options& options) noexcept
        : options_(options) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
    }

    /// Returns the error at this moment.
    [[nodiscard]] clock_error_bound read() const noexcept;

private:
    kernel_clock_options options_;
};

/// A clock's error that a test sets. Give it to a clock by reference.
///
/// Thread safety: none.
class manual_clock_error {
public:
    explicit constexpr manual_clock_error(const clock_error_bound& bound = {}) noexcept
        : bound_(bound) {}

    /// An object that was given a copy would ignore `set`. For an intended copy, assign.
    // clang-format off: compilers quote this line in their error
    manual_clock_error(const manual_clock_error&) = delete;  // Use a reference (manual_clock_error&).
    // clang-format on
    manual_clock_error(manual_clock_error&&) noexcept = default;
    manual_clock_error& operator=(const manual_clock_error&) = default;
    manual_clock_error& operator=(manual_clock_error&&) noexcept = default;

    /// Returns the error that was set last.
    [[nodiscard]] constexpr clock_error_bound read() noexcept {
        ++reads_;
        return bound_;
    }
    constexpr void set(const clock_error_bound& bound) noexcept { bound_ = bound; }

    /// Returns the number of reads.
    [[nodiscard]] constexpr std::uint64_t reads() const noexcept { return reads_; }

private:
    clock_error_bound bound_;
    std::uint64_t reads_ = 0;
};

/// The interval that the true time is in, both ends included. Requires: earliest <= latest.
///
/// That holds if the status is `synchronised`. If it is `not_synchronised`, the interval is a guess. If it is
/// `unknown` or `drift_only`, the interval is all of time. These have no order with any other interval.
/// Partially ordered: `happened_before(a, b)` is true if `a` ended before `b` began. Intervals that overlap are `concurrent`.
struct clock_interval {
    wall_time earliest = wall_time::min();
    wall_time latest = wall_time::max();
    clock_status status = clock_status::unknown;

    friend constexpr bool operator==(const clock_interval&, const clock_interval&) = default;

    /// Defines the order for `compare`, `happened_before`, `concurrent`, `<=` and `>=`.
    friend constexpr std::partial_ordering causal_ordering(const clock_interval& a,
                                                           const clock_interval& b) noexcept {
        if (a == b) return std::partial_ordering::equivalent;
        if (a.status == clock_status::synchronised && b.status == clock_status::synchronised) {
            if (a.latest < b.earliest) return std::partial_ordering::less;
            if (b.latest < a.earliest) return std::partial_ordering::greater;
        }
        return std::partial_ordering::unordered;
    }
};

/// The options of a bounded clock.
struct bounded_clock_options {
    /// The time for which one reading of the error is used. A longer one makes the interval wider. Not negative; zero
    /// reads it each time.
    std::chrono::nanoseconds cache_for = std::chrono::milliseconds(100);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(cache_for);
        if (cache_for.count() < 0) return "cache_for: expected 0 or more";
        return nullptr;
    }
};

/// A wall clock that returns an interval around the true time.
///
/// Clock may be an environment, which then gives both clocks. Clocks and Source may be reference types: then the clock
/// shares them. A coarse clock is not allowed, because nobody knows how late it is.
/// Between two readings of the source the error grows by the drift. It also grows by the difference between the moves
/// of the wall clock and of the steady clock. So a step of the wall clock stays within the bounds. A step of a
/// millisecond causes a new reading.
/// Bounds end at the first and the last time that the type can hold. The status is unknown if the source returns a
/// negative error, a negative drift, or a drift above a second in a second.
/// Complexity: one read of each clock, and one of the source in `cache_for`. Thread safety: none; each thread may have
/// its own.
template <clock_or_environment Clock = system_clock, clock_error_source Source = kernel_clock_error,
          monotonic_clock SteadyClock = coterie::detail::environment_or<Clock, steady_clock>>
    requires(!coarse_wall_clock<Clock>)
class bounded_clock {
public:
    /// Does not read anything yet. Requires: options that are not negative.
    explicit constexpr bounded_clock(
        const bounded_clock_options& options = {},
        Clock clock = coterie::detail::default_clock<Clock>(), Source source = Source(),
        SteadyClock steady = coterie::detail::default_clock<SteadyClock>()) noexcept
        : options_(options),
          clock_(std::forward<Clock>(clock)),
          source_(std::forward<Source>(source)),
          steady_(std::forward<SteadyClock>(steady)) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
    }

    /// Reads both clocks of an environment. The kernel knows nothing of a simulated clock, which counts as synchronised and
    /// without error unless you pass another source. A source that is no temporary must outlive the clock.
    template <coterie::detail::gives_environment_for<Clock> Environment>
    explicit bounded_clock(Environment&& env, const bounded_clock_options& options = {},
                           Source source = Source()) noexcept
        : bounded_clock(options, coterie::detail::environment_in(env), std::forward<Source>(source),
                        coterie::detail::environment_in(env)) {}

    /// Returns the interval that the true time is in.
    [[nodiscard]] constexpr clock_interval now();

    /// Returns how long to wait until `stamp.latest` is in the past on every machine: twice the error at first, and then zero.
    ///
    /// The function does not wait. The error may grow while you sleep, so ask again until the answer is zero.
    /// Errors: the status of the stamp or of this clock, unless it is `synchronised`.
    [[nodiscard]] constexpr expected<std::chrono::nanoseconds, clock_status> commit_wait(
        const clock_interval& stamp) {
        if (stamp.status != clock_status::synchronised) return unexpected(stamp.status);
        return commit_wait(stamp.latest);
    }
    /// Does the same for a timestamp alone, such as one that another machine has chosen.
    ///
    /// Errors: the status of this clock; `unknown` for the `latest` of an interval that is all of time.
    [[nodiscard]] constexpr expected<std::chrono::nanoseconds, clock_status> commit_wait(
        wall_time timestamp);

    /// Returns the error as it was read last, or an unknown one before the first `now`.
    [[nodiscard]] constexpr const clock_error_bound& last_read() const noexcept { return bound_; }

private:
    constexpr void ask();

    [[nodiscard]] constexpr clock_error_bound read_error() {
        if constexpr (environment<Clock> &&
                      std::same_as<std::remove_cvref_t<Source>, kernel_clock_error>) {
            if (!clock_.shows_machine_time()) return {.status = clock_status::synchronised};
        }
        return source_.read();
    }

    bounded_clock_options options_;
    [[no_unique_address]] coterie::detail::wall_clock_of<Clock> clock_;
    [[no_unique_address]] Source source_;
    [[no_unique_address]] SteadyClock steady_;
    clock_error_bound bound_;
    bool has_read_ = false;
    steady_time steady_then_;  // when the source was read
    wall_time wall_then_;
};

// --- details ---------------------------------------------------------------------------------------

template <coterie::detail::gives_environment Environment,
          clock_error_source Source = kernel_clock_error>
bounded_clock(Environment&&, const bounded_clock_options& = {}, Source&& = Source())
    -> bounded_clock<coterie::detail::environment_type<Environment>, Source>;

namespace detail {

using std::chrono::nanoseconds;

/// As long as it is; the longest that the type can say, where it is longer.
constexpr nanoseconds saturated(std::uint64_t length) noexcept {
    constexpr auto most = static_cast<std::uint64_t>(nanoseconds::max().count());
    return nanoseconds(static_cast<std::int64_t>(length < most ? length : most));
}

/// The distance of two times, either way, exactly.
template <class Time>
constexpr std::uint64_t exactly_apart(Time a, Time b) noexcept {
    const auto x = static_cast<std::uint64_t>(a.time_since_epoch().count());
    const auto y = static_cast<std::uint64_t>(b.time_since_epoch().count());
    return a < b ? y - x : x - y;
}

/// The distance of two times, either way.
template <class Time>
constexpr nanoseconds apart(Time a, Time b) noexcept {
    return saturated(exactly_apart(a, b));
}

/// The sum of two durations that are not negative.
constexpr nanoseconds add(nanoseconds a, nanoseconds b) noexcept {
    return a > nanoseconds::max() - b ? nanoseconds::max() : a + b;
}

constexpr wall_time earlier(wall_time t, nanoseconds by) noexcept {
    return t < wall_time::min() + by ? wall_time::min() : t - by;
}

/// What a drift of at most a second in a second comes to, rounded up.
constexpr nanoseconds drifted(nanoseconds drift_per_second, nanoseconds elapsed) noexcept {
    constexpr std::int64_t second = 1'000'000'000;
    const std::int64_t drift = drift_per_second.count();
    const std::int64_t whole = elapsed.count() / second, rest = elapsed.count() % second;
    return nanoseconds(whole * drift + (rest * drift + second - 1) / second);
}

/// How much further the wall clock went than the steady one, or less far.
constexpr nanoseconds stepped(wall_time wall_then, wall_time wall, steady_time steady_then,
                              steady_time steady) noexcept {
    const std::uint64_t elapsed = exactly_apart(steady_then, steady);
    const std::uint64_t moved = exactly_apart(wall_then, wall);
    if (wall < wall_then) return add(saturated(moved), saturated(elapsed));
    return saturated(moved < elapsed ? elapsed - moved : moved - elapsed);
}

/// Wall time in nanoseconds, as much as they can say.
template <class Duration>
constexpr wall_time nanoseconds_of(std::chrono::sys_time<Duration> t) noexcept {
    if constexpr (!std::is_same_v<Duration, nanoseconds>) {
        constexpr auto first = std::chrono::ceil<Duration>(wall_time::min());
        constexpr auto last = std::chrono::floor<Duration>(wall_time::max());
        if (t < first) return wall_time::min();
        if (t > last) return wall_time::max();
    }
    return std::chrono::time_point_cast<nanoseconds>(t);
}

/// What a clock's readings are rounded down by, at most.
template <class Duration>
constexpr nanoseconds grain() noexcept {
    if constexpr (std::is_same_v<Duration, nanoseconds>) return nanoseconds(0);
    return std::chrono::ceil<nanoseconds>(Duration(1));
}

}  // namespace detail

template <clock_or_environment Clock, clock_error_source Source, monotonic_clock SteadyClock>
    requires(!coarse_wall_clock<Clock>)
constexpr expected<std::chrono::nanoseconds, clock_status>
bounded_clock<Clock, Source, SteadyClock>::commit_wait(wall_time timestamp) {
    using std::chrono::nanoseconds;
    const clock_interval interval = now();
    if (interval.status != clock_status::synchronised) return unexpected(interval.status);
    if (timestamp < interval.earliest) return nanoseconds(0);
    const auto wait = detail::add(detail::apart(interval.earliest, timestamp), nanoseconds(1));
    // A saturated value is no bound, and would overflow the caller's deadline.
    if (timestamp == wall_time::max() || wait == nanoseconds::max())
        return unexpected(clock_status::unknown);
    return wait;
}

template <clock_or_environment Clock, clock_error_source Source, monotonic_clock SteadyClock>
    requires(!coarse_wall_clock<Clock>)
constexpr void bounded_clock<Clock, Source, SteadyClock>::ask() {
    // The steady clock first: what passes until the source is read counts as drift, not the other way round.
    steady_then_ = steady_.now();
    bound_ = read_error();
    wall_then_ = detail::nanoseconds_of(clock_.now());
    const bool is_sound = bound_.max_error.count() >= 0 && bound_.drift_per_second.count() >= 0 &&
                          bound_.drift_per_second <= std::chrono::seconds(1);
    if (!is_sound) bound_ = {};
    has_read_ = true;
}

template <clock_or_environment Clock, clock_error_source Source, monotonic_clock SteadyClock>
    requires(!coarse_wall_clock<Clock>)
constexpr clock_interval bounded_clock<Clock, Source, SteadyClock>::now() {
    constexpr std::chrono::nanoseconds largest_step = std::chrono::milliseconds(1);
    const bool is_fresh = !has_read_;
    if (is_fresh) ask();
    steady_time steady = steady_.now();
    wall_time wall = detail::nanoseconds_of(clock_.now());
    auto step = detail::stepped(wall_then_, wall, steady_then_, steady);
    const bool is_old = detail::apart(steady_then_, steady) >= options_.cache_for;
    if (!is_fresh && (is_old || step >= largest_step)) {
        ask();
        steady = steady_.now();
        wall = detail::nanoseconds_of(clock_.now());
        step = detail::stepped(wall_then_, wall, steady_then_, steady);
    }
    if (bound_.status == clock_status::unknown || bound_.status == clock_status::drift_only) {
        return {.status = bound_.status};
    }
    auto error = detail::drifted(bound_.drift_per_second, detail::apart(steady_then_, steady));
    error = detail::add(detail::add(error, bound_.max_error), step);
    using reading = decltype(clock_.now());
    const auto grain = detail::grain<typename reading::duration>();
    return {detail::earlier(wall, error), saturating_add(wall, detail::add(error, grain)),
            bound_.status};
}

#ifdef __linux__

// NOLINTBEGIN(misc-include-cleaner): <sys/timex.h> it is

namespace detail {

/// Where the kernel's maximum error ends.
inline constexpr std::int64_t largest_max_error = 16'000'000;

/// Whether nothing disciplines the clock, by the flags that adjtimex gave.
constexpr bool is_free(int state, unsigned status) noexcept {
    return state == TIME_ERROR || (status & (STA_UNSYNC | STA_CLOCKERR)) != 0;
}

/// The same by the maximum error alone: TIME_ERROR counts unless STA_UNSYNC explains it.
constexpr bool is_out_of_bounds(int state, unsigned status, std::int64_t max_error) noexcept {
    const bool lost_pulse =
        (status & (STA_PPSFREQ | STA_PPSTIME)) != 0 && (status & STA_PPSSIGNAL) == 0;
    return max_error >= largest_max_error || lost_pulse || (status & STA_CLOCKERR) != 0 ||
           (state == TIME_ERROR && (status & STA_UNSYNC) == 0);
}

/// Whether the kernel's errors, in microseconds, look like those of a daemon that resets the maximum error to zero.
///
/// The kernel then adds exactly 500 each second. systemd-timesyncd also writes an estimated error of zero, and phc2sys
/// leaves the 16 s of the boot there. A good daemon with a reference clock can write the same numbers. Its earlier
/// numbers prove nothing, because another daemon may have taken over. So only the user can tell the two apart.
constexpr bool is_drift_only(std::int64_t max_error, std::int64_t estimated_error) noexcept {
    constexpr std::int64_t growth_per_second = 500;
    const bool has_estimate = estimated_error > 0 && estimated_error < largest_max_error;
    const bool is_reset = max_error < largest_max_error && max_error % growth_per_second == 0;
    return is_reset && !has_estimate;
}

/// What adjtimex returned and said: microseconds, and parts in a million times 2^16.
constexpr clock_error_bound bound_of(int state, unsigned status, std::int64_t max_error,
                                     std::int64_t tolerance,
                                     const kernel_clock_options& options = {}) noexcept {
    constexpr std::int64_t most_error = nanoseconds::max().count() / 1000;
    constexpr std::int64_t most_tolerance = std::int64_t{1'000'000} << 16;
    if (state < 0 || max_error < 0 || max_error > most_error || tolerance < 0 ||
        tolerance > most_tolerance) {
        return {};
    }
    const bool is_loose = options.rule == kernel_clock_rule::max_error
                              ? is_out_of_bounds(state, status, max_error)
                              : is_free(state, status);
    return {.status = is_loose ? clock_status::not_synchronised : clock_status::synchronised,
            .max_error = add(std::chrono::microseconds(max_error),
                             options.additional_error.value_or(nanoseconds(0))),
            .drift_per_second = nanoseconds((tolerance * 1000 + 0xFFFF) >> 16)};
}

/// Returns the error by all that adjtimex returned and said.
constexpr clock_error_bound reading_of(int state, const timex& answer,
                                       const kernel_clock_options& options) noexcept {
    clock_error_bound bound = bound_of(state, static_cast<unsigned>(answer.status), answer.maxerror,
                                       answer.tolerance, options);
    if (bound.status == clock_status::synchronised && !options.additional_error.has_value() &&
        is_drift_only(answer.maxerror, answer.esterror)) {
        bound.status = clock_status::drift_only;
    }
    return bound;
}

}  // namespace detail

inline clock_error_bound kernel_clock_error::read() const noexcept {
    timex t{};  // no modes: nothing is changed
    const int state = ::adjtimex(&t);
    return detail::reading_of(state, t, options_);
}

// NOLINTEND(misc-include-cleaner)

#else

inline clock_error_bound kernel_clock_error::read() const noexcept { return {}; }

#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

template <>
struct coterie::detail::printer<coterie::causality::clock_interval> {
    static void write(auto& out, const causality::clock_interval& x) {
        out("[", x.earliest.time_since_epoch().count(), "ns, ", x.latest.time_since_epoch().count(),
            "ns] ", x.status);
    }
};

template <>
struct coterie::detail::printer<coterie::causality::clock_error_bound> {
    static void write(auto& out, const causality::clock_error_bound& x) {
        out(x.status, ", max_error=", x.max_error.count(),
            "ns, drift_per_second=", x.drift_per_second.count(), "ns");
    }
};

template <>
struct coterie::causality::detail::clock_as_key<coterie::causality::clock_interval> {
    static constexpr bool is_less(const clock_interval& a, const clock_interval& b) noexcept {
        if (a.earliest != b.earliest) return a.earliest < b.earliest;
        if (a.latest != b.latest) return a.latest < b.latest;
        return a.status < b.status;
    }

    static std::uint64_t hash(const clock_interval& interval) noexcept {
        const std::uint64_t begin = with_hash_of(0, interval.earliest.time_since_epoch().count());
        return with_hash_of(begin, interval.latest.time_since_epoch().count());
    }
};
