// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds out whether a server takes a request of some size. For adapt/zookeeper.hpp.
//
// A server closes the connection, without a response, when a request exceeds its jute.maxbuffer. A client cannot read
// that limit, and could not tell whether a transaction was done. So a read of the same size goes first: the probe.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The sizes that have passed on this connection, and the probes that were lost lately. Thread safety: none.
class zookeeper_size_limit {
public:
    enum class verdict : std::uint8_t {
        unknown,  ///< A probe is in flight.
        fits,
        too_large
    };

    /// Requires: `bytes` includes the chroot, and this object outlives the connection's requests.
    [[nodiscard]] verdict judge(std::size_t bytes, zookeeper_connection& server, steady_time now) {
        if (bytes <= passed_) return verdict::fits;
        if (is_probing_) return verdict::unknown;
        if (now >= forget_at_) lost_.clear();
        // One lost probe may be chance.
        if (std::ranges::count_if(lost_, [&](std::size_t lost) { return lost <= bytes; }) >= 2)
            return verdict::too_large;
        is_probing_ = true;
        lost_.push_back(bytes);
        forget_at_ = saturating_add(now, std::chrono::seconds(30));
        constexpr std::size_t header = 14;  // of `exists`, with the slash of its path
        const std::size_t padding = bytes - std::min(bytes - 1, header + server.chroot().size());
        server.exists('/' + std::string(padding, '%'), false, [this, bytes](zookeeper_answer&& a) {
            is_probing_ = false;
            if (a.code != ZNONODE && a.code != ZOK) return;
            passed_ = bytes;
            std::erase_if(lost_, [&](std::size_t lost) { return lost <= bytes; });
        });
        return verdict::unknown;
    }
    /// The connection is lost, and the next server may have another limit.
    void reset() noexcept {
        passed_ = always_fits;
        is_probing_ = false;
    }

private:
    static constexpr std::size_t always_fits = 1024;

    std::size_t passed_ = always_fits;
    bool is_probing_ = false;
    std::vector<std::size_t> lost_;
    steady_time forget_at_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
