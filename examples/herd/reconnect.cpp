// SPDX-License-Identifier: BSL-1.0
#include "herd/reconnect.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <numeric>
#include <queue>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/random.hpp>

#include "common/herd.hpp"
#include "common/load_picture.hpp"
#include "common/overload.hpp"

namespace herd {
namespace {

using std::chrono::nanoseconds;

constexpr int listen_backlog = 128;
/// A client learns of a failure within this time. So even clients without jitter are not exactly in step.
constexpr nanoseconds network_delay = std::chrono::milliseconds(10);

constexpr std::chrono::milliseconds slice(100);
constexpr auto slices_per_second = std::chrono::seconds(1) / slice;
constexpr std::size_t slices_per_column = 5;
constexpr std::chrono::seconds drawn_after_outage(30);

std::size_t slice_of(nanoseconds time) { return static_cast<std::size_t>(time / slice); }

std::string result_of(const reconnect_run& run) {
    if (!run.all_connected_after) return "never";
    return fmt::format("{:.0f} s", run.all_connected_after->count());
}

examples::load_picture picture_of(const examples::overload_options& options,
                                  std::span<const reconnect_run> runs) {
    examples::load_picture picture{
        .title = fmt::format(
            "Connection attempts of {} clients that lose their server at once, for {} s",
            options.clients, options.stands_still.count()),
        .caption =
            "Dashed: the server's capacity. Right: the time from the end of the outage until all "
            "clients are connected.",
        .slice = slice,
        .outage_ends = slice_of(options.stands_still),
        .capacity = static_cast<double>(slice / options.work),
        .rows = {}};
    const std::size_t drawn = slice_of(options.stands_still + drawn_after_outage);
    for (const reconnect_run& run : runs) {
        picture.rows.push_back({run.name, std::span(run.attempts).first(drawn), result_of(run)});
    }
    return picture;
}

}  // namespace

reconnect_run play_reconnect(const examples::overload_options& options,
                             const examples::herd_policy& policy) {
    struct client {
        examples::delay_sequence next_delay;
        unsigned attempts = 0;
    };
    std::vector<client> clients(options.clients, {policy.delays()});
    coterie::rng random(options.seed, "reconnect");

    using event = std::pair<nanoseconds, std::size_t>;  // the time of an attempt, and its client
    std::priority_queue<event, std::vector<event>, std::greater<>> pending;
    const auto back_off = [&](std::size_t number, nanoseconds now) {
        const nanoseconds noticed(
            coterie::uniform_between(random, std::int64_t{0}, network_delay.count()));
        pending.emplace(now + noticed + clients[number].next_delay(random), number);
    };
    for (std::size_t number = 0; number < clients.size(); ++number) back_off(number, {});

    const nanoseconds watched = options.stands_still + options.watched_after;
    reconnect_run run;
    run.name = policy.describe();
    run.attempts.resize(slice_of(watched));
    nanoseconds busy_until = options.stands_still;
    unsigned connected = 0;
    while (!pending.empty() && pending.top().first < watched) {
        const auto [now, number] = pending.top();
        pending.pop();
        ++run.attempts[slice_of(now)];
        ++clients[number].attempts;

        const bool is_up = now >= options.stands_still;
        const bool is_backlog_full = busy_until - now >= listen_backlog * options.work;
        if (is_up && !is_backlog_full) {
            busy_until = std::max(busy_until, now) + options.work;
            ++connected;
        } else if (clients[number].attempts < policy.attempts) {
            back_off(number, now);
        }
    }
    run.attempts_per_client =
        std::accumulate(run.attempts.begin(), run.attempts.end(), 0.0) / options.clients;
    if (connected == options.clients) run.all_connected_after = busy_until - options.stands_still;
    return run;
}

std::string draw_reconnect(const examples::overload_options& options,
                           std::span<const reconnect_run> runs) {
    const examples::load_picture picture = picture_of(options, runs);
    const unsigned peak = picture.peak();
    const std::size_t columns = picture.rows.front().requests.size() / slices_per_column;
    const std::size_t outage_columns = picture.outage_ends / slices_per_column;
    std::size_t width = 0;
    for (const reconnect_run& run : runs) width = std::max(width, run.name.size());

    const auto line = [&](const auto& name, const auto& bars, const auto& connected,
                          const auto& highest, const auto& each) {
        return fmt::format("   {:{}}  {}  {:>19}  {:>15}  {:>19}\n", name, width, bars, connected,
                           highest, each);
    };
    const std::string phases = examples::outage_heading(outage_columns) +
                               fmt::format("{:<{}}", "after", columns - outage_columns);
    std::string text =
        line("", phases, "all connected after", "peak per second", "attempts per client");
    for (const reconnect_run& run : runs) {
        std::string bars;
        for (std::size_t column = 0; column < columns; ++column) {
            const auto slices =
                std::span(run.attempts).subspan(column * slices_per_column, slices_per_column);
            bars += examples::load_bar(std::ranges::max(slices), peak);
        }
        text +=
            line(run.name, bars, result_of(run), std::ranges::max(run.attempts) * slices_per_second,
                 fmt::format("{:.2f}", run.attempts_per_client));
    }
    return text + fmt::format(
                      "\n   Each bar is the busiest {1} ms of {0} ms. The server accepts {2} "
                      "connections per second, and queues {3}.\n",
                      (slice * slices_per_column).count(), slice.count(),
                      std::chrono::seconds(1) / options.work, listen_backlog);
}

std::string reconnect_svg(const examples::overload_options& options,
                          std::span<const reconnect_run> runs) {
    return examples::load_svg(picture_of(options, runs));
}

}  // namespace herd
