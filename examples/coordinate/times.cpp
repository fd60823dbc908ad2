// SPDX-License-Identifier: BSL-1.0
#include "coordinate/times.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

namespace coordinate {

namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

constexpr milliseconds usual_ttl = 10s;
constexpr milliseconds longest = 24h * 365;

struct unit {
    std::string_view name;
    milliseconds size;
};
constexpr unit units[] = {{"h", 1h}, {"min", 1min}, {"s", 1s}, {"ms", 1ms}};

}  // namespace

std::optional<milliseconds> parse_time(std::string_view text) {
    std::int64_t number = 0;
    const char* const end = text.data() + text.size();
    const auto [rest, error] = std::from_chars(text.data(), end, number);
    const auto* const u = std::ranges::find(units, std::string_view(rest, end), &unit::name);
    if (error != std::errc() || u == std::end(units) || number < 0 || number > longest / u->size)
        return std::nullopt;
    return number * u->size;
}

std::string text_of(milliseconds time) {
    const auto* const u =
        std::ranges::find_if(units, [&](const unit& each) { return time % each.size == 0ms; });
    return time == 0ms ? "0s" : fmt::format("{}{}", time / u->size, u->name);
}

std::expected<lease_times, std::string> read_lease_arguments(const lease_arguments& a) {
    const auto wait = a.tries ? 0ms : parse_time(a.wait);
    if (!a.wait.empty() && !wait.has_value())
        return std::unexpected(
            fmt::format("--wait {}: expected a time, as 500ms, 10s or 1min", a.wait));
    if (!a.wait.empty() && a.tries)
        return std::unexpected(fmt::format("--wait {}: cannot be combined with --try", a.wait));
    const auto grace = parse_time(a.grace);
    if (!grace.has_value() || *grace > 1h)
        return std::unexpected(
            fmt::format("--grace {}: expected a time up to 1h, as 500ms or 2s", a.grace));
    // A lease has three parts: until it is renewed, for the answer, and to stop.
    const milliseconds needed = std::chrono::ceil<std::chrono::seconds>(3 * (*grace + stop_margin));
    const auto ttl = a.ttl.empty() ? std::max(needed, usual_ttl) : parse_time(a.ttl);
    if (!ttl.has_value() || *ttl > 24h)
        return std::unexpected(
            fmt::format("--ttl {}: expected a time up to 24h, as 10s or 1min", a.ttl));
    if (*ttl < needed)
        return std::unexpected(
            fmt::format("--ttl {}: expected {} or more, so that a command with --grace {} has "
                        "stopped before the lease ends",
                        a.ttl, text_of(needed), text_of(*grace)));
    return lease_times{
        .lease = {.ttl = *ttl, .stop_time = *grace + stop_margin}, .grace = *grace, .wait = wait};
}

}  // namespace coordinate
