// SPDX-License-Identifier: BSL-1.0
#pragma once

// SIGHUP as a request to reload.
//
// An asio::signal_set does not fit. The signal would end the process before the set exists and after its end, that is,
// while a node reads its log and while it stops.

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

namespace examples {

/// From now on SIGHUP is recorded, and does not end the process.
void catch_hangups();

/// Calls `reload` on the host soon after each recorded SIGHUP, also after one that came before this call.
void on_hangup(coterie::host& node, coterie::callback<void()> reload);

}  // namespace examples
