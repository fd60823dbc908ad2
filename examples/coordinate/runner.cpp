// SPDX-License-Identifier: BSL-1.0
#include "coordinate/runner.hpp"

#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdint>
#include <mutex>
#include <optional>
#include <semaphore>
#include <stop_token>
#include <string>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/core/clock.hpp>

#include "coordinate/connection.hpp"
#include "coordinate/guard.hpp"
#include "coordinate/signals.hpp"

namespace coordinate {

runner::runner(const std::optional<guarded_command>& command) {
    block_signals();
    if (command.has_value()) guard_.emplace(*command);
    signals_.emplace([this](int signal) { take(signal); });
}

void runner::take(int signal) {
    const std::lock_guard lock(mutex_);
    if (runs_) return guard_->pass_on(signal);
    if (signal == SIGCONT) return;
    signal_ = signal;
    stopped_.request_stop();
}

int runner::status() const {
    const std::lock_guard lock(mutex_);
    return 128 + signal_;
}

std::optional<command_end> runner::run(const coterie::adapt::holding& held, std::uint64_t number) {
    {
        const std::lock_guard lock(mutex_);
        if (signal_ != 0) return std::nullopt;
        guard_->start(number, held.held_until());
        runs_ = true;
    }
    const std::stop_callback at_loss(held.lost(), [this] { guard_->stop(); });
    std::optional<command_end> end;
    while (!(end = guard_->wait(std::chrono::milliseconds(500))).has_value())
        if (const auto until = held.held_until(); until != coterie::steady_time::min())
            guard_->extend(until);
    const std::lock_guard lock(mutex_);
    runs_ = false;
    return end;
}

void runner::wait(const coterie::adapt::holding& held) const {
    std::counting_semaphore<2> wake(0);
    const std::stop_callback at_loss(held.lost(), [&] { wake.release(); });
    const std::stop_callback at_signal(stopped(), [&] { wake.release(); });
    wake.acquire();
}

void runner::pause(std::chrono::nanoseconds time) const {
    std::unique_lock lock(mutex_);
    std::condition_variable_any().wait_for(lock, stopped(), time, [] { return false; });
}

int status_after(const command_end& end, const coterie::adapt::holding& held,
                 const std::string& loss) {
    if (!end.was_stopped) return end.status;
    return fail((end.is_guard_gone ? "the guard was killed" : loss) +
                    ", and the command was stopped" + why_ended(held),
                was_lost);
}

}  // namespace coordinate
