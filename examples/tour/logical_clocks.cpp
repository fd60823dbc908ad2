// SPDX-License-Identifier: BSL-1.0

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/clock.hpp>

#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;
using std::chrono::milliseconds;

constexpr sys_milliseconds first_reading =
    std::chrono::sys_seconds(std::chrono::seconds(1'770'000'000));
constexpr milliseconds between_events(20);

/// What each kind of clock says of one event.
struct stamps {
    sys_milliseconds wall;
    std::uint64_t lamport = 0;
    causality::hybrid_timestamp hybrid;
    causality::vector_clock<char> vector;
};

/// A server with one clock of each kind.
class server {
public:
    server(char name, milliseconds clock_error) : name_(name), wall_(first_reading + clock_error) {}

    void advance(milliseconds time) { wall_.advance(time); }

    /// Stamps a local event, or the receipt of a message with the stamps `sent`.
    stamps stamp(const stamps& sent) {
        vector_.merge(sent.vector);
        vector_.increment(name_).value();
        return {.wall = wall_.now(),
                .lamport = lamport_.receive(sent.lamport).value(),
                .hybrid = hybrid_.receive(sent.hybrid).value(),
                .vector = vector_};
    }

private:
    using wall_clock_type = basic_manual_clock<sys_milliseconds>;

    char name_;
    wall_clock_type wall_;
    causality::lamport_clock lamport_;
    causality::hybrid_logical_clock<wall_clock_type&> hybrid_{{}, wall_};
    causality::vector_clock<char> vector_;
};

struct event {
    std::string_view text;
    std::size_t server;
    std::optional<std::size_t> sent_by{};  // The event whose message this one receives.
};

constexpr std::array conversation{event{.text = "A posts a question", .server = 0},
                                  event{.text = "C posts an advert", .server = 2},
                                  event{.text = "B gets the question", .server = 1, .sent_by = 0},
                                  event{.text = "B posts a reply", .server = 1},
                                  event{.text = "C gets the reply", .server = 2, .sent_by = 3}};

std::vector<stamps> stamp_events() {
    std::array<server, 3> servers{server('A', milliseconds(100)), server('B', milliseconds(0)),
                                  server('C', milliseconds(0))};
    std::vector<stamps> all;
    for (const event& each : conversation) {
        const stamps sent = each.sent_by.has_value() ? all[*each.sent_by] : stamps();
        all.push_back(servers.at(each.server).stamp(sent));
        for (server& any : servers) any.advance(between_events);
    }
    return all;
}

/// Counts the pairs of events for which `holds(earlier, later)` is true.
std::size_t count_pairs(const std::vector<stamps>& all, auto holds) {
    std::size_t count = 0;
    for (std::size_t later = 0; later < all.size(); ++later) {
        for (std::size_t earlier = 0; earlier < later; ++earlier) {
            if (holds(all[earlier], all[later])) ++count;
        }
    }
    return count;
}

/// Counts the pairs of a cause and an effect that one kind of clock puts in the wrong order.
std::size_t count_inversions(const std::vector<stamps>& all, auto stamps::* clock) {
    return count_pairs(all, [clock](const stamps& cause, const stamps& effect) {
        return happened_before(cause.vector, effect.vector) && effect.*clock <= cause.*clock;
    });
}

}  // namespace

report logical_clocks(const run_options& /*options*/) {
    const std::vector<stamps> all = stamp_events();

    constexpr std::string_view row = "{:<21}{:>10}{:>10}{:>14}{:>16}\n";
    std::string table =
        fmt::format(row, "event", "wall clock", "Lamport", "hybrid", "vector A B C");
    for (std::size_t i = 0; i < all.size(); ++i) {
        const auto& [wall, lamport, hybrid, vector] = all[i];
        table +=
            fmt::format(row, conversation.at(i).text,
                        fmt::format("{} ms", (wall - first_reading).count()), lamport,
                        fmt::format("{} ms + {}", (hybrid.physical() - first_reading).count(),
                                    hybrid.logical()),
                        fmt::format("{} {} {}", vector.at('A'), vector.at('B'), vector.at('C')));
    }

    const std::size_t concurrent_pairs = count_pairs(
        all, [](const stamps& a, const stamps& b) { return concurrent(a.vector, b.vector); });
    return {.setup =
                "Three servers exchange messages, with one event every 20 ms. The wall clock "
                "of A is 100 ms ahead. Each message carries its sender's timestamps.",
            .table = table,
            .result = fmt::format(
                "The wall clocks put {} effects before their causes, the Lamport clocks {} and the "
                "hybrid clocks {}. Hybrid timestamps also stay near the wall time. Only the vector "
                "clocks show that {} pairs of events are concurrent.",
                count_inversions(all, &stamps::wall), count_inversions(all, &stamps::lamport),
                count_inversions(all, &stamps::hybrid), concurrent_pairs)};
}

}  // namespace tour
