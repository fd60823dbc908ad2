// SPDX-License-Identifier: BSL-1.0
#pragma once

// Refuses calls on the client's side when the server refuses many. `adaptive_throttle` refuses by chance, as in the
// SRE book. `cubic_throttle` limits the rate, as AWS's SDKs do: each refusal lowers the rate, and it grows back along
// a cubic.
//
//   retry::adaptive_throttle throttle;                       // K = 2, over two minutes
//   if (!throttle.try_acquire(now, random)) return retry::error_class::refused;
//   if (call() was not refused by the server) throttle.on_accepted(later);    // or release(), if it was not asked
//
// Source: Beyer et al., "Site Reliability Engineering", chapter 21 ("Handling Overload"); the adaptive retry mode of
// AWS's SDKs, whose rate follows Ha, Rhee and Xu, "CUBIC", 2008.

#include <bit>
#include <chrono>
#include <cstdint>
#include <ratio>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/unfused.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/call_window.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Options of an adaptive_throttle. `k` is the number of requests that the server sees for each one that it accepts.
/// `window` is the time over which requests are counted. Requires: k >= 1.
struct throttle_options {
    double k = 2;
    time_window window{std::chrono::minutes(2)};

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (!(k >= 1)) return "k: expected at least 1";
        if (const char* const bad = window.find_bad()) {
            COTERIE_DETAIL_REFUSE_OVERFLOW_IN(window, bad);
            return "window: expected a length from 1 s to coterie::no_limit";
        }
        return nullptr;
    }
};

/// Options of a cubic_throttle. The defaults are those of AWS's SDKs.
///
/// Requires: min_fill_rate > 0, min_capacity >= 1, 0 < smooth <= 1, 0 < beta < 1, scale > 0.
struct cubic_options {
    double min_fill_rate = 0.5;  ///< the lowest rate, in calls a second
    double min_capacity = 1;     ///< the smallest number of tokens that gather
    double smooth = 0.8;         ///< the weight of the last half second in the measured rate
    double beta = 0.7;           ///< the part of the rate that is left after a refusal
    double scale = 0.4;          ///< how fast the rate grows back

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        // A capacity below one call, or no rate at all, would refuse for ever after the first refusal.
        if (!(min_fill_rate > 0)) return "min_fill_rate: expected more than 0";
        if (!(min_capacity >= 1)) return "min_capacity: expected at least 1";
        if (!(0 < smooth && smooth <= 1)) return "smooth: expected more than 0, at most 1";
        if (!(0 < beta && beta < 1)) return "beta: expected more than 0, less than 1";
        if (!(scale > 0)) return "scale: expected more than 0";
        return nullptr;
    }
};

namespace detail {

/// Refuses with probability (requests - k * accepts) / (requests + 1). Requests that are refused here count as well.
template <class Sharing>
class basic_adaptive_throttle {
public:
    explicit basic_adaptive_throttle(const throttle_options& o = {})
        : k_(coterie::detail::checked(o).k), window_(o.window) {}

    basic_adaptive_throttle(const basic_adaptive_throttle&) = delete;
    basic_adaptive_throttle& operator=(const basic_adaptive_throttle&) = delete;

    /// Counts a request. Returns: whether to send it.
    template <random_bit_generator G>
    [[nodiscard]] bool try_acquire(steady_time now, G&& random) noexcept {
        const double refused = reject_probability(now);
        (void)window_.add(0, now, {1, 0, 0});
        return !bernoulli(random, refused);
    }

    /// Takes back a request that did not reach the server, or whose answer nobody waits for.
    ///
    /// If the request was made in an earlier tenth of the window, it counts until that tenth is forgotten.
    void release(steady_time now) noexcept { (void)window_.add(0, now, {0, 0, 1}); }

    /// Reports that the server accepted a request, whatever the result was.
    void on_accepted(steady_time now) noexcept { (void)window_.add(0, now, {0, 1, 0}); }

    /// Returns the probability that the next request is refused.
    [[nodiscard]] double reject_probability(steady_time now) noexcept {
        // The window's counts, whatever their names: requests made, accepted, and taken back.
        const call_tally t = window_.tally(0, now);
        const double requests = t.calls > t.slow ? t.calls - t.slow : 0;
        const double p = (requests - coterie::detail::unfused(k_ * t.failures)) / (requests + 1);
        return p > coterie::detail::share_noise ? p : 0;
    }

private:
    double k_;
    time_slices<Sharing> window_;
};

/// Limits the rate of calls. A refusal lowers the rate, and then it grows back and beyond.
///
/// There is no limit until the first refusal.
template <class Sharing>
class basic_cubic_throttle {
public:
    explicit basic_cubic_throttle(steady_time now, const cubic_options& o = {}) noexcept
        : options_(coterie::detail::checked(o)), start_(now) {}

    basic_cubic_throttle(const basic_cubic_throttle&) = delete;
    basic_cubic_throttle& operator=(const basic_cubic_throttle&) = delete;

    /// Takes a token for a call. Returns: false if there is none yet.
    [[nodiscard]] bool try_acquire(steady_time now) noexcept;
    /// Returns when there is a token, if nobody else takes it: `now`, or later.
    [[nodiscard]] steady_time ready_at(steady_time now) noexcept;

    /// Reports an answer that is not a refusal.
    void on_accepted(steady_time now) noexcept { update(now, false); }
    /// Reports that the server refused a call because it has too many.
    void on_throttled(steady_time now) noexcept { update(now, true); }

    /// Returns how many calls a second are allowed.
    [[nodiscard]] double fill_rate() noexcept {
        return locked([&] { return fill_rate_; });
    }
    /// Returns how many calls a second are made.
    [[nodiscard]] double measured_rate() noexcept {
        return locked([&] { return measured_; });
    }

private:
    template <class Change>
    auto locked(Change change) noexcept {
        lock_.acquire();
        const auto result = change();
        lock_.release();
        return result;
    }

    double seconds(steady_time now) const noexcept {
        return std::chrono::duration<double>(now - start_).count();
    }
    void refill(double t) noexcept;
    void measure(double t) noexcept;
    void set_rate(double t, double rate) noexcept;
    void update(steady_time now, bool was_throttled) noexcept;

    cubic_options options_;
    steady_time start_;
    [[no_unique_address]] Sharing::lock lock_;
    bool is_limited_ = false;
    double fill_rate_ = 0;
    double max_capacity_ = 0;
    double capacity_ = 0;
    double filled_at_ = 0;
    double last_max_rate_ = 0;
    double last_throttle_ = 0;
    double measured_ = 0;
    double measured_at_ = 0;
    double requests_ = 0;
};

/// The cube root, by Newton's method: that of <cmath> differs in the last digit from one library to the next.
constexpr double cube_root(double x) noexcept {
    if (!(x > 0)) return 0;
    // A third of the bits is a third of the exponent: off by 5 % at most.
    double root =
        std::bit_cast<double>(std::bit_cast<std::uint64_t>(x) / 3 + 0x2A9F'7893'0000'0000);
    for (int i = 0; i < 4; ++i) root -= (root - x / (root * root)) / 3;
    return root;
}

/// The rate on the cubic that passes `last_max_rate` where it was before the cut.
inline double cubic_rate(const cubic_options& o, double last_max_rate, double since_cut) noexcept {
    const double x = since_cut - cube_root(last_max_rate * (1 - o.beta) / o.scale);
    return coterie::detail::unfused(o.scale * x * x * x) + last_max_rate;
}

template <class Sharing>
void basic_cubic_throttle<Sharing>::refill(double t) noexcept {
    if (t <= filled_at_) return;  // a clock that steps back adds nothing
    capacity_ += coterie::detail::unfused((t - filled_at_) * fill_rate_);
    if (capacity_ > max_capacity_) capacity_ = max_capacity_;
    filled_at_ = t;
}

template <class Sharing>
void basic_cubic_throttle<Sharing>::measure(double t) noexcept {
    using halves = std::chrono::duration<std::int64_t, std::ratio<1, 2>>;
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> it is
    const auto passed = std::chrono::floor<halves>(std::chrono::duration<double>(t));
    const double half_second = static_cast<double>(passed.count()) / 2;
    requests_ += 1;
    if (half_second <= measured_at_) return;
    const double rate = requests_ / (half_second - measured_at_);
    measured_ = coterie::detail::unfused(rate * options_.smooth) +
                coterie::detail::unfused(measured_ * (1 - options_.smooth));
    requests_ = 0;
    measured_at_ = half_second;
}

template <class Sharing>
void basic_cubic_throttle<Sharing>::set_rate(double t, double rate) noexcept {
    refill(t);
    fill_rate_ = rate > options_.min_fill_rate ? rate : options_.min_fill_rate;
    max_capacity_ = rate > options_.min_capacity ? rate : options_.min_capacity;
    if (capacity_ > max_capacity_) capacity_ = max_capacity_;
}

template <class Sharing>
void basic_cubic_throttle<Sharing>::update(steady_time now, bool was_throttled) noexcept {
    locked([&] {
        const double t = seconds(now);
        measure(t);
        double rate = 0;
        if (was_throttled) {
            last_max_rate_ = is_limited_ && fill_rate_ < measured_ ? fill_rate_ : measured_;
            last_throttle_ = t;
            rate = last_max_rate_ * options_.beta;
            is_limited_ = true;
        } else {
            rate = cubic_rate(options_, last_max_rate_, t - last_throttle_);
        }
        set_rate(t, rate < 2 * measured_ ? rate : 2 * measured_);
        return 0;
    });
}

template <class Sharing>
bool basic_cubic_throttle<Sharing>::try_acquire(steady_time now) noexcept {
    return locked([&] {
        if (!is_limited_) return true;
        refill(seconds(now));
        if (capacity_ < 1) return false;
        capacity_ -= 1;
        return true;
    });
}

template <class Sharing>
steady_time basic_cubic_throttle<Sharing>::ready_at(steady_time now) noexcept {
    return locked([&] {
        if (!is_limited_) return now;
        refill(seconds(now));
        if (capacity_ >= 1) return now;
        // From when it was filled last, which is later than `now` if the clock has stepped back.
        const double t = filled_at_ + (1 - capacity_) / fill_rate_;
        const std::chrono::duration<double, std::nano> wait(t * 1e9);
        if (wait.count() >= 0x1p63) return steady_time::max();
        // NOLINTNEXTLINE(misc-include-cleaner): <chrono> it is
        return saturating_add(start_, std::chrono::ceil<std::chrono::nanoseconds>(wait));
    });
}

}  // namespace detail

/// Refuses calls by chance when the server refuses many; for one thread.
using adaptive_throttle = detail::basic_adaptive_throttle<detail::single_owner>;
/// Refuses calls by chance when the server refuses many; shared by threads without a lock.
using atomic_adaptive_throttle = detail::basic_adaptive_throttle<detail::shared_by_threads>;

/// Limits the rate of calls when the server refuses some; for one thread.
using cubic_throttle = detail::basic_cubic_throttle<detail::single_owner>;
/// Limits the rate of calls when the server refuses some; shared by threads.
///
/// A short lock protects it, and nothing waits inside the lock.
using shared_cubic_throttle = detail::basic_cubic_throttle<detail::shared_by_threads>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
