// SPDX-License-Identifier: BSL-1.0
#pragma once

// A failure detector that learns how regular a node's heartbeats are. It suspects the node when a silence has become
// improbable. At a threshold of 8, one silence in 10^8 is so long. So nobody has to choose a time-out: it is short for
// a steady link and longer for an unsteady one.
//
//   membership::phi_accrual detector;                     // or phi_accrual<akka_compatible>, phi_accrual<exponential>
//   detector.heartbeat(now);                              // for each one that comes
//   detector.suspect_at();                                // when to look again
//   detector.phi(now);                                    // how sure it is by now
//
// Source: Hayashibara, Defago, Yared, Katayama, "The phi accrual failure detector", SRDS 2004.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/membership/interval_window.hpp>
#include <coterie/membership/phi.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The threshold and the window of a phi accrual detector, and the first expected interval.
struct phi_accrual_options {
    double threshold = 8;  ///< the phi at which the node is suspected; above 0
    /// The number of intervals to learn from, at 8 bytes each; 1 to 65,536.
    std::size_t window = 1000;
    /// The smallest deviation that the detector assumes. Without it, a node that was never late would be suspected
    /// after a millisecond. With `exponential`, the deviation is the mean. Above 0.
    std::chrono::nanoseconds min_deviation = std::chrono::milliseconds(100);
    /// The time by which every silence may be longer. It allows for pauses of the other node, which are too rare to be
    /// learnt.
    std::chrono::nanoseconds acceptable_pause = std::chrono::seconds(3);
    /// The expected interval before the first heartbeats, give or take a quarter.
    std::chrono::nanoseconds first_interval = std::chrono::seconds(1);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(min_deviation);
        COTERIE_DETAIL_REFUSE_OVERFLOW(acceptable_pause);
        COTERIE_DETAIL_REFUSE_OVERFLOW(first_interval);
        if (!(threshold > 0)) return "threshold: expected more than 0";
        if (window == 0 || window > interval_window::max_limit)
            return "window: expected 1 to 65536";
        if (min_deviation.count() <= 0) return "min_deviation: expected more than 0";
        if (acceptable_pause.count() < 0) return "acceptable_pause: expected 0 or more";
        if (first_interval.count() < 0) return "first_interval: expected 0 or more";
        return nullptr;
    }

    friend bool operator==(const phi_accrual_options&, const phi_accrual_options&) = default;
};

/// A failure detector that learns from the intervals between heartbeats. A value; see `failure_detector` for its
/// functions.
///
/// A silence that led to a suspicion is learnt as if it had ended at that moment. So the detector still works after an
/// outage of an hour. A node that has become slower for good is suspected less and less often.
/// Complexity: constant. Memory: 8 bytes for each interval of the window.
template <interval_distribution Distribution = normal>
class phi_accrual {
public:
    explicit phi_accrual(const phi_accrual_options& options = {});

    /// Takes note of a heartbeat. The silence counts from now on, and `heartbeat` learns how long it was.
    void heartbeat(steady_time now);
    void restart(steady_time now);

    /// Returns how improbable the silence is by now. It is 0 before the first heartbeat.
    [[nodiscard]] double phi(steady_time now) const noexcept;

    /// Returns whether phi has reached the threshold, and when it does. The time is exact to the nanosecond, and the
    /// same on every machine.
    [[nodiscard]] bool is_suspected(steady_time now) const noexcept {
        return suspect_at_ != steady_time::max() && now >= suspect_at_;
    }
    [[nodiscard]] std::optional<steady_time> suspect_at() const noexcept {
        if (suspect_at_ == steady_time::max()) return std::nullopt;
        return suspect_at_;
    }

    /// Returns the intervals that the detector has learnt from.
    [[nodiscard]] const interval_window& intervals() const noexcept { return intervals_; }

    friend bool operator==(const phi_accrual&, const phi_accrual&) = default;

private:
    void listen_from(steady_time now);

    double score_;  // at which phi reaches the threshold
    double min_deviation_;
    double acceptable_pause_;
    interval_window intervals_;
    location_scale where_;
    steady_time last_;
    steady_time suspect_at_ = steady_time::max();
    bool is_listening_ = false;  // since last_
    bool is_measuring_ = false;  // last_ is when a heartbeat came
};

/// Without a template argument, the detector uses the normal distribution.
phi_accrual() -> phi_accrual<>;
phi_accrual(const phi_accrual_options&) -> phi_accrual<>;

// --- details ---------------------------------------------------------------------------------------

template <interval_distribution Distribution>
phi_accrual<Distribution>::phi_accrual(const phi_accrual_options& options)
    : score_(score_at<Distribution>(coterie::detail::checked(options).threshold)),
      min_deviation_(static_cast<double>(options.min_deviation.count())),
      acceptable_pause_(static_cast<double>(options.acceptable_pause.count())),
      intervals_(options.window) {
    const auto expected = options.first_interval < interval_window::longest
                              ? options.first_interval
                              : interval_window::longest;
    if (options.window == 1) {
        intervals_.add(expected);
    } else {
        intervals_.add(expected - expected / 4);
        intervals_.add(expected + expected / 4);
    }
}

template <interval_distribution Distribution>
void phi_accrual<Distribution>::heartbeat(steady_time now) {
    if (is_measuring_ && now >= last_) {
        const steady_time end = now < suspect_at_ ? now : suspect_at_;
        const bool is_long = end > saturating_add(last_, interval_window::longest);
        intervals_.add(is_long ? interval_window::longest : end - last_);
    }
    listen_from(now);
    is_measuring_ = true;
}

template <interval_distribution Distribution>
void phi_accrual<Distribution>::restart(steady_time now) {
    listen_from(now);
    is_measuring_ = false;
}

template <interval_distribution Distribution>
void phi_accrual<Distribution>::listen_from(steady_time now) {
    last_ = now;
    is_listening_ = true;
    where_ = Distribution::fit(intervals_.mean(), intervals_.deviation());
    if (where_.scale < min_deviation_) where_.scale = min_deviation_;
    where_.location += acceptable_pause_;
    suspect_at_ = saturating_add(now, std::chrono::nanoseconds(elapsed_at(score_, where_)));
}

template <interval_distribution Distribution>
double phi_accrual<Distribution>::phi(steady_time now) const noexcept {
    if (!is_listening_) return 0;
    // Two times can be further apart than a duration can say.
    const auto elapsed = static_cast<std::uint64_t>(now.time_since_epoch().count()) -
                         static_cast<std::uint64_t>(last_.time_since_epoch().count());
    return Distribution::phi(detail::score(now < last_ ? 0 : static_cast<double>(elapsed), where_));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
