// SPDX-License-Identifier: BSL-1.0
#pragma once

// The error of a read or a write of a `replicated_map` on a host.

#include <optional>
#include <string>

#include <coterie/core/call_error.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/store_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Why a read or a write has failed.
struct request_error {
    explicit request_error(not_sent why) noexcept : refusal(why) {}
    request_error(outcome how, unsigned responses_needed, unsigned responses) noexcept
        : result(how), needed(responses_needed), got(responses) {}

    /// Returns true if a write may have taken effect, or may still do so.
    [[nodiscard]] bool is_indeterminate() const noexcept { return result != outcome::refused; }

    /// Appends the reason, and for a request that was sent the number of responses.
    void append_to(std::string& text) const {
        if (is_stopped) return void(text += describe(call_errc::stopped));
        if (refusal.has_value()) return void(text += describe(*refusal));
        text.append(describe(result)).append(" (").append(std::to_string(got));
        text.append(" of ").append(std::to_string(needed)).append(" responses)");
    }

    std::optional<not_sent> refusal;    ///< why nothing was sent; empty if the request was sent
    outcome result = outcome::refused;  ///< never ok
    unsigned needed = 0;                ///< the responses that the request needed
    unsigned got = 0;                   ///< the responses that came
    /// This node has stopped. `result` is then `timeout` if a write may take effect, and otherwise `refused`.
    bool is_stopped = false;
};

[[nodiscard]] constexpr const char* describe(const request_error& e) noexcept {
    if (e.is_stopped) return describe(call_errc::stopped);
    return e.refusal.has_value() ? describe(*e.refusal) : describe(e.result);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
