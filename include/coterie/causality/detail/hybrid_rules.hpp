// SPDX-License-Identifier: BSL-1.0
#pragma once

// The arithmetic of the hybrid logical clocks, for one owner and for threads. A word has 48 bits of milliseconds and
// 16 logical bits. The next word is one more, unless the physical clock is ahead of it. For the library's own headers.

#include <chrono>
#include <cstdint>
#include <ratio>
#include <type_traits>

#include <coterie/causality/clock_error.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/high_water_mark.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail {

/// How one word follows from another. Requires: neither duration is negative; see hybrid_clock_options.
class hybrid_rules {
public:
    static constexpr std::uint64_t logical_mask = 0xFFFF;
    /// Its logical part is used up, so that the quick way never takes it.
    static constexpr std::uint64_t no_word = ~std::uint64_t{0};

    constexpr hybrid_rules(std::chrono::milliseconds max_offset,
                           std::chrono::milliseconds mark_ahead) noexcept
        : max_offset_(static_cast<std::uint64_t>(max_offset.count())),
          mark_ahead_(static_cast<std::uint64_t>(mark_ahead.count())) {}

    /// Whether the next word after `word` is just one more, if the clock says `now`: a comparison, and no
    /// division. Where the product wraps, `word` is later than any reading: the comparison may fail then, but
    /// it does not err.
    template <class Duration>
    static constexpr bool goes_on(std::uint64_t word,
                                  std::chrono::sys_time<Duration> now) noexcept {
        if constexpr (std::ratio_greater_v<typename Duration::period, std::milli>) {
            return false;
        } else {
            using finer = std::common_type_t<Duration, std::chrono::milliseconds>;
            constexpr auto per_ms =
                static_cast<std::uint64_t>(finer(std::chrono::milliseconds(1)).count());
            const auto count = static_cast<std::uint64_t>(finer(now.time_since_epoch()).count());
            return now.time_since_epoch() >= Duration::zero() &&
                   (word & logical_mask) != logical_mask && count < ((word >> 16) + 1) * per_ms;
        }
    }

    /// The word after `last` and `remote`, if the clock says `now`. The zero timestamp is no remote one.
    /// `latest` is the latest earlier reading of the clock, in milliseconds.
    template <class Duration>
    [[nodiscard]] constexpr expected<std::uint64_t, clock_error> next(
        std::uint64_t last, hybrid_timestamp remote, std::chrono::sys_time<Duration> now,
        std::uint64_t latest) const noexcept {
        const auto physical = milliseconds_of(now);
        if (!physical.has_value()) return unexpected(clock_error{physical.error()});
        const std::uint64_t there = remote.word() >> 16;
        if (is_too_far(there, *physical)) {
            return refuse(clock_errc::remote_too_far_ahead, there - *physical);
        }
        const bool is_remote_last = remote.word() > last;
        const std::uint64_t seen = is_remote_last ? remote.word() : last;
        const std::uint64_t clock = *physical << 16;
        if (clock > seen) return clock;
        if (seen == ~std::uint64_t{0}) {
            return unexpected(clock_error{clock_errc::time_exhausted});
        }
        const std::uint64_t word = seen + 1;
        const bool has_carried = (word & logical_mask) == 0;
        if (!has_carried || !is_too_far(word >> 16, *physical)) return word;
        if (is_remote_last)
            return refuse(clock_errc::remote_too_far_ahead, (word >> 16) - *physical);
        // After a step back all timestamps are ahead. They go on as far as they could have without that step.
        if (!is_too_far(word >> 16, latest)) return word;
        return refuse(clock_errc::clock_too_far_behind, (word >> 16) - *physical);
    }

    /// Returns the later of `latest` and a reading, in milliseconds. Requires: `next` has accepted that reading.
    template <class Duration>
    static constexpr std::uint64_t later_of(std::uint64_t latest,
                                            std::chrono::sys_time<Duration> now) noexcept {
        const auto ms =
            std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch());
        const auto reading = static_cast<std::uint64_t>(ms.count());
        return reading > latest ? reading : latest;
    }

    /// The word to begin after, where `mark` is what was written down last; and that time itself.
    struct beginning {
        std::uint64_t word;
        std::uint64_t mark;
    };

    /// Starts at a mark that was loaded. The logical part is used up: the next word is at the mark or after it,
    /// by the rule for a carry.
    [[nodiscard]] constexpr expected<beginning, clock_error> begin_at(const auto& loaded) {
        if (!loaded.has_value()) return unexpected(clock_error{clock_errc::mark_failed});
        const sys_milliseconds mark = *loaded;
        const std::int64_t count = mark.time_since_epoch().count();
        const std::uint64_t ms = count < 1 ? 1 : static_cast<std::uint64_t>(count);
        if (ms > hybrid_timestamp::max_physical) {
            return unexpected(clock_error{clock_errc::time_exhausted});
        }
        restart_ = ms;
        return beginning{(ms - 1) << 16 | logical_mask, ms};
    }

    /// Whether what is marked lasts beyond `physical`, and for how long.
    [[nodiscard]] static constexpr bool is_covered(std::uint64_t physical,
                                                   std::uint64_t marked) noexcept {
        return physical < marked;
    }
    [[nodiscard]] constexpr bool is_far_from(std::uint64_t physical,
                                             std::uint64_t marked) const noexcept {
        return physical < marked && marked - physical > ahead_of(physical) / 2;
    }

    /// Moves a mark ahead of `physical`, unless it is far enough. Returns: what is marked then, if that covers `physical`.
    template <class Mark>
    [[nodiscard]] constexpr expected<std::uint64_t, clock_error> move_mark(
        Mark& mark, std::uint64_t physical, std::uint64_t marked,
        std::chrono::nanoseconds max_wait) const {
        if (is_far_from(physical, marked)) return marked;
        // While the old mark lasts, a later call can move it. So this one need not wait for another writer.
        const bool lasts = is_covered(physical, marked);
        const std::uint64_t target = target_of(physical);
        const sys_milliseconds time(std::chrono::milliseconds(static_cast<std::int64_t>(target)));
        const auto raised =
            coterie::detail::raise_mark(mark, time, lasts ? std::chrono::nanoseconds(0) : max_wait);
        if (raised.has_value()) return target;
        if (lasts) return marked;
        const bool is_busy = raised.error() == mark_errc::busy;
        return unexpected(clock_error{is_busy ? clock_errc::mark_busy : clock_errc::mark_failed});
    }

private:
    /// What to mark next.
    [[nodiscard]] constexpr std::uint64_t target_of(std::uint64_t physical) const noexcept {
        constexpr std::uint64_t most = hybrid_timestamp::max_physical + 1;
        const std::uint64_t room = most - (physical + 1);
        const std::uint64_t ahead = ahead_of(physical);
        return physical + 1 + (ahead < room ? ahead : room);
    }

    // A restarted clock stays near the old mark until the physical clock gets there. If it wrote the new mark a whole
    // mark_ahead beyond that time, each quick restart would move it further ahead, until other nodes refuse its
    // timestamps. So the lead begins at zero, and grows as the timestamps leave the old mark behind.
    [[nodiscard]] constexpr std::uint64_t ahead_of(std::uint64_t physical) const noexcept {
        if (physical < restart_ || physical - restart_ > mark_ahead_) return mark_ahead_;
        return physical - restart_;
    }

    [[nodiscard]] constexpr bool is_too_far(std::uint64_t ms, std::uint64_t clock) const noexcept {
        return ms > clock && ms - clock > max_offset_;
    }

    static constexpr unexpected<clock_error> refuse(clock_errc code, std::uint64_t ahead) noexcept {
        return unexpected(
            clock_error{code, std::chrono::milliseconds(static_cast<std::int64_t>(ahead))});
    }

    template <class Duration>
    static constexpr expected<std::uint64_t, clock_errc> milliseconds_of(
        std::chrono::sys_time<Duration> now) noexcept {
        using std::chrono::milliseconds;
        constexpr milliseconds last(static_cast<std::int64_t>(hybrid_timestamp::max_physical));
        const Duration since = now.time_since_epoch();
        if (since < Duration::zero()) return unexpected(clock_errc::before_epoch);
        if constexpr (std::ratio_greater_v<typename Duration::period, std::milli>) {
            // In its own unit, so that nothing overflows.
            if (since > std::chrono::floor<Duration>(last)) {
                return unexpected(clock_errc::time_exhausted);
            }
        }
        const auto ms = std::chrono::duration_cast<milliseconds>(since);
        if (ms > last) return unexpected(clock_errc::time_exhausted);
        return static_cast<std::uint64_t>(ms.count());
    }

    std::uint64_t max_offset_;
    std::uint64_t mark_ahead_;
    std::uint64_t restart_ = no_word;
};

/// Whether a clock has a high-water mark at all.
template <class Mark>
inline constexpr bool keeps_mark = !std::is_same_v<std::remove_cvref_t<Mark>, no_mark>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail
