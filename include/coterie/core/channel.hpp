// SPDX-License-Identifier: BSL-1.0
#pragma once

// The two ways in which a message travels between nodes. A protocol names one for each message.

#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The way in which a message travels.
enum class channel : std::uint8_t {
    datagram,  ///< by itself: it may be lost, repeated or overtaken (UDP)
    stream,    ///< in order, each message once, until the connection breaks (TCP)
};

[[nodiscard]] constexpr const char* describe(channel c) noexcept {
    switch (c) {
        case channel::datagram: return "datagram";
        case channel::stream: return "stream";
    }
    return "not a channel";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
