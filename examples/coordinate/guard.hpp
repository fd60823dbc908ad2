// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs a command no longer than it may. The command belongs to a process of its own, the guard, which knows until when. So the
// command also ends in time when the process that holds the lock is killed or stands still.
//
// The guard has a process group of its own, so a signal to the job does not reach it. If the guard is killed, the
// kernel kills the command's process group, and the holder kills the rest. If the guard is stopped, a timer continues it.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include <coterie/core/clock.hpp>

namespace coordinate {

/// What a guard runs.
struct guarded_command {
    std::vector<std::string> words;                ///< the program and its arguments
    std::map<std::string, std::string> variables;  ///< for its environment
    std::string number_variable;       ///< and one more, with the number that `start` has
    std::chrono::nanoseconds grace{};  ///< between SIGTERM and SIGKILL
};

/// How a command has ended.
struct command_end {
    int status = 0;              ///< as a shell says it: of a signal 128 and its number
    bool was_stopped = false;    ///< by the guard, since its time was over
    bool is_guard_gone = false;  ///< somebody has killed the guard, so no command can start again
};

/// The guard, as the process sees it that has started it. Times are those of adapt::boottime_clock.
///
/// The command and all that it has started are gone `grace`, and what the kernel needs, after the last time that was given. What it
/// leaves running when it ends by itself is ended then, unless it has a session of its own, as daemons have. If a signal has
/// ended the command, its daemons are ended too.
class guard {
public:
    /// Starts the guard. Requires: this process has one thread, and has blocked the signals that it takes itself.
    explicit guard(const guarded_command& command);
    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;
    /// Ends the command, and waits for that.
    ~guard();

    /// Starts the command. Requires: it does not run.
    void start(std::uint64_t number, coterie::steady_time until);
    /// It may run until then.
    void extend(coterie::steady_time until) const;
    /// It must stop now.
    void stop() const;
    /// Passes a signal on to the command. Thread safety: any thread.
    void pass_on(int signal) const;
    /// Waits so long for the command to end. Returns: nothing if it has not.
    [[nodiscard]] std::optional<command_end> wait(std::chrono::milliseconds longest);

private:
    void end_without_guard() const;

    std::vector<pid_t>
        inherited_;  // the children that this process had before; they are not the command's
    pid_t process_ = -1;
    pid_t group_ = 0;  // of the command; 0: it does not run
    int line_ = -1;    // to the guard
};

}  // namespace coordinate
