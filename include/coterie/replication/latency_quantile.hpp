// SPDX-License-Identifier: BSL-1.0
#pragma once

// An estimate, in one word, of the time that most answers take. After this time it pays to ask another replica as well.
//
// Source: Ma, Muthukrishnan, Sandler, "Frugal Streaming for Estimating Quantiles", 2013. Here the size of the steps
// adapts too, so that the estimate finds microseconds as well as seconds.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// An estimate of the time that most of the latest answers took. A regular type.
class latency_quantile {
public:
    /// Estimates the time that `thousandths` of 1000 answers stay below. Requires: 0 < thousandths < 1000.
    explicit constexpr latency_quantile(std::uint32_t thousandths, std::chrono::nanoseconds first)
        : thousandths_(thousandths), estimate_(std::max<std::int64_t>(first.count(), least)) {
        COTERIE_ASSERT(thousandths > 0 && thousandths < 1000);
    }

    /// Adds the time that an answer took.
    constexpr void add(std::chrono::nanoseconds d) noexcept {
        // A hundredth part up for each one above; down by so much less that both come out even.
        const std::int64_t step = estimate_ / 64 + 1;
        if (d.count() > estimate_)
            estimate_ += step;
        else
            estimate_ -= step * (1000 - thousandths_) / thousandths_;
        estimate_ = std::clamp(estimate_, least, most);
    }
    [[nodiscard]] constexpr std::chrono::nanoseconds estimate() const noexcept {
        return std::chrono::nanoseconds(estimate_);
    }

    friend constexpr bool operator==(const latency_quantile&, const latency_quantile&) = default;

private:
    static constexpr std::int64_t least = 10'000;
    static constexpr std::int64_t most = 3'600'000'000'000;

    std::int64_t thousandths_;
    std::int64_t estimate_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
