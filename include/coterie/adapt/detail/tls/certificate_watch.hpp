// SPDX-License-Identifier: BSL-1.0
#pragma once

// Decides when a host or a store server looks at its certificates, and when it warns of them.

#include <chrono>
#include <string>
#include <utility>

#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class certificate_watch {
public:
    /// Reloads changed files, if a look is due. Returns a line for the log, or an empty string.
    [[nodiscard]] std::string look(tls_context& tls, steady_time now) {
        if (now < next_look_) return {};
        next_look_ = now + interval;
        const std::string earlier = std::exchange(problem_, tls.find_problem());
        // A problem that only one look finds may be a certificate that was replaced before its key.
        if (problem_ != earlier) {
            next_warning_ = now;
            return {};
        }
        if (now < next_warning_) return {};
        next_warning_ = now + repetition;
        return problem_;
    }

    [[nodiscard]] steady_time next_look() const noexcept { return next_look_; }

private:
    static constexpr std::chrono::seconds interval{1};
    static constexpr std::chrono::hours repetition{1};

    std::string problem_;
    steady_time next_look_ = steady_time::min();
    steady_time next_warning_ = steady_time::min();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
