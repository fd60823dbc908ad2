// SPDX-License-Identifier: BSL-1.0
#pragma once

// Times as the command line has them, and what a lease must last so that a command can be stopped in time.

#include <chrono>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include <coterie/coordination/lease.hpp>

namespace coordinate {

/// "500ms", "10s", "1min", "2h". Returns: nothing where it is no such text, or below 0.
[[nodiscard]] std::optional<std::chrono::milliseconds> parse_time(std::string_view text);
/// The same text, in the largest unit that says it exactly.
[[nodiscard]] std::string text_of(std::chrono::milliseconds time);

/// How long the store keeps what this process holds when it is gone, and how long its command has to stop.
struct lease_arguments {
    std::string ttl;  ///< empty: as `grace` needs it, but not below 10 s
    std::string grace = "2s";
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::string wait{};  ///< empty: without end
    bool tries = false;
};

/// What a command needs to be gone, besides its grace: until the guard wakes up, and until the kernel has ended all processes.
inline constexpr std::chrono::milliseconds stop_margin{1000};

/// The lease, the grace and the wait. Errors: a line that names the argument, and what was expected.
struct lease_times {
    coterie::coordination::lease_options lease;
    std::chrono::milliseconds grace{};
    std::optional<std::chrono::milliseconds> wait;  ///< nothing: without end
};
[[nodiscard]] std::expected<lease_times, std::string> read_lease_arguments(
    const lease_arguments& a);

}  // namespace coordinate
