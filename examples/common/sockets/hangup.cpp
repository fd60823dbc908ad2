// SPDX-License-Identifier: BSL-1.0
#include "common/sockets/hangup.hpp"

#include <atomic>
#include <chrono>
#include <csignal>
#include <utility>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

namespace examples {

namespace {

std::atomic<bool> has_hangup = false;

void record_hangup(int /*signal*/) { has_hangup = true; }

}  // namespace

// NOLINTNEXTLINE(misc-include-cleaner): csignal has SIGHUP
void catch_hangups() { std::signal(SIGHUP, record_hangup); }

void on_hangup(coterie::host& node, coterie::callback<void()> reload) {
    node.after(std::chrono::milliseconds(100), [&node, reload = std::move(reload)]() mutable {
        if (has_hangup.exchange(false)) reload();
        on_hangup(node, std::move(reload));
    });
}

}  // namespace examples
