// SPDX-License-Identifier: BSL-1.0
#pragma once

// Logs what a node does: elections, membership, snapshots, refused messages and failed writes. It works on any host,
// and covers protocols that are added later.
//
//   adapt::on_log(node, [](adapt::log_level level, std::string_view text) {
//       spdlog::log(spdlog::level::level_enum(level), "{}", text);
//   });
//
// The log sets no timer and draws no random number, so a simulation runs the same with it and without it.

#include <memory>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/host/host_access.hpp>
#include <coterie/adapt/detail/host/host_logger.hpp>
#include <coterie/adapt/log_level.hpp>  // IWYU pragma: export
#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Sets the handler for the log messages of a host, from the level `least` up. An empty handler turns the log off.
///
/// A message is one line of printable UTF-8. The handler gets a recurring fault at most once in 10 seconds, with the
/// number of times that it was suppressed. The wording is for people, and may change.
/// Requires: the handler does not stop the host or call its protocols.
/// Thread safety: this call and the handler belong to the host's thread, or strand.
inline void on_log(host& node, callback<void(log_level, std::string_view)> handler,
                   log_level least = log_level::info) {
    auto& observer = coterie::detail::host_access::observer(node);
    if (observer == nullptr) observer = std::make_unique<coterie::detail::host_logger>(node);
    static_cast<coterie::detail::host_logger&>(*observer).set(std::move(handler), least);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
