// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a process does while it holds something in a store: it runs a command (coordinate/guard.hpp), or it waits.

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include <coterie/adapt/coordinator.hpp>

#include "coordinate/guard.hpp"
#include "coordinate/signals.hpp"

namespace coordinate {

/// Runs a command again and again, or none, and hands it the signals. Without a command a signal is a request to stop.
class runner {
public:
    /// Requires: this process has one thread.
    explicit runner(const std::optional<guarded_command>& command);

    /// Stop is requested when a signal comes and no command runs.
    [[nodiscard]] std::stop_token stopped() const { return stopped_.get_token(); }
    /// As a shell says it that such a signal has ended a process.
    [[nodiscard]] int status() const;

    /// Runs the command with this number, as long as `held` is. Returns: nothing where stop was requested before. Requires: there is a
    /// command.
    std::optional<command_end> run(const coterie::adapt::holding& held, std::uint64_t number);
    /// Waits until `held` is lost, or stop is requested.
    void wait(const coterie::adapt::holding& held) const;
    /// Waits so long, or until stop is requested.
    void pause(std::chrono::nanoseconds time) const;

private:
    void take(int signal);

    std::optional<guard> guard_;
    mutable std::mutex mutex_;  // of the next two
    int signal_ = 0;
    bool runs_ = false;
    std::stop_source stopped_;
    std::optional<signal_thread> signals_;  // last: it calls `take`
};

/// Returns the exit status after a command has ended. If it was stopped, it says why; `loss` is as "the lock was lost".
[[nodiscard]] int status_after(const command_end& end, const coterie::adapt::holding& held,
                               const std::string& loss);

}  // namespace coordinate
