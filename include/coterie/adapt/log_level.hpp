// SPDX-License-Identifier: BSL-1.0
#pragma once

// The levels of a host's log (adapt/host_log.hpp).

#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The severity of a log message. The values are those of spdlog's levels.
enum class log_level : std::uint8_t {
    debug = 1,    ///< routine detail, such as a late message
    info = 2,     ///< a change in a healthy cluster, such as an election
    warning = 3,  ///< a fault that the node tolerates, such as a failed peer
    error = 4,    ///< a fault that needs an operator, such as a full disk
};

[[nodiscard]] constexpr const char* describe(log_level level) noexcept {
    switch (level) {
        case log_level::debug: return "debug";
        case log_level::info: return "info";
        case log_level::warning: return "warning";
        case log_level::error: return "error";
    }
    return "unknown level";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
