// SPDX-License-Identifier: BSL-1.0
#pragma once

// A retry budget (retry/retry_budget.hpp) that allows retries for a ratio of the recent calls.
//
// Source: Finagle's RetryBudget.

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

/// Allows retries for a `ratio` of the calls of the last `ttl`, and `min_per_second` besides.
///
/// Complexity: one atomic addition for a call. For a retry, also a load for each of 20 counts. Threads that ask at
/// the same time may all be refused where there was enough for one; they never get too much.
/// A clock that steps back adds no retries.
template <class Sharing>
class basic_ratio_budget : public no_budget {
public:
    /// Requires: 1 s <= ttl; a ratio that is 0, or from 10^-6 to 1000; a min_per_second that is 0, or gives at least
    /// one retry and at most 2 million in `ttl`.
    struct options {
        std::chrono::nanoseconds ttl = std::chrono::seconds(10);
        double ratio = 0.2;
        double min_per_second = 10;

        /// Returns a message that names an invalid option, or null.
        [[nodiscard]] constexpr const char* find_bad() const noexcept {
            COTERIE_DETAIL_REFUSE_OVERFLOW(ttl);
            if (ttl < std::chrono::seconds(1)) return "ttl: expected at least 1 s";
            if (ratio != 0 && !(1e-6 <= ratio && ratio <= 1000)) {
                return "ratio: expected 0, or 0.000001 to 1000";
            }
            if (min_per_second != 0 &&
                !(min_per_second > 0 && reserve_of(*this) > 0 && reserve_of(*this) <= 2'000'000)) {
                return "min_per_second: expected 0, or 1 to 2000000 retries in ttl";
            }
            return nullptr;
        }
    };

    basic_ratio_budget() noexcept : basic_ratio_budget(options{}) {}
    explicit basic_ratio_budget(const options& o) noexcept;

    basic_ratio_budget(const basic_ratio_budget&) = delete;
    basic_ratio_budget& operator=(const basic_ratio_budget&) = delete;

    /// The hooks; see no_budget.
    void on_call(steady_time now) noexcept { (void)add(calls_, advance(now)); }
    [[nodiscard]] bool try_retry(steady_time now, error_class, std::uint32_t) noexcept;
    /// Takes back a call that was never sent. A retry that was not sent counts until `ttl` is over.
    void on_unsent(steady_time now, std::optional<error_class> cause) noexcept {
        if (!cause) take_back(calls_, advance(now));
    }

    /// Returns how many retries are allowed now, if nothing else happens.
    [[nodiscard]] std::uint32_t retries(steady_time now) noexcept;

private:
    static constexpr std::size_t slot_count = 10;

    static constexpr std::uint64_t reserve_of(const options& o) noexcept {
        return coterie::detail::most_of_share(o.min_per_second / 1e9,
                                              static_cast<std::uint64_t>(o.ttl.count()));
    }

    // What there was in one tenth of ttl: how often, and the lap round the slots. 32 bits of laps of a second are
    // 136 years; later than that it is the last lap for ever.
    struct slot {
        std::uint32_t lap;
        std::uint32_t count;
    };
    using counts = std::array<typename Sharing::template cell<std::uint64_t>, slot_count>;

    static constexpr std::uint64_t last_number =
        std::uint64_t{std::numeric_limits<std::uint32_t>::max()} * slot_count;
    static constexpr std::uint64_t to_word(slot s) noexcept {
        return std::uint64_t{s.lap} << 32 | s.count;
    }
    static constexpr slot to_slot(std::uint64_t word) noexcept {
        return {static_cast<std::uint32_t>(word >> 32), static_cast<std::uint32_t>(word)};
    }
    static constexpr std::uint32_t lap_of(std::uint64_t number) noexcept {
        return static_cast<std::uint32_t>(number / slot_count);
    }

    std::uint64_t advance(steady_time now) noexcept;
    static bool add(counts& all, std::uint64_t number) noexcept;
    static void take_back(counts& all, std::uint64_t number) noexcept;
    static std::uint64_t sum(const counts& all, std::uint64_t number) noexcept;
    /// How many retries there may be in all of ttl.
    std::uint64_t granted(std::uint64_t number) const noexcept {
        return reserve_ + coterie::detail::most_of_share(ratio_, sum(calls_, number));
    }

    std::int64_t slot_ns_;
    double ratio_;
    std::uint64_t reserve_;
    typename Sharing::template cell<std::uint64_t> newest_{0};
    counts calls_{};
    counts retries_{};
};

}  // namespace detail

/// Allows retries for a part of the recent calls, as Finagle does. Threads share it.
///
/// The defaults are 20 % of the calls of the last 10 seconds, and 10 retries a second besides.
using ratio_budget = detail::basic_ratio_budget<coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

template <class Sharing>
inline detail::basic_ratio_budget<Sharing>::basic_ratio_budget(const options& o) noexcept
    : slot_ns_(coterie::detail::checked(o).ttl.count() / static_cast<std::int64_t>(slot_count)),
      ratio_(o.ratio),
      reserve_(reserve_of(o)) {}

/// The number of the slot that it is time for; of the newest, if the clock has stepped back.
template <class Sharing>
inline std::uint64_t detail::basic_ratio_budget<Sharing>::advance(steady_time now) noexcept {
    const std::int64_t since_start = now.time_since_epoch().count();
    const auto passed = static_cast<std::uint64_t>(since_start <= 0 ? 0 : since_start / slot_ns_);
    const std::uint64_t number = passed < last_number ? 1 + passed : last_number;
    std::uint64_t newest = newest_.load(std::memory_order_relaxed);
    while (newest < number &&
           !newest_.compare_exchange_weak(newest, number, std::memory_order_relaxed)) {
    }
    return newest < number ? number : newest;
}

/// Adds one to a slot. Returns: false if it is full.
template <class Sharing>
inline bool detail::basic_ratio_budget<Sharing>::add(counts& all, std::uint64_t number) noexcept {
    const std::uint32_t lap = lap_of(number);
    auto& word = all[static_cast<std::size_t>(number % slot_count)];
    std::uint64_t old = word.load(std::memory_order_relaxed);
    for (;;) {
        slot s = to_slot(old);
        if (s.lap < lap) s = {lap, 0};
        if (s.count == std::numeric_limits<std::uint32_t>::max()) return false;
        ++s.count;
        if (word.compare_exchange_weak(old, to_word(s))) return true;
    }
}

/// Undoes add(), if the slot has not been begun anew.
template <class Sharing>
inline void detail::basic_ratio_budget<Sharing>::take_back(counts& all,
                                                           std::uint64_t number) noexcept {
    auto& word = all[static_cast<std::size_t>(number % slot_count)];
    std::uint64_t old = word.load(std::memory_order_relaxed);
    for (;;) {
        slot s = to_slot(old);
        if (s.lap != lap_of(number) || s.count == 0) return;
        --s.count;
        if (word.compare_exchange_weak(old, to_word(s))) return;
    }
}

/// What there was in the last ttl.
template <class Sharing>
inline std::uint64_t detail::basic_ratio_budget<Sharing>::sum(const counts& all,
                                                              std::uint64_t number) noexcept {
    std::uint64_t total = 0;
    for (std::size_t i = 0; i < slot_count; ++i) {
        const slot s = to_slot(all[i].load());
        if ((std::uint64_t{s.lap} + 1) * slot_count + i > number) total += s.count;
    }
    return total;
}

template <class Sharing>
inline bool detail::basic_ratio_budget<Sharing>::try_retry(steady_time now, error_class,
                                                           std::uint32_t) noexcept {
    const std::uint64_t number = advance(now);
    // First take, then look: of two that draw at once the second sees what the first took.
    if (!add(retries_, number)) return false;
    if (sum(retries_, number) <= granted(number)) return true;
    take_back(retries_, number);
    return false;
}

template <class Sharing>
inline std::uint32_t detail::basic_ratio_budget<Sharing>::retries(steady_time now) noexcept {
    const std::uint64_t number = advance(now);
    const std::uint64_t most = granted(number), taken = sum(retries_, number);
    if (most <= taken) return 0;
    const slot present = to_slot(retries_[static_cast<std::size_t>(number % slot_count)].load());
    const std::uint32_t in_slot = present.lap < lap_of(number) ? 0 : present.count;
    const std::uint32_t room = std::numeric_limits<std::uint32_t>::max() - in_slot;
    return most - taken < room ? static_cast<std::uint32_t>(most - taken) : room;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
