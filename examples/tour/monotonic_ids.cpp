// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/random.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/ulid_generator.hpp>

#include "common/time_text.hpp"
#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;
using std::chrono::seconds;

/// Entropy from a seed, so that the tour prints the same each time; or, live, from the operating system.
class tour_entropy {
public:
    explicit tour_entropy(bool live) : live_(live) {}

    std::expected<void, entropy_errc> fill(std::span<std::byte> out) noexcept {
        if (live_) return real_.fill(out);
        for (auto& byte : out) byte = static_cast<std::byte>(seeded_());
        return {};
    }

private:
    bool live_;
    os_entropy real_;
    rng seeded_{2, "the tour's ids"};
};

/// What outlives a restart of the process.
struct id_machine {
    manual_clock clock;
    tour_entropy entropy;
    memory_mark mark;
};

/// The generators of one process.
struct id_process {
    explicit id_process(id_machine& machine)
        : snowflakes(id::static_lease(3), {}, machine.clock, machine.mark),
          ulids({}, machine.clock, machine.entropy) {}

    id::snowflake_generator<id::layouts::twitter, manual_clock&, id::static_lease, memory_mark&>
        snowflakes;
    id::ulid_generator<manual_clock&, tour_entropy&> ulids;
};

wall_time start_time(bool live) {
    constexpr std::chrono::sys_days day{std::chrono::year{2026} / 2 / 3};
    return live ? system_clock::now()
                : wall_time(day) + std::chrono::hours(9) + std::chrono::minutes(30);
}

/// Returns "09:30:00".
std::string time_of_day(wall_time time) {
    return examples::time_text(std::chrono::floor<std::chrono::milliseconds>(time)).substr(11, 8);
}

/// Says whether the ids are unique, and at which event they stop increasing.
template <class Id>
std::string describe_order(const std::vector<Id>& ids,
                           const std::vector<std::string_view>& events) {
    const std::set<Id> distinct(ids.begin(), ids.end());
    if (distinct.size() != ids.size()) return "contain a duplicate";
    const auto last_in_order = std::adjacent_find(ids.begin(), ids.end(), std::greater<>());
    if (last_in_order == ids.end()) return "are unique and always increase";
    const auto index = static_cast<std::size_t>(last_in_order - ids.begin());
    return fmt::format("are unique, but their order breaks at \"{}\"", events[index + 1]);
}

}  // namespace

report monotonic_ids(const run_options& options) {
    id_machine machine{.clock = manual_clock(start_time(options.live)),
                       .entropy = tour_entropy(options.live),
                       .mark = {}};
    std::vector<std::string_view> events;
    std::vector<id::snowflake<id::layouts::twitter>> snowflakes;
    std::vector<id::ulid> ulids;

    constexpr std::string_view row = "{:<19}{:<10}{:<21}{}\n";
    std::string table = fmt::format(row, "event", "clock", "Snowflake", "ULID");
    const auto generate = [&](id_process& process, std::string_view event) {
        events.push_back(event);
        snowflakes.push_back(process.snowflakes.try_next().value());
        ulids.push_back(process.ulids.try_next().value());
        table += fmt::format(row, event, time_of_day(machine.clock.now()),
                             snowflakes.back().to_string(), ulids.back().to_string());
    };

    id_process first(machine);
    generate(first, "start");
    generate(first, "same millisecond");
    machine.clock.advance(seconds(5));
    generate(first, "5 s later");
    machine.clock.step_back(seconds(5));
    generate(first, "clock steps back");
    id_process restarted(machine);
    generate(restarted, "process restarts");

    return {
        .setup =
            "Two generators each make one id after every event. While the clock is behind, both "
            "count up from their last id. The Snowflake generator also stores a high-water mark, "
            "which survives a restart.",
        .table = table,
        .result = fmt::format("The Snowflakes {}. The ULIDs {}.",
                              describe_order(snowflakes, events), describe_order(ulids, events))};
}

}  // namespace tour
