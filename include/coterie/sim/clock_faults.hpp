// SPDX-License-Identifier: BSL-1.0
#pragma once

// Adds wrong wall clocks to a fault script (sim/fault_script.hpp): offsets of seconds to years in both directions,
// short glitches, and clocks that show 1970. Some begin just before a restart, so that the new program's first reading
// is wrong. Each one ends with a correction. The other faults of the script stay as they are.
//
//   sim::fault_script script = sim::draw_script(rough, names, world.random("faults"));
//   sim::add_clock_faults(script, {.duration = rough.duration}, names, world.random("clock faults"));
//   sim::run_script(world, script);
//
// Drift also changes the steady clock, and each protocol has its own bound for it. Set it in `nemesis_profile`.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/detail/fault_operand_text.hpp>
#include <coterie/sim/detail/sort_by_time.hpp>
#include <coterie/sim/duration_text.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/link_change.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The options of random clock faults.
struct clock_fault_profile {
    /// All faults begin and end within this time, which counts from the start of the world.
    std::chrono::nanoseconds duration = std::chrono::seconds(30);
    /// The mean time from one fault to the next.
    std::chrono::nanoseconds between = duration / 10;
    /// The mean time that a fault lasts. One in three is a glitch, which lasts a twentieth as long.
    std::chrono::nanoseconds lasting = duration / 10;
    /// The smallest offset from the true time. Each order of magnitude up to `max_offset` is equally likely.
    std::chrono::nanoseconds min_offset = std::chrono::seconds(1);
    /// The largest offset. It does not limit the one fault in five that sets the clock to 1970. No offset exceeds
    /// 100 years, the most that a script can hold.
    std::chrono::nanoseconds max_offset = std::chrono::hours(50 * 365 * 24);
    /// The share of the script's restarts that begin with a wrong clock, if `max_wrong` allows it.
    probability at_restart = percent(50);
    /// The largest number of clocks that are wrong at once.
    std::size_t max_wrong = 1;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_NO_LIMIT(duration, "the whole script is drawn at once");
        COTERIE_DETAIL_REFUSE_OVERFLOW(between);
        COTERIE_DETAIL_REFUSE_OVERFLOW(lasting);
        COTERIE_DETAIL_REFUSE_OVERFLOW(min_offset);
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_offset);
        if (duration > max_text_duration) return "duration: expected at most 100 hours";
        if (between.count() < 0) return "between: expected 0 or more";
        if (lasting.count() < 0) return "lasting: expected 0 or more";
        if (min_offset.count() <= 0) return "min_offset: expected more than 0";
        if (max_offset < min_offset) return "max_offset: expected min_offset or more";
        return nullptr;
    }
};

/// Adds random faults of the wall clocks of `nodes` to a script, and sorts it by time.
///
/// Requires: profile.find_bad() == nullptr. Complexity: one sort of the faults, and linear in the nodes for each.
template <random_bit_generator G>
void add_clock_faults(fault_script& script, const clock_fault_profile& profile,
                      std::span<const std::string> nodes, G&& random);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Goes through a script in order of time. A clock has one fault at a time, so that no correction ends another fault.
template <class G>
class clock_fault_drawer {
    using nanoseconds = std::chrono::nanoseconds;

public:
    clock_fault_drawer(const clock_fault_profile& profile, std::span<const std::string> nodes,
                       G& random)
        : profile_(profile),
          nodes_(nodes),
          random_(random),
          wrong_until_(nodes.size(), nanoseconds::min()),
          next_(draw_time(profile.between)) {}

    /// Requires: `others` is sorted by time, and there is a node.
    std::vector<fault> add_to(std::vector<fault> others) && {
        for (fault& other : others) {
            draw_before(other.at);
            if (other.kind == fault_kind::restart) draw_for_restart(other);
            faults_.push_back(std::move(other));
        }
        draw_before(profile_.duration);
        return std::move(faults_);
    }

private:
    void draw_before(nanoseconds end) {
        for (; next_ < std::min(end, profile_.duration);
             next_ = coterie::detail::saturating_sum(next_, draw_time(profile_.between)))
            draw_fault(next_, coterie::detail::index_below(random_, nodes_.size()));
    }

    void draw_for_restart(const fault& restart) {
        const auto node = std::ranges::find(nodes_, restart.node);
        if (node == nodes_.end() || restart.at >= profile_.duration) return;
        if (uniform_below(random_, 1'000'000) < profile_.at_restart.per_million)
            draw_fault(restart.at, static_cast<std::size_t>(node - nodes_.begin()));
    }

    void draw_fault(nanoseconds at, std::size_t node) {
        const auto is_wrong = [at](nanoseconds until) { return until >= at; };
        const auto wrong_clocks = std::ranges::count_if(wrong_until_, is_wrong);
        if (is_wrong(wrong_until_[node]) ||
            std::cmp_greater_equal(wrong_clocks, profile_.max_wrong))
            return;
        const bool is_glitch = uniform_below(random_, 3) == 0;
        const nanoseconds lasting = draw_time(is_glitch ? profile_.lasting / 20 : profile_.lasting);
        fault wrong{.at = at,
                    .kind = fault_kind::clock_reset,
                    .node = nodes_[node],
                    .amount = std::min(lasting, profile_.duration - at)};
        if (uniform_below(random_, 5) != 0) {
            wrong.kind = fault_kind::clock_offset;
            const nanoseconds size = draw_offset();
            wrong.offset = uniform_below(random_, 2) == 0 ? size : -size;
        }
        wrong_until_[node] = at + wrong.amount;
        faults_.push_back(std::move(wrong));
    }

    /// Returns whole milliseconds, and at least one.
    nanoseconds draw_time(nanoseconds mean) {
        using std::chrono::milliseconds;
        const auto drawn =
            std::chrono::duration_cast<milliseconds>(draw_exponential(random_, mean));
        return std::max(drawn, milliseconds(1));
    }

    /// Picks a doubling of `min_offset` and then a size within it, rounded so that the script is easy to read.
    nanoseconds draw_offset() {
        const std::int64_t least = std::min(profile_.min_offset, max_clock_offset).count();
        const std::int64_t most = std::min(profile_.max_offset, max_clock_offset).count();
        std::uint64_t doublings = 0;
        while (least << doublings <= most / 2) ++doublings;
        const std::int64_t low = least << uniform_below(random_, doublings + 1);
        const nanoseconds size(uniform_between(random_, low, std::min(2 * low, most)));
        const nanoseconds unit = size > max_text_duration ? nanoseconds(std::chrono::hours(24))
                                                          : std::chrono::milliseconds(1);
        return std::max(size - size % unit, nanoseconds(least));
    }

    const clock_fault_profile& profile_;
    std::span<const std::string> nodes_;
    G& random_;
    std::vector<nanoseconds> wrong_until_;
    nanoseconds next_;
    std::vector<fault> faults_;
};

}  // namespace detail

template <random_bit_generator G>
void add_clock_faults(fault_script& script, const clock_fault_profile& profile,
                      std::span<const std::string> nodes, G&& random) {
    COTERIE_DETAIL_REQUIRE_VALID(profile);
    detail::sort_by_time(script.faults);
    if (nodes.empty()) return;
    script.faults =
        detail::clock_fault_drawer(profile, nodes, random).add_to(std::move(script.faults));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
